// Regional limits: a region decides a key's requests without a round trip to the key's owner, the
// leader of its shard (protocol 6.24). The owner gives a node there, the *holder*, an *advance*:
// tokens that it takes from the bucket now, and that the holder spends later. This class sizes
// advances, recalls them when a request or a change needs them back, and knows until when a holder
// may still spend. Each is also a reservation of OwnedBuckets.
//
// The problem: the bucket refills while the advance is out, and the two together could exceed the
// burst. A lease prevents that by keeping room free in the owner's memory, so it must end with the
// owner's authority, which is renewed only for moments at a time. An advance keeps no room. Instead
// it *melts* at the holder as the owner's bucket refills. A quota does not refill, so its advance
// ends before its window.
//
// For example, a holder gets 50 of a full `100/m`. If it spends none, after 15 s the owner has 75
// and the holder 25. When the holder settles, it says what it has spent, and the 25 go back.
//
// An advance is in one of these states, until its holder settles it:
//   open      Its holder may spend it.
//   recalled  Its holder is asked to settle. A request waits up to 0.5 s for that, a change 1.5 s.
//   ended     Its time, at most 30 s, is over. No more is spent, but it can still be settled.
// After a crash, the new leader assumes for 30 s that every regional limit has advances out.
//
// Invariant: a holder spends only tokens that the owner has taken. The bucket's level and all that
// the holders may still spend are together at most the burst.
//
// Other files: ../decide/held_advances.h is the holder's side, and bucket/advance.h the melting. In
// each region, ../cluster/region_map.h picks one holder for a key, and ../decide/deputies.h passes
// it requests.
//
// The core: in leader/owner_path.cc, OwnerPath::screen calls holds_back(), the take of a request
// for an advance is give(), and OwnerPath::conclude calls review(). ShardLeader::settle
// (leader/shard_leader.cc) calls settle(), and ChangeQueue::prepare_first (leader/change_queue.cc)
// calls wind_down(). A holder spends in DecisionClient::resolve (decide/decision_client.cc).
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
