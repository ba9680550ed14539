// schema/commands.capnp: what applying a command answers.
#pragma once

#include "node/types/commands.h"
#include "wire/command_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::StrictAnswer& answer) {
  to.setApplied(static_cast<decltype(to.getApplied())>(answer.applied));
  to.setAdmitted(answer.admitted);
  to.setRemaining(answer.remaining.micro());
  to.setRetryAfter(answer.retry_after.count());
  to.setWindowLeft(answer.window_left.count());
  put_own(to, answer);
}
template <class Reader>
void get(Reader from, node::StrictAnswer& answer, Checks& checks) {
  answer.applied = checks.choice(from.getApplied(), node::Applied::kNotStrict, "outcome");
  answer.admitted = from.getAdmitted();
  answer.remaining = checks.tokens(from.getRemaining());
  answer.retry_after = checks.wait(from.getRetryAfter());
  answer.window_left = checks.span(from.getWindowLeft());
  get_own(from, answer, checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::ToppedUp& told) {
  to.setAtMs(told.at_ms);
  to.setHasAmount(told.amount.has_value());
  to.setAmount(told.amount.value_or(base::Tokens{}).micro());
  to.setCredit(told.credit.micro());
  to.setReserved(told.reserved.micro());
}
template <class Reader>
void get(Reader from, node::ToppedUp& told, Checks& checks) {
  told.at_ms = from.getAtMs();
  if (from.getHasAmount()) {
    told.amount = checks.tokens(from.getAmount());
  }
  told.credit = checks.tokens(from.getCredit());
  told.reserved = checks.tokens(from.getReserved());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Outcome& outcome) {
  using Applied = decltype(to.getApplied());
  to.setApplied(static_cast<Applied>(outcome.applied));
  to.setAccount(outcome.account.value());
  auto changes = to.initChanges(size_of(outcome.changes));
  for (unsigned i = 0; i < changes.size(); ++i) {
    changes.set(i, static_cast<Applied>(outcome.changes[i]));
  }
  put_each(options, to.initAnswers(size_of(outcome.answers)), outcome.answers);
  put_each(options, to.initSettled(size_of(outcome.settled)), outcome.settled);
  to.setReason(text(outcome.reason));
  to.setVersion(outcome.version.value());
  if (!outcome.layers.empty() || !outcome.removed.empty()) {
    put_each(options, to.initLayers(size_of(outcome.layers)), outcome.layers);
    put_each(options, to.initRemoved(size_of(outcome.removed)), outcome.removed);
  }
  if (outcome.topped_up) {
    put(options, to.initToppedUp(), *outcome.topped_up);
  }
}
template <class Reader>
void get(Reader from, node::Outcome& outcome, Checks& checks) {
  outcome.applied = checks.choice(from.getApplied(), node::Applied::kNotStrict, "outcome");
  outcome.account = node::Account(from.getAccount());
  const auto changes = from.getChanges();
  const std::size_t count = checks.items(changes.size());
  for (unsigned i = 0; i < count; ++i) {
    outcome.changes.push_back(checks.choice(changes[i], node::Applied::kNotStrict, "outcome"));
  }
  get_each(from.getAnswers(), outcome.answers, checks);
  get_each(from.getSettled(), outcome.settled, checks);
  outcome.reason = to_text(from.getReason());
  outcome.version = node::Version(from.getVersion());
  get_layers(from.getLayers(), outcome.layers, checks);
  get_layers(from.getRemoved(), outcome.removed, checks);
  if (from.hasToppedUp()) {
    get(from.getToppedUp(), outcome.topped_up.emplace(), checks);
  }
}

}  // namespace brigade::wire
