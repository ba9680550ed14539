// A node's data directory: its identity, and of each Raft group the log, the hard state and the
// state machine's records, in one RocksDB with one write-ahead log, so that all groups of a turn
// share one fsync.
//
// Threads: single-threaded (owner: the storage thread; every call may wait for the disk, so never
// the event loop's). Ownership: one process per directory, by a lock. Invariants: (1) a turn is
// there entirely or not at all; (2) a store that lost a turn it promised, or holds anything that
// does not fit together, is refused by open() or load(), never repaired and never taken for an
// empty one, whichever of its files is missing, old or cut (commit_marker.h, log_ranges.h); (3)
// after a failed commit nothing is ever written again: once fsync has failed the kernel may have
// dropped what it could not write, so trying again proves nothing (Rebello et al., USENIX ATC
// 2020). Only what a power failure tore behind the last durable turn is cut off (torn_tails.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/commit_batch.h"
#include "storage/commit_marker.h"
#include "storage/log_ranges.h"

namespace rocksdb {
class ColumnFamilyHandle;
class Env;
}  // namespace rocksdb

namespace brigade::storage {

struct ColumnFamilies;

struct DiskOptions {
  // Replaces the operating system's files, for tests of failing disks; must outlive the disk.
  rocksdb::Env* env = nullptr;
  // Turns are kept in memory and in the write-ahead log until they take so much memory, then they
  // are written into tables; kFlushBytesMax where the store is large. At most that.
  std::size_t flush_bytes = std::size_t{8} << 20;
  node::ClusterVersion known = node::kNewestVersion;  // to this program
};

class Disk {
 public:
  // Opens this data directory, or creates it. Errors say what to do about a directory that is in
  // use, cannot be written, is full, is no directory, has another format or is damaged.
  static base::Result<std::unique_ptr<Disk>> open(const std::string& directory,
                                                  const DiskOptions& options = {});
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  // Everything that is kept, checked. Needed once, before the first commit.
  base::Result<StoredState> load();

  // Makes a turn durable: one write batch, one fsync. An error means that the node must stop; this
  // and every later commit then fail. Synced when a part of it must last. Requires: load()
  // succeeded.
  base::Status commit(const CommitBatch& turn);

  // How many turns are in the store.
  [[nodiscard]] std::uint64_t turn() const { return turn_; }
  // The files of the store from which open() cut a torn tail.
  [[nodiscard]] const std::vector<std::string>& repaired() const { return repaired_; }

 private:
  // Which part of a group's log is kept: (mark, last].
  struct Extent {
    raft::Index mark;
    raft::Index last;
  };
  class Batch;

  Disk(std::string directory, CommitMarker marker, std::size_t flush_bytes);
  base::Status repair_tails(bool create, rocksdb::Env* env);
  // Refuses a store that ends before the turn `durable`.
  base::Status open_store(const std::string& path, bool create, rocksdb::Env* env,
                          std::uint64_t durable);
  base::Result<TurnRanges> read_ranges(rocksdb::ColumnFamilyHandle* family) const;
  base::Status check_turns(std::uint64_t durable);
  void begin_range();
  base::Status flush_if_large();
  base::Status fail(base::Error error);

  std::string directory_;
  CommitMarker marker_;
  std::unique_ptr<ColumnFamilies> store_;
  std::optional<std::map<base::ShardId, Extent>> extents_;  // after load()
  std::uint64_t turn_ = 0;
  std::size_t flush_bytes_;
  LogRange range_;  // that is being written, in slot_
  std::size_t slot_ = 0;
  std::optional<base::Error> failure_;
  std::vector<std::string> repaired_;
};

// Whether Disk::commit() syncs it.
[[nodiscard]] bool must_last(const CommitBatch& turn);

}  // namespace brigade::storage
