// schema/peer.capnp, fourth part: what one turn asks and answers. Asks name their limits by
// position in a list, so that a limit travels once, not with each of its keys.
#pragma once

#include <algorithm>
#include <vector>

#include "node/types/messages.h"
#include "wire/decision_fields.h"

namespace brigade::wire {

// Every ask copies its limit's name: no name may be long.
constexpr std::size_t kAskedNameMax = 256;

// Which entry of `limits` (requests that were the first of their limit) this request's limit is, if
// any.
inline std::size_t find_limit(const std::vector<const node::DecisionRequest*>& limits,
                              const node::DecisionRequest& ask) {
  constexpr std::ptrdiff_t kLooked = 8;
  const auto same = [&](const node::DecisionRequest* one) {
    return one->ledger.limit == ask.ledger.limit && one->implicit == ask.implicit &&
           one->seed_generation == ask.seed_generation && one->attempt.sender == ask.attempt.sender;
  };
  const auto from = limits.end() - std::min(kLooked, std::ssize(limits));
  return static_cast<std::size_t>(std::find_if(from, limits.end(), same) - limits.begin());
}

// Without what the batch's list of limits has.
void fields(auto io, Is<node::DecisionRequest> auto& ask) {
  FIELD(Ticket, ask.ticket);
  BITS(Key, ask.ledger.key);
  FIELD(Cost, ask.cost, held);
  BITS(Id, ask.id);
  STRUCT_IF_ANY(FormerId, ask.former_id);
  FIELD(Shard, ask.shard);
  FIELD(OnlyCounts, ask.only_counts);
  FIELD(Repeatable, ask.repeatable);
  FIELD(Peek, ask.peek);
  FIELD(Reserve, ask.reserve);
  FIELD(Charge, ask.charge);
  FIELD(Attempt, ask.attempt.number);
  FIELD(Strict, ask.strict);
  FIELD(Round, ask.round.number);
  FIELD(Term, ask.round.term);
  FIELD(AttemptAge, ask.attempt_age, span);
  FIELD(Sent, ask.sent, span);
  STRUCT_IF_ANY(Call, ask.call);
  if constexpr (io.kWrites) {
    OPTIONAL(Report, *ask.report);
  } else if (io.at.hasReport()) {
    node::UseReport report;
    STRUCT(Report, report);
    ask.report.set(report);
  }
  FIELD_IF_ANY(Priority, ask.priority);
  FIELD_IF_ANY(KeyText, ask.key_text, key_text);
  STRUCT_IF_ANY(Ban, ask.ban);
  OPTIONAL(Advance, ask.advance);
  OPTIONAL(Queue, ask.queue);
  STRUCT_IF(Slot, ask.slot, ask.slot.wanted);
}

template <class Builder>
void fields(Writing<Builder> io, const node::DecisionRequests& message) {
  std::vector<const node::DecisionRequest*> limits;
  auto asks = io.at.initAsks(size_of(message.all));
  for (unsigned i = 0; i < asks.size(); ++i) {
    const node::DecisionRequest& ask = message.all[i];
    const std::size_t limit = find_limit(limits, ask);
    if (limit == limits.size()) {
      limits.push_back(&ask);
    }
    auto one = asks[i];
    one.setLimit(static_cast<std::uint32_t>(limit));
    fields(writing(one), ask);
  }
  auto list = io.at.initLimits(size_of(limits));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto limit = list[i];
    limit.setName(text(limits[i]->ledger.limit));
    implicit_fields(writing(limit), limits[i]->implicit);
    limit.setSeedGeneration(limits[i]->seed_generation);
    limit.setSender(limits[i]->attempt.sender);
  }
}

template <class Reader>
void fields(Reading<Reader> io, node::DecisionRequests& message) {
  struct Limit {
    std::string name;
    std::shared_ptr<const bucket::LimitSpec> implicit;
    std::uint64_t seed_generation = 0;
    std::uint64_t sender = 0;
  };
  Checks& checks = io.checks;
  std::vector<Limit> limits;
  for (const auto limit : io.at.getLimits()) {
    if (!checks.ok() || limit.getName().size() > kAskedNameMax ||
        limits.size() >= node::DecisionRequests::kMost) {
      checks.refuse("a batch's limits are too many or too long");
      return;
    }
    limits.push_back({.name = to_text(limit.getName()),
                      .seed_generation = limit.getSeedGeneration(),
                      .sender = limit.getSender()});
    implicit_fields(reading(limit, checks), limits.back().implicit);
  }
  const auto asks = io.at.getAsks();
  checks.expect(asks.size() <= node::DecisionRequests::kMost, "a batch is too long");
  for (const auto one : asks) {
    checks.expect(one.getLimit() < limits.size(), "an ask names no limit of its batch");
    if (!checks.ok()) {
      return;
    }
    const Limit& limit = limits[one.getLimit()];
    node::DecisionRequest& ask = message.all.emplace_back();
    ask.ledger.limit = limit.name;
    ask.implicit = limit.implicit;
    ask.seed_generation = limit.seed_generation;
    ask.attempt.sender = limit.sender;
    fields(reading(one, checks), ask);
  }
}

// LIST takes a batch as it takes a vector, but refuses one that is too long before reading it.
template <class One>
unsigned size_of(const node::Batch<One>& batch) {
  return size_of(batch.all);
}
template <class List, class One>
void write_list(List list, const node::Batch<One>& batch) {
  write_list(list, batch.all);
}
template <class List, class One>
void read_list(List list, node::Batch<One>& batch, Checks& checks) {
  checks.expect(list.size() <= node::Batch<One>::kMost, "a batch is too long");
  if (checks.ok()) {
    read_list(list, batch.all, checks);
  }
}

void fields(auto io, Is<node::DecisionReplies> auto& message) {
  LIST(Tolds, message);
}

}  // namespace brigade::wire
