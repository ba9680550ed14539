#include "node/owner/room_waits.h"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace brigade::node {
namespace {

constexpr std::size_t kKeysJudged = 32;
// The sweep drops a full key with one of the next two entries that log shard time.
constexpr base::Duration kSweptWithin = base::seconds(2);

}  // namespace

Tokens lack_of_fullest(const bucket::KeyBuckets& keys, const KeyHash& from, base::TimePoint now) {
  const bucket::Spent fresh = keys.fresh(now);
  std::optional<Tokens> least;
  std::size_t seen = 0;
  const auto judge = [&](const KeyHash& key) {
    const bucket::Spent own = keys.spent(key, now);
    const Tokens lack = own == fresh ? Tokens{} : std::max(own.spent + own.owed, fresh.spent);
    least = std::min(least.value_or(lack), lack);
    return ++seen < kKeysJudged;
  };
  keys.walk(from, judge);
  if (seen < kKeysJudged) {
    keys.walk({}, judge);
  }
  return least.value_or(Tokens{});
}

base::Duration RoomWaits::of(const bucket::LimitSpec& spec, std::string_view table,
                             const KeyHash& key) const {
  const LedgerId id{.limit = std::string(TableId(table).limit()), .key = key};
  if (spec.sliding &&
      !store.strict().windows().has_room(id, static_cast<std::size_t>(spec.max_keys))) {
    const auto first = store.strict().first_to_leave(id, store.catalog());
    return first ? std::max(base::Duration::zero(), first->at - stamp) : base::Duration::zero();
  }
  const LoggedBuckets::Limit* logged = store.buckets().find(table, key);
  if (logged == nullptr) {
    return base::Duration::zero();
  }
  const Tokens lack = lack_of_fullest(logged->keys, key, base::TimePoint(stamp));
  if (lack == Tokens{}) {
    return base::Duration::zero();
  }
  return std::min(spec.rate.time_for(lack), base::Duration::max() / 2) + kSweptWithin;
}

}  // namespace brigade::node
