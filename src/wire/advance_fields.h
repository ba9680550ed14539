// schema/advances.capnp
#pragma once

#include "node/types/advances.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::AdvanceAsk> auto& ask) {
  FIELD(Unit, ask.unit, held);
  FIELD(Holder, ask.holder);
}

void fields(auto io, Is<node::AdvanceGrant> auto& grant) {
  FIELD(Amount, grant.amount, held);
  FIELD(Cover, grant.cover, held);
  FIELD(Lasts, grant.lasts, span);
}

void fields(auto io, Is<node::OpenAdvance> auto& open) {
  STRUCT(Ledger, open.ledger);
  BITS(Id, open.id);
  FIELD(Node, open.node);
  FIELD(Holder, open.holder);
  FIELD(Amount, open.amount, held);
  FIELD(Lasts, open.lasts, span);
  FIELD(Recalled, open.is_recalled);
}

void fields(auto io, Is<node::DeputyRequest> auto& request) {
  FIELD(Ticket, request.ticket);
  FIELD(Sender, request.sender);
  FIELD(Oldest, request.oldest);
  FIELD(Limit, request.limit);
  FIELD(Key, request.key);
  FIELD(Cost, request.cost, held);
  FIELD(Priority, request.priority);
  FIELD(Peek, request.peek);
  FIELD(MaxBurst, request.max_burst);
  FIELD(Count, request.count);
  FIELD(PeriodS, request.period_s);
  FIELD(Repeated, request.repeated);
}

void fields(auto io, Is<node::DeputyReply> auto& reply) {
  FIELD(Ticket, reply.ticket);
  CHOICE(State, reply.state, node::DeputyReply::State::kDeclined, "state");
  CHOICE(Verdict, reply.verdict, node::Verdict::kChargeUnwanted, "verdict");
  CHOICE(Source, reply.source, node::Source::kShadow, "source");
  CHOICE(Reason, reply.reason, node::Reason::kPaused, "reason");
  FIELD(Exempt, reply.exempt);
  FIELD(Remaining, reply.remaining, tokens);
  FIELD(RetryAfter, reply.retry_after, wait);
  FIELD(Burst, reply.burst, held);
  EXACT_RATE(Rate, reply.rate);
  FIELD(WindowLeft, reply.window_left, wait);
}

}  // namespace brigade::wire
