// schema/peer.capnp, fourth part: what one turn asks and answers. Asks name their limits by
// position in a list, so that a limit travels once, not with each of its keys.
#pragma once

#include <algorithm>
#include <concepts>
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

template <class Builder>
void put(EncodeOptions options, Builder to, const node::DecisionRequests& message) {
  std::vector<const node::DecisionRequest*> limits;
  auto asks = to.initAsks(size_of(message.all));
  for (unsigned i = 0; i < asks.size(); ++i) {
    const node::DecisionRequest& ask = message.all[i];
    const std::size_t limit = find_limit(limits, ask);
    if (limit == limits.size()) {
      limits.push_back(&ask);
    }
    auto one = asks[i];
    one.setTicket(ask.ticket);
    one.setKeyHigh(ask.ledger.key.high);
    one.setKeyLow(ask.ledger.key.low);
    one.setCost(ask.cost.micro());
    put_hash(one, ask.id);
    put_former_id(one, ask.former_id);
    one.setLimit(static_cast<std::uint32_t>(limit));
    one.setShard(ask.shard.value());
    one.setOnlyCounts(ask.only_counts);
    one.setPeek(ask.peek);
    one.setReserve(ask.reserve);
    one.setCharge(ask.charge);
    one.setAttempt(ask.attempt.number);
    one.setStrict(ask.strict);
    one.setRound(ask.round.number);
    one.setTerm(ask.round.term);
    one.setAttemptAge(ask.attempt_age.count());
    one.setSent(ask.sent.count());
    put_call(one, ask.call);
    put_use_report(one, *ask.report);
    if (!ask.priority.empty()) {
      one.setPriority(text(ask.priority));
    }
    if (!ask.key_text.empty()) {
      one.setKeyText(blob(ask.key_text));
    }
    if (ask.ban != node::BanAsk()) {
      put(options, one.initBan(), ask.ban);
    }
    if (ask.advance) {
      put(options, one.initAdvance(), *ask.advance);
    }
    if (ask.slot.wanted) {
      put(options, one.initSlot(), ask.slot);
    }
  }
  auto list = to.initLimits(size_of(limits));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto limit = list[i];
    limit.setName(text(limits[i]->ledger.limit));
    put_implicit(options, limit, limits[i]->implicit);
    limit.setSeedGeneration(limits[i]->seed_generation);
    limit.setSender(limits[i]->attempt.sender);
  }
}

template <class Reader>
void get(Reader from, node::DecisionRequests& message, Checks& checks) {
  struct Limit {
    std::string name;
    std::shared_ptr<const bucket::LimitSpec> implicit;
    std::uint64_t seed_generation = 0;
    std::uint64_t sender = 0;
  };
  std::vector<Limit> limits;
  for (const auto limit : from.getLimits()) {
    if (!checks.ok() || limit.getName().size() > kAskedNameMax ||
        limits.size() >= node::DecisionRequests::kMost) {
      checks.refuse("a batch's limits are too many or too long");
      return;
    }
    limits.push_back({.name = to_text(limit.getName()),
                      .implicit = get_implicit(limit, checks),
                      .seed_generation = limit.getSeedGeneration(),
                      .sender = limit.getSender()});
  }
  checks.expect(from.getAsks().size() <= node::DecisionRequests::kMost, "a batch is too long");
  for (const auto one : from.getAsks()) {
    checks.expect(one.getLimit() < limits.size(), "an ask names no limit of its batch");
    if (!checks.ok()) {
      return;
    }
    const Limit& limit = limits[one.getLimit()];
    node::DecisionRequest& ask = message.all.emplace_back();
    ask.shard = base::ShardId(one.getShard());
    ask.ticket = one.getTicket();
    ask.ledger = {.limit = limit.name, .key = {.high = one.getKeyHigh(), .low = one.getKeyLow()}};
    ask.cost = checks.held(one.getCost());
    ask.priority = to_text(one.getPriority());
    ask.only_counts = one.getOnlyCounts();
    ask.peek = one.getPeek();
    ask.id = get_hash(one);
    ask.implicit = limit.implicit;
    ask.seed_generation = limit.seed_generation;
    ask.reserve = one.getReserve();
    ask.charge = one.getCharge();
    ask.attempt = {.sender = limit.sender, .number = one.getAttempt()};
    ask.strict = one.getStrict();
    ask.round = {.number = one.getRound(), .term = one.getTerm()};
    ask.attempt_age = checks.span(one.getAttemptAge());
    ask.sent = checks.span(one.getSent());
    ask.call = get_call(one);
    ask.report.set(get_use_report(one, checks));
    ask.former_id = get_former_id(one);
    ask.key_text = to_blob(one.getKeyText());
    checks.expect(ask.key_text.size() <= bucket::kKeyMax, "the text of a key is too long");
    if (one.hasBan()) {
      get(one.getBan(), ask.ban, checks);
    }
    if (one.hasAdvance()) {
      ask.advance.set(get_advance_ask(one.getAdvance(), checks));
    }
    if (one.hasSlot()) {
      get(one.getSlot(), ask.slot, checks);
    }
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::DecisionReplies& message) {
  put_each(options, to.initTolds(size_of(message.all)), message.all);
}
template <class Reader>
void get(Reader from, node::DecisionReplies& message, Checks& checks) {
  checks.expect(from.getTolds().size() <= node::DecisionRequests::kMost, "a batch is too long");
  if (checks.ok()) {
    get_each(from.getTolds(), message.all, checks);
  }
}

// These take the list itself.
template <class Reader, class One>
  requires std::same_as<One, node::DeputyRequest> || std::same_as<One, node::DeputyReply>
void get(Reader from, node::Batch<One>& message, Checks& checks) {
  checks.expect(from.size() <= node::Batch<One>::kMost, "a batch is too long");
  if (checks.ok()) {
    get_each(from, message.all, checks);
  }
}
template <class Reader>
void get(Reader from, node::AdvanceRecall& message, Checks& checks) {
  get_each(from, message.keys, checks);
}

}  // namespace brigade::wire
