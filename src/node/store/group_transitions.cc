#include "node/store/group_transitions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

// A logged table's default level costs the keys of another at most this part of their burst (G5).
constexpr std::int64_t kCarriedPart = 20;

// Such a table is refilled only when a window begins.
bool has_quota(const LoggedBuckets::Limit* table) {
  return table != nullptr && table->keys.terms().size > Tokens{} &&
         table->keys.terms().rate == Rate{};
}

// What is still spent in the table drains evenly, as that of a deleted limit does.
void end_quota(const GroupTransitions::Parts& shard, const std::string& name,
               bucket::Window window) {
  const Tokens quota = shard.buckets.find(TableId(name))->keys.terms().size;
  const auto lasts = window == bucket::Window::kNone ? bucket::Window::kDay : window;
  shard.buckets.end(name, true, shard.now, Rate::of(quota, bucket::usual_length(lasts)));
}

bool is_strict(const bucket::LimitSpec* spec) {
  return spec != nullptr && bucket::kind_of(*spec) == bucket::LimitKind::kStrict;
}

}  // namespace

GroupTransitions::GroupTransitions(const Parts& shard, std::string limit,
                                   const bucket::LimitSpec* after)
    : shard_(shard),
      limit_(std::move(limit)),
      after_(after),
      plan_(plan_change(limit_, after, shard.catalog, shard.buckets, shard.bug)) {
  if (!plan_.has_groups) {
    return;
  }
  if (const ConfigRecord* known = shard.catalog.declared(limit_)) {
    before_ = known->spec;
  }
  const auto policies = shard.catalog.key_groups().of(limit_);
  former_.assign(policies.begin(), policies.end());
  std::sort(former_.begin(), former_.end(),
            [](const ConfigRecord& a, const ConfigRecord& b) { return a.spec.name < b.spec.name; });
  levels_ = default_levels(shard, limit_, is_strict(before_ ? &*before_ : after));
}

const bucket::LimitSpec* GroupTransitions::former_policy(const std::string& name) const {
  const auto found =
      std::partition_point(former_.begin(), former_.end(),
                           [&](const ConfigRecord& one) { return one.spec.name < name; });
  return found != former_.end() && found->spec.name == name ? &found->spec : nullptr;
}

void GroupTransitions::finish(const ChangeTable& change_table) {
  if (!plan_.has_groups) {
    return;
  }
  const bucket::LimitSpec* const before = before_ ? &*before_ : nullptr;
  if (is_strict(before) && !(is_strict(after_) && after_->per_key)) {
    const std::vector<std::string> tables = shard_.buckets.tables_of(limit_);
    shard_.strict.forget_limits({tables.begin(), tables.end()});
  }
  end_removed(change_table);
  follow_policies(change_table);
  if (plan_.alters_any && (plan_.regroups || may_have_strays())) {
    const bool to_all =
        shard_.version < kKeptRecordsVersion || shard_.bug == Bug::kDefaultLevelSpread;
    for (const std::string& table : shard_.buckets.tables_of(limit_)) {
      if (to_all || plan_.adds_keys_to(table == limit_ ? before : former_policy(table))) {
        carry(
            shard_, table,
            {.in_memory = levels_.in_memory, .logged = plan_.regroups ? levels_.logged : Tokens{}});
      }
    }
  }
  if (plan_.regroups) {
    mark_mixed(shard_, limit_);
  }
}

// Keys that are given a plan by name move at once, and leave nothing behind.
bool GroupTransitions::may_have_strays() const {
  const auto& mixed = shard_.buckets.mixed();
  const auto first = mixed.lower_bound(limit_);
  return !before_ || !before_->match.empty() ||
         (first != mixed.end() && TableId(*first).limit() == limit_);
}

// The table of a removed group drains at its last rate. That of a quota stays as it is until its
// window ends, or its keys would get back what they have used (G6).
void GroupTransitions::end_removed(const ChangeTable& change_table) {
  const bucket::Window window = before_ ? before_->window : bucket::Window::kNone;
  const bool has_windows = after_ != nullptr && after_->per_key && after_->has_windows() &&
                           shard_.bug != Bug::kRemovedQuotaDrains;
  for (const std::string& name : shard_.buckets.tables_of(limit_)) {
    const bucket::LimitSpec* const former = former_policy(name);
    const ConfigRecord* const present = shard_.catalog.key_groups().named(name);
    if (name == limit_ || (former != nullptr && present != nullptr)) {
      continue;
    }
    const LoggedBuckets::Limit* const table = shard_.buckets.find(TableId(name));
    if (!has_quota(table)) {
      if (former != nullptr) {
        change_table(former, nullptr);
      }
    } else if (!has_windows || table->keys.as_new(base::TimePoint(shard_.now)) ||
               (present != nullptr && present->spec.blocked())) {
      end_quota(shard_, name, window);
    } else if (!before_ || !before_->has_windows_of(*after_)) {
      shard_.buckets.begin_window(name, true, 0, shard_.now);
    }
  }
}

