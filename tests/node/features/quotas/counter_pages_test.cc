// Counters survive a restart from their pages, whatever a checkpoint was doing.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "node/features/quotas/store/counter_tables.h"
#include "wire/store_codec.h"

namespace brigade::node::counter_pages_test {
namespace {

class Stored {
 public:
  explicit Stored(Bug bug = Bug::kNone) : bug_(bug), tables_(bug) {}

  CounterTables& tables() { return tables_; }
  void declare(const std::string& limit, bool keep_keys = true) {
    bucket::LimitSpec spec;
    spec.name = limit;
    spec.per_key = true;
    spec.keep_keys = keep_keys;
    spec.window = bucket::Window::kDay;
    tables_.declare(spec, {});
  }
  void spend(const std::string& limit, std::uint64_t key) {
    if (const CounterTables::Table* const table = tables_.counting(limit)) {
      const std::string text = "customer " + std::to_string(key);
      const KeyHash hash = base::hash_key(text, 1);
      bucket::Counter counter = table->stored(hash);
      counter.used = counter.spent = counter.used + Tokens::whole(1);
      counter.group = 2;
      tables_.put(limit, hash, counter, text);
    }
  }
  // Returns the number of bytes written.
  std::size_t end_turn() {
    std::vector<RecordWrite> writes;
    tables_.take_writes(codec_, writes);
    std::size_t bytes = 0;
    for (const RecordWrite& write : writes) {
      bytes += write.key.size() + write.value.value_or("").size();
      disk_.erase(write.key);
      if (write.value) {
        disk_.emplace(write.key, *write.value);
      }
    }
    return bytes;
  }
  [[nodiscard]] std::vector<StateRecord> records() const {
    std::vector<StateRecord> all;
    for (const auto& [limit, table] : tables_.all()) {
      all.emplace_back(table.head);
    }
    RecordPosition::Bucket from;
    while (tables_.visit_keys(from, 7, [&](const CounterPage& page) { all.emplace_back(page); })) {
    }
    return all;
  }
  void install_snapshot() {
    disk_.clear();
    for (const StateRecord& record : records()) {
      disk_[record_key(record)] = codec_.encode(record);
    }
  }
  // Whether the counters are the same afterwards.
  bool restart() {
    const std::vector<StateRecord> before = records();
    const std::size_t text_bytes = tables_.text_bytes();
    tables_ = CounterTables(bug_);
    counters_on_disk_ = 0;
    for (const auto& [key, value] : disk_) {
      StateRecord record;
      REQUIRE(codec_.decode(value, record));
      const auto* const page = std::get_if<CounterPage>(&record);
      REQUIRE((page != nullptr ? tables_.restore(*page)
                               : tables_.restore(std::get<CounterTableRecord>(record))));
      counters_on_disk_ += page != nullptr ? page->keys.size() : 0;
    }
    tables_.check_invariants();
    return records() == before && tables_.text_bytes() == text_bytes;
  }
  [[nodiscard]] bool has_text_on_disk() const {
    return std::ranges::any_of(disk_, [&](const auto& one) {
      StateRecord record;
      const auto* const page =
          codec_.decode(one.second, record) ? std::get_if<CounterPage>(&record) : nullptr;
      return page != nullptr &&
             std::ranges::any_of(page->keys, [](const auto& key) { return !key.text.empty(); });
    });
  }
  [[nodiscard]] std::size_t counters_on_disk() const { return counters_on_disk_; }

