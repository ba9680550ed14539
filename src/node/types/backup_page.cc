#include "node/types/backup_page.h"

#include <algorithm>
#include <string_view>

#include "bucket/sliding_log.h"
#include "node/types/key_layers.h"
#include "node/types/key_space.h"
#include "node/types/table_id.h"

namespace brigade::node {
namespace {

constexpr std::uint32_t kSavedShardsMax = 1024;
constexpr std::size_t kSavedNameMax = 128;
constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;

bool is_date(std::int64_t wall_ms) {
  return wall_ms >= 0 && wall_ms < kYear10000Ms;
}

// It must not name the table of a key or a group, and a zero byte would end its record's key.
bool is_storable_name(std::string_view name) {
  return !name.empty() && name.size() <= kSavedNameMax && TableId(name).is_of_limit() &&
         !name.contains('\0');
}

bool has_valid_terms(const KeyRecord& key) {
  return !key.is_empty() && (!key.declared || bucket::validate(*key.declared)) &&
         are_valid(key.by_hand);
}

}  // namespace

base::Status validate(const SavedBuckets& saved) {
  const bool keys_fit =
      std::ranges::all_of(saved.buckets.keys, [&](const bucket::KeyListing::Key& one) {
        return KeySpace::is_whole(one.key) != saved.per_key;
      });
  const bool is_throttle = saved.per_key && saved.limit.starts_with(bucket::kImplicitNames);
  const bool kept_fit = std::ranges::all_of(saved.kept, [&](const KeptKey& one) {
    return saved.per_key && !KeySpace::is_whole(one.key);
  });
  if (!is_storable_name(saved.limit) || !keys_fit || !kept_fit ||
      (saved.implicit && !is_throttle) ||
      (saved.group != 0 && (!saved.per_key || saved.implicit || saved.own_terms)) ||
      saved.terms.rate < Rate{} || !is_date(saved.window_began_ms) ||
      !bucket::validate(saved.window_start, saved.window)) {
    return base::Error{"the buckets of a limit are invalid"};
  }
  return base::ok();
}

base::Status validate(const BackupPage& page) {
  if (page.version > kNewestVersion) {
    return base::Error{"it is of cluster version " + std::to_string(page.version) +
                       ", and this program knows versions up to " + std::to_string(kNewestVersion) +
                       ": use a newer release"};
  }
  if (page.shards > kSavedShardsMax || page.shard.value() >= page.shards ||
      !is_date(page.taken_ms)) {
    return base::Error{"a page has an invalid shard or time"};
  }
  for (const bucket::LimitSpec& limit : page.limits) {
    if (const auto status = bucket::validate(limit); !status) {
      return base::Error{"a limit is invalid: " + status.error().message};
    }
  }
  for (const KeyRecord& key : page.keys) {
    if (!is_storable_name(key.id.limit) || KeySpace::is_whole(key.id.key) ||
        !has_valid_terms(key)) {
      return base::Error{"the terms of a key are invalid"};
    }
  }
  for (const BanRecord& ban : page.bans) {
    const bool is_pause = ban.id.key == KeySpace::whole(base::HashedName(ban.id.limit));
    if (!is_storable_name(ban.id.limit) || (KeySpace::is_whole(ban.id.key) && !is_pause) ||
        !is_date(ban.ends_ms) || !is_date(ban.began_ms) || !is_date(ban.kept_ms)) {
      return base::Error{"a ban is invalid"};
    }
  }
  for (const SavedCounters& saved : page.counters) {
    if (!is_storable_name(saved.table.limit)) {
      return base::Error{"the counters of a limit are invalid"};
    }
  }
  for (const Notice& notice : page.notices) {
    if (!is_storable_name(notice.id.limit) || !is_date(notice.at_ms)) {
      return base::Error{"a notice is invalid"};
    }
  }
  for (const WindowEntry& entry : page.windows) {
    if (!is_storable_name(entry.id.limit) || entry.ends > entry.length ||
        entry.length > bucket::kSlidingLengthMax) {
      return base::Error{"an entry of a sliding window is invalid"};
    }
  }
  for (const SavedBuckets& saved : page.buckets) {
    if (auto status = validate(saved); !status) {
      return status;
    }
  }
  return base::ok();
}

}  // namespace brigade::node
