// Use by key of limits with windows, through a whole node (protocol 6.16).
#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::usage_test {
namespace {

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kMidnight = 20'500 * kDayMs;
constexpr std::int64_t kNoon = kMidnight + 12 * kHourMs;
constexpr const char* kLimit = "calls";

// By the key's text, or "#" if it has none: whole tokens in this window and in the one before.
using Uses = std::map<std::string, std::pair<std::int64_t, std::int64_t>>;

bucket::LimitSpec daily(bucket::Mode mode = bucket::Mode::kShared, std::int64_t quota = 1000) {
  bucket::LimitSpec spec = keyed_limit(kLimit, 1);
  spec.mode = mode;
  spec.window = bucket::Window::kDay;
  spec.set_quota(Tokens::whole(quota));
  return spec;
}

bucket::KeyTerms quota_of(std::int64_t quota) {
  return {.rate = {.amount = Tokens::whole(quota), .period = base::milliseconds(kDayMs)},
          .burst = Tokens::whole(quota)};
}

class Meter : public Alone {
 public:
  explicit Meter(std::uint32_t shards = 2, std::uint64_t seed = 0, std::int64_t wall_ms = kNoon)
      : Alone(Bug::kNone, shards, seed) {
    clock_shows(wall_ms);
  }
  explicit Meter(const bucket::LimitSpec& spec, std::uint32_t shards = 2) : Meter(shards) {
    declare({spec});
  }

  void clock_shows(std::int64_t wall_ms) {
    wall_ms_ = wall_ms;
    node().wall_clock(wall_ms, now());
    run(20);
  }
  void spend(const std::string& key, std::int64_t cost) {
    REQUIRE(acquire(of_key(kLimit, key.c_str(), cost)).admitted());
  }
  // Asks for all at once, which is far quicker.
  void spend_many(int keys) {
    for (int i = 0; i < keys; ++i) {
      const std::string key = "k" + std::to_string(i);
      (void)node().acquire(of_key(kLimit, key.c_str(), 1 + i), ++ticket_, now());
    }
    run(20);
  }
  AdminReply ask(ListUsage request = {}) {
    request.limit = kLimit;
    request.wall_ms = wall_ms_;
    return admin(std::move(request));
  }
  UsageView view(ListUsage request = {}) { return std::get<UsageView>(ask(std::move(request))); }
  KeyUsage row(const std::string& key) {
    const UsageView all = view();
    const auto found = std::ranges::find(all.keys, key, &KeyUsage::key);
    REQUIRE(found != all.keys.end());
    return *found;
  }
  Uses uses(ListUsage request = {}) {
    Uses all;
    for (const KeyUsage& one : view(std::move(request)).keys) {
      all[one.key.empty() ? "#" : one.key] = {one.used.floor(),
                                              one.previous.value_or(Tokens{}).floor()};
    }
    return all;
  }
  // The keys that the store has counters of, and the texts among them.
  std::pair<int, int> stored() {
    std::pair<int, int> counts;
    for (const auto& [shard, replica] : node().replicas()) {
      counts.first += static_cast<int>(replica->store().counters().keys());
      for (const auto& [limit, table] : replica->store().counters().all()) {
        table.keys.for_each([&](const KeyHash&, const CounterTables::Entry& entry) {
          counts.second += entry.text.empty() ? 0 : 1;
        });
      }
    }
    return counts;
  }

  std::vector<std::string> back_up() {
    std::vector<std::string> pages;
    for (std::string cursor; pages.empty() || !cursor.empty();) {
      pages.push_back(
          std::get<EncodedPage>(admin(ReadBackup{.cursor = cursor, .wall_ms = wall_ms_})).bytes);
      cursor = wire::StoreCodec().decode_page(pages.back())->next;
    }
    return pages;
  }
  void restore(const std::vector<std::string>& pages) {
    using Step = RestoreBackup::Step;
    Restored done;
    const auto step = [&](Step which, const std::string& page) {
      done = std::get<Restored>(admin(RestoreBackup{.step = which,
                                                    .number = done.number,
                                                    .replace = true,
                                                    .erase = true,
                                                    .page = page,
                                                    .wall_ms = wall_ms_}));
    };
    for (step(Step::kBegin, pages.front()); !done.pending.empty();) {
      step(Step::kClear, pages.front());
    }
    for (const std::string& page : pages) {
      step(Step::kLoad, page);
    }
    step(Step::kFinish, pages.front());
    run(1500);
  }

 private:
  std::int64_t wall_ms_ = 0;
  Ticket ticket_ = 1'000'000;
};

constexpr std::array kModes{bucket::Mode::kShared, bucket::Mode::kStrict};

}  // namespace

