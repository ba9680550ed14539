// schema/relay.capnp
#pragma once

#include "node/types/relayed.h"
#include "wire/fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::RelayedAcquire> auto& acquire) {
  FIELD(Limit, acquire.limit);
  FIELD(Key, acquire.key);
  FIELD(Cost, acquire.cost, held);
  FIELD(Priority, acquire.priority);
  FIELD(Id, acquire.id);
  FIELD(SlotName, acquire.slot_name);
  FIELD(Call, acquire.call);
  FIELD(User, acquire.user);
  FIELD(Peek, acquire.peek);
  FIELD(Charge, acquire.charge);
  FIELD(Repeatable, acquire.repeatable);
}

void fields(auto io, Is<node::RelayedThrottle> auto& throttle) {
  FIELD(Key, throttle.key);
  FIELD(MaxBurst, throttle.max_burst);
  FIELD(Count, throttle.count);
  FIELD(PeriodS, throttle.period_s);
  FIELD(Quantity, throttle.quantity);
  FIELD(Peek, throttle.peek);
  FIELD(Charge, throttle.charge);
}

void fields(auto io, Is<node::RelayRequest> auto& request) {
  FIELD(Number, request.number);
  FIELD(OfEnvoy, request.of_envoy);
  FIELD(Several, request.several);
  LIST(Acquires, request.acquires);
  OPTIONAL(Throttle, request.throttle);
}

void fields(auto io, Is<node::Decision> auto& decision) {
  CHOICE(Verdict, decision.verdict, node::Verdict::kIdCostlier, "verdict");
  CHOICE(Source, decision.source, node::Source::kShadow, "source");
  CHOICE(Reason, decision.reason, node::Reason::kPaused, "reason");
  FIELD(Exempt, decision.exempt);
  FIELD(Repeated, decision.repeated);
  FIELD(Remaining, decision.remaining, tokens);
  FIELD(RetryAfter, decision.retry_after, wait);
  FIELD(Burst, decision.burst, held);
  FIELD(Extra, decision.extra, held);
  FIELD(OwnBurst, decision.own_burst, held);
  EXACT_RATE(Rate, decision.rate);
  FLAGGED(Overdraft, decision.overdraft, held);
  FIELD(WindowLeft, decision.window_left, wait);
  FIELD(EmptyIn, decision.empty_in, span);
  FIELD(Slots, decision.slots);
  FIELD(FreeSlots, decision.free_slots);
  FIELD(SlotNode, decision.reservation.node);
  FIELD(SlotBoot, decision.reservation.boot);
  FIELD(SlotSequence, decision.reservation.sequence);
  FIELD(SlotSecret, decision.reservation.secret);
  FIELD(SlotUser, decision.reservation.user);
}

void fields(auto io, Is<node::RelayReply> auto& reply) {
  FIELD(Number, reply.number);
  STRUCT(Decision, reply.decision);
  LIST(Each, reply.decision.each);
  FIELD(RefusedBy, reply.decision.refused_by);
}

void fields(auto io, Is<node::RelayMessage> auto& message) {
  CASE(Request, message, node::RelayRequest);
  CASE(Reply, message, node::RelayReply);
  unknown_case(io, "kind of relayed message");
}

}  // namespace brigade::wire
