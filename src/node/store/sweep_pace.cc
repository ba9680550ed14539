#include "node/store/sweep_pace.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// Each spend can add an implicit limit; the sweep must be faster than that.
constexpr std::size_t kLimitsPerSpend = 2;

std::optional<std::size_t> room_in(const LoggedBuckets::Name& name, const LoggedBuckets& buckets,
                                   const LimitCatalog& catalog) {
  const auto& [limit, per_key] = name;
  if (!per_key || TableId(limit).is_of_key()) {
    return std::nullopt;  // it has one bucket
  }
  const LoggedBuckets::Limit* known = buckets.find(TableId(limit));
  if (known == nullptr || known->keys.empty() || known->keys.terms().size == Tokens{}) {
    return std::nullopt;
  }
  const std::size_t most = known->implicit ? static_cast<std::size_t>(bucket::LimitSpec().max_keys)
                                           : catalog.max_keys(limit);
  return most - std::min(most, known->keys.size());
}

}  // namespace

SweepPace::Budget SweepPace::full(std::size_t spends) {
  return {.keys = LoggedBuckets::kLookedAt + LoggedBuckets::kLookedAtPerSpend * spends,
          .limits = LoggedBuckets::kLimitsLookedAt + spends};
}

SweepPace::Budget SweepPace::for_time(ShardTime from, ShardTime to) {
  // Counting period boundaries loses no remainder, however small the steps are.
  const std::int64_t periods = std::max<std::int64_t>(0, to / kTimePerKey - from / kTimePerKey);
  const std::size_t keys = std::min(static_cast<std::size_t>(periods), LoggedBuckets::kLookedAt);
  return {.keys = keys, .limits = std::min(keys, LoggedBuckets::kLimitsLookedAt)};
}

SweepPace::Budget SweepPace::for_spends(std::size_t spends, const LoggedBuckets& buckets) const {
  // So many keys can be added before the sweep has looked at every key once.
  const std::size_t one_pass =
      buckets.keys() / LoggedBuckets::kLookedAtPerSpend + buckets.limits() / kLimitsPerSpend;
  const std::size_t needed = one_pass + spends + LoggedBuckets::kLookedAt;
  if ((!rooms_.empty() && *rooms_.begin() < needed) ||
      buckets.keys() + needed > LoggedBuckets::kMaxKeys ||
      buckets.implicit_limits() + spends > LoggedBuckets::kMaxImplicit / 2) {
    COVERED("a shard that is short of room for keys sweeps the full amount");
    return full(spends);
  }
  return {.keys = LoggedBuckets::kLookedAtPerSpend * spends, .limits = kLimitsPerSpend * spends};
}

void SweepPace::count_room(LoggedBuckets& buckets, const LimitCatalog& catalog) {
  for (const LoggedBuckets::Name& name : buckets.take_resized()) {
    update(name, buckets, catalog);
  }
}

void SweepPace::recount_room(std::string_view limit, const LoggedBuckets& buckets,
                             const LimitCatalog& catalog) {
  for (const std::string& table : buckets.tables_of(limit)) {
    update({table, true}, buckets, catalog);
  }
}

void SweepPace::update(const LoggedBuckets::Name& name, const LoggedBuckets& buckets,
                       const LimitCatalog& catalog) {
  if (const auto before = room_of_.find(name); before != room_of_.end()) {
    rooms_.erase(rooms_.find(before->second));
    room_of_.erase(before);
  }
  if (const auto room = room_in(name, buckets, catalog)) {
    room_of_.emplace(name, *room);
    rooms_.insert(*room);
  }
}

}  // namespace brigade::node
