// The steps of an owner's decision that buckets and quotas have in common.
#pragma once

#include <string>

#include "node/types/key_request.h"
#include "node/types/messages.h"
#include "node/types/reservations.h"

namespace brigade::node {

// For functions that are not inlined. A plain copy reads 16 bytes at a time, which stalls the
// processor when the fields have just been written one by one.
[[nodiscard]] inline KeyRequest copy_by_fields(const KeyRequest& take) {
  const auto& [limit, key, cost, priority, peek, implicit, reserve, id, charge, text, only_counts,
               advance, call, report, in_doubt_for, waits, repeatable, pass, is_hold] = take;
  return {.limit = {{limit.text.data(), limit.text.size()}, limit.hash},
          .key = {.high = key.high, .low = key.low},
          .cost = cost,
          .priority = {priority.data(), priority.size()},
          .peek = peek,
          .implicit = implicit,
          .reserve = reserve,
          .id = {.high = id.high, .low = id.low},
          .charge = charge,
          .text = {text.data(), text.size()},
          .only_counts = only_counts,
          .advance = advance,
          .call = {.number = call.number, .user = call.user},
          .report = report,
          .in_doubt_for = in_doubt_for,
          .waits = waits,
          .repeatable = repeatable,
          .pass = pass,
          .is_hold = is_hold};
}

// For a key whose policy is not its limit's. Returns whether it is exempt.
inline bool is_answered_by_terms(const bucket::LimitSpec& policy, const KeyRequest& take,
                                 DecisionReply& reply) {
  reply.own = {.rate = policy.rate, .size = policy.burst};
  if (policy.exempt) {
    reply.verdict = Verdict::kAdmitted;
    reply.exempt = true;
    reply.remaining = policy.burst;
    reply.slots.allowed = reply.slots.free = take.charge ? 0 : policy.in_flight;
  }
  return policy.exempt;
}

// The clock of reservations: it need not mean anything to others.
[[nodiscard]] inline ShardTime clock_of(Instant now) {
  return now.slow.time_since_epoch();
}

// Makes room for one more.
inline void forget_surplus(Reservations& reservations) {
  if (const Reservation* const surplus = reservations.surplus()) {
    reservations.forget(KeyHash(surplus->id));
  }
}

inline void note_reservation(Reservations& reservations, const KeyRequest& take,
                             const DecisionReply& reply, Instant now,
                             const bucket::CounterMark& mark = {}) {
  const CallName call = mark.period != 0 ? take.call : CallName();
  if (!take.reserve || take.is_trial() || reply.verdict != Verdict::kAdmitted ||
      (take.cost == Tokens{} && call.number == 0)) {
    return;
  }
  forget_surplus(reservations);
  reservations.add({.id = take.id,
                    .bucket = {.limit = std::string(take.limit), .key = take.key},
                    .since = clock_of(now),
                    .reserved = take.cost,
                    .remaining = reply.remaining,
                    .refundable = take.cost,
                    .counted = mark,
                    .call = call,
                    .key_text = std::string(call.number != 0 ? take.text : ""),
                    .is_hold = take.is_hold});
}

}  // namespace brigade::node
