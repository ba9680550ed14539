#include "node/store/shard_restore.h"

#include <algorithm>

#include "bucket/limit_kind.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/store/limit_tables.h"
#include "node/types/backup_page.h"

namespace brigade::node {
namespace {

using RestorePhase = RestoreState::Phase;

// The most keys, and the most request ids, that one entry deletes.
constexpr std::size_t kClearedAtOnce = 2048;
constexpr std::size_t kLimitsClearedAtOnce = 64;
constexpr Tokens kMostTokens = Tokens::micro(Tokens::kMaxMicro);

bool has_stale_hash(const KeyChange& change, const KeySeed& seed) {
  return seed.generation != 0 && !change.key.empty() &&
         KeySpace(change.id.limit, seed).hash(change.key) != change.id.key;
}

bool clears(const Restore& step, const RestoreState& state) {
  return step.step == Restore::Step::kClear &&
         (step.number > state.number || state.phase == RestorePhase::kClearing);
}

// Limits go first: the leader lists some in each entry. Ledgers go when nodes have returned their
// shares.
Applied clear_some(const RestoredParts& shard) {
  if (!shard.catalog.limits().empty() || !shard.ledgers.all().empty()) {
    return Applied::kNotYet;
  }
  shard.buckets.erase_some(kClearedAtOnce);
  const bool has_use = !QuotaRecords(shard.buckets, shard.counters).clear_some(kClearedAtOnce);
  shard.strict.forget_ids(kClearedAtOnce, shard.meta.stamp);
  shard.strict.windows().sweep(ShardTime::max());
  if (shard.buckets.limits() > 0 || has_use || shard.strict.ids().count() > 0 ||
      !shard.strict.windows().empty()) {
    return Applied::kNotYet;
  }
  shard.meta.restore.phase = RestorePhase::kLoading;
  return Applied::kDone;
}

// Loads saved buckets into the table of one policy: a limit's, or that of a key with own terms.
class BucketLoader {
 public:
  BucketLoader(const RestoredParts& shard, const SavedBuckets& saved, const std::string& policy)
      : shard_(shard), saved_(saved), id_{.limit = policy, .key = {}} {
    const ConfigRecord* config = shard.catalog.limit(policy);
    if (config != nullptr && config->spec.per_key == saved.per_key && has_bucket(config->spec)) {
      spec_ = &config->spec;
      terms_ = {.rate = spec_->steady_rate(), .size = spec_->burst};
    } else if (config == nullptr && is_quota_of_removed_group()) {
      terms_ = saved.terms;
    } else {
      terms_ = {.rate = saved.terms.rate, .size = saved.implicit ? saved.terms.size : Tokens{}};
    }
    prepare_table();
  }

  void load_fresh() {
    shard_.buckets.raise_fresh(id_.limit, converted(saved_.buckets.fresh), shard_.meta.stamp);
  }

  void load(const bucket::KeyListing::Key& key) {
    const bucket::Spent spent = converted(key.spent);
    const ShardTime now = shard_.meta.stamp;
    id_.key = key.key;
    if (is_spread()) {
      shard_.ledgers.load(*spec_, shard_.bug == Bug::kSpreadRestoredFull ? bucket::Spent{} : spent,
                          now);
    } else if (spent.spent > terms_.size) {
      shard_.buckets.set(id_, spent, now);
    } else {
      // set() rounds up, which would leave a key of a very slow limit just short of a whole token.
      shard_.buckets.set(id_, {.spent = {}, .owed = spent.owed}, now);
      shard_.buckets.spend(id_, spent.spent, Tokens{}, SIZE_MAX, now);
    }
  }

 private:
  [[nodiscard]] bool has_bucket(const bucket::LimitSpec& spec) const {
    return !spec.blocked() && (spec.has_tokens() || shard_.meta.version < kKeptRecordsVersion);
  }

  [[nodiscard]] bool is_spread() const {
    return spec_ != nullptr && bucket::has_shares(bucket::kind_of(*spec_));
  }

  [[nodiscard]] bool is_quota_of_removed_group() const {
    const ConfigRecord* limit = shard_.catalog.declared(saved_.limit);
    return saved_.group != 0 && limit != nullptr && limit->spec.has_windows() &&
           saved_.terms.rate == Rate{} && saved_.terms.size > Tokens{};
  }

  // A limit that decides has its table already. Without a rate nothing would ever drain from a new
  // one, so there is none, and its keys are skipped.
  void prepare_table() {
    if (spec_ == nullptr &&
        (terms_.rate > Rate{} || (is_quota_of_removed_group() && terms_.size > Tokens{}))) {
      shard_.buckets.declare(id_.limit,
                             {.per_key = saved_.per_key,
                              .implicit = saved_.implicit,
                              .ahead = saved_.ahead,
                              .bucket = terms_},
                             shard_.meta.stamp);
    }
    const bucket::LimitSpec* calendar = spec_;
    if (spec_ == nullptr && is_quota_of_removed_group()) {
      calendar = &shard_.catalog.declared(saved_.limit)->spec;
    }
    if (calendar != nullptr && calendar->window == saved_.window &&
        calendar->window_start == saved_.window_start && saved_.window_began_ms != 0) {
      shard_.buckets.begin_window(id_.limit, saved_.per_key, saved_.window_began_ms,
                                  shard_.meta.stamp);
    }
  }

  // The size differs if an override has expired since, or the limit changed during the backup.
  [[nodiscard]] bucket::Spent converted(const bucket::Spent& spent) const {
    if (terms_.size == saved_.terms.size) {
      return spent;
    }
    const Tokens debt = spec_ != nullptr ? spec_->debt() : Tokens{};
    const bucket::Spent after = spent_under(spent, saved_.terms, terms_, debt, shard_.meta.stamp);
    return {.spent = std::min(after.spent, kMostTokens), .owed = std::min(after.owed, kMostTokens)};
  }

