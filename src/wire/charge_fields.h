// schema/commands.capnp: the charged requests of a Handover.
#pragma once

#include "node/types/commands.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::ChargedRequest::Details> auto& details) {
  own_fields(io, details);
  FIELD(RetryAfter, details.retry_after, wait);
  FIELD(Refused, details.refused);
  FIELD(Exempt, details.exempt);
}

void fields(auto io, Is<node::HandedCharge> auto& charge) {
  FIELD(Ticket, charge.request.ticket);
  FIELD(Remaining, charge.request.remaining, tokens);
  FIELD(Age, charge.age, span);
  FIELD(Sender, charge.request.attempt.sender);
  FIELD(Attempt, charge.request.attempt.number);
  STRUCT_IF_ANY(Details, charge.request.details);
}

void fields(auto io, Is<node::ForgottenCharges> auto& forgotten) {
  FIELD(Sender, forgotten.highest.sender);
  FIELD(Attempt, forgotten.highest.number);
  FIELD(Age, forgotten.age, span);
}

}  // namespace brigade::wire
