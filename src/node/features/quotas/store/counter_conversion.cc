#include "node/features/quotas/store/counter_conversion.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "base/int128.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

using OldTable = LoggedBuckets::Limit;
using ConversionSource = CounterTableRecord::Source;

// The tables that may have a bucket of this key. A table of its own comes alone.
std::vector<std::string> tables_for(const std::string& limit, const KeyHash& key,
                                    const LoggedBuckets& buckets) {
  if (KeySpace::is_whole(key)) {
    return buckets.find(limit, key) != nullptr ? std::vector{limit} : std::vector<std::string>();
  }
  std::string own = TableId::name_of_key({.limit = limit, .key = key});
  return buckets.find(own, key) != nullptr ? std::vector{std::move(own)} : buckets.tables_of(limit);
}

bool is_behind(const OldTable& table, std::int64_t window) {
  return table.window != 0 && table.window < window;
}

// What one bucket says of its key.
struct OldBalance {
  Tokens spent;  // with what a crash took
  Tokens debt;
  Tokens fresh;  // what a crash took from every key of its table
  bool alone = false;
  bool drains = false;  // its table spends nothing, and refills evenly
  std::uint32_t group = 0;
  std::string table = {};
  Tokens undrained = {};  // what its bucket lacks, in whichever window
  Tokens quota = {};      // its table's, or the last one if that drains

  [[nodiscard]] Tokens own() const { return spent - fresh; }
};

// The table of a blocked quota drains at that quota's average rate.
Tokens last_quota(const OldTable& table, bucket::Window window) {
  const Tokens drained = table.keys.terms().rate.over(bucket::usual_length(window));
  return Tokens::whole((drained + Tokens::whole(1).scaled(1, 2)).floor());
}

OldBalance balance_in(const std::string& name, const OldTable& table, const KeyHash& key,
                      const CounterTableRecord& head, ShardTime now) {
  const ConversionSource& source = head.source;
  const Tokens size = table.keys.terms().size;
  const bucket::Spent spent = table.keys.spent(key, base::TimePoint(now));
  const bucket::Spent fresh = table.keys.fresh(base::TimePoint(now));
  const Tokens debt = size > Tokens{} ? std::max(Tokens{}, spent.spent - size) : Tokens{};
  OldBalance old{.alone = KeySpace::is_whole(key) || TableId(name).is_of_key(),
                 .drains = size == Tokens{},
                 .group = CounterTables::group_of(name),
                 .table = name,
                 .undrained = spent.spent + spent.owed,
                 .quota = size > Tokens{} ? size : last_quota(table, head.window)};
  if (is_behind(table, source.window)) {
    old.spent = debt;
  } else {
    old.spent = spent.spent + spent.owed;
    old.debt = table.keys.terms().rate == Rate{} ? debt : Tokens{};  // a rate's debt is only spent
    old.fresh = is_passing(table) ? Tokens{} : fresh.spent + fresh.owed;
  }
  return old;
}

std::optional<OldBalance> largest_balance(const CounterTableRecord& head, const KeyHash& key,
                                          const LoggedBuckets& buckets, ShardTime now) {
  std::optional<OldBalance> largest;
  for (const std::string& name : tables_for(head.limit, key, buckets)) {
    const OldTable& table = *buckets.find(name, key);
    const OldBalance old = balance_in(name, table, key, head, now);
    if ((old.alone || table.keys.contains(key)) && (!largest || old.own() > largest->own())) {
      largest = old;
    }
  }
  return largest;
}

const UsageTables::Entry* tally_of(const std::string& limit, const KeyHash& key,
                                   const LoggedBuckets& buckets) {
  const UsageTables::Table* const usage = buckets.usage().find(limit);
  return usage != nullptr ? usage->keys.find(key) : nullptr;
}

// While a limit waits for its shares (protocol 4.6), its bucket has spent more than any burst. A
// tally that began then has copied this amount, which is no use.
bool is_stand_in(const KeyHash& key, Tokens tallied) {
  return KeySpace::is_whole(key) && tallied > Tokens::whole(1'000'000'000'000);
}

// Null if a pattern may match the key, and its text is not known.
const ConfigRecord* known_policy(const LimitCatalog& catalog, const std::string& limit,
                                 const KeyHash& key, std::string_view text) {
  const ConfigRecord* const policy = catalog.policy_of(limit, key, text);
  return lacks_text(policy, text) ? nullptr : policy;
}

