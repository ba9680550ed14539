#include "storage/old_directory.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <sched.h>
#include <sys/mount.h>

#include "storage/disk.h"
#include "storage/error_hints.h"
#include "tests/legacy/old_stores.h"

namespace brigade::legacy::old_directory_test {

namespace fs = std::filesystem;
using test::OldDirectory;

base::Result<std::vector<storage::CommitBatch>> count_groups(const storage::StoredState& stored) {
  const base::Bytes count(std::to_string(stored.groups.size()));
  return std::vector<storage::CommitBatch>{{.identity = {{.name = "groups", .value = count}}}};
}

base::Result<bool> convert(const std::string& path) {
  return storage::convert_old_directory(path, count_groups);
}

std::map<std::string, std::string> files_in(const fs::path& folder) {
  std::map<std::string, std::string> files;
  for (const auto& one : fs::recursive_directory_iterator(folder)) {
    if (one.is_regular_file()) {
      std::ifstream file(one.path(), std::ios::binary);
      files[fs::relative(one.path(), folder)].assign(std::istreambuf_iterator<char>(file), {});
    }
  }
  return files;
}

void check_converted(const std::string& path, const std::map<std::string, std::string>& old_files) {
  CHECK(files_in(path + "/b7c2029") == old_files);
  CHECK(!fs::exists(path + "/converting"));
  CHECK(!*convert(path));
  const auto disk = storage::Disk::open(path);
  REQUIRE(disk);
  CHECK((*disk)->load()->identity.at("groups").view() == "4");
}

TEST_CASE("a conversion keeps the old files, and goes on from wherever it was cut off") {
  const OldDirectory directory("killed/n1");
  const std::string& path = directory.path();
  const auto old_files = files_in(path);
  REQUIRE(*convert(path));
  // Its steps are undone from the last one back.
  int undone = 0;
  SUBCASE("not at all") {}
  SUBCASE("before the empty folder is removed") {
    undone = 1;
  }
  SUBCASE("between the two moves") {
    undone = 2;
  }
  SUBCASE("after the commit point") {
    undone = 3;
  }
  SUBCASE("before the commit point") {
    undone = 4;
  }
  if (undone >= 1) {
    fs::create_directory(path + "/converting");
  }
  if (undone >= 2) {
    fs::rename(path + "/store", path + "/converting/store");
  }
  if (undone >= 3) {
    fs::rename(path + "/b7c2029/store", path + "/store");
  }
  if (undone >= 4) {
    fs::copy_file(path + "/b7c2029/promise", path + "/promise",
                  fs::copy_options::overwrite_existing);
  }
  CHECK(*convert(path) == (undone > 0));
  check_converted(path, old_files);
}

TEST_CASE("a log that ends in a half-written record is converted, and kept as it was") {
  const OldDirectory directory("killed/n1");
  const std::string& path = directory.path();
  for (const auto& file : fs::directory_iterator(path + "/store")) {
    if (file.path().extension() == ".log") {
      // A wrong checksum, a length of 40, the type of a whole record, and half of its bytes.
      std::ofstream(file.path(), std::ios::binary | std::ios::app)
          << std::string("crc!\x28\0\1", 7) << std::string(20, 'x') << std::string(20, '\0');
    }
  }
  const auto old_files = files_in(path);
  REQUIRE(convert(path).has_value());
  check_converted(path, old_files);
}

TEST_CASE("a store that is a link is refused before anything changes") {
  const OldDirectory directory("killed/n1");
  const std::string& path = directory.path();
  fs::rename(path + "/store", path + "/elsewhere");
  fs::create_directory_symlink("elsewhere", path + "/store");
  const auto before = files_in(path);
  const auto result = convert(path);
  REQUIRE(!result);
  CHECK(result.error().message.find("store is a symbolic link") != std::string::npos);
  CHECK(files_in(path) == before);
}

TEST_CASE("a store that is a mount point is refused before anything changes") {
  const OldDirectory directory("killed/n1");
  const std::string store = directory.path() + "/store";
  const auto before = files_in(directory.path());
  if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      mount(store.c_str(), store.c_str(), nullptr, MS_BIND, nullptr) != 0) {
    MESSAGE("SKIPPED: a store that is a mount point: this user cannot mount");
    return;
  }
  const auto result = convert(directory.path());
  REQUIRE(umount(store.c_str()) == 0);
  REQUIRE(!result);
  CHECK(result.error().message.find("store is a mount point") != std::string::npos);
  CHECK(files_in(directory.path()) == before);
}

TEST_CASE("a damaged old directory is refused, and stays as it is") {
  const OldDirectory directory("killed/n1");
  const std::string& path = directory.path();
  SUBCASE("without its store") {
    fs::remove_all(path + "/store");
  }
  SUBCASE("without the end of its log") {
    for (const auto& file : fs::directory_iterator(path + "/store")) {
      if (file.path().extension() == ".log") {
        fs::resize_file(file.path(), file.file_size() / 2);
      }
    }
  }
  SUBCASE("with a hole in the durable part of its log") {
    for (const auto& file : fs::directory_iterator(path + "/store")) {
      if (file.path().extension() == ".log") {
        std::fstream log(file.path(), std::ios::binary | std::ios::in | std::ios::out);
        log.seekp(static_cast<std::streamoff>(file.file_size() / 2)) << "not what was written";
      }
    }
  }
  const auto before = files_in(path);
  const auto result = convert(path);
  REQUIRE(!result);
  CHECK(result.error().message.find("is damaged") != std::string::npos);
  CHECK(files_in(path) == before);
}

TEST_CASE("an old directory is not converted while its node runs") {
  const OldDirectory directory("killed/n1");
  const auto running = storage::CommitMarker::open(directory.path(), node::kNewestVersion,
                                                   storage::CommitMarker::Old::kAccepted);
  REQUIRE(running);
  const auto result = convert(directory.path());
  REQUIRE(!result);
  CHECK(storage::may_pass(result.error()));
}

}  // namespace brigade::legacy::old_directory_test
