// A directory of which any one file is missing, cut or old opens with everything that was durable,
// or is refused, and then refused again.
#include <algorithm>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "storage/disk.h"
#include "storage/log_ranges.h"
#include "tests/storage/scratch.h"

namespace brigade::damage_test {

namespace fs = std::filesystem;
using namespace brigade;
using namespace brigade::storage;

namespace {

constexpr base::ShardId kGroup(3);

// One more entry, applied, and a record that later turns never touch again.
CommitBatch numbered(std::uint64_t number) {
  GroupBatch group;
  group.group = kGroup;
  group.hard = hard(1, 0, number);
  group.entries = {command(1, number, "command " + std::to_string(number))};
  group.records = {{.key = "record " + std::to_string(number), .value = "kept"}};
  group.applied = raft::Index(number);
  return only(group);
}

void commit_until(const std::string& path, const DiskOptions& options, std::uint64_t last,
                  std::uint64_t& number) {
  const auto disk = opened(path, options);
  loaded(*disk);
  while (number < last) {
    committed(*disk, numbered(++number));
  }
}

// What opening a directory after a crash yields: every turn, or a refusal.
enum class Opening : std::uint8_t { kWhole, kRefused, kForgetful };

Opening opening(const std::string& path, std::uint64_t turns) {
  auto disk = Disk::open(path);
  auto contents = disk ? (*disk)->load() : base::Result<StoredState>(disk.error());
  if (!contents) {
    CHECK(says(contents.error().message, "Keep the directory"));
    return Opening::kRefused;
  }
  const auto group = contents->groups.find(kGroup);
  const bool whole = group != contents->groups.end() && group->second.records.size() == turns &&
                     group->second.raft.entries.size() == turns &&
                     group->second.raft.hard == hard(1, 0, turns);
  return whole ? Opening::kWhole : Opening::kForgetful;
}

std::vector<std::string> files_of(const std::string& path) {
  std::vector<std::string> names;
  for (const auto& [name, size] : sizes_below(path)) {
    const bool notes = name.find("LOG") != std::string::npos || name.ends_with("LOCK");
    if (size > 0 && !notes) {
      names.push_back(name);
    }
  }
  return names;
}

// Without the zeros that were set aside for more.
std::string used_part(std::string content) {
  content.erase(content.find_last_not_of('\0') + 1);
  return content;
}

// Opens a copy of `whole` in which `name` has only `content`, or is missing. Yields whether it was
// refused.
bool damaged(const Scratch& scratch, const std::string& whole, const std::string& name,
             const std::optional<std::string>& content, std::uint64_t turns) {
  const std::string path = scratch.path("damaged");
  fs::remove_all(path);
  fs::copy(whole, path, fs::copy_options::recursive);
  if (content) {
    write_file(path + "/" + name, *content);
  } else {
    fs::remove(path + "/" + name);
  }
  CAPTURE(name);
  CAPTURE((content ? content->size() : 0));
  const Opening first = opening(path, turns);
  CHECK(first != Opening::kForgetful);
  if (first == Opening::kRefused) {
    CHECK(opening(path, turns) == Opening::kRefused);
  }
  return first == Opening::kRefused;
}

// Tries every file at several places; yields the kinds of files of which some damage was refused.
std::set<std::string> damage_everything(const Scratch& scratch, const std::string& whole,
                                        std::uint64_t turns) {
  std::set<std::string> refused;
  for (const std::string& name : files_of(whole)) {
    const std::string content = used_part(content_of(whole + "/" + name));
    std::string kind = fs::path(name).filename();
    kind = kind.ends_with(".sst") ? "table" : kind.ends_with(".log") ? "log" : kind;
    kind = kind.starts_with("MANIFEST") ? "manifest" : kind;
    const std::size_t size = content.size();
    bool any = damaged(scratch, whole, name, std::nullopt, turns);
    for (const std::size_t left : {std::size_t{0}, size / 2, size - std::min<std::size_t>(size, 60),
                                   size - std::min<std::size_t>(size, 4)}) {
      any = damaged(scratch, whole, name, content.substr(0, left), turns) || any;
    }
    if (any) {
      refused.insert(kind);
    }
  }
  return refused;
}

constexpr std::size_t kPageBytes = 4096;

// The largest file of the store whose name has this part.
std::string file_with(const std::string& path, const std::string& part) {
  std::pair<std::uintmax_t, std::string> largest;
  for (const auto& [name, size] : sizes_below(path)) {
    if (says(name, part)) {
      largest = std::max(largest, {size, name});
    }
  }
  REQUIRE(largest.first > 0);
  return largest.second;
}

// The file with zeros or garbage from `begin` to the end of that page.
std::string with_lost_page(std::string file, std::size_t begin, bool zeros) {
  base::Prng rng(begin);
  const std::size_t end = std::min(file.size(), (begin / kPageBytes + 1) * kPageBytes);
  for (std::size_t at = begin; at < end; ++at) {
    file[at] = zeros ? '\0' : static_cast<char>(rng.next());
  }
  return file;
}

// A turn that nobody waits for, with a record of so many bytes.
CommitBatch unsynced(std::uint64_t number, std::size_t bytes) {
  GroupBatch group;
  group.group = base::ShardId(4);
  group.must_last = false;
  group.hard = hard(1, 0, 0);
  group.records = {{.key = std::to_string(1000 + number), .value = std::string(bytes, 'x')}};
  return only(group);
}

}  // namespace

TEST_SUITE("storage/damage") {
  TEST_CASE("whichever page of the log's unsynced tail is lost, all before it opens") {
    const Scratch scratch;
    const std::string path = scratch.path("data");
    const std::string whole = scratch.path("whole");
    const auto disk = opened(path);
    loaded(*disk);
    constexpr std::uint64_t kSynced = 3;
    for (std::uint64_t number = 1; number <= kSynced; ++number) {
      committed(*disk, numbered(number));
    }
    const std::string log = file_with(path, ".log");
    const auto log_size = [&] { return content_of(path + "/" + log).size(); };
    std::vector<std::size_t> ends{log_size()};  // of the synced part, then of each later turn
    const auto write = [&](std::size_t bytes) {
      committed(*disk, unsynced(ends.size(), bytes));
      ends.push_back(log_size());
    };
    write(5000);
    write(5000);
    // The next record ends with RocksDB's block: after zeros in this block, RocksDB by itself would
    // go on with the next one as if nothing were missing.
    const std::size_t overhead = ends[2] - ends[1] - 5000;
    write(32768 - ends.back() - overhead - 3);
    REQUIRE(ends.back() + 7 > 32768);
    REQUIRE(ends.back() <= 32768);
    write(100);
    write(9000);
    copy_live(path, whole);
    const std::string content = content_of(whole + "/" + log);
    for (std::size_t at = ends[0]; at < content.size(); at += kPageBytes - at % kPageBytes) {
      for (const bool zeros : {true, false}) {
        CAPTURE(at);
        CAPTURE(zeros);
        CHECK_FALSE(damaged(scratch, whole, log, with_lost_page(content, at, zeros), kSynced));
        const auto again = opened(scratch.path("damaged"));
        const auto kept = static_cast<std::size_t>(std::upper_bound(ends.begin(), ends.end(), at) -
                                                   ends.begin() - 1);
        CHECK(again->repaired().empty());
        CHECK(again->turn() == kSynced + kept);
        CHECK(loaded(*again).groups[base::ShardId(4)].records.size() == kept);
      }
    }
  }

  TEST_CASE("a lost page of the log's synced part is refused, and the log stays as it was") {
    const Scratch scratch;
    const std::string path = scratch.path("data");
    const std::string whole = scratch.path("whole");
    std::uint64_t turns = 0;
    commit_until(path, {}, 1, turns);
    const std::string old_promise = content_of(path + "/promise");
    commit_until(path, {}, 60, turns);
    copy_live(path, whole);
    const std::string log = file_with(whole, ".log");
    const std::string content = content_of(whole + "/" + log);
    std::size_t end = content.size();
    SUBCASE("by the promise file") {}
    SUBCASE("by the records behind it, when the power failed before the promise file was written") {
      write_file(whole + "/promise", old_promise);
      end -= kPageBytes + 1000;
    }
    REQUIRE(end > 2 * kPageBytes);
    for (std::size_t at = 0; at < end; at += kPageBytes) {
      for (const bool zeros : {true, false}) {
        const std::string torn = with_lost_page(content, at, zeros);
        CHECK(damaged(scratch, whole, log, torn, turns));
        if (!zeros) {
          CHECK((content_of(scratch.path("damaged/" + log)) == torn));
        }
      }
    }
  }

  TEST_CASE("a torn last record of the MANIFEST opens, a damaged earlier one does not") {
    const Scratch scratch;
    const std::string path = scratch.path("data");
    const std::string whole = scratch.path("whole");
    std::uint64_t turns = 0;
    commit_until(path, {}, 3, turns);
    commit_until(path, {}, 6, turns);
    copy_live(path, whole);
    const std::string name = file_with(whole, "MANIFEST");
    const std::string content = content_of(whole + "/" + name);
    for (const bool zeros : {true, false}) {
      // Its own first records stand for those that were being appended.
      for (const std::size_t intact : {0U, 3U, 20U}) {
        const std::string torn = with_lost_page(content + content, content.size() + intact, zeros);
        CHECK_FALSE(damaged(scratch, whole, name, torn, turns));
      }
      CHECK(damaged(scratch, whole, name, with_lost_page(content, 50, zeros), turns));
    }
  }

  TEST_CASE("whichever file is missing or cut, nothing durable is forgotten in silence") {
    const Scratch scratch;
    const std::string path = scratch.path("data");
    std::uint64_t turns = 0;
    DiskOptions options;
    commit_until(path, options, 3, turns);
    SUBCASE("restarted, nothing written since") {
      opened(path);
    }
    SUBCASE("restarted several times") {
      for (int i = 0; i < 4; ++i) {
        commit_until(path, options, turns + 2, turns);
      }
    }
    SUBCASE("flushed, then not") {
      options.flush_bytes = 1;
      commit_until(path, options, 6, turns);
      options = {};
      commit_until(path, options, 8, turns);
    }
    copy_live(path, scratch.path("whole"));
    const auto refused = damage_everything(scratch, scratch.path("whole"), turns);
    CHECK(refused.contains("manifest"));
    CHECK(refused.contains("table"));
    CHECK(refused.contains("promise"));
    CHECK(refused.contains("CURRENT"));
  }

  TEST_CASE("files of an older copy among newer ones are noticed") {
    const Scratch scratch;
    const std::string path = scratch.path("data");
    std::uint64_t turns = 0;
    commit_until(path, {}, 3, turns);
    commit_until(path, {}, 5, turns);
    copy_live(path, scratch.path("older"));
    commit_until(path, {}, 8, turns);
    commit_until(path, {}, 9, turns);
    // What an interrupted restore leaves: everything old, but for the newest log.
    fs::copy(scratch.path("older"), scratch.path("mixed"), fs::copy_options::recursive);
    for (const std::string& name : files_of(path)) {
      if (name.ends_with(".log") || name == "promise") {
        fs::copy_file(path + "/" + name, scratch.path("mixed/" + name),
                      fs::copy_options::overwrite_existing);
      }
    }
    CHECK(opening(scratch.path("mixed"), turns) == Opening::kRefused);
    CHECK(opening(scratch.path("mixed"), turns) == Opening::kRefused);
  }

  TEST_CASE("ranges of turns that do not follow each other miss a turn") {
    CHECK(missing_turn({}) == std::nullopt);
    CHECK(missing_turn({{{}, {1, 5}, {}}}) == std::nullopt);
    CHECK(missing_turn({{{}, {1, 5}, {6, 6}}}) == std::nullopt);
    CHECK(missing_turn({{{7, 9}, {1, 5}, {6, 6}}}) == std::nullopt);
    CHECK(missing_turn({{{7, 9}, {10, 12}, {6, 6}}}) == std::nullopt);
    CHECK(missing_turn({{{}, {}, {6, 6}}}) == 5);
    CHECK(missing_turn({{{7, 9}, {1, 5}, {}}}) == 6);
    CHECK(missing_turn({{{7, 9}, {1, 4}, {6, 6}}}) == 5);  // the oldest of three
  }
}

}  // namespace brigade::damage_test
