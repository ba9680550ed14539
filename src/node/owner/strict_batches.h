// Strict acquires and their settlements on the way to the log: all that wait are one entry, and the
// next one is proposed when that is applied (protocol 6.7).
//
// Threads: single-threaded (owner: ShardLeader). Limits: kBatchMax of each in one entry; kTakesMax
// acquires wait, more are dropped; kSettlesMax settlements wait, more are refused.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <unordered_set>
#include <utility>
#include <vector>

#include "node/features/quotas/owner/quota_owner.h"
#include "node/owner/held_requests.h"
#include "node/owner/room_waits.h"
#include "node/types/commands.h"
#include "node/types/messages.h"

namespace brigade::node {

class StrictBatches {
 public:
  static constexpr std::size_t kBatchMax = 1024;
  static constexpr std::size_t kTakesMax = 65'536;
  static constexpr std::size_t kSettlesMax = 8192;

  // The take of a request, or of a part of one, for the next call of decide(). `floor`: what is
  // kept from its class. `no_room`: see StrictTake. `window`: as in UseReport.
  [[nodiscard]] StrictTake take_for(const OwnerRequest& request, Tokens floor,
                                    const TokenStore& store, bool no_room = false,
                                    std::int64_t window = 0) const;
  // The takes of one request go into one entry, which makes all of them or none.
  void decide(Requester from, std::vector<StrictTake> takes, base::TimePoint now = {});
  // Whether the log would admit the request, also behind those that are on their way to it. It may
  // say no although the log would.
  [[nodiscard]] bool surely_fits(const OwnerRequest& request, Tokens floor, const TokenStore& store,
                                 ShardTime now) const;
  // Ignores a copy of one that waits. `told`: as in Requester.
  void settle(NodeId from, const SettlementRequest& request, const TokenStore& store,
              std::shared_ptr<const Settled> told = {});
  // Nobody waits for an entry that is not under way yet.
  [[nodiscard]] bool empty() const { return takes_.empty() && settles_.empty(); }
  [[nodiscard]] bool full() const { return settles_.size() >= kSettlesMax; }

  // An entry, and who waits for its answers, in the same order. A requester may have several takes.
  struct Batch {
    StrictBatch command;
    std::vector<Requester> takes;
    std::vector<Requester> settles;
  };
  // Takes out the settlements that must not go into the next entry. None while one is under way.
  std::vector<Requester> take_settles(const std::function<bool(const LedgerId&)>& is_declined);
  // Takes out the acquires that have waited for longer than their nodes do, and those that
  // `is_early`, which may be empty. None while an entry is under way.
  std::vector<Requester> take_overdue(base::TimePoint now,
                                      const std::function<bool(const LedgerId&)>& is_early);
  // The same for those that `answers` has answered. It sees none that follows a change of its key.
  Batch take_unchanging(const std::function<bool(std::span<const StrictTake>)>& answers);
  // Nothing waits, or another one is under way.
  std::optional<Batch> next(ShardTime now);
  // That was applied, or is in no log.
  void ended() {
    under_way_ = false;
    sent_costs_ = {};
  }
  // Everything that still waits for an entry; its command is not to be proposed.
  Batch clear();

  // The reply to an acquire that the store has decided.
  [[nodiscard]] static DecisionReply reply_to(Ticket ticket, const StrictAnswer& answer);
  // The store has no calendar: adds to its refusals when a window brings what they lack, or when
  // there is room for their keys.
  static void add_waits(const StrictBatch& batch, const RoomWaits& waits,
                        const QuotaOwner& counters, Outcome& outcome);

 private:
  template <class One>
  struct Queued {
    Requester from;
    One command;
    base::TimePoint since = {};
  };

  std::deque<Queued<std::vector<StrictTake>>> takes_;
  std::size_t waiting_takes_ = 0;  // `takes_` has no more than so many
  std::deque<Queued<StrictSettle>> settles_;
  std::unordered_set<Ticket> settling_;  // of those
  // At least the costs of each key's takes, by its hash: those that wait, and those under way.
  using Costs = std::array<Tokens, 64>;
  Costs waiting_costs_{};
  Costs sent_costs_{};
  bool under_way_ = false;
  bool may_refund_ = false;  // the batch under way, or a report in the queue
};

}  // namespace brigade::node