  const RestoredParts& shard_;
  const SavedBuckets& saved_;
  LedgerId id_;
  const bucket::LimitSpec* spec_ = nullptr;  // null: deleted, blocked, only slots, CL.THROTTLE
  BucketTerms terms_;
};

void load_saved(const SavedBuckets& saved, const RestoredParts& shard) {
  if (saved.own_terms) {
    for (const bucket::KeyListing::Key& key : saved.buckets.keys) {
      const LedgerId bucket = shard.catalog.bucket_of({.limit = saved.limit, .key = key.key});
      BucketLoader(shard, saved, bucket.limit).load(key);
    }
    return;
  }
  const std::string table = TableId::name_of_group(saved.limit, saved.group);
  BucketLoader loader(shard, saved, table);
  if (saved.per_key) {
    loader.load_fresh();
  }
  for (const bucket::KeyListing::Key& key : saved.buckets.keys) {
    loader.load(key);
  }
  if (shard.meta.version >= kKeptRecordsVersion) {
    for (const KeptKey& one : saved.kept) {
      shard.buckets.reset({.limit = table, .key = one.key}, shard.meta.stamp, one.minted);
    }
  }
}

void load_step(const Restore& step, const RestoredParts& shard) {
  for (const SavedBuckets& saved : step.buckets) {
    if (validate(saved)) {
      load_saved(saved, shard);
    }
  }
  QuotaRecords(shard.buckets, shard.counters).load(step.usage);
  const QuotaChanges quotas(shard.strict, {shard.catalog, shard.ledgers, shard.buckets,
                                           shard.counters, shard.meta.stamp});
  for (const SavedCounters& saved : step.counters) {
    quotas.restore(saved);
  }
  for (const Notice& notice : step.notices) {
    shard.counters.notices().load(notice);
  }
  shard.strict.windows().load(step.windows, shard.meta.stamp);
  for (const SavedId& saved : step.ids) {
    shard.strict.remember(
        {.id = saved.id, .applied = shard.meta.stamp, .remaining = saved.remaining});
  }
  for (const SavedOverride& saved : step.overrides) {
    if (shard.catalog.declared(saved.limit) != nullptr) {
      shard.overrides.set({.limit = saved.limit, .node = saved.node, .rule = saved.rule});
    }
  }
}

}  // namespace

std::optional<std::string> conflict_with_restore(const Configure& command, const MetaRecord& meta) {
  const RestoreState& state = meta.restore;
  if (!command.restore) {
    if (state.unfinished()) {
      return kUnfinishedRestore;
    }
    if (std::ranges::any_of(command.keys, [&](const KeyChange& change) {
          return has_stale_hash(change, meta.seed);
        })) {
      return "the node had not heard of the restore yet: try again";
    }
    return std::nullopt;
  }
  const Restore& step = *command.restore;
  if (step.number < state.number) {
    return "another restore has begun since this one";
  }
  const bool begun = step.number == state.number;
  const bool in_order =
      step.step == Restore::Step::kClear || (begun && state.phase == RestorePhase::kLoading) ||
      (begun && state.phase == RestorePhase::kFinished && step.step == Restore::Step::kFinish);
  if (!in_order) {
    return "the restore is not at this step: run `brigade restore` again";
  }
  return std::nullopt;
}

void list_cleared_limits(const ConfigsByName& limits, const RestoreState& state,
                         Configure& command) {
  if (!command.restore || !clears(*command.restore, state)) {
    return;
  }
  for (auto limit = limits.begin();
       limit != limits.end() && command.dropped.size() < kLimitsClearedAtOnce; ++limit) {
    command.dropped.push_back(limit->first);
  }
}

Applied apply_restore(std::uint64_t index, const Restore& step, const RestoredParts& shard) {
  MetaRecord& meta = shard.meta;
  if (clears(step, meta.restore)) {
    meta.restore = {.number = step.number, .phase = RestorePhase::kClearing};
    return clear_some(shard);
  }
  const bool late = !meta.restore.unfinished() && shard.bug != Bug::kLateRestoreStep;
  if (step.step == Restore::Step::kClear || late) {
    return Applied::kDuplicate;
  }
  if (step.step == Restore::Step::kLoad) {
    load_step(step, shard);
    return Applied::kDone;
  }
  for (const std::string& limit : shard.buckets.limits_with_groups()) {
    LimitTables({shard.catalog, shard.buckets, shard.strict, meta.stamp, shard.bug}, limit)
        .finish_restore();
  }
  meta.restore.phase = RestorePhase::kFinished;
  QuotaRecords(shard.buckets, shard.counters).finish_restore();
  meta.seed = {.generation = step.number, .value = step.seed, .one_owner = step.one_owner};
  meta.config_version = Version(index);  // a node that serves this version has the seed
  return Applied::kDone;
}

std::string skipped_by(const Restore& step, const std::string& of_keys,
                       const LoggedBuckets& buckets) {
  std::string skipped = of_keys.empty() ? "" : "the terms of some keys, because " + of_keys;
  const auto lacks_table = [&](const SavedBuckets& saved) {
    return saved.implicit && buckets.find(TableId(saved.limit)) == nullptr;
  };
  if (buckets.implicit_limits() >= LoggedBuckets::kMaxImplicit &&
      std::ranges::any_of(step.buckets, lacks_table)) {
    skipped += std::string(skipped.empty() ? "" : ", and ") +
               "some limits of CL.THROTTLE, because a shard has room for " +
               std::to_string(LoggedBuckets::kMaxImplicit);
  }
  return skipped;
}

}  // namespace brigade::node
