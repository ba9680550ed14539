#include "storage/replica_batch.h"

#include <charconv>
#include <string>
#include <utility>

#include "base/endian.h"
#include "node/shard/record_pages.h"

namespace brigade::storage {
namespace {

// "replica.<shard>" -> replica id: u64 le, removed: u8.
constexpr std::string_view kSlotPrefix = "replica.";

IdentityWrite fact_of(base::ShardId shard, const node::ReplicaSlot& slot) {
  std::string value;
  base::append_le(value, slot.id.value());
  value.push_back(slot.removed ? 1 : 0);
  return {.name = std::string(kSlotPrefix) + std::to_string(shard.value()),
          .value = base::Bytes(std::move(value))};
}

GroupBatch turn_of(const node::GroupWrite& write, const raft::Persist& persist) {
  GroupBatch turn;
  turn.group = write.shard;
  turn.hard = persist.hard;
  if (persist.snapshot) {
    turn.install = Install{.mark = {.last = persist.snapshot->last, .conf = persist.snapshot->conf},
                           .records = write.state};
  }
  turn.entries = persist.entries;
  turn.must_last = persist.sync;
  return turn;
}

}  // namespace

void add(node::GroupWrite& write, CommitBatch& turn) {
  if (write.slot) {
    turn.identity.push_back(fact_of(write.shard, *write.slot));
    GroupBatch fresh;
    fresh.group = write.shard;
    fresh.drop = true;
    turn.groups.push_back(std::move(fresh));
  }
  for (const raft::Persist& persist : write.persists) {
    turn.groups.push_back(turn_of(write, persist));
  }
  GroupBatch rest;
  rest.group = write.shard;
  // The log that this follows from was durable before, or is with a part of this turn.
  rest.must_last = false;
  rest.records = std::exchange(write.records, {});
  if (write.applied != 0) {
    rest.applied = raft::Index(write.applied);
  }
  if (write.compacted) {
    rest.compact = SnapshotMark{.last = write.compacted->last, .conf = write.compacted->conf};
  }
  turn.groups.push_back(std::move(rest));
}

std::optional<std::map<base::ShardId, node::ReplicaSlot>> replica_slots(
    const StoredState& contents) {
  std::map<base::ShardId, node::ReplicaSlot> slots;
  for (auto it = contents.identity.lower_bound(std::string(kSlotPrefix));
       it != contents.identity.end() && it->first.starts_with(kSlotPrefix); ++it) {
    const char* const end = it->first.data() + it->first.size();
    std::uint32_t shard = 0;
    const auto parsed = std::from_chars(it->first.data() + kSlotPrefix.size(), end, shard);
    base::FieldReader reader(it->second.view());
    const raft::ReplicaId id(reader.le<std::uint64_t>());
    const auto removed = reader.le<std::uint8_t>();
    if (parsed.ec != std::errc() || parsed.ptr != end || !reader.ok() || !reader.rest().empty() ||
        removed > 1) {
      return std::nullopt;
    }
    slots[base::ShardId(shard)] = {.id = id, .removed = removed == 1};
  }
  return slots;
}

base::Result<node::ReplicaState> replica_state(GroupContents contents, const node::Codec& codec) {
  node::ReplicaState state{.raft = std::move(contents.raft), .records = {}};
  node::StoredPairs stored;
  stored.reserve(contents.records.size());
  for (const Record& record : contents.records) {
    stored.emplace_back(record.key, record.value);
  }
  if (!node::RecordPages::read(std::move(stored), codec, state)) {
    return base::Error{
        "a record of the token store cannot be read: it was written by a newer version; start "
        "that one again"};
  }
  return state;
}

}  // namespace brigade::storage
