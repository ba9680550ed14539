// The advances that this node holds, one for each busy key of a regional limit (protocol 6.24).
//
// A key's first request asks for one. The next is asked for when half of it is spent or melted, or
// half of its time is over, and replaces it.
//
// Threads: single-threaded (owner: node). Limits: kMost keys; others are decided by their owners.
// Time: whoever takes reads the clock again before the admission leaves (protocol 3.5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "base/schedule.h"
#include "bucket/advance.h"
#include "node/decide/owner_decision.h"
#include "node/decide/question.h"
#include "node/decide/reservation_client.h"
#include "node/features/regions/cluster/region_map.h"

namespace brigade::node {

class HeldAdvances {
 public:
  static constexpr std::size_t kMost = 65'536;
  // Of the requests that an advance could have decided, since the process started.
  struct Totals {
    std::uint64_t decided = 0;
    std::uint64_t missed = 0;
  };

  // All must outlive this.
  HeldAdvances(const NodeContext& node, const RegionMap& regions, ReservationClient& reservations)
      : node_(node), regions_(regions), reservations_(reservations) {}

  // ---- requests ----

  // Whether an advance could decide the request.
  [[nodiscard]] bool may_decide(const Question& question) const {
    const AcquireRequest& request = question.request;
    return regions_.is_regional(question.spec, question.implicit != nullptr) && !request.peek &&
           !needs_owner(question.spec, request) && !request.reserve && !request.charge &&
           request.cost > Tokens{} && question.spec.reserved(request.priority) == 0;
  }
  // Counts the request as demand, and returns covers(). Requires: may_decide().
  bool ask(const Question& question, Instant now);
  [[nodiscard]] bool covers(const Question& question, Instant now) const;
  // Requires: covers().
  void take(const Question& question, Instant now, Decision& out);
  // Adds what is held here to the level that the key's owner has told.
  void complete(const KeyHash& key, Instant now, Decision& told) const;

  // ---- messages and turns ----

  // False: it answers no request for an advance.
  bool on(NodeId from, const DecisionReply& reply, Instant now);
  void on(const AdvanceRecall& recall, Instant now);
  void settle_all(Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }

  // ---- state ----

  [[nodiscard]] bool empty() const { return keys_.empty(); }
  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] Tokens spendable(const KeyHash& key, TimePoint at) const;

 private:
  // Times are on the fast clock.
  struct Key {
    DecisionRequest request;  // the latest; its ticket is 0 unless the reply is awaited
    bucket::BucketTerms terms;
    bool is_quota = false;
    Tokens unit = {};     // the cost of its latest request
    Tokens offered = {};  // since `asked`
    TimePoint asked = {};
    TimePoint ask_again = {};  // not before
    Ticket call_off = 0;       // of the latest request that was given up
    TimePoint used = {};
    bool is_repeated = false;  // it has had two requests

    std::optional<bucket::Advance> held = {};
    KeyHash held_id = {};
    Tokens low = {};    // of that, when the next is asked for
    Tokens level = {};  // of the rest of the bucket, when the owner gave that
    TimePoint window_ends = {};

    [[nodiscard]] Duration fill_time() const;
    // So long before its tokens end, a holder stops spending: an admission needs time to leave.
    [[nodiscard]] Duration margin() const;
  };

  void step(Key& key, Instant now);
  [[nodiscard]] static Tokens wanted(const Key& key, Instant now);
  [[nodiscard]] bool may_ask(const Key& key) const;
  void send_request(Key& key, Instant now);
  void cancel_request(Key& key, Instant now);
  void settle(Key& key, Instant now);

  NodeContext node_;
  const RegionMap& regions_;
  ReservationClient& reservations_;
  std::unordered_map<KeyHash, Key, base::KeyHashed> keys_;
  std::unordered_map<Ticket, KeyHash> awaited_;
  base::Schedule<KeyHash, base::KeyHashed> due_;
  std::size_t holding_ = 0;  // keys with an advance
  std::uint64_t requests_ = 0;
  Totals totals_;
};

}  // namespace brigade::node