 private:
  Bug bug_;
  wire::StoreCodec codec_;
  CounterTables tables_;
  std::map<std::string, std::string> disk_;
  std::size_t counters_on_disk_ = 0;
};

bool survives_restarts(std::uint64_t seed, Bug bug) {
  constexpr std::int64_t kDayMs = 86'400'000;
  base::Prng random(seed);
  Stored stored(bug);
  const std::uint64_t keys = 1 + random.below(60);
  std::int64_t day = 20'000;
  for (int turn = 0; turn < 400; ++turn) {
    const std::string limit = random.below(2) == 0 ? "a" : "b";
    const std::uint64_t step = random.below(40);
    if (step < 2) {
      stored.declare(limit, step == 0);
    } else if (step == 2) {
      stored.tables().end(limit, {});
    } else if (step < 5) {
      stored.tables().apply({.limit = limit, .windows = {{.number = ++day * kDayMs}}}, {});
    } else if (step < 8) {
      stored.tables().apply({.limit = limit, .act = CounterUpdate::Act::kDrop}, {});
    } else if (step < 16 && stored.tables().passing().contains(limit)) {
      std::size_t most = 20;
      stored.tables().tidy(limit, most);
    }
    for (std::uint64_t spends = random.below(5); spends > 0; --spends) {
      stored.spend(limit, random.below(keys));
    }
    stored.end_turn();
    const std::uint64_t fault = random.below(60);
    if (fault == 0) {
      stored.install_snapshot();
    }
    // Mostly a copy restarts, so that checkpoints come to an end.
    if (!(fault < 3 ? stored.restart() : Stored(stored).restart())) {
      return false;
    }
  }
  return true;
}

TEST_CASE("a restart after any turn finds the counters of that turn") {
  int caught = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    CHECK(survives_restarts(seed, Bug::kNone));
    caught += survives_restarts(seed, Bug::kCheckpointCutShort) ? 0 : 1;
  }
  CHECK(caught > 0);
}

TEST_CASE("what a skipped window keeps survives a restart and a snapshot") {
  using Step = BegunWindow::Step;
  constexpr std::int64_t kDay = 20'500 * bucket::kMsPerDay;
  Stored stored;
  const auto log = [&](std::int64_t number, Step step) {
    stored.tables().begin_window("api", {.number = number, .step = step}, ShardTime(1));
    stored.end_turn();
    CHECK(stored.restart());
  };
  stored.declare("api");
  log(kDay, Step::kBegin);
  stored.spend("api", 1);
  stored.spend("api", 2);
  log(kDay + 9 * bucket::kMsPerDay, Step::kSkip);
  stored.spend("api", 1);
  stored.end_turn();
  CHECK(stored.restart());
  stored.install_snapshot();
  CHECK(stored.restart());
  log(kDay, Step::kReturn);
  const CounterTables::Table& table = *stored.tables().find("api");
  CHECK(table.stored(base::hash_key("customer 1", 1)).used == Tokens::whole(2));
  CHECK(table.stored(base::hash_key("customer 2", 1)).used == Tokens::whole(1));
  CHECK(stored.tables().boxed_bytes() == 0);
}

TEST_CASE("the pages of counters stay in proportion to the keys, and a turn to its changes") {
  constexpr std::uint64_t kKeys = 2000;
  base::Prng random(1);
  Stored stored;
  stored.declare("a");
  for (std::uint64_t key = 0; key < kKeys; ++key) {
    stored.spend("a", key);
  }
  stored.end_turn();
  stored.install_snapshot();
  REQUIRE(stored.restart());
  std::size_t largest_turn = 0;
  for (int turn = 1; turn <= 3000; ++turn) {
    for (int spend = 0; spend < 10; ++spend) {
      stored.spend("a", random.below(kKeys));
    }
    largest_turn = std::max(largest_turn, stored.end_turn());
    if (turn % 40 == 0) {  // sooner than a checkpoint ends
      CHECK(stored.restart());
      CHECK(stored.counters_on_disk() < 5 * kKeys);
    }
  }
  CHECK(largest_turn < 10'000);  // a tenth of the table
}

TEST_CASE("texts that must not be kept leave the pages without further spends") {
  Stored stored;
  stored.declare("a");
  for (std::uint64_t key = 0; key < 1000; ++key) {
    stored.spend("a", key);
  }
  stored.end_turn();
  REQUIRE(stored.has_text_on_disk());
  stored.declare("a", false);
  for (int turn = 0; turn < 30; ++turn) {
    if (std::size_t most = 100; stored.tables().passing().contains("a")) {
      stored.tables().tidy("a", most);
    }
    stored.end_turn();
    CHECK((turn % 3 != 0 || stored.restart()));
  }
  CHECK_FALSE(stored.has_text_on_disk());
}

TEST_CASE("pages are deleted as fast as they are written, also with a page for each counter") {
  constexpr std::size_t kLimits = 1000;
  Stored stored;
  for (std::size_t limit = 0; limit < kLimits; ++limit) {
    stored.declare(std::to_string(limit));
  }
  for (int turn = 0; turn < 60; ++turn) {
    for (std::size_t limit = 0; limit < kLimits; ++limit) {
      stored.spend(std::to_string(limit), 1);
    }
    stored.end_turn();
  }
  CHECK(stored.restart());
  CHECK(stored.counters_on_disk() < 7 * kLimits);
}

}  // namespace
}  // namespace brigade::node::counter_pages_test
