// The way of a request at the leader of its bucket's shard. owner_path.cc explains it.
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>

#include "node/features/bans/leader/ban_gate.h"
#include "node/features/regions/leader/given_advances.h"
#include "node/features/slots/leader/slot_server.h"
#include "node/features/waiting/leader/queue_server.h"
#include "node/leader/first_refill.h"
#include "node/leader/leader_memory.h"
#include "node/leader/repeated_requests.h"
#include "node/leader/rotation.h"
#include "node/leader/waiting_requests.h"

namespace brigade::node {

class OwnerPath {
 public:
  // All must outlive this.
  struct Parts {
    RepeatedRequests& repeated;
    BanGate& bans;
    GivenAdvances& advances;
    QueueServer& queues;
    SlotServer& slots;
    OwnedBuckets& owned;
    StrictBatches& strict;
    LeaderMemory& memory;
    const Rotation& rotation;
    const SessionServer& sessions;
  };
  // `held` came while the election was undecided.
  OwnerPath(const LeaderContext& context, const Parts& parts, HeldRequests held)
      : context_(context), parts_(parts), waiting_(std::move(held)) {}

  void on(NodeId from, const DecisionRequest& asked, Instant now);
  // Decides at once, for a client of this node. Returns nothing if the request must wait, and has
  // to be sent like another node's. Requires: the owner's authority.
  std::optional<DecisionReply> decide_at_once(const KeyRequest& take, Instant now) {
    // One return statement, so that the reply is not copied.
    auto reply = restoring() || parts_.advances.has(take.key) || parts_.queues.has(take.key)
                     ? std::nullopt
                 : parts_.bans.may_concern(take) ? decide_beside_bans(copy_by_fields(take), now)
                                                 : parts_.owned.decide(take, now);
    if (reply && reply->verdict == Verdict::kRefused && !take.charge &&
        first_refill_.is_open(now.slow)) [[unlikely]] {
      reply.reset();  // a turn can hold it
    }
    context_.totals.decided +=
        reply && !(take.is_trial() && reply->verdict == Verdict::kAdmitted) ? 1 : 0;
    if (reply && reply->retry_after == base::Duration::max()) [[unlikely]] {
      parts_.queues.tell_block(take.limit.text, take.key, take.charge, *reply, now);
    }
    return reply;
  }
  // Strict limits have decided the takes of these requests: in the log, or from the applied state.
  void decided_strictly(std::span<const Requester> requests, std::span<const StrictAnswer> answers,
                        bool is_logged, Instant now);
  // Sends the held requests on their way again: all with this reason, or those of one key.
  void resume(Wait reason, Instant now, const KeyHash* key = nullptr);
  // Nothing was taken for them, so they may ask again.
  void send_back(std::initializer_list<Wait> reasons);

  [[nodiscard]] const WaitingRequests& waiting() const { return waiting_; }
  [[nodiscard]] FirstRefill& first_refill() { return first_refill_; }
  [[nodiscard]] const FirstRefill& first_refill() const { return first_refill_; }
  [[nodiscard]] bool restoring() const {
    return context_.store.meta().restore.unfinished() &&
           context_.rules.bug != Bug::kDecidedWhileRestoring;
  }
  // False during a restore, and for keys hashed with the seed from before one (protocol 11.2).
  [[nodiscard]] bool decides_keys_of(std::uint64_t seed_generation) const {
    return !restoring() && (seed_generation >= context_.store.meta().seed.generation ||
                            context_.rules.bug == Bug::kOldSeedDecided);
  }

 private:
  // Nothing: the request is on its way, or has ended.
  using Hold = std::optional<Wait>;
  // The parts of a request that the log decides, as in Requester::logged.
  using Logged = std::uint32_t;
  static_assert(kRequestLimitsMax <= 32);

  [[nodiscard]] OwnerRequest open(NodeId from, const HeldRequest& held, std::size_t part) const;
  void decide_or_hold(NodeId from, HeldRequest held, Instant now);
  Hold advance(OwnerRequest& request, Instant now);
  [[nodiscard]] bool can_decide(const OwnerRequest& request) const;
  // The reply to a joint request that is sent back or declined. Nothing: decide it.
  [[nodiscard]] std::optional<DecisionReply> screen_others(const OwnerRequest& request,
                                                           Logged logged, Instant now) const;
  Hold screen(OwnerRequest& request, Instant now);
  bool awaits_refill(const OwnerRequest& request, Instant now);
  Hold take_from_owner(OwnerRequest& request, Instant now);
  Hold screen_for_log(OwnerRequest& request, Logged logged, Instant now);
  Hold take_from_log(OwnerRequest& request, Logged logged, Instant now);
  // Decides the other parts of a joint request beside those for the log, and notes who is spared.
  Hold take_beside_log(OwnerRequest& request, Logged logged, Instant now, DecisionReply& out);
  // Takes all parts or none. Of those for the log, `out` says only whether they are spared.
  // `in_doubt`: the log may refuse, so the others are spared, lest they lack meanwhile (J4).
  Hold take_jointly(OwnerRequest& request, Logged logged, bool in_doubt, Instant now,
                    DecisionReply& out);
  void reply_strictly(const Requester& to, std::span<const StrictAnswer> answers, bool is_logged,
                      Instant now);
  void conclude(const OwnerRequest& request, DecisionReply& reply, bool is_strict, Instant now);
  std::optional<DecisionReply> decide_beside_bans(const KeyRequest& take, Instant now);

  // It leaves once what it admits is logged, where that is needed.
  void send_decision(NodeId to, DecisionReply&& reply, base::TimePoint expires, Instant now);
  void send(NodeId to, DecisionReply reply, base::TimePoint expires = base::kNever) {
    send_in_batch(context_.work.sends, to, std::move(reply), expires);
  }

  const LeaderContext& context_;
  Parts parts_;
  WaitingRequests waiting_;
  FirstRefill first_refill_;
};

}  // namespace brigade::node
