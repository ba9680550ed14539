// The names, reports and ends of the calls of quotas. Each function takes the struct that has the
// field, and writes nothing for a default.
#pragma once

#include <optional>

#include "node/types/calls.h"
#include "wire/checks.h"

namespace brigade::wire {

template <class Builder>
void put_call(Builder owner, const node::CallName& call) {
  if (call != node::CallName()) {
    auto to = owner.initCall();
    to.setNumber(call.number);
    to.setUser(call.user);
  }
}
template <class Reader>
node::CallName get_call(Reader owner) {
  return {.number = owner.getCall().getNumber(), .user = owner.getCall().getUser()};
}

template <class Builder>
void put_use_report(Builder owner, const std::optional<node::UseReport>& report) {
  if (report) {
    auto to = owner.initReport();
    to.setUsed(report->used.micro());
    to.setAge(report->age.count());
    to.setUncharged(report->uncharged);
    to.setWindow(report->window);
  }
}
template <class Reader>
std::optional<node::UseReport> get_use_report(Reader owner, Checks& checks) {
  if (!owner.hasReport()) {
    return std::nullopt;
  }
  const auto from = owner.getReport();
  return node::UseReport{.used = checks.held(from.getUsed()),
                         .age = checks.span(from.getAge()),
                         .uncharged = from.getUncharged(),
                         .window = from.getWindow()};
}

template <class Builder>
void put_call_end(Builder owner, const node::CallEnd& end) {
  if (end != node::CallEnd()) {
    auto to = owner.initEnd();
    to.setBy(static_cast<decltype(to.getBy())>(end.by));
    to.setOnlyUse(end.only_use);
    to.setUsed(end.used.micro());
    to.setRefunded(end.refunded.micro());
    to.setSettler(end.settler);
    to.setAge(end.age.count());
  }
}
template <class Reader>
node::CallEnd get_call_end(Reader owner, Checks& checks) {
  const auto from = owner.getEnd();
  return {.by = checks.choice(from.getBy(), node::CallEnd::By::kDoubt, "end of a call"),
          .only_use = from.getOnlyUse(),
          .used = checks.held(from.getUsed()),
          .refunded = checks.held(from.getRefunded()),
          .settler = from.getSettler(),
          .age = checks.span(from.getAge())};
}

}  // namespace brigade::wire
