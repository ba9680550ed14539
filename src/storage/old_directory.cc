#include "storage/old_directory.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/column_families.h"
#include "storage/disk.h"
#include "storage/error_hints.h"
#include "storage/layout.h"
#include "storage/torn_tails.h"

namespace brigade::storage {
namespace {

namespace fs = std::filesystem;

// The folders of one conversion.
struct ConversionPaths {
  std::string directory;
  std::string store = directory + "/store";
  std::string converting = directory + "/converting";
  std::string new_store = converting + "/store";
  std::string whole_store = converting + "/whole";  // the old one without its torn tails
  std::string kept = directory + "/" + std::string(kOldFilesFolder);
};

base::Status status_of(const std::error_code& code, const std::string& path) {
  return code ? base::Status(error_with_hint(code.value(), path)) : base::ok();
}

base::Status check_old_turn(const ColumnFamilies& store, const std::string& directory,
                            std::uint64_t promised) {
  std::string sealed;
  const auto status = store.db->Get(rocksdb::ReadOptions(), store.facts, kOldTurnKey, &sealed);
  if (!status.ok() && !status.IsNotFound()) {
    return error_with_hint(status, directory);
  }
  const auto value = unseal(kOldTurnKey, sealed);
  const std::uint64_t turn = value ? decode_number(*value).value_or(0) : 0;
  if (turn < promised) {
    return damaged_error(directory, "it ends at turn " + std::to_string(turn) + ", but turn " +
                                        std::to_string(promised) + " was durable");
  }
  return base::ok();
}

// The conversion renames `store`. That fails for a mount point, and would move only a link.
base::Status check_store_can_move(const ConversionPaths& paths) {
  std::error_code code;
  const bool is_link = fs::is_symlink(paths.store, code);
  // The kernel compares the mounts before it looks for the file. A bind mount has the same device.
  fs::rename(paths.store + "/.absent", paths.directory + "/.absent", code);
  if (!is_link && code != std::errc::cross_device_link) {
    return base::ok();
  }
  return base::Error{"cannot convert the data directory of release b7c2029: " + paths.store +
                     (is_link ? " is a symbolic link" : " is a mount point") +
                     ". Put the whole data directory on one disk, with `store` as a plain folder "
                     "in it, and start again"};
}

// Returns the folder to read. The old store stays as it is, so tails are cut in a copy.
base::Result<std::string> store_without_tails(const ConversionPaths& paths) {
  const auto tails = find_torn_tails(paths.store);
  if (!tails) {
    return tails.error();
  }
  if (tails->empty()) {
    return paths.store;
  }
  std::error_code code;
  fs::create_directory(paths.converting, code);
  base::Status status = status_of(code, paths.converting);
  status = status ? copy_without_tails(paths.store, *tails, paths.whole_store) : status;
  if (!status) {
    return status.error();
  }
  return paths.whole_store;
}

base::Result<StoredState> read_old_store(const ConversionPaths& paths, std::uint64_t promised) {
  std::error_code ignored;
  if (!fs::exists(paths.store + "/CURRENT", ignored) || promised == 0) {
    // Before its first promise a node has told nobody anything.
    return promised == 0 ? base::Result<StoredState>(StoredState())
                         : damaged_error(paths.directory, "the store is missing");
  }
  const auto whole = store_without_tails(paths);
  if (!whole) {
    return whole.error();
  }
  ColumnFamilies store;
  if (const auto status = open_families_to_read(*whole, paths.converting, store); !status.ok()) {
    return error_with_hint(status, paths.directory);
  }
  if (const base::Status status = check_old_turn(store, paths.directory, promised); !status) {
    return status.error();
  }
  return read_contents(store, paths.directory);
}

// Returns how many turns the new store has.
base::Result<std::uint64_t> write_new_store(const ConversionPaths& paths,
                                            std::vector<CommitBatch> turns) {
  auto disk = Disk::open(paths.converting);
  if (!disk) {
    return disk.error();
  }
  if (const auto contents = (*disk)->load(); !contents) {
    return contents.error();
  }
  for (CommitBatch& turn : turns) {
    if (const base::Status status = (*disk)->commit(std::exchange(turn, {})); !status) {
      return status.error();
    }
  }
  return (*disk)->turn();
}

base::Status keep_old_promise(const ConversionPaths& paths) {
  std::error_code code;
  fs::remove_all(paths.kept, code);  // of an earlier attempt, or of a conversion that was undone
  if (!code) {
    fs::create_directory(paths.kept, code);
  }
  if (!code) {
    fs::copy_file(paths.directory + "/promise", paths.kept + "/promise", code);
  }
  base::Status status = status_of(code, paths.kept);
  for (const std::string& path :
       {paths.kept + "/promise", paths.kept, paths.converting, paths.directory}) {
    status = status ? sync_path(path) : status;
  }
  return status;
}

// Step 1. Returns how many turns the new store has.
base::Result<std::uint64_t> prepare_new_store(const ConversionPaths& paths, std::uint64_t promised,
                                              const ConvertContents& convert) {
  std::error_code code;
  fs::remove_all(paths.converting, code);
  if (code) {
    return error_with_hint(code.value(), paths.converting);
  }
  auto contents = read_old_store(paths, promised);
  if (!contents) {
    return contents.error();
  }
  fs::remove_all(paths.whole_store, code);  // makes room for the new store
  auto turns = convert(std::move(contents).value());
  if (!turns) {
    return damaged_error(paths.directory, turns.error().message);
  }
  auto written = write_new_store(paths, std::move(turns).value());
  if (const base::Status status = written ? keep_old_promise(paths) : base::ok(); !status) {
    return status.error();
  }
  return written;
}

base::Status move_store(const std::string& from, const std::string& to) {
  std::error_code code;
  if (fs::exists(from + "/store", code)) {
    fs::create_directory(to, code);
    fs::rename(from + "/store", to + "/store", code);
  }
  base::Status status = status_of(code, from + "/store");
  for (const std::string& path : {to, from}) {
    status = status ? sync_path(path) : status;
  }
  return status;
}

// Step 3, from wherever an earlier attempt ended.
base::Status swap_stores(const ConversionPaths& paths) {
  std::error_code code;
  if (fs::exists(paths.new_store, code)) {
    base::Status status = move_store(paths.directory, paths.kept);
    status = status ? move_store(paths.converting, paths.directory) : status;
    if (!status) {
      return status;
    }
  }
  if (!code) {
    fs::remove_all(paths.converting, code);
  }
  return status_of(code, paths.converting);
}

}  // namespace

base::Result<bool> convert_old_directory(const std::string& directory,
                                         const ConvertContents& convert) {
  const ConversionPaths paths{.directory = directory};
  std::error_code ignored;
  if (!CommitMarker::has_old_format(directory) && !fs::exists(paths.converting, ignored)) {
    return false;
  }
  auto marker = CommitMarker::open(directory, node::kNewestVersion, CommitMarker::Old::kAccepted);
  if (!marker) {
    return marker.error();
  }
  if (marker->blank()) {
    return false;  // Disk::open says what is missing
  }
  if (marker->is_old() || fs::exists(paths.new_store, ignored)) {
    if (const base::Status status = check_store_can_move(paths); !status) {
      return status.error();
    }
  }
  if (marker->is_old()) {
    const auto turns = prepare_new_store(paths, marker->turn(), convert);
    if (!turns) {
      fs::remove_all(paths.converting, ignored);
      return turns.error();
    }
    if (const base::Status status = marker->replace_old(*turns); !status) {
      return status.error();
    }
  }
  if (const base::Status status = swap_stores(paths); !status) {
    return status.error();
  }
  return true;
}

}  // namespace brigade::storage
