// What a leader does with the copies of a forwarded request: it charges at most one, and none after
// it has refused one (protocol 6.1).
//
// Threads: single-threaded (owner: ShardLeader). Limits: one number for each process that was
// refused lately; StrictBatches::kTakesMax requests on their way to the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/key_map.h"
#include "node/leader/leader_context.h"
#include "node/leader/sender_table.h"
#include "node/owner/owned_buckets.h"
#include "node/owner/strict_batches.h"

namespace brigade::node {

class RepeatedRequests {
 public:
  // Both must outlive this. `began`: the shard's time at the start of this term.
  RepeatedRequests(const LeaderContext& context, const OwnedBuckets& owned, ShardTime began)
      : context_(context), owned_(owned), began_(began) {}

  // Whether this round or a later one of its sender was refused.
  [[nodiscard]] bool is_closed(const DecisionRequest& request) const {
    const std::uint64_t* const highest = highest_.find(request.attempt.sender);
    return highest != nullptr && checks(request) && request.round.number <= *highest;
  }
  // Call as a copy arrives. Returns whether it was under way for longer than a node waits (O5).
  bool is_overdue(const DecisionRequest& request, base::TimePoint now);
  // Tells the sender to ask again in a new round.
  [[nodiscard]] DecisionReply round_sent_back(const DecisionRequest& request) const;
  // The reply to a copy that is sent back or declined. Nullopt: decide it. The owner repeats the
  // answer of a copy that it has charged.
  [[nodiscard]] std::optional<DecisionReply> screen(const OwnerRequest& request,
                                                    ShardTime now) const;
  // Call with every decision before it is sent.
  void note(const DecisionRequest& request, DecisionReply& reply) {
    if (reply.verdict != Verdict::kAdmitted && checks(request)) {
      close(asked_by(request), reply);
    }
  }

  // ---- strict limits: one copy at a time is on its way to the log ----

  [[nodiscard]] bool awaits_log(Ticket ticket) const { return logging_.contains(key_of(ticket)); }
  // Returns false if there is no room.
  bool begin_logging(const OwnerRequest& request) {
    return !checks(request.asked) ||
           (logging_.size() < StrictBatches::kTakesMax &&
            logging_.insert(key_of(request.asked.ticket), asked_by(request)));
  }
  // Returns the request's attempt if the reply says that it is charged.
  std::optional<Attempt> note_logged(DecisionReply& reply) {
    const Asked* asked = logging_.find(key_of(reply.ticket));
    if (asked == nullptr) {
      return std::nullopt;
    }
    const bool admitted = reply.verdict == Verdict::kAdmitted;
    if (!admitted) {
      close(*asked, reply);
    }
    const bool charged = admitted || (asked->charge && reply.verdict == Verdict::kRefused);
    return charged && asked->takes ? std::optional(asked->attempt) : std::nullopt;
  }
  void end_logging(Ticket ticket) { logging_.erase(key_of(ticket)); }

  void forget_silent() {
    highest_.sweep();
    quickest_.sweep();
  }
  [[nodiscard]] std::size_t senders() const { return highest_.size() + quickest_.size(); }

 private:
  struct Asked {
    Attempt attempt;
    std::uint64_t round = 0;
    bool takes = false;
    bool charge = false;
  };

  // The least difference lately between a copy's arrival and its sender's clock.
  struct Quickest {
    base::Duration offset{0};
    base::TimePoint until{};
  };

  static Asked asked_by(const OwnerRequest& request) {
    return {.attempt = request.asked.attempt,
            .round = request.asked.round.number,
            .takes = !request.peeks() && request.asked.cost > Tokens{},
            .charge = request.asked.charge};
  }
  // A KeyMap needs keys that are spread evenly.
  static KeyHash key_of(Ticket ticket) {
    return {.high = ticket * 0x9e37'79b9'7f4a'7c15, .low = ticket};
  }
  [[nodiscard]] bool checks(const DecisionRequest& request) const {
    return request.round.number != 0 && context_.rules.bug != Bug::kRefusedCopyCharged;
  }
  void close(const Asked& asked, DecisionReply& reply) {
    std::uint64_t& highest = highest_[asked.attempt.sender];
    highest = std::max(highest, asked.round);
    reply.round.number = asked.round;
  }

  // Whether an earlier leader may have logged a copy of this request, and its id may be gone.
  [[nodiscard]] bool outlasts_its_id(const OwnerRequest& request, ShardTime now) const;

  const LeaderContext& context_;
  const OwnedBuckets& owned_;
  ShardTime began_;
  SenderTable<std::uint64_t> highest_;
  SenderTable<Quickest> quickest_;
  base::KeyMap<Asked> logging_;
};

}  // namespace brigade::node
