#include "storage/column_families.h"

#include <memory>
#include <vector>

#include <rocksdb/env.h>
#include <rocksdb/memtablerep.h>

#include "base/check.h"
#include "storage/error_hints.h"
#include "storage/rocksdb_logger.h"

namespace brigade::storage {
namespace {

// Memtables grow by so much at a time.
constexpr std::size_t kArenaBytes = std::size_t{128} << 10;

rocksdb::Options store_options(bool create, rocksdb::Env* env) {
  rocksdb::Options options;
  options.create_if_missing = create;
  options.create_missing_column_families = create;
  options.env = env == nullptr ? rocksdb::Env::Default() : env;
  options.paranoid_checks = true;
  // Point-in-time recovery, the default, would drop whatever follows a damaged record and call it a
  // success. This mode forgives only a last record that was cut off while it was being written.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.recycle_log_file_num = 0;
  // A failed write is for ever (Disk, invariant 3).
  options.max_bgerror_resume_count = 0;
  // No limit: Disk flushes all families together, which frees every log but the newest.
  options.max_total_wal_size = UINT64_MAX;
  options.write_buffer_size = kFamilyBufferBytes;
  // The store is read at a start only: writes are appended in memory, and sorted when they are
  // flushed.
  options.memtable_factory = std::make_shared<rocksdb::VectorRepFactory>();
  options.allow_concurrent_memtable_write = false;
  options.arena_block_size = kArenaBytes;
  options.max_background_jobs = 2;
  // Keys are hashes, so each compaction rewrites the store. With 8 files in place of the default 4,
  // a busy quota writes less to disk.
  options.level0_file_num_compaction_trigger = 8;
  // Else the kernel writes a whole table at once, and a commit waits for that.
  options.bytes_per_sync = std::uint64_t{1} << 20U;
  // Each flush adds to the MANIFEST, and a start reads all of it. The default is 1 GiB.
  options.max_manifest_file_size = std::uint64_t{4} << 20U;
  options.compression = rocksdb::kNoCompression;
  return options;
}

rocksdb::Status open_with(const rocksdb::Options& options, const std::string& path, bool read_only,
                          ColumnFamilies& out) {
  const rocksdb::ColumnFamilyOptions family(options);
  const std::vector<rocksdb::ColumnFamilyDescriptor> families{
      {rocksdb::kDefaultColumnFamilyName, family}, {"log", family}, {"state", family}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  rocksdb::Status status =
      read_only ? rocksdb::DB::OpenForReadOnly(options, path, families, &handles, &db)
                : rocksdb::DB::Open(options, path, families, &handles, &db);
  if (!status.ok()) {
    return status;
  }
  BRIGADE_CHECK(handles.size() == 3);
  out.db.reset(db);
  out.facts = handles[0];
  out.log = handles[1];
  out.state = handles[2];
  return status;
}

}  // namespace

void ColumnFamilies::Close::operator()(rocksdb::DB* open) const {
  delete open;
}

ColumnFamilies::~ColumnFamilies() {
  for (rocksdb::ColumnFamilyHandle* family : {facts, log, state}) {
    if (family != nullptr) {
      db->DestroyColumnFamilyHandle(family);
    }
  }
}

rocksdb::Status open_families(const std::string& path, bool create, rocksdb::Env* env,
                              ColumnFamilies& out) {
  rocksdb::Options options = store_options(create, env);
  options.info_log = open_rocksdb_logger(path);
  return open_with(options, path, false, out);
}

rocksdb::Status open_families_to_read(const std::string& path, const std::string& notes,
                                      ColumnFamilies& out) {
  rocksdb::Options options = store_options(false, nullptr);
  options.info_log = open_rocksdb_logger(notes);
  options.memtable_factory = std::make_shared<rocksdb::SkipListFactory>();  // it is never flushed
  return open_with(options, path, true, out);
}

base::Error error_with_hint(const rocksdb::Status& status, const std::string& directory) {
  const std::string text = status.ToString();
  // When RocksDB 9 cannot write its options, it keeps only the text of the cause.
  if (status.IsNoSpace() || text.find("No space left on device") != std::string::npos) {
    return disk_full_error(directory);
  }
  if (status.IsIOError() && text.find("While lock file") != std::string::npos) {
    return in_use_error(directory);
  }
  if (status.IsCorruption() || status.IsInvalidArgument() || status.IsPathNotFound()) {
    return damaged_error(directory, text);
  }
  return write_failed_error(directory, text);
}

}  // namespace brigade::storage
