#include "storage/disk.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "base/packed_pairs.h"
#include "storage/column_families.h"
#include "storage/error_hints.h"
#include "storage/layout.h"
#include "storage/torn_tails.h"

namespace brigade::storage {

namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t kFlushBytesMax = std::uint64_t{32} << 20U;

}  // namespace

bool must_last(const CommitBatch& turn) {
  return !turn.identity.empty() ||
         std::any_of(turn.groups.begin(), turn.groups.end(),
                     [](const GroupBatch& group) { return group.must_last; });
}

// Builds a turn's write batch and follows what it does to the extents of the logs.
class Disk::Batch {
 public:
  Batch(const ColumnFamilies& store, std::map<base::ShardId, Extent>& extents)
      : store_(store), extents_(extents) {}

  void add(const IdentityWrite& write);
  void add(const GroupBatch& turn);
  void put(rocksdb::ColumnFamilyHandle* family, const std::string& key, std::string value) {
    keep(content_.Put(family, key, seal(key, std::move(value))));
  }
  void note_durable(std::uint64_t turn) { keep(content_.PutLogData(durable_note(turn))); }

  [[nodiscard]] const rocksdb::Status& status() const { return status_; }
  rocksdb::WriteBatch& content() { return content_; }

 private:
  void forget(base::ShardId group);
  void forget_log(base::ShardId group);
  void forget_records(base::ShardId group);
  void install(base::ShardId group, const Install& install);
  void append(base::ShardId group, const std::vector<raft::Entry>& entries);
  void compact(base::ShardId group, const SnapshotMark& mark);
  void write(base::ShardId group, const RecordWrite& write);
  void erase(rocksdb::ColumnFamilyHandle* family, const std::string& key) {
    keep(content_.Delete(family, key));
  }
  void keep(const rocksdb::Status& status) {
    if (status_.ok()) {
      status_ = status;
    }
  }

  const ColumnFamilies& store_;
  std::map<base::ShardId, Extent>& extents_;
  rocksdb::WriteBatch content_;
  rocksdb::Status status_;
};

void Disk::Batch::add(const IdentityWrite& write) {
  const std::string key = identity_key(write.name);
  if (write.value.empty()) {
    erase(store_.facts, key);
  } else {
    put(store_.facts, key, std::string(write.value.view()));
  }
}

void Disk::Batch::add(const GroupBatch& turn) {
  if (turn.drop) {
    forget(turn.group);
  }
  if (turn.hard) {
    put(store_.facts, group_key(kHardTag, turn.group), encode(*turn.hard));
  }
  if (turn.install) {
    install(turn.group, *turn.install);
  }
  append(turn.group, turn.entries);
  if (turn.compact) {
    compact(turn.group, *turn.compact);
  }
  for (const RecordWrite& one : turn.records) {
    write(turn.group, one);
  }
  if (turn.applied) {
    put(store_.facts, group_key(kAppliedTag, turn.group), encode_number(turn.applied->value()));
  }
}

void Disk::Batch::forget(base::ShardId group) {
  for (const char tag : {kHardTag, kMarkTag, kAppliedTag}) {
    erase(store_.facts, group_key(tag, group));
  }
  forget_log(group);
  forget_records(group);
  extents_.erase(group);
}

// Whole ranges go by one range tombstone: a log of many entries is forgotten by one short record
// instead of one for each entry, and it costs later reads nothing, because logs are read at starts
// only.
void Disk::Batch::forget_log(base::ShardId group) {
  keep(content_.DeleteRange(store_.log, group_prefix(group), group_end(group)));
}

void Disk::Batch::forget_records(base::ShardId group) {
  keep(content_.DeleteRange(store_.state, group_prefix(group), group_end(group)));
}

void Disk::Batch::install(base::ShardId group, const Install& install) {
  forget_log(group);
  forget_records(group);
  base::PairReader reader;
  for (const base::Bytes& part : install.records) {
    const bool sound = reader.read(part.view(), [&](std::string_view key, std::string_view value) {
      write(group, {.key = std::string(key), .value = std::string(value)});
      return true;
    });
    BRIGADE_CHECK(sound);
  }
  BRIGADE_CHECK(reader.whole());
  const raft::Index index = install.mark.last.index;
  put(store_.facts, group_key(kMarkTag, group), encode(install.mark));
  put(store_.facts, group_key(kAppliedTag, group), encode_number(index.value()));
  extents_[group] = {.mark = index, .last = index};
}

void Disk::Batch::append(base::ShardId group, const std::vector<raft::Entry>& entries) {
  if (entries.empty()) {
    return;
  }
  Extent& extent = extents_[group];
  raft::Index next = entries.front().id.index;
  BRIGADE_CHECK(next > extent.mark && next <= extent.last.next());
  for (const raft::Entry& entry : entries) {
    BRIGADE_CHECK(entry.id.index == next);
    put(store_.log, log_key(group, next), encode(entry));
    next = next.next();
  }
  // What a shorter log replaces goes one by one: it is short and rare, and a range tombstone would
  // lie where the next entries are written.
  for (raft::Index stale = next; stale <= extent.last; stale = stale.next()) {
    erase(store_.log, log_key(group, stale));
  }
  extent.last = next.previous();
}

