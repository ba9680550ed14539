#include "node/features/quotas/store/top_ups.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/types/key_space.h"

namespace brigade::node {
namespace {

Tokens credit_of(const bucket::Counter& counter) {
  return std::min(counter.purse->room({}), Tokens::micro(Tokens::kMaxMicro));
}

}  // namespace

ToppedUp top_up_counter(bucket::Counter& counter, const PastTopUp& order) {
  const bucket::Purse before = *counter.purse;
  counter.top_up(order.amount, order.this_window);
  return {.at_ms = order.at_ms,
          .amount = counter.purse->room({}) - before.room({}),
          .credit = credit_of(counter),
          .reserved = counter.purse->calls.revoked.total() - before.calls.revoked.total()};
}

void apply_top_up(const TopUp& top_up, ClusterVersion version, CounterTables& tables,
                  Outcome& outcome) {
  const auto refuse = [&](std::string why) {
    outcome.applied = Applied::kRefused;
    outcome.reason = std::move(why);
  };
  const auto& [limit, key] = top_up.key;
  const PastTopUp& order = top_up.order;
  const CounterTables::Table* const table = tables.counting(limit);
  if (table == nullptr || table->head.per_key == KeySpace::is_whole(key)) {
    return refuse(limit + " is no such quota in this shard, or not yet: try again in a moment");
  }
  KeyCounter next{.key = key, .counter = table->stored(key), .text = top_up.text};
  if (const auto* const entry = table->keys.find(key); version >= kSafeDefaultsVersion &&
                                                       entry != nullptr &&
                                                       KeySpace::is_redacted(entry->text.view())) {
    next.text = entry->text.view();  // an operator may have typed the whole secret
  }
  if (const auto past = table->top_ups.find(key); past != table->top_ups.end()) {
    next.top_ups = past->second;
  }
  std::erase_if(next.top_ups,
                [&](const PastTopUp& one) { return one.at_ms < order.at_ms - TopUp::kKeptMs; });
  const auto same = std::ranges::find(next.top_ups, order.id, &PastTopUp::id);
  if (same != next.top_ups.end() && tables.bug() != Bug::kTopUpRepeated) {
    outcome.applied = Applied::kDuplicate;
    if (same->amount != order.amount || same->this_window != order.this_window) {
      return refuse(
          "id: the key has had other credit with this id; give each top-up an id of its own");
    }
    outcome.topped_up = {.at_ms = same->at_ms, .credit = credit_of(next.counter)};
    if (version >= kTopUpEffectVersion || same->amount > Tokens{}) {
      outcome.topped_up->amount = same->amount - same->unapplied;
      outcome.topped_up->reserved =
          std::clamp(-same->unapplied, Tokens{}, next.counter.purse->calls.revoked.total());
    }
    return;
  }
  if (next.top_ups.size() >= TopUp::kKeptMax) {
    return refuse("the key has had " + std::to_string(TopUp::kKeptMax) +
                  " top-ups in 90 days, which is the most: add larger amounts less often");
  }
  next.counter.keeps_ended = version >= kCallsVersion;
  outcome.topped_up = top_up_counter(next.counter, order);
  if (tables.bug() == Bug::kRemovedCreditBack) {
    bucket::Purse purse = *next.counter.purse;
    purse.calls.revoked = {};
    next.counter.purse.set(purse);
  }
  next.top_ups.push_back(order);
  if (version >= kTopUpEffectVersion) {
    next.top_ups.back().unapplied = order.amount - *outcome.topped_up->amount;
  }
  tables.put(limit, next);
}

}  // namespace brigade::node
