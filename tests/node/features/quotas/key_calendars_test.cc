// What a shard stores when keys change their billing day (protocol 6.21).
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "node/shard/recovered_shard.h"
#include "node/store/token_store.h"
#include "node/types/key_space.h"

namespace brigade::node::key_calendars_test {
namespace {

constexpr std::int64_t kJanuary = 20'454 * bucket::kMsPerDay;  // of 2026

class Shard {
 public:
  Shard() {
    bucket::LimitSpec spec;
    spec.name = "api";
    spec.per_key = true;
    spec.window = bucket::Window::kMonth;
    spec.set_quota(Tokens::whole(1000));
    apply(RaiseVersion{.version = kCountersVersion});
    apply(Configure{.limits = {spec}, .counted = {"api"}});
    apply(LogCounters{.updates = {{.limit = "api", .windows = {{.number = kJanuary}}}}});
  }

  Outcome apply(const Command& command) { return store_.apply(++index_, command); }
  // One entry that gives each of these keys its start.
  Outcome give(const std::vector<std::pair<std::string, bucket::KeyStart>>& starts) {
    Configure command{.stamp = base::seconds(static_cast<std::int64_t>(index_)),
                      .wall_ms = kJanuary};
    for (const auto& [key, start] : starts) {
      KeyChange change{.act = KeyChange::Act::kOverride, .id = {"api", hash(key)}, .key = key};
      change.rule.terms.emplace().start.set(start);
      command.keys.push_back(std::move(change));
    }
    return apply(command);
  }
  void recover(std::int64_t wall_ms) {
    const LastCopy copy{.store = store_, .withhold = 0, .wall_ms = wall_ms};
    REQUIRE(store_.restore(recovered(copy, NodeId(1), {NodeId(1)}).state.records));
  }
  [[nodiscard]] const CounterTables::Table& table() const {
    return *store_.counters().counting("api");
  }
  [[nodiscard]] bucket::Counter counter(const std::string& key) const {
    return table().stored(hash(key));
  }
  static KeyHash hash(const std::string& key) { return KeySpace("api").hash(key); }

 private:
  TokenStore store_{ShardId(0), 1};
  std::uint64_t index_ = 0;
};

bucket::KeyStart on(int day, std::string zone = {}) {
  return {.zone = std::move(zone),
          .day = static_cast<std::uint8_t>(day),
          .day_of = bucket::Window::kMonth};
}

}  // namespace

TEST_CASE("a key that gets a billing day keeps what it has spent, and since when") {
  Shard shard;
  bucket::Counter spent = shard.counter("ann");
  spent.used = spent.spent = Tokens::whole(600);
  shard.apply(LogCounters{
      .updates = {{.limit = "api", .keys = {{.key = Shard::hash("ann"), .counter = spent}}}}});
  shard.give({{"ann", on(17)}});
  const bucket::Counter after = shard.counter("ann");
  CHECK(shard.table().head.logged(after.calendar).start.day == 17);
  CHECK(after.spent == spent.spent);
  CHECK(after.past->began.number == kJanuary);
}

TEST_CASE("a recovery refills a key whose first window was not logged and has ended") {
  for (const auto& [day, still_spent] : {std::pair(10, 600), std::pair(20, 0)}) {
    Shard shard;
    bucket::Counter spent = shard.counter("ann");
    spent.used = spent.spent = Tokens::whole(600);
    shard.apply(LogCounters{
        .updates = {{.limit = "api", .keys = {{.key = Shard::hash("ann"), .counter = spent}}}}});
    shard.give({{"ann", on(17)}});
    shard.recover(kJanuary + day * bucket::kMsPerDay);
    CHECK(shard.table().head.up_to_date(shard.counter("ann")).spent == Tokens::whole(still_spent));
  }
}

TEST_CASE("a calendar's place is used again, but not by the entry that has emptied it") {
  Shard shard;
  shard.give({{"ann", on(17)}});
  const std::uint16_t first = shard.counter("ann").calendar;
  shard.give({{"ann", on(20)}, {"bob", on(5)}});
  CHECK(shard.table().head.logged(first).start.day == 17);
  shard.give({{"cat", on(6)}});
  CHECK(shard.counter("cat").calendar == first);
}

TEST_CASE("a limit has a bounded number of calendars") {
  Shard shard;
  for (std::size_t i = 0; i <= bucket::kKeyStartsMax; ++i) {
    shard.give({{std::to_string(i), on(2, "Zone/" + std::to_string(i))}});
  }
  CHECK(shard.table().head.of_keys.size() == bucket::kKeyStartsMax);
  CHECK(shard.counter(std::to_string(bucket::kKeyStartsMax)).calendar == 0);
  shard.give({{"ann", on(2, "Zone/7")}});
  CHECK(shard.counter("ann").calendar == shard.counter("7").calendar);
}

}  // namespace brigade::node::key_calendars_test
