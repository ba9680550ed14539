#include "node/owner/memory_budget.h"

#include <algorithm>

#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr std::size_t kRequestIdBytes = 100;
// With its places in three indexes.
constexpr std::size_t kReservationBytes = sizeof(Reservation) + 8 * MemoryUse::kNodeBytes;
constexpr std::size_t kRefundsBytes = StrictRefunds::kRecordBytes;
constexpr std::size_t kMarkBytes = sizeof(SlotMarks::ByHolder::value_type) + MemoryUse::kNodeBytes;
constexpr std::size_t kBanBytes = sizeof(BanRecord) + 3 * MemoryUse::kNodeBytes;

// This part of `--memory-max`, the end of the keys' half, is kept for tables with few keys.
constexpr std::size_t kReservedPart = 16;  // A flood on one limit must leave room for small ones.
// A table has few keys if all its shards would fit into that part at this size for a key.
constexpr std::size_t kUsualKeyBytes = 512;

constexpr base::Duration kMeasureEvery = base::seconds(1);
constexpr base::Duration kTrimEvery = base::milliseconds(100);
// Other nodes' leaders add keys too, so a node measures again when its own have added this part.
constexpr std::size_t kUnmeasuredPart = 64;
constexpr base::Duration kMeasuresApart = base::milliseconds(5);

}  // namespace

void MemoryUse::add(const TokenStore& store) {
  const LoggedBuckets& buckets = store.buckets();
  const TallySizes usage = tally_sizes(buckets);
  const std::size_t of_use = usage.keys * kTallyBytes + usage.text_bytes;
  const BanTable::ByKey& bans = store.bans().all();
  bytes += buckets.keys() * kBucketBytes + buckets.implicit_limits() * kTableBytes + of_use +
           store.refundable_buckets() * kRefundsBytes + store.slot_marks().size() * kMarkBytes +
           bans.size() * kBanBytes +
           sampled_text_bytes(bans, [](const BanRecord& ban) { return std::string_view(ban.key); });
  quota_bytes += of_use + std::min(usage.keys, buckets.keys()) * kBucketBytes +
                 std::min(usage.keys, store.refundable_buckets()) * kRefundsBytes;
  const NoticeFeed::ByNumber& notices = store.counters().notices().all();
  bytes += notices.size() * (sizeof(Notice) + kNodeBytes) +
           sampled_text_bytes(notices, [](const Notice& one) { return std::string_view(one.key); });
  const std::size_t of_counters = store.counters().keys() * kCounterBytes +
                                  store.counters().text_bytes() + store.counters().boxed_bytes();
  bytes += of_counters + store.request_ids().details_memory() + store.strict().windows().bytes();
  quota_bytes += of_counters;
  ids += store.request_ids().count();
  reservations += store.reservations().count();
  ++replicas;
}

MemoryBudget::MemoryBudget(std::size_t memory_max)
    : memory_max_(memory_max),
      short_at_(memory_max == 0 ? SIZE_MAX : memory_max / 2 - memory_max / kReservedPart),
      ids_max_(memory_max / 8 / kRequestIdBytes),
      reservations_max_(memory_max / 8 / kReservationBytes) {}

// ---- keys ----

bool MemoryBudget::admits_when_short(const TokenStore& store, const NewKey& key) const {
  const auto* const quota = store.counters().counting(TableId(key.table).limit());
  if (KeySpace::is_whole(key.key) || (quota != nullptr && quota->keys.contains(key.key)) ||
      store.key_limits().record(key.key) != nullptr) {
    return true;
  }
  const LoggedBuckets::Limit* logged = store.buckets().find(key.table, key.key);
  const std::size_t keys = std::max(logged != nullptr ? logged->keys.size() : 0,
                                    quota != nullptr ? quota->keys.size() : 0);
  const std::size_t few =
      memory_max_ / kReservedPart / kUsualKeyBytes / std::max<std::size_t>(1, use_.replicas);
  return !is_full() && keys + key.unlogged < few;
}

void MemoryBudget::take_logged(const TokenStore& store, const NewKey& key) {
  take(MemoryUse::kBucketBytes);
  const LoggedBuckets::Limit* table = store.buckets().find(key.table, key.key);
  if (table == nullptr) {
    take(MemoryUse::kTableBytes);
  } else if (!table->ahead) {
    take(kRefundsBytes);
  }
}

void MemoryBudget::take_counter(std::string_view text) {
  const std::size_t bytes = MemoryUse::kCounterBytes + heap_bytes_of(text);
  take(bytes);
  use_.quota_bytes += bytes;
}

bool MemoryBudget::claim_ban(std::string_view text, std::size_t pending) {
  const std::size_t bytes = kBanBytes + heap_bytes_of(text);
  if (is_overrun(pending * bytes)) {
    return false;
  }
  take(bytes);
  return true;
}

// ---- request ids and reservations ----

// A shard keeps at least an equal part, so a busy one does not push out the ids of the others.
std::uint32_t MemoryBudget::kept(std::size_t count, std::size_t total, std::size_t most) const {
  const std::size_t part = most / std::max<std::size_t>(1, use_.replicas) + 1;
  if (total <= most || count <= part) {
    return 0;
  }
  return static_cast<std::uint32_t>(std::max(part, count - std::min(count, total - most)));
}

std::uint32_t MemoryBudget::ids_kept(std::size_t count) const {
  return kept(count, use_.ids, ids_max_);
}

std::uint32_t MemoryBudget::reservations_kept(std::size_t count) const {
  return kept(count, use_.reservations, reservations_max_);
}

// ---- measuring ----

bool MemoryBudget::is_due(base::TimePoint now) const {
  if (!is_limited()) {
    return false;
  }
  if (use_.bytes - measured_bytes_ > memory_max_ / kUnmeasuredPart) {
    return now >= measured_at_ + kMeasuresApart;
  }
  const bool trims = use_.ids > ids_max_ || use_.reservations > reservations_max_;
  return now >= measured_at_ + (trims ? kTrimEvery : kMeasureEvery);
}

void MemoryBudget::measured(const MemoryUse& use, base::TimePoint now) {
  use_ = use;
  measured_bytes_ = use.bytes;
  measured_at_ = now;
}

}  // namespace brigade::node