void Disk::Batch::compact(base::ShardId group, const SnapshotMark& mark) {
  Extent& extent = extents_[group];
  BRIGADE_CHECK(mark.last.index >= extent.mark && mark.last.index <= extent.last);
  keep(content_.DeleteRange(store_.log, log_key(group, extent.mark.next()),
                            log_key(group, mark.last.index.next())));
  put(store_.facts, group_key(kMarkTag, group), encode(mark));
  extent.mark = mark.last.index;
}

void Disk::Batch::write(base::ShardId group, const RecordWrite& write) {
  BRIGADE_CHECK(!write.key.empty());
  const std::string key = state_key(group, write.key);
  if (write.value) {
    put(store_.state, key, *write.value);
  } else if (!write.until.empty()) {
    keep(content_.DeleteRange(store_.state, key, state_key(group, write.until)));
  } else {
    erase(store_.state, key);
  }
}

base::Result<std::unique_ptr<Disk>> Disk::open(const std::string& directory,
                                               const DiskOptions& options) {
  std::error_code code;
  fs::create_directories(directory, code);
  if (code) {
    return error_with_hint(code.value(), directory);
  }
  auto marker = CommitMarker::open(directory, options.known);
  if (!marker) {
    return marker.error();
  }
  const std::string store = directory + "/store";
  const bool present = fs::exists(store + "/CURRENT", code);
  // A directory without a store is a new one only if no turn was ever promised in it.
  if (!present && marker->turn() > 0) {
    return damaged_error(directory, "the store is missing");
  }
  if (marker->blank() && fs::exists(store, code)) {
    return damaged_error(directory, "the promise file is missing");
  }
  if (marker->blank()) {
    if (const base::Status status = marker->write_synced(0); !status) {
      return status.error();
    }
  }
  // No turn was promised, so that a creation that was cut short may be done again or completed.
  const bool create = marker->turn() == 0;
  if (create && !present) {
    fs::remove_all(store, code);
  }
  std::unique_ptr<Disk> disk(new Disk(directory, std::move(marker).value(), options.flush_bytes));
  base::Status status = present ? disk->repair_tails(create, options.env) : base::ok();
  if (status) {
    status = disk->open_store(store, create, options.env, disk->marker_.turn());
  }
  if (status) {
    status = disk->marker_.write_synced(disk->turn_);
  }
  if (!status) {
    return status.error();
  }
  disk->begin_range();  // opening has flushed
  return disk;
}

Disk::Disk(std::string directory, CommitMarker marker, std::size_t flush_bytes)
    : directory_(std::move(directory)), marker_(std::move(marker)), flush_bytes_(flush_bytes) {}

Disk::~Disk() = default;

// Opening rewrites and deletes files, so a copy is tried first: a store that is damaged stays as it
// was found.
base::Status Disk::repair_tails(bool create, rocksdb::Env* env) {
  const std::string store = directory_ + "/store";
  const std::string trial = directory_ + "/store.trial";
  const auto tails = find_torn_tails(store);
  if (!tails) {
    return tails.error();
  }
  base::Status status = base::ok();
  if (!tails->empty()) {
    std::uint64_t durable = marker_.turn();
    for (const TornTail& tail : *tails) {
      durable = std::max(durable, tail.durable);
      repaired_.push_back(store + "/" + tail.name);
    }
    status = copy_without_tails(store, *tails, trial);
    if (status) {
      status = open_store(trial, create, env, durable);
    }
    store_.reset();
  }
  std::error_code ignored;
  fs::remove_all(trial, ignored);  // also one that a crash left behind
  return status ? cut_tails(store, *tails) : status;
}

base::Status Disk::open_store(const std::string& path, bool create, rocksdb::Env* env,
                              std::uint64_t durable) {
  store_ = std::make_unique<ColumnFamilies>();
  if (const auto status = open_families(path, create, env, *store_); !status.ok()) {
    return error_with_hint(status, directory_);
  }
  return check_turns(durable);
}

base::Result<TurnRanges> Disk::read_ranges(rocksdb::ColumnFamilyHandle* family) const {
  TurnRanges ranges;
  for (std::size_t slot = 0; slot < kRangesKept; ++slot) {
    const std::string key = range_key(slot);
    std::string sealed;
    const auto status = store_->db->Get(rocksdb::ReadOptions(), family, key, &sealed);
    if (status.IsNotFound()) {
      continue;
    }
    if (!status.ok()) {
      return error_with_hint(status, directory_);
    }
    const auto value = unseal(key, sealed);
    const auto range = value ? decode_range(*value) : std::nullopt;
    if (!range) {
      return damaged_error(directory_, "wrong checksum of a range of turns");
    }
    ranges.at(slot) = *range;
  }
  return ranges;
}