TEST_SUITE("node/usage") {
  TEST_CASE("use is listed for two windows, with the quota and when it runs out") {
    for (const bucket::Mode mode : kModes) {
      Meter meter(daily(mode));
      meter.spend("ann", 750);
      meter.spend("bob", 10);
      CHECK_FALSE(meter.acquire(of_key(kLimit, "ann", 300)).admitted());
      const UsageView first = meter.view();
      CHECK((first.exact && first.notes.empty() && !first.previous_window));
      CHECK(first.window.begins_ms == kMidnight);
      const KeyUsage ann = meter.row("ann");
      CHECK(ann.used == Tokens::whole(750));
      CHECK(ann.quota == Tokens::whole(1000));
      CHECK(ann.remaining == Tokens::whole(250));
      CHECK(ann.runs_out_ms == kMidnight + 16 * kHourMs);
      CHECK_FALSE(ann.previous);
      CHECK_FALSE(meter.row("bob").runs_out_ms);

      meter.clock_shows(kNoon + kDayMs);
      meter.spend("bob", 4);
      meter.pass(base::seconds(5));  // the sweep drops ann's bucket
      CHECK(meter.uses() == Uses{{"ann", {0, 750}}, {"bob", {4, 10}}});
      CHECK(meter.view().previous_window->begins_ms == kMidnight);

      meter.clock_shows(kNoon + 2 * kDayMs);
      CHECK(meter.uses() == Uses{{"bob", {0, 4}}});
      meter.pass(base::seconds(2));
      CHECK(meter.stored() == std::pair(1, 1));
    }
  }

  TEST_CASE("when a quota runs out also follows from the pace of the window before") {
    Meter meter(daily());
    meter.spend("ann", 960);
    meter.spend("bob", 48);
    meter.clock_shows(kNoon + kDayMs);
    for (const char* key : {"ann", "bob", "cid"}) {
      meter.spend(key, 600);
    }
    // Today's pace is 50 an hour. Half of the day has passed, so ann goes on at 45 and bob at 26.
    CHECK(meter.row("ann").runs_out_ms == kNoon + kDayMs + 400 * kHourMs / 45);
    CHECK_FALSE(meter.row("bob").runs_out_ms);
    CHECK(meter.row("cid").runs_out_ms == kNoon + kDayMs + 8 * kHourMs);
  }

  TEST_CASE("a window in which the cluster was down has no use") {
    Meter meter(daily());
    meter.spend("ann", 5);
    meter.clock_shows(kNoon + 2 * kDayMs);
    meter.spend("bob", 1);
    CHECK(meter.uses() == Uses{{"bob", {1, 0}}});
    CHECK(meter.view().previous_window->begins_ms == kMidnight + kDayMs);
  }

  TEST_CASE("credit and unlogged spends are counted right, also at the end of a window") {
    Meter meter(daily(bucket::Mode::kShared, 10'000), 1);
    Uses expected;
    for (int i = 0; i < 400; ++i) {
      const std::string key = i % 4 == 0 ? "light" + std::to_string(i % 40) : "busy";
      meter.spend(key, 3);
      expected[key].first += 3;
      if (i % 57 == 0) {
        REQUIRE(meter.uses() == expected);
      }
    }
    meter.spend("last", 2);
    expected["last"].first = 2;
    meter.clock_shows(kMidnight + kDayMs);
    for (auto& [key, use] : expected) {
      use = {0, use.first};
    }
    CHECK(meter.uses() == expected);
    meter.pass(base::seconds(10));
    CHECK(meter.uses() == expected);
    CHECK(meter.view().exact);
  }

  TEST_CASE("use stays when the calendar changes, and the listing says so") {
    bucket::LimitSpec spec = daily();
    Meter meter(spec);
    meter.spend("ann", 5);
    spec.window = bucket::Window::kMonth;
    spec.set_quota(Tokens::whole(1000));
    meter.declare({spec});
    meter.spend("ann", 1);
    CHECK(meter.uses() == Uses{{"ann", {6, 0}}});
    CHECK(meter.view().notes.size() == 1);
  }

  TEST_CASE("credit from before a limit's first window is still there, and is no use") {
    Alone alone;
    alone.declare({daily()});
    CHECK_FALSE(alone.node().acquire(of_key(kLimit, "ann", 3), 1000, alone.now()));
    alone.run(5);  // its chunk is logged, but the node has not read its wall clock yet
    alone.node().wall_clock(kNoon, alone.now());
    REQUIRE(alone.decided(std::nullopt, 1000).admitted());
    const AdminReply reply = alone.admin(ListUsage{.limit = kLimit, .wall_ms = kNoon});
    REQUIRE(std::get<UsageView>(reply).keys.size() == 1);
    CHECK(std::get<UsageView>(reply).keys[0].used == Tokens::whole(3));
  }

  TEST_CASE("a refund is no use, a debt is use of its own window, and a reset erases nothing") {
    for (const bucket::Mode mode : kModes) {
      bucket::LimitSpec spec = daily(mode);
      spec.charges = true;
      Meter meter(spec);
      const Decision reserved = meter.acquire(reserving(of_key(kLimit, "ann", 100)));
      meter.settle(reserved.reservation, 30);
      AcquireRequest charge = of_key(kLimit, "bob", 1200);
      charge.charge = true;
      meter.acquire(charge);
      meter.spend("eve", 1000);
      REQUIRE(std::holds_alternative<Done>(meter.admin(ResetBucket{kLimit, "eve"})));
      meter.spend("eve", 5);
      CHECK(meter.uses() == Uses{{"ann", {30, 0}}, {"bob", {1200, 0}}, {"eve", {1005, 0}}});
      CHECK(meter.row("bob").remaining == Tokens::whole(-200));
      CHECK(meter.row("eve").remaining == Tokens::whole(995));
      meter.clock_shows(kNoon + kDayMs);
      CHECK(meter.uses()["bob"] == std::pair<std::int64_t, std::int64_t>(0, 1200));
      CHECK(meter.row("bob").remaining == Tokens::whole(800));
    }
  }

  TEST_CASE("use follows a key through its own terms, a plan and a block") {
    for (const bucket::Mode mode : kModes) {
      bucket::LimitSpec spec = daily(mode);
      spec.plans = bucket::Plans({{.name = "gold", .terms = quota_of(5000)}});
      Meter meter(spec);
      const auto give = [&](const bucket::KeyTerms& terms) {
        const Override wanted{.limit = kLimit, .rule = {.terms = terms}, .key = "ann"};
        REQUIRE(std::holds_alternative<Done>(meter.admin(PutOverride{.override_ = wanted})));
      };
      meter.spend("ann", 600);
      give(quota_of(2000));
      meter.spend("ann", 700);
      CHECK(meter.row("ann").remaining == Tokens::whole(700));
      give({.plan = "gold"});
      meter.spend("ann", 1000);
      CHECK(meter.row("ann").quota == Tokens::whole(5000));
      CHECK(meter.row("ann").remaining == Tokens::whole(2700));
      give({.rate = {.amount = {}, .period = base::seconds(1)}});
      CHECK(meter.row("ann").quota == Tokens{});
      meter.clock_shows(kNoon + kDayMs);
      CHECK(meter.uses() == Uses{{"ann", {0, 2300}}});
    }
  }

  TEST_CASE("a refund is no use either if the key has got a plan since its reservation") {
    bucket::LimitSpec spec = daily(bucket::Mode::kShared, 10'000);
    spec.plans = bucket::Plans({{.name = "gold", .terms = quota_of(20'000)}});
    Meter meter(spec, 1);
    const Decision reserved = meter.acquire(reserving(of_key(kLimit, "ann", 100)));
    const bucket::KeyTerms gold{.plan = "gold"};
    const Override wanted{.limit = kLimit, .rule = {.terms = gold}, .key = "ann"};
    REQUIRE(std::holds_alternative<Done>(meter.admin(PutOverride{.override_ = wanted})));
    REQUIRE(meter.settle(reserved.reservation, 30).refunded == Tokens::whole(70));
    meter.pass(base::seconds(10));
    meter.clock_shows(kNoon + kDayMs);
    CHECK(meter.uses() == Uses{{"ann", {0, 30}}});
  }

  TEST_CASE("a limit without keys has one row") {
    for (const bucket::Mode mode : kModes) {
      bucket::LimitSpec spec = daily(mode);
      spec.per_key = false;
      Meter meter(spec);
      CHECK(meter.uses() == Uses{{"#", {0, 0}}});
      meter.spend("", 40);
      meter.clock_shows(kNoon + kDayMs);
      meter.spend("", 2);
      CHECK(meter.uses() == Uses{{"#", {2, 40}}});
      CHECK_FALSE(meter.row("").hash);
    }
  }

  TEST_CASE("the keys of the last window take no room of max_keys") {
    bucket::LimitSpec spec = daily();
    spec.max_keys = 2;
    Meter meter(spec, 1);
    meter.spend("a", 1);
    meter.spend("b", 2);
    CHECK(meter.acquire(of_key(kLimit, "c", 1)).verdict == Verdict::kTooManyKeys);
    meter.clock_shows(kNoon + kDayMs);
    meter.pass(base::seconds(2));
    meter.spend("c", 3);
    meter.spend("d", 4);
    CHECK(meter.uses() == Uses{{"a", {0, 1}}, {"b", {0, 2}}, {"c", {3, 0}}, {"d", {4, 0}}});
  }

  TEST_CASE("keep_keys: false deletes the texts, and a key has its text again when it is used") {
    for (const bucket::Mode mode : kModes) {
      bucket::LimitSpec spec = daily(mode);
      Meter meter(spec);
      meter.spend("ann", 5);
      CHECK(meter.stored() == std::pair(1, 1));
      spec.keep_keys = false;
      meter.declare({spec});
      meter.spend("ann", 1);
      CHECK(meter.uses() == Uses{{"#", {6, 0}}});
      // Nobody can tell whether a hash is of a key that this user may see.
      CHECK(meter.uses({.matches = [](const std::string&) { return true; }}).empty());
      meter.pass(base::seconds(2));
      CHECK(meter.stored() == std::pair(1, 0));
      spec.keep_keys = true;
      meter.declare({spec});
      CHECK(meter.uses() == Uses{{"#", {6, 0}}});
      meter.spend("ann", 1);
      CHECK(meter.uses() == Uses{{"ann", {7, 0}}});
      REQUIRE(
          std::holds_alternative<Done>(meter.admin(DeleteLimit{.name = kLimit, .erase = true})));
      meter.pass(base::seconds(2));
      CHECK(meter.stored() == std::pair(1, 0));  // what it has spent stays until the window ends
    }
  }

  TEST_CASE("a very long key is marked as cut") {
    Meter meter(daily());
    meter.spend(std::string(bucket::kKeyMax, 'a'), 1);
    meter.spend(std::string(bucket::kKeyMax + 1, 'b'), 1);
    CHECK_FALSE(meter.row(std::string(bucket::kKeyMax, 'a')).cut);
    CHECK(meter.row(std::string(bucket::kKeyMax, 'b')).cut);
  }

  TEST_CASE("pages have every key once, and the largest users are among the visible keys") {
    constexpr int kKeys = 2500;
    Meter meter(daily(bucket::Mode::kShared, 10'000), 3);
    meter.spend_many(kKeys);
    std::map<std::string, Tokens> listed;
    std::string cursor;
    std::string second;
    do {
      const UsageView page = meter.view({.cursor = cursor});
      for (const KeyUsage& one : page.keys) {
        REQUIRE(listed.emplace(one.key, one.used).second);
      }
      cursor = page.next;
      second = second.empty() ? cursor : second;
    } while (!cursor.empty());
    CHECK(listed.size() == kKeys);
    CHECK(listed["k41"] == Tokens::whole(42));

    const UsageView top = meter.view({.top = 3});
    REQUIRE(top.keys.size() == 3);
    CHECK((top.keys[0].key == "k2499" && top.keys[2].key == "k2497" && top.next.empty()));
    const auto of_user = [](const std::string& key) { return key.starts_with("k3"); };
    CHECK(meter.uses({.top = 2, .matches = of_user}) ==
          Uses{{"k399", {400, 0}}, {"k398", {399, 0}}});

    const UsageView own = meter.view({.matches = of_user});
    CHECK(own.keys.size() == 111);
    CHECK(own.next.empty());  // a second page would tell of the other keys

    CHECK(std::get<Refusal>(meter.ask({.cursor = "x"})).kind == Refusal::Kind::kBadRequest);
    REQUIRE_FALSE(second.empty());
    meter.clock_shows(kNoon + kDayMs);
    CHECK(std::get<Refusal>(meter.ask({.cursor = second})).kind == Refusal::Kind::kConflict);
  }

  TEST_CASE(
      "a restore into other shards has the use and the texts, in the same or a later window") {
    Meter old(daily(), 3);
    old.spend("ann", 70);
    old.spend("bob", 8);
    old.clock_shows(kNoon + kDayMs);
    for (int i = 0; i < 30; ++i) {
      old.spend("bob", 1);
    }
    const std::vector<std::string> pages = old.back_up();

    Meter same(2, 99, kNoon + kDayMs + kHourMs);
    same.declare({daily()});
    same.spend("replaced", 1);
    same.restore(pages);
    same.spend("bob", 1);
    CHECK(same.uses() == Uses{{"ann", {0, 70}}, {"bob", {31, 8}}});
    CHECK(same.view().exact);

    Meter later(1, 7, kNoon + 2 * kDayMs);
    later.restore(pages);
    CHECK(later.uses() == Uses{{"bob", {0, 30}}});
  }
}

}  // namespace brigade::node::usage_test