void GroupTransitions::follow_policies(const ChangeTable& change_table) {
  for (const ConfigRecord& policy : shard_.catalog.key_groups().of(limit_)) {
    const bucket::LimitSpec& spec = policy.spec;
    if (const bucket::LimitSpec* former = former_policy(spec.name)) {
      if (!keeps_buckets(*former, spec)) {
        if (shard_.bug == Bug::kPlanFromFull) {
          shard_.buckets.drop(spec.name, true);
        }
        change_table(former, &spec);
      }
    } else {
      // A quota that comes back within its window stays in that window.
      change_table(has_quota(shard_.buckets.find(TableId(spec.name))) ? &spec : nullptr, &spec);
    }
  }
}

GroupTransitions::DefaultLevels GroupTransitions::default_levels(const Parts& shard,
                                                                 const std::string& limit,
                                                                 bool strict) {
  DefaultLevels levels;
  for (const std::string& name : shard.buckets.tables_of(limit)) {
    const LoggedBuckets::Limit& table = *shard.buckets.find(TableId(name));
    const bucket::Spent fresh = table.keys.fresh(base::TimePoint(shard.now));
    Tokens& most = table.ahead || strict ? levels.logged : levels.in_memory;
    most = std::max(most, std::min(fresh.spent + fresh.owed, Tokens::micro(Tokens::kMaxMicro)));
  }
  return levels;
}

// A key without a record may come from any table of the limit (G5).
void GroupTransitions::carry(const Parts& shard, const std::string& table,
                             const DefaultLevels& levels) {
  const ConfigRecord* const policy = shard.catalog.limit(table);
  const Tokens size = shard.buckets.find(TableId(table))->keys.terms().size;
  const Tokens spent =
      std::max(levels.in_memory, std::min(levels.logged, size.scaled(1, kCarriedPart)));
  if (policy != nullptr && size > Tokens{} && spent > Tokens{} &&
      shard.bug != Bug::kDefaultLevelLeft) {
    COVERED("a default level is carried to the other tables of a limit");
    const Tokens inside = std::min(spent, size + policy->spec.debt());
    shard.buckets.raise_fresh(table, {.spent = inside, .owed = spent - inside}, shard.now);
  }
}

void GroupTransitions::mark_mixed(const Parts& shard, const std::string& limit) {
  if (shard.bug == Bug::kKeyNotMoved) {
    return;
  }
  for (const std::string& name : shard.buckets.tables_of(limit)) {
    shard.buckets.mark_mixed(name, shard.now);
  }
}

void GroupTransitions::begin_window(const Parts& shard, std::string_view limit,
                                    std::int64_t window) {
  const ConfigRecord* const declared = shard.catalog.declared(limit);
  if (declared == nullptr || !shard.buckets.has_group_tables(limit)) {
    return;
  }
  for (const std::string& name : shard.buckets.tables_of(limit)) {
    const LoggedBuckets::Limit* const table = shard.buckets.find(TableId(name));
    if (!has_quota(table) || shard.catalog.limit(name) != nullptr) {
      continue;
    }
    const bool known = table->window != 0;
    if (shard.buckets.begin_window(name, true, window, shard.now) && known) {
      COVERED("the quota of a removed group ends with its window");
      shard.buckets.forget_owed(name, shard.now);
      end_quota(shard, name, declared->spec.window);
    }
  }
}

void GroupTransitions::finish_restore(const Parts& shard) {
  for (const std::string& limit : shard.buckets.limits_with_groups()) {
    const ConfigRecord* const declared = shard.catalog.declared(limit);
    const bool strict = is_strict(declared != nullptr ? &declared->spec : nullptr);
    const Tokens in_memory = default_levels(shard, limit, strict).in_memory;
    for (const std::string& table : shard.buckets.tables_of(limit)) {
      // A restore cannot wait for the in-memory default level to refill, as a change does (G7).
      const Tokens most =
          shard.version < kKeptRecordsVersion
              ? in_memory
              : shard.buckets.find(TableId(table))->keys.terms().rate.over(kShortLoss);
      carry(shard, table, {.in_memory = std::min(in_memory, most), .logged = {}});
    }
    mark_mixed(shard, limit);
  }
}

}  // namespace brigade::node