// What is left of the debt under these terms.
Tokens debt_under(const bucket::Counter& counter, const ConfigRecord* policy) {
  return policy != nullptr && spends_tokens(policy->spec)
             ? std::clamp(counter.spent - policy->spec.burst, Tokens{}, counter.debt)
             : counter.debt;
}

// The bucket of a blocked key has drained, so its tally tells the debts of both windows. The bucket
// bounds them: it loses at most one quota in a window.
void recall_debts(bucket::Counter& counter, const OldBalance& old) {
  const auto beyond_quota = [&](Tokens amount) {
    return std::clamp(amount - old.quota, Tokens{}, std::min(old.quota, old.undrained));
  };
  counter.spent = counter.used + beyond_quota(counter.previous);
  counter.debt = beyond_quota(counter.spent);
}

// Only the present window gets the terms: the key may have had others in the one before.
void note_terms(bucket::Counter& counter, const bucket::LimitSpec& policy, Tokens last_quota) {
  if (counter.used == Tokens{} || policy.exempt) {
    return;
  }
  counter.quota = policy.blocked() ? last_quota : policy.burst;
  counter.plan = policy.plan;
  if (counter.previous > Tokens{}) {
    counter.past.set({.terms = bucket::BilledTerms()});
  }
}

// The counter that the key's buckets and tally stood for when the conversion began.
bucket::Counter derived_counter(const CounterTableRecord& head, const KeyHash& key,
                                const LimitCatalog& catalog, const LoggedBuckets& buckets,
                                ShardTime now) {
  const ConversionSource& source = head.source;
  bucket::Counter counter{.period = source.age.period, .epoch = source.age.epoch};
  const std::optional<OldBalance> old = largest_balance(head, key, buckets, now);
  if (old) {
    // The table's `lost` stands for the default level, except for a key that has more than that.
    const bool whole_story = old->alone || old->own() < Tokens{};
    counter.spent = whole_story ? old->spent : old->own();
    counter.cleared = static_cast<std::int16_t>(whole_story ? source.age.lost : 0);
    counter.debt = old->debt;
    counter.used = source.is_use ? std::max(Tokens{}, old->own()) : Tokens{};
    counter.group = counter.spent > Tokens{} ? old->group : 0;
  }
  const bool knows_terms = buckets.version() >= kConvertedTermsVersion;
  const UsageTables::Entry* const entry = tally_of(head.limit, key, buckets);
  if (entry != nullptr) {
    const UsageTableRecord& usage = buckets.usage().find(head.limit)->head;
    const bool behind = usage.present.number != 0 && usage.present.number < source.window;
    const Tally tally = entry->tally().in(usage.period + (behind ? 1 : 0));
    counter.used = is_stand_in(key, tally.used) ? counter.used : tally.used;
    counter.previous = is_stand_in(key, tally.before) ? Tokens{} : tally.before;
    // The bucket of a blocked key has drained, and has missed its windows.
    const ConfigRecord* const policy = catalog.policy_of(head.limit, key, entry->text);
    if (policy != nullptr && policy->spec.blocked() && (!old || old->drains)) {
      counter.spent = counter.used;
      if (knows_terms && old && policy->spec.charges) {
        recall_debts(counter, *old);
      }
    }
  }
  if (!knows_terms) {
    return counter;
  }
  const ConfigRecord* policy =
      known_policy(catalog, head.limit, key, entry != nullptr ? entry->text : std::string_view());
  policy = policy == nullptr && old ? catalog.limit(old->table) : policy;
  counter.debt = debt_under(counter, policy);
  if (policy != nullptr) {
    note_terms(counter, policy->spec, old && source.window != 0 ? old->quota : Tokens{});
  }
  return counter;
}

Tokens storable_sum(Tokens a, Tokens b) {
  constexpr Tokens kMost = Tokens::micro(Tokens::kMaxMicro);
  return std::min(std::min(a, kMost) + std::min(b, kMost), kMost);
}

}  // namespace

bool is_passing(const OldTable& table) {
  const bucket::BucketTerms& terms = table.keys.terms();
  return !table.ahead && terms.rate.over(base::seconds(11)) >= terms.size && terms.rate > Rate{};
}

