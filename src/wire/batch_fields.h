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

// The parts of joint requests and replies lie in their batch's list, each behind the first part.
constexpr std::size_t kBatchPartsMax = node::DecisionRequests::kMost * node::kRequestLimitsMax;

template <class One>
unsigned parts_in(const node::Batch<One>& batch) {
  std::size_t parts = batch.all.size();
  for (const One& one : batch.all) {
    parts += one.others.size();
  }
  return static_cast<unsigned>(parts);
}

template <class List, class One>
void write_parts(List list, const node::Batch<One>& batch, const auto& write) {
  unsigned at = 0;
  for (const One& first : batch.all) {
    write(list[at++], first);
    for (const One& other : first.others) {
      auto one = list[at++];
      one.setJoins(true);
      write(one, other);
    }
  }
}

// Null: the batch is refused.
template <class One>
One* add_part(node::Batch<One>& batch, bool joins, Checks& checks) {
  checks.expect(
      joins ? !batch.all.empty() && batch.all.back().others.size() + 1 < node::kRequestLimitsMax
            : batch.all.size() < node::Batch<One>::kMost,
      "a batch is too long");
  return checks.ok() ? &(joins ? batch.all.back().others : batch.all).emplace_back() : nullptr;
}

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
  FIELD(Shadow, ask.shadow);
  FIELD(Peek, ask.peek);
  FIELD(Reserve, ask.reserve);
  FIELD(IsHold, ask.is_hold);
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
  write_parts(io.at.initAsks(parts_in(message)), message,
              [&](auto one, const node::DecisionRequest& ask) {
                const std::size_t limit = find_limit(limits, ask);
                if (limit == limits.size()) {
                  limits.push_back(&ask);
                }
                one.setLimit(static_cast<std::uint32_t>(limit));
                fields(writing(one), ask);
              });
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
    if (!checks.ok() || limit.getName().size() > kAskedNameMax || limits.size() >= kBatchPartsMax) {
      checks.refuse("a batch's limits are too many or too long");
      return;
    }
    limits.push_back({.name = to_text(limit.getName()),
                      .seed_generation = limit.getSeedGeneration(),
                      .sender = limit.getSender()});
    implicit_fields(reading(limit, checks), limits.back().implicit);
  }
  const auto asks = io.at.getAsks();
  message.all.reserve(std::min<std::size_t>(asks.size(), node::DecisionRequests::kMost));
  for (const auto one : asks) {
    checks.expect(one.getLimit() < limits.size(), "an ask names no limit of its batch");
    node::DecisionRequest* const ask = add_part(message, one.getJoins(), checks);
    if (ask == nullptr) {
      return;
    }
    const Limit& limit = limits[one.getLimit()];
    ask->ledger.limit = limit.name;
    ask->implicit = limit.implicit;
    ask->seed_generation = limit.seed_generation;
    ask->attempt.sender = limit.sender;
    fields(reading(one, checks), *ask);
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

template <class Builder>
void fields(Writing<Builder> io, const node::DecisionReplies& message) {
  write_parts(io.at.initTolds(parts_in(message)), message,
              [](auto one, const node::DecisionReply& reply) { fields(writing(one), reply); });
}

template <class Reader>
void fields(Reading<Reader> io, node::DecisionReplies& message) {
  const auto tolds = io.at.getTolds();
  message.all.reserve(std::min<std::size_t>(tolds.size(), node::DecisionReplies::kMost));
  for (const auto one : tolds) {
    node::DecisionReply* const reply = add_part(message, one.getJoins(), io.checks);
    if (reply == nullptr) {
      return;
    }
    fields(reading(one, io.checks), *reply);
  }
}

}  // namespace brigade::wire