base::Status Disk::check_turns(std::uint64_t durable) {
  const auto ranges = read_ranges(store_->facts);
  if (!ranges) {
    return ranges.error();
  }
  slot_ = newest_slot(*ranges);
  turn_ = ranges->at(slot_).last;
  if (turn_ < durable) {
    return damaged_error(directory_, "it ends at turn " + std::to_string(turn_) + ", but turn " +
                                         std::to_string(durable) + " was durable");
  }
  if (const auto missing = missing_turn(*ranges)) {
    return damaged_error(directory_, "turn " + std::to_string(*missing) + " is missing");
  }
  for (rocksdb::ColumnFamilyHandle* family : {store_->log, store_->state}) {
    const auto others = read_ranges(family);
    if (!others) {
      return others.error();
    }
    if (*others != *ranges) {
      return damaged_error(directory_, "turns are missing in its " + family->GetName());
    }
  }
  return base::ok();
}

void Disk::begin_range() {
  slot_ = next_slot(slot_);
  range_ = {.first = turn_ + 1, .last = turn_};
}

// All families at once, so that one range of turns is what one flush writes.
base::Status Disk::flush_if_large() {
  using Properties = rocksdb::DB::Properties;
  const auto sum = [this](const std::string& property) {
    std::uint64_t all = 0;
    for (rocksdb::ColumnFamilyHandle* family : store_->all()) {
      std::uint64_t one = 0;
      BRIGADE_CHECK(store_->db->GetIntProperty(family, property, &one));
      all += one;
    }
    return all;
  };
  const std::uint64_t gathered = sum(Properties::kCurSizeActiveMemTable);
  // Keys are hashes: a compaction rewrites nearly all of the store. The more that is, the more is
  // to be gained by it.
  if (gathered < flush_bytes_ ||
      gathered < std::min(sum(Properties::kLiveSstFilesSize) / 8, kFlushBytesMax)) {
    return base::ok();
  }
  // Nothing of the next range may outlive a power failure that undoes a part of this one.
  if (const auto status = store_->db->SyncWAL(); !status.ok()) {
    return error_with_hint(status, directory_);
  }
  if (const base::Status status = marker_.write_synced(turn_); !status) {
    return status;
  }
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  // At most one range waits to be flushed (log_ranges.h).
  options.wait = sum(Properties::kNumImmutableMemTable) + sum(Properties::kIsWriteStopped) > 0;
  for (rocksdb::ColumnFamilyHandle* family : store_->all()) {
    if (const auto status = store_->db->Flush(options, family); !status.ok()) {
      return error_with_hint(status, directory_);
    }
  }
  begin_range();
  return base::ok();
}

base::Result<StoredState> Disk::load() {
  auto contents = read_contents(*store_, directory_);
  if (!contents) {
    return contents;
  }
  if (turn_ == 0 && !(contents->identity.empty() && contents->groups.empty())) {
    return damaged_error(directory_, "contents without a turn");
  }
  extents_.emplace();
  for (const auto& [id, group] : contents->groups) {
    const raft::Index mark = group.raft.snapshot.last.index;
    (*extents_)[id] = {.mark = mark, .last = mark.next(group.raft.entries.size())};
  }
  return contents;
}

base::Status Disk::commit(const CommitBatch& turn) {
  if (failure_) {
    return *failure_;
  }
  BRIGADE_CHECK(extents_.has_value());
  if (const base::Status needed = marker_.need(turn.version); !needed) {
    return fail(needed.error());
  }
  if (turn.identity.empty() && turn.groups.empty()) {
    return base::ok();
  }
  Batch batch(*store_, *extents_);
  batch.note_durable(marker_.turn());
  for (const IdentityWrite& write : turn.identity) {
    batch.add(write);
  }
  for (const GroupBatch& group : turn.groups) {
    batch.add(group);
  }
  range_.last = turn_ + 1;
  for (rocksdb::ColumnFamilyHandle* family : store_->all()) {
    batch.put(family, range_key(slot_), encode(range_));
  }
  if (!batch.status().ok()) {
    return fail(error_with_hint(batch.status(), directory_));
  }
  rocksdb::WriteOptions options;
  options.sync = must_last(turn);
  if (const auto status = store_->db->Write(options, &batch.content()); !status.ok()) {
    return fail(error_with_hint(status, directory_));
  }
  ++turn_;
  if (options.sync) {  // else nothing is promised: the next turn that lasts makes this one last too
    // The first turn holds the node's identity: from then on an empty store is a lost one.
    const base::Status promised = turn_ == 1 ? marker_.write_synced(turn_) : marker_.write(turn_);
    if (!promised) {
      return fail(promised.error());
    }
  }
  const base::Status flushed = flush_if_large();
  return flushed ? flushed : fail(flushed.error());
}

base::Status Disk::fail(base::Error error) {
  failure_ = error;
  return error;
}

}  // namespace brigade::storage