bucket::Counter converted_counter(const CounterTables::Table& table, const KeyHash& key,
                                  const LimitCatalog& catalog, const LoggedBuckets& buckets,
                                  ShardTime now) {
  // A key has both if its limit has lost its windows and got them back.
  bucket::Counter sum = table.stored(key);
  const bucket::Counter old =
      derived_counter(table.head, key, catalog, buckets, now).at(table.head.own.age);
  sum.used = storable_sum(sum.used, old.used);
  sum.previous = storable_sum(sum.previous, old.previous);
  sum.spent = storable_sum(sum.spent, old.spent);
  sum.debt = std::min(sum.debt + old.debt, sum.spent);
  sum.cleared = static_cast<std::int16_t>(sum.cleared + old.cleared);
  sum.group = sum.group != 0 ? sum.group : old.group;
  if (sum.terms() == bucket::BilledTerms() && old.terms() != bucket::BilledTerms()) {
    sum.quota = old.quota;
    sum.plan = old.plan;
    sum.past = old.past;
  }
  return sum;
}

std::int64_t CounterConversion::latest_window(const std::string& limit) const {
  const UsageTables::Table* const usage = buckets_.usage().find(limit);
  std::int64_t latest = usage != nullptr ? usage->head.present.number : 0;
  buckets_.walk_tables(limit, {}, catalog_.declared(limit)->spec.per_key,
                       [&](const std::string& name, const OldTable& table) {
                         // A table that only drains may still have the number of another calendar.
                         const bool is_live = table.keys.terms().size > Tokens{} || name == limit;
                         latest = std::max(latest, is_live ? table.window : 0);
                         return true;
                       });
  return latest;
}

// The lowest default level of the tables that keys share, rounded up.
int CounterConversion::lost_parts(const std::string& limit, std::int64_t window,
                                  bool was_quota) const {
  constexpr int kParts = bucket::CounterAge::kParts;
  const bucket::Window kind = counters_.find(limit)->head.window;
  base::Wide parts = 0;
  for (const std::string& name : buckets_.tables_of(limit)) {
    const OldTable& table = *buckets_.find(TableId(name));
    const ConfigRecord* const policy = catalog_.limit(name);
    Tokens size =
        std::max(table.keys.terms().size, policy != nullptr ? policy->spec.burst : Tokens{});
    const bool drains = table.keys.terms().size == Tokens{};
    if (drains && policy != nullptr && policy->spec.blocked()) {
      // Its burst says nothing of the quota that follows. Its table drains at the last rate.
      size = std::max(size, table.keys.terms().rate.over(bucket::usual_length(kind)));
    }
    const bucket::Spent fresh = table.keys.fresh(base::TimePoint(now_));
    if (size > Tokens{} && !is_behind(table, window) && !is_passing(table)) {
      const auto lack = static_cast<base::Wide>((fresh.spent + fresh.owed).micro());
      const base::Wide lost = (lack * kParts + size.micro() - 1) / size.micro();
      // Only a quota's rate tells its size.
      parts = std::max(parts, drains && !was_quota ? std::min<base::Wide>(lost, 1) : lost);
    }
  }
  return static_cast<int>(std::min<base::Wide>(parts, base::Wide{2} * kParts));
}

void CounterConversion::begin(const bucket::LimitSpec* before, const bucket::LimitSpec& spec) {
  const std::string& limit = spec.name;
  const bool was_quota = before != nullptr && before->has_windows();
  const std::int64_t logged = was_quota ? latest_window(limit) : 0;
  counters_.declare(spec, now_);
  if (logged != 0) {
    counters_.begin_window(limit, {.number = logged}, now_);
  }
  const UsageTables::Table* const usage = buckets_.usage().find(limit);
  counters_.edit(limit, [&](CounterTableRecord& head) {
    const std::int64_t present = was_quota ? head.own.present.number : 0;
    const auto lost =
        static_cast<std::uint16_t>(spec.per_key ? lost_parts(limit, present, was_quota) : 0);
    head.own.withhold(lost);
    head.source = {
        .age = {.period = head.own.age.period, .epoch = head.own.age.epoch, .lost = lost},
        .window = present,
        .is_use = before != nullptr && before->per_key == spec.per_key};
    head.pass = CounterTableRecord::Pass::kConvert;
    head.epoch_since = was_quota ? head.epoch_since : now_;
    if (usage == nullptr) {
      head.own.present.estimated = head.own.present.estimated || head.source.is_use;
    } else if (usage->head.present.number >= present || usage->head.present.number == 0) {
      head.own.present.add_doubts(usage->head.present);
      head.own.previous.number = std::max(head.own.previous.number, usage->head.previous.number);
      head.own.previous.add_doubts(usage->head.previous);
    } else {
      head.own.previous.add_doubts(usage->head.present);
    }
  });
}

