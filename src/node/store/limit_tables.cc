#include "node/store/limit_tables.h"

#include <bit>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"

namespace brigade::node {
namespace {

// A logged table's default level costs the keys of another at most this part of their burst (G5).
constexpr std::int64_t kCarriedPart = 20;
// The number of a table for one former rate has these bits, and a hash of the rate in the others.
constexpr std::uint64_t kFormerRate = std::uint64_t{0xffff} << 48U;

bool is_strict(const bucket::LimitSpec* spec) {
  return spec != nullptr && kept_for(*spec).reservations;
}

std::int64_t logged_window(const LoggedBuckets::Limit* table) {
  return table == nullptr ? 0 : table->window;
}

// The rate at which a key drains whose policy mints nothing. Under a blocked plan or pattern, its
// record is still in the table from which it last spent.
Rate draining_rate(const LoggedBuckets& buckets, const std::string& policy, const KeyHash& key) {
  const LoggedBuckets::Limit* const own = buckets.find(policy, key);
  if (!TableId(policy).is_of_key() && (own == nullptr || !own->keys.contains(key))) {
    for (const std::string& name : buckets.tables_of(TableId(policy).limit())) {
      if (const bucket::KeyBuckets& keys = buckets.find(name, key)->keys; keys.contains(key)) {
        return keys.terms().rate;
      }
    }
  }
  return own != nullptr ? own->keys.terms().rate : Rate{};
}

}  // namespace

bucket::Spent spent_under(const bucket::Spent& spent, const BucketTerms& from,
                          const BucketTerms& to, Tokens debt, ShardTime now) {
  const base::TimePoint at(now);
  bucket::KeyBuckets alone(from, spent, at);
  alone.change(to, at, debt);
  return alone.fresh(at);
}

// ---- one key ----

// `complete`: the key comes from a table of its own, so no other record of it counts.
void LimitTables::arrive(const LedgerId& bucket, bucket::Spent spent, bool complete) {
  const LoggedBuckets::Limit* const table = buckets_.find(bucket.limit, bucket.key);
  if (table != nullptr && !complete && !TableId(bucket.limit).is_of_key()) {
    const bucket::Spent there = table->keys.spent(bucket.key, base::TimePoint(now_));
    if (table->keys.contains(bucket.key) && bug_ != Bug::kPlanRecordReplaced) {
      spent = worse_of(spent, there);
    } else if (spent == there) {
      return;  // most keys that get a plan have spent nothing, and need no record
    }
  }
  buckets_.set(bucket, spent, now_);
}

// A key gets another policy: what was spent goes along.
void LimitTables::move_bucket(const KeyHash& key, const bucket::LimitSpec& from,
                              const bucket::LimitSpec& to) {
  const LedgerId next{.limit = to.name, .key = key};
  const base::TimePoint now(now_);
  LoggedBuckets::Terms terms = table_terms(to);
  if (mints_nothing(to)) {
    terms.ahead = true;  // so that shard time goes on until it has drained
    const bool was_idle = buckets_.version() >= kKeptRecordsVersion && mints_nothing(from);
    terms.bucket = {.rate = was_idle ? draining_rate(buckets_, from.name, key) : from.rate,
                    .size = {}};
    // Later keys share this table, and must not drain at the first one's own rate.
    const LoggedBuckets::Limit* const of_limit = buckets_.find(limit_, key);
    if (buckets_.version() >= kKeptRecordsVersion && !TableId(to).is_of_key() &&
        of_limit != nullptr && of_limit->keys.terms().rate > Rate{}) {
      terms.bucket.rate = of_limit->keys.terms().rate;
    }
  }
  if (buckets_.find(to.name, key) == nullptr) {
    buckets_.declare(to.name, terms, now_);
  }
  const std::int64_t window = std::max(logged_window(buckets_.find(from.name, key)),
                                       logged_window(buckets_.find(to.name, key)));
  if (window != 0 && buckets_.version() >= kFreshWindowVersion) {
    // One of both may not have heard yet that it has begun.
    buckets_.begin_window(from.name, true, window, now_);
    if (!mints_nothing(to)) {
      buckets_.begin_window(to.name, true, window, now_);
    }
  }
  bucket::Spent spent;
  if (const LoggedBuckets::Limit* known = buckets_.find(from.name, key)) {
    spent = spent_under(known->keys.spent(key, now), known->keys.terms(), terms.bucket, terms.debt,
                        now_);
  }
  if (bug_ == Bug::kKeyFromFull) {
    spent = {};
  }
  arrive(next, spent, TableId(from.name).is_of_key());
  if (TableId(from.name).is_of_key()) {
    buckets_.drop(from.name, true);
  }
  strict_.move_bucket({.limit = from.name, .key = key}, next);
  if (has_groups(catalog_, buckets_, limit_)) {
    buckets_.erase_key({.limit = from.name, .key = key});
    // While a key has a table of its own, all that it has spent is there.
    leave_other_tables(next, TableId(from.name).is_of_key() ? nullptr : &to);
    if (!TableId(to.name).is_of_key() && !spends_tokens(to)) {
      buckets_.mark_mixed(to.name, now_);  // plan_change() overlooks such a pattern
    }
  }
}

// The shared table of a blocked or exempt plan takes no keys from another: each would drain there
// at a rate that was never its own.
void LimitTables::change_policy(const KeyHash& key, const bucket::LimitSpec& from,
                                const bucket::LimitSpec& to) {
  if (buckets_.version() >= kOwnRateVersion && bug_ != Bug::kOtherKeysRate &&
      TableId(from).is_of_key() && !TableId(to).is_of_key() && mints_nothing(to) &&
      buckets_.find(to.name, key) == nullptr && buckets_.find(limit_, key) == nullptr) {
    keep_former_rate(key, from, to);
  } else if (TableId(from).is_of_key() || TableId(to).is_of_key()) {
    move_bucket(key, from, to);
  } else if (!spends_tokens(to)) {
    if (from.name != to.name && bug_ != Bug::kIdlePlanUnmixed) {
      COVERED("a key that spends nothing under its plan leaves its record behind");
      const LoggedBuckets::Limit* const table = buckets_.find(from.name, key);
      const base::TimePoint now(now_);
      if (table != nullptr && !table->keys.contains(key) &&
          table->keys.fresh(now) != bucket::Spent{}) {
        buckets_.set({.limit = from.name, .key = key}, table->keys.fresh(now), now_);
      }
      buckets_.mark_mixed(from.name, now_);
    }
  } else if (from.name != to.name) {
    strict_.end_refunds({.limit = to.name, .key = key});
    move_bucket(key, from, to);
  } else {
    leave_other_tables({.limit = to.name, .key = key}, &to);
  }
}

// Its record goes to a table that is like that of a removed group, with the key's last rate.
void LimitTables::keep_former_rate(const KeyHash& key, const bucket::LimitSpec& from,
                                   bucket::LimitSpec to) {
  COVERED("a key drains at its former rate, since its limit has none");
  const Rate rate = mints_nothing(from) ? draining_rate(buckets_, from.name, key) : from.rate;
  const std::uint64_t hash = base::hash_key({}, std::bit_cast<std::uint64_t>(rate.as_double())).low;
  to.name = TableId::name_of_group(limit_, kFormerRate | hash);
  move_bucket(key, from, to);
  buckets_.end(to.name, true, now_, rate);  // drops it if nothing is spent
}

void LimitTables::end_former_rates(const Change& change) {
  const bucket::LimitSpec* const limit = change.after;
  if (buckets_.version() < kOwnRateVersion || limit == nullptr || !limit->per_key ||
      mints_nothing(*limit)) {
    return;
  }
  for (const std::string& name : shared()) {
    if (TableId(name).group() < kFormerRate || change.former_policy(name) != nullptr ||
        catalog_.limit(name) != nullptr) {
      continue;
    }
    std::vector<KeyHash> keys;
    buckets_.find(TableId(name))->keys.for_each([&](const KeyHash& key) { keys.push_back(key); });
    std::ranges::sort(keys);
    for (const KeyHash& key : keys) {
      move_key({.limit = name, .key = key}, *limit);
    }
    if (!keys.empty()) {
      buckets_.mark_mixed(limit->name, now_);  // a key may have a plan or a pattern
    }
  }
}

void LimitTables::leave_other_tables(const LedgerId& bucket, const bucket::LimitSpec* heir) {
  if (!has_groups(catalog_, buckets_, limit_)) {
    return;
  }
  for (std::string& table : shared()) {
    const LedgerId other{.limit = std::move(table), .key = bucket.key};
    if (other == bucket) {
      continue;
    }
    strict_.end_refunds(other);
    if (heir != nullptr) {
      merge_record(other, *heir);
    }
    buckets_.erase_key(other);
  }
}

void LimitTables::reset(const LedgerId& bucket) {
  buckets_.reset(bucket, now_);
  leave_other_tables(bucket, nullptr);
}

void LimitTables::move_key(const LedgerId& from, const bucket::LimitSpec& to) {
  const LoggedBuckets::Limit* const source = buckets_.find(TableId(from));
  if (source != nullptr && source->keys.contains(from.key) && from.limit != to.name) {
    strict_.follow_move(from, {.limit = to.name, .key = from.key},
                        source->keys.spent(from.key, base::TimePoint(now_)).spent);
    merge_record(from, to);
  }
}

void LimitTables::merge_record(const LedgerId& from, const bucket::LimitSpec& to) {
  const LoggedBuckets::Limit* const source = buckets_.find(TableId(from));
  const LoggedBuckets::Limit* const target = buckets_.find(to.name, from.key);
  if (source == nullptr || target == nullptr || source == target ||
      !source->keys.contains(from.key)) {
    return;
  }
  const base::TimePoint at(now_);
  const BucketTerms& terms = source->keys.terms();
  bucket::Spent moved = source->keys.spent(from.key, at);
  // Each table hears of a new window by itself, so one of them may still be in the last.
  const bool windows = to.has_windows() && source->window != 0 && terms.rate == Rate{} &&
                       target->keys.terms().size > Tokens{};
  if (windows && source->window < target->window) {
    bucket::KeyBuckets alone(terms, moved, at);
    alone.refill(at);
    moved = {.spent = alone.fresh(at).spent, .owed = {}};
  } else if (windows) {
    const bool refills = target->window != 0;
    if (buckets_.begin_window(to.name, true, source->window, now_) && refills) {
      buckets_.forget_owed(to.name, now_);
    }
  }
  moved = bug_ == Bug::kMovedFromFull
              ? bucket::Spent{}
              : spent_under(moved, terms, target->keys.terms(), to.debt(), now_);
  // The key has spent nothing in the target while it had this record (G3), so the target's default
  // level does not apply to it. An in-memory table has records that the log does not know.
  const bool whole_story = buckets_.keeps_records() && source->mixed_until != 0 &&
                           !target->keys.contains(from.key) && !kept_for(to).listing;
  buckets_.set({.limit = to.name, .key = from.key},
               whole_story ? moved : worse_of(moved, target->keys.spent(from.key, at)), now_);
  buckets_.erase_key(from);
}

// ---- whole tables ----

void LimitTables::change_table(const bucket::LimitSpec* before, const bucket::LimitSpec* after,
                               bool winds_down) {
  const std::string& name = (after != nullptr ? after : before)->name;
  if (before != nullptr && !kept_for(*before).ledger &&
      (after == nullptr || kept_for(*after).ledger || after->per_key != before->per_key)) {
    buckets_.end(name, before->per_key, now_, before->rate);
  }
  switch (after == nullptr ? TableStep::kNone
                           : plan_table(before, *after, buckets_.find(TableId(*after)),
                                        buckets_.version(), bug_)) {
    case TableStep::kNone:
      break;
    case TableStep::kDrain:
      if (!winds_down) {
        buckets_.end(name, after->per_key, now_, before != nullptr ? before->rate : Rate{});
      }
      if (before != nullptr && !before->has_windows_of(*after) &&
          buckets_.version() >= kFreshWindowVersion) {
        buckets_.begin_window(name, after->per_key, 0, now_);  // its number means another kind
      }
      break;
    case TableStep::kDeclare:
      buckets_.declare(name, table_terms(*after), now_);
      [[fallthrough]];
    case TableStep::kKeep:
      if (before == nullptr || before->window != after->window ||
          (before->window_start != after->window_start && bug_ != Bug::kZoneChangeRefills)) {
        buckets_.begin_window(name, after->per_key, 0, now_);
      }
  }
  if (bug_ == Bug::kOwedForgotten) {
    buckets_.forget_owed(name, now_);
  }
}

LimitTables::Change LimitTables::begin_change(const bucket::LimitSpec* after) const {
  Change change{.plan = plan_change(limit_, after, catalog_, buckets_, bug_),
                .after = after,
                .former = {},
                .levels = {}};
  if (change.plan.has_groups) {
    const ConfigRecord* const known = catalog_.declared(limit_);
    if (known != nullptr) {
      change.former.emplace(limit_, known->spec);
    }
    for (const ConfigRecord& group : catalog_.key_groups().of(limit_)) {
      change.former.emplace(group.spec.name, group.spec);
    }
    change.levels = default_levels(is_strict(known != nullptr ? &known->spec : after));
  }
  return change;
}

void LimitTables::finish_change(const Change& change) {
  const ChangePlan& plan = change.plan;
  if (!plan.has_groups) {
    return;
  }
  const bucket::LimitSpec* const before = change.former_policy(limit_);
  if (is_strict(before) && !(is_strict(change.after) && change.after->per_key)) {
    const std::vector<std::string> tables = shared();
    strict_.forget_limits({tables.begin(), tables.end()});
  }
  end_removed(change);
  follow_policies(change);
  if (plan.alters_own) {
    end_former_rates(change);
  }
  // A key may have last spent in another table than that of its policy. One that is given a plan by
  // name moves at once, and leaves nothing behind.
  const auto mixed = buckets_.mixed().lower_bound(limit_);
  const bool has_strays = before == nullptr || !before->match.empty() ||
                          (mixed != buckets_.mixed().end() && TableId(*mixed).limit() == limit_);
  if (plan.alters_any && (plan.regroups || has_strays)) {
    const bool to_all =
        buckets_.version() < kKeptRecordsVersion || bug_ == Bug::kDefaultLevelSpread;
    const Tokens logged = plan.regroups ? change.levels.logged : Tokens{};
    for (const std::string& table : shared()) {
      if (to_all || plan.adds_keys_to(change.former_policy(table))) {
        carry(table, {.in_memory = change.levels.in_memory, .logged = logged});
      }
    }
  }
  if (plan.regroups) {
    mark_mixed();
  }
}

// The table of a removed group drains at its last rate. That of a quota stays as it is until its
// window ends, or its keys would get back what they have used (G6).
void LimitTables::end_removed(const Change& change) {
  const bucket::LimitSpec* const before = change.former_policy(limit_);
  const bucket::LimitSpec* const after = change.after;
  const bool has_windows = after != nullptr && after->per_key && after->has_windows() &&
                           bug_ != Bug::kRemovedQuotaDrains;
  for (const std::string& name : shared()) {
    const bucket::LimitSpec* const former = change.former_policy(name);
    const ConfigRecord* const present = catalog_.key_groups().named(name);
    if (name == limit_ || (former != nullptr && present != nullptr)) {
      continue;
    }
    if (!has_quota(name)) {
      if (former != nullptr) {
        change_table(former, nullptr);
      }
    } else if (!has_windows || buckets_.find(TableId(name))->keys.as_new(base::TimePoint(now_)) ||
               (present != nullptr && present->spec.blocked())) {
      end_quota(name, before != nullptr ? before->window : bucket::Window::kNone);
    } else if (before == nullptr || !before->has_windows_of(*after)) {
      buckets_.begin_window(name, true, 0, now_);
    }
  }
}

void LimitTables::follow_policies(const Change& change) {
  for (const ConfigRecord& policy : catalog_.key_groups().of(limit_)) {
    const bucket::LimitSpec& spec = policy.spec;
    const bucket::LimitSpec* const former = change.former_policy(spec.name);
    if (former == nullptr) {
      // A quota that comes back within its window stays in that window.
      change_table(has_quota(spec.name) ? &spec : nullptr, &spec);
    } else if (!keeps_buckets(*former, spec)) {
      if (bug_ == Bug::kPlanFromFull) {
        buckets_.drop(spec.name, true);
      }
      change_table(former, &spec);
    }
  }
}

LimitTables::DefaultLevels LimitTables::default_levels(bool strict) const {
  DefaultLevels levels;
  for (const std::string& name : shared()) {
    const LoggedBuckets::Limit& table = *buckets_.find(TableId(name));
    const bucket::Spent fresh = table.keys.fresh(base::TimePoint(now_));
    Tokens& most = table.ahead || strict ? levels.logged : levels.in_memory;
    most = std::max(most, std::min(fresh.spent + fresh.owed, Tokens::micro(Tokens::kMaxMicro)));
  }
  return levels;
}

// A key without a record may come from any table of the limit (G5).
void LimitTables::carry(const std::string& table, const DefaultLevels& levels) {
  const ConfigRecord* const policy = catalog_.limit(table);
  const Tokens size = buckets_.find(TableId(table))->keys.terms().size;
  const Tokens spent =
      std::max(levels.in_memory, std::min(levels.logged, size.scaled(1, kCarriedPart)));
  if (policy != nullptr && size > Tokens{} && spent > Tokens{} && bug_ != Bug::kDefaultLevelLeft) {
    COVERED("a default level is carried to the other tables of a limit");
    const Tokens inside = std::min(spent, size + policy->spec.debt());
    buckets_.raise_fresh(table, {.spent = inside, .owed = spent - inside}, now_);
  }
}

void LimitTables::mark_mixed() {
  if (bug_ == Bug::kKeyNotMoved) {
    return;
  }
  for (const std::string& name : shared()) {
    buckets_.mark_mixed(name, now_);
  }
}

void LimitTables::finish_restore() {
  const ConfigRecord* const declared = catalog_.declared(limit_);
  const Tokens in_memory =
      default_levels(declared != nullptr && is_strict(&declared->spec)).in_memory;
  for (const std::string& table : shared()) {
    // A restore cannot wait for the in-memory default level to refill, as a change does (G7).
    const Tokens most = buckets_.version() < kKeptRecordsVersion
                            ? in_memory
                            : buckets_.find(TableId(table))->keys.terms().rate.over(kShortLoss);
    carry(table, {.in_memory = std::min(in_memory, most), .logged = {}});
  }
  mark_mixed();
}

// Such a table is refilled only when a window begins (protocol 6.19).
bool LimitTables::has_quota(const std::string& table) const {
  const LoggedBuckets::Limit* const known = buckets_.find(TableId(table));
  return known != nullptr && known->keys.terms().size > Tokens{} &&
         known->keys.terms().rate == Rate{};
}

// What is still spent in the table drains evenly, as that of a deleted limit does.
void LimitTables::end_quota(const std::string& table, bucket::Window window) {
  const Tokens quota = buckets_.find(TableId(table))->keys.terms().size;
  const auto lasts = window == bucket::Window::kNone ? bucket::Window::kDay : window;
  buckets_.end(table, true, now_, Rate::of(quota, bucket::usual_length(lasts)));
}

void LimitTables::begin_window(std::int64_t window) {
  const ConfigRecord* const declared = catalog_.declared(limit_);
  if (declared == nullptr || !buckets_.has_group_tables(limit_)) {
    return;
  }
  for (const std::string& name : shared()) {
    if (!has_quota(name) || catalog_.limit(name) != nullptr) {
      continue;
    }
    const bool known = logged_window(buckets_.find(TableId(name))) != 0;
    if (buckets_.begin_window(name, true, window, now_) && known) {
      COVERED("the quota of a removed group ends with its window");
      buckets_.forget_owed(name, now_);
      end_quota(name, declared->spec.window);
    }
  }
}

void LimitTables::check_invariants(const LimitCatalog& catalog, const LoggedBuckets& buckets,
                                   const CounterTables& counters) {
  const auto check = [&](const ConfigRecord& policy) {
    const TableId id(policy.spec);
    if (!mints_nothing(policy.spec) && counters.counting(id.limit()) == nullptr) {
      const LoggedBuckets::Limit* const table = buckets.find(id);
      const LoggedBuckets::Terms terms = table_terms(policy.spec);
      BRIGADE_CHECK(table != nullptr && table->keys.terms() == terms.bucket &&
                    table->ahead == terms.ahead);
    }
  };
  catalog.key_groups().for_each(check);
  catalog.key_limits().for_each(check);
}

}  // namespace brigade::node
