#include "node/owner/strict_preview.h"

#include <algorithm>

#include "bucket/limit_kind.h"
#include "node/types/quota_calls.h"

namespace brigade::node {
namespace {

// These return whether `answer` is complete. They follow StrictLimits::count() and decide().
bool preview_counter(const StrictTake& take, const bucket::LimitSpec& policy,
                     const TokenStore& store, StrictAnswer& answer) {
  const CounterTables::Table& table = *store.counters().counting(take.ledger.limit);
  if (table.is_converting() || policy.per_key == KeySpace::is_whole(take.ledger.key)) {
    return false;
  }
  bucket::Counter counter = table.stored(take.ledger.key);
  const bucket::CounterAge& age = table.head.age_of(counter);
  answer.remaining = policy.blocked() ? Tokens{} : counter.left(policy, age);
  if (take.peek && take.call.number != 0 && store.strict().has_admitted(take.id)) {
    answer.applied = Applied::kDuplicate;
    answer.admitted = true;
    return true;
  }
  answer.admitted = counter.fits(policy, age, take.cost, take.floor_in(policy));
  if (!answer.admitted) {
    answer.retry_after = base::Duration::max();
    const QuotaKey key{table.head, policy, take.ledger.key, counter, store.meta().version};
    return take.peek || !key.bill(store.reservations()).notice_refusal(take.cost);
  }
  return take.peek && (counter.group != 0 ||
                       store.counters().has_room(table, {.policy = policy, .known = false}));
}

bool preview_bucket(const StrictTake& take, const bucket::LimitSpec& policy,
                    const TokenStore& store, ShardTime now, StrictAnswer& answer) {
  if (policy.blocked()) {
    answer.retry_after = base::Duration::max();
    return true;
  }
  const LoggedBuckets& buckets = store.buckets();
  const LedgerId id{.limit = policy.name, .key = take.ledger.key};
  const LoggedBuckets::Limit* const table = buckets.find(id.limit, id.key);
  if (table == nullptr || policy.has_windows() || store.shares_outstanding(take.ledger.limit) ||
      !buckets.left_behind(id.limit, id.key, now).empty() ||
      !(table->keys.contains(id.key) ||
        buckets.has_room(*table, static_cast<std::size_t>(policy.max_keys)))) {
    return false;
  }
  const Tokens level = buckets.level(id, now);
  const Tokens floor = take.floor_in(policy);
  const Tokens needed = policy.needed(take.cost) + floor;
  answer.remaining = std::max(-policy.debt(), level);
  answer.admitted = needed == floor || answer.remaining >= needed;
  if (!answer.admitted) {
    answer.retry_after = needed > policy.burst ? base::Duration::max()
                                               : policy.steady_rate().time_for(needed - level);
  }
  return take.peek || !answer.admitted;
}

}  // namespace

std::optional<StrictAnswer> preview_strict(const StrictTake& take, const TokenStore& store,
                                           ShardTime now) {
  const ConfigRecord* const config =
      store.policy_of(take.ledger.limit, take.ledger.key, take.key_text);
  if (take.charge || take.only_counts || take.no_room || config == nullptr || config->spec.exempt ||
      bucket::kind_of(config->spec) != bucket::LimitKind::kStrict ||
      lacks_text(config, take.key_text)) {
    return std::nullopt;
  }
  const bucket::LimitSpec& policy = config->spec;
  StrictAnswer answer{.applied = Applied::kDone};
  if (policy.name != take.ledger.limit) {
    answer.own = {.rate = policy.rate, .size = policy.burst};
  }
  const bool complete = store.counters().counting(take.ledger.limit) != nullptr
                            ? preview_counter(take, policy, store, answer)
                            : preview_bucket(take, policy, store, now, answer);
  const auto is_repeated = [&] {
    return store.reservations().find(take.id) != nullptr || store.request_ids().find(take.id);
  };
  return complete && (take.peek || !is_repeated()) ? std::optional(answer) : std::nullopt;
}

}  // namespace brigade::node
