// schema/commands.capnp: what applying a command answers.
#pragma once

#include "node/types/commands.h"
#include "wire/command_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::StrictAnswer> auto& answer) {
  CHOICE(Applied, answer.applied, node::Applied::kNotStrict, "outcome");
  FIELD(Admitted, answer.admitted);
  FIELD(Remaining, answer.remaining, tokens);
  FIELD(RetryAfter, answer.retry_after, wait);
  FIELD(WindowLeft, answer.window_left, span);
  FIELD(EmptyIn, answer.empty_in, span);
  own_fields(io, answer);
}

void fields(auto io, Is<node::ToppedUp> auto& told) {
  FIELD(AtMs, told.at_ms);
  FLAGGED(Amount, told.amount, tokens);
  FIELD(Credit, told.credit, tokens);
  FIELD(Reserved, told.reserved, tokens);
}

void fields(auto io, Is<node::Outcome> auto& outcome) {
  CHOICE(Applied, outcome.applied, node::Applied::kNotStrict, "outcome");
  FIELD(Account, outcome.account);
  if constexpr (io.kWrites) {
    auto changes = io.at.initChanges(size_of(outcome.changes));
    for (unsigned i = 0; i < changes.size(); ++i) {
      changes.set(i, static_cast<decltype(changes[i])>(outcome.changes[i]));
    }
  } else {
    const auto changes = io.at.getChanges();
    outcome.changes.resize(io.checks.items(changes.size()));
    for (unsigned i = 0; i < outcome.changes.size(); ++i) {
      outcome.changes[i] = io.checks.choice(changes[i], node::Applied::kNotStrict, "outcome");
    }
  }
  LIST(Answers, outcome.answers);
  LIST(Settled, outcome.settled);
  FIELD(Reason, outcome.reason);
  FIELD(Version, outcome.version);
  if (io.kReads || !outcome.layers.empty() || !outcome.removed.empty()) {
    LIST(Layers, outcome.layers);
    LIST(Removed, outcome.removed);
    expect_terms(io, outcome.layers);
    expect_terms(io, outcome.removed);
  }
  OPTIONAL(ToppedUp, outcome.topped_up);
}

}  // namespace brigade::wire
