// The names, reports and ends of the calls of quotas.
#pragma once

#include "node/types/calls.h"
#include "wire/fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::CallName> auto& call) {
  FIELD(Number, call.number);
  FIELD(User, call.user);
}

void fields(auto io, Is<node::CallStep> auto& step) {
  CHOICE(Act, step.act, node::CallStep::Act::kNote, "act");
  FLAGGED(Estimate, step.estimate, held);
  FIELD(IsOld, step.is_old);
}

void fields(auto io, Is<node::UseReport> auto& report) {
  FIELD(Used, report.used, held);
  FIELD(Age, report.age, span);
  FIELD(Uncharged, report.uncharged);
  FIELD(Window, report.window);
}

void fields(auto io, Is<node::CallEnd> auto& end) {
  CHOICE(By, end.by, node::CallEnd::By::kDoubt, "end of a call");
  FIELD(OnlyUse, end.only_use);
  FIELD(Used, end.used, held);
  FIELD(Refunded, end.refunded, held);
  FIELD(Settler, end.settler);
  FIELD(Age, end.age, span);
}

}  // namespace brigade::wire
