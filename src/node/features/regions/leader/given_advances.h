// The advances that a shard's leader has given, until they are settled (protocol 6.24).
//
// Each is also a reservation of OwnedBuckets. This class sizes them, recalls them when a request or
// a change needs them back, and knows until when a holder may still spend.
//
// Threads: single-threaded (owner: ShardLeader). Limits: kMost advances; beyond, none is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/leader/changed_keys.h"
#include "node/leader/leader_context.h"
#include "node/leader/sender_table.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

class GivenAdvances {
 public:
  static constexpr std::size_t kMost = 4096;

  // `context` and `owned` must outlive this.
  GivenAdvances(const LeaderContext& context, OwnedBuckets& owned, const Handover* handover,
                Instant now);

  // ---- requests; all but is_new() require authority ----

  // Call once for each copy that arrives. False: it must not be decided (D6).
  bool is_new(const DecisionRequest& request);
  // Nothing: the request waits for the log, for the amount that its Screening has.
  std::optional<DecisionReply> give(OwnerRequest& request, Instant now);
  [[nodiscard]] bool has(const KeyHash& key) const {
    return !given_.empty() && !of_key(key).empty();
  }
  // Whether a client's request must wait for the key's advances, which it then recalls.
  bool holds_back(const OwnerRequest& request, Instant now);
  // Call with every reply. A ban recalls the key's advances, and a quota's refusal does not last
  // until the window's end if they may cover the cost. An admission's `remaining` counts what other
  // nodes hold as unspent; the asking node knows its own advance better, and adds that itself.
  void review(const OwnerRequest& request, DecisionReply& reply, Instant now);
  // Requires: `request.melted` is set.
  SettlementReply settle(SettlementRequest request, Instant now);

  // ---- changes (D8) ----

  // Recalls the advances of a change that is queued, so that all such changes wait for a silent
  // holder at the same time.
  void expect(const Configure& change, Instant now);
  // Stops and recalls the advances that the change concerns. Call again until it returns true,
  // which it does when they are back or their holders have had their time.
  bool wind_down(const Configure& change, Instant now);
  // Why the change cannot be made yet. Nothing: it can, or wind_down() may still succeed.
  [[nodiscard]] std::optional<std::string> why_premature(const Configure& change,
                                                         Instant now) const;
  // No change waits or is under way.
  void resume() { stopped_ = {}; }

  // Forgets advances that have ended, if they are old or their room is needed. Repeats recalls.
  void sweep(Instant now);
  // Requires: OwnedBuckets has listed its reservations.
  void hand_over(Handover& handover, Instant now) const;
  // Those that may still be spent.
  [[nodiscard]] std::vector<OpenAdvance> list(const KeyHash& key, Instant now) const;

  void forget_silent() { highest_.sweep(); }
  [[nodiscard]] std::size_t senders() const { return highest_.size(); }

 private:
  struct Given {
    OpenAdvance open;
    base::TimePoint until;
    bool of_quota = false;
    base::TimePoint recalled = base::kNever;  // first
    base::TimePoint recall_again = {};
  };
  using All = std::map<std::pair<KeyHash, KeyHash>, Given>;  // by key and id

  [[nodiscard]] std::ranges::subrange<All::const_iterator> of_key(const KeyHash& key) const;
  // Whether the refused request could be admitted if the key's advances came back.
  [[nodiscard]] bool would_fit(const OwnerRequest& request, const DecisionReply& reply,
                               Instant now) const;
  [[nodiscard]] bool may_give(const OwnerRequest& request, const bucket::LimitSpec& policy,
                              Instant now) const;
  // How long an advance of the key may last; zero: none may be given. Sets `window_left`.
  [[nodiscard]] base::Duration lifetime(const DecisionRequest& request,
                                        const bucket::LimitSpec& policy,
                                        base::Duration& window_left, Instant now);
  [[nodiscard]] Tokens cover_of(const OwnerRequest& request, const bucket::LimitSpec& policy,
                                Tokens remaining, Instant now) const;
  void add(OpenAdvance open, Instant now);
  // Returns whether some holder may still answer.
  bool recall_all(const KeyHash& key, Instant now);
  bool recall_all(const ChangedKeys& changed, Instant now);
  // Returns whether its holder may still answer within `patience` of the first recall.
  bool recall(Given& given, base::Duration patience, Instant now);

  const LeaderContext& context_;
  OwnedBuckets& owned_;
  All given_;
  std::map<std::string, base::TimePoint> unknown_until_;  // by limit, after a crash
  SenderTable<std::uint64_t> highest_;                    // request
  // The latest ids that were settled and not listed. Their requests may still come.
  std::set<KeyHash> called_off_;
  std::deque<KeyHash> called_off_in_order_;
  ChangedKeys stopped_;
  base::TimePoint next_sweep_{};
};

}  // namespace brigade::node
