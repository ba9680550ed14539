// schema/commands.capnp: the charged requests of a Handover.
#pragma once

#include "node/types/commands.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::HandedCharge& charge) {
  to.setTicket(charge.request.ticket);
  to.setRemaining(charge.request.remaining.micro());
  to.setAge(charge.age.count());
  to.setSender(charge.request.attempt.sender);
  to.setAttempt(charge.request.attempt.number);
  const node::ChargedRequest::Details& details = charge.request.details;
  if (details == node::ChargedRequest::Details{}) {
    return;
  }
  auto more = to.initDetails();
  put_own(more, details);
  more.setRetryAfter(details.retry_after.count());
  more.setRefused(details.refused);
  more.setExempt(details.exempt);
}
template <class Reader>
void get(Reader from, node::HandedCharge& charge, Checks& checks) {
  charge.request.ticket = from.getTicket();
  charge.request.remaining = checks.tokens(from.getRemaining());
  charge.age = checks.span(from.getAge());
  charge.request.attempt = {.sender = from.getSender(), .number = from.getAttempt()};
  if (!from.hasDetails()) {
    return;
  }
  const auto more = from.getDetails();
  node::ChargedRequest::Details& details = charge.request.details;
  get_own(more, details, checks);
  details.retry_after = checks.wait(more.getRetryAfter());
  details.refused = more.getRefused();
  details.exempt = more.getExempt();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ForgottenCharges& forgotten) {
  to.setSender(forgotten.highest.sender);
  to.setAttempt(forgotten.highest.number);
  to.setAge(forgotten.age.count());
}
template <class Reader>
void get(Reader from, node::ForgottenCharges& forgotten, Checks& checks) {
  forgotten.highest = {.sender = from.getSender(), .number = from.getAttempt()};
  forgotten.age = checks.span(from.getAge());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::WaitingRequest& waiting) {
  to.setTicket(waiting.ticket);
  to.setLeft(waiting.left.count());
}
template <class Reader>
void get(Reader from, node::WaitingRequest& waiting, Checks& checks) {
  waiting = {.ticket = from.getTicket(), .left = checks.span(from.getLeft())};
}

}  // namespace brigade::wire