void CounterConversion::forget(const std::string& limit, const KeyHash& key) {
  const std::string own =
      KeySpace::is_whole(key) ? limit : TableId::name_of_key({.limit = limit, .key = key});
  buckets_.drop(own, !KeySpace::is_whole(key));
  strict_.refunds().forget({.limit = own, .key = key});
  for (std::string& name : buckets_.tables_of(limit)) {
    const LedgerId bucket{.limit = std::move(name), .key = key};
    buckets_.erase_key(bucket);
    strict_.refunds().forget(bucket);
  }
  buckets_.usage().forget(limit, key);
}

void CounterConversion::move(std::string_view limit, const KeyHash& key) {
  const CounterTables::Table* const table = counters_.find(limit);
  if (table == nullptr || !table->is_converting()) {
    return;
  }
  const std::string& name = table->head.limit;
  bucket::Counter counter = converted_counter(*table, key, catalog_, buckets_, now_);
  counter.spent = counters_.bug() == Bug::kConvertedFromFull ? Tokens{} : counter.spent;
  const UsageTables::Entry* const tally = tally_of(name, key, buckets_);
  if (tally == nullptr && counter.used != table->stored(key).used &&
      !table->head.own.present.estimated) {
    counters_.edit(name, [](CounterTableRecord& head) { head.own.present.estimated = true; });
  }
  counters_.put(name, key, counter, tally != nullptr ? tally->text : std::string());
  forget(name, key);
}

const CounterTables::Table* CounterConversion::with_old_debts(const std::string& limit) const {
  const CounterTables::Table* const table = counters_.counting(limit);
  const bool may_have = table != nullptr && buckets_.version() >= kConvertedTermsVersion &&
                        table->head.was_converted_in_window();
  return may_have ? table : nullptr;
}

void CounterConversion::cancel_debt(const std::string& limit, const KeyHash& key) {
  const CounterTables::Table* const table = with_old_debts(limit);
  const CounterTables::Entry* const entry = table != nullptr ? table->keys.find(key) : nullptr;
  if (entry == nullptr) {
    return;
  }
  bucket::Counter counter = table->stored(key);
  const Tokens debt = debt_under(counter, known_policy(catalog_, limit, key, entry->text.view()));
  if (std::exchange(counter.debt, debt) != debt) {
    counters_.put(limit, key, counter);
  }
}

void CounterConversion::cancel_debts(const std::string& limit) {
  std::vector<KeyHash> debtors;
  if (const CounterTables::Table* const table = with_old_debts(limit)) {
    table->keys.walk({}, [&](const KeyHash& key, const CounterTables::Entry& entry) {
      if (entry.counter.debt > Tokens{}) {
        debtors.push_back(key);
      }
      return true;
    });
  }
  for (const KeyHash& key : debtors) {
    cancel_debt(limit, key);
  }
}

void CounterConversion::work(const std::string& limit, std::size_t& most) {
  const CounterTables::Table* const table = counters_.find(limit);
  while (table != nullptr && table->is_converting() && most > 0) {
    const std::size_t cost = 1 + buckets_.tables_of(limit).size() / 2;
    std::vector<KeyHash> keys;
    const auto add = [&](const KeyHash& key, const auto&...) {
      keys.push_back(key);
      return keys.size() < most / cost;
    };
    // The limit's own table comes first. It has stale records of keys with a table of their own.
    std::optional<std::string> first;
    buckets_.walk_tables(limit, {}, true, [&](const std::string& name, const OldTable& old) {
      first = name;
      TableId(name).is_of_key() ? keys.push_back(TableId(name).key()) : old.keys.walk({}, add);
      return false;
    });
    const UsageTables::Table* const usage = buckets_.usage().find(limit);
    if (first && keys.empty()) {
      buckets_.drop(*first, true);
    } else if (!first && buckets_.find(TableId(limit, false)) != nullptr) {
      keys.push_back(LoggedBuckets::whole_of(limit).key);
    } else if (!first && usage != nullptr && !usage->keys.empty()) {
      usage->keys.walk({}, add);
    } else if (!first) {
      COVERED("a limit's buckets have all become counters");
      buckets_.usage().end(limit, buckets_);
      counters_.edit(limit,
                     [](CounterTableRecord& head) { head.pass = CounterTableRecord::Pass::kTidy; });
    }
    for (const KeyHash& key : keys) {
      move(limit, key);
    }
    most -= std::min(most, std::max<std::size_t>(1, keys.size()) * cost);
  }
}

}  // namespace brigade::node
