// Quotas at their owner: when an answer waits for the log, and who finds room (protocol 6.15).
#include <cstdint>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::counters_test {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kNoon = 20'500 * kDayMs + kDayMs / 2;

class Quota : public Alone {
 public:
  explicit Quota(bucket::Mode mode = bucket::Mode::kShared, std::int64_t max_keys = 100'000,
                 Bug bug = Bug::kNone)
      : Alone(bug) {
    node().wall_clock(kNoon, now());
    spec.mode = mode;
    spec.max_keys = max_keys;
    spec.window = bucket::Window::kDay;
    spec.set_quota(Tokens::whole(2000));
    declare({spec});
  }

  Decision ask(const std::string& key, std::int64_t cost) {
    return acquire(of_key("api", key.c_str(), cost));
  }
  [[nodiscard]] const CounterTables::Table& table() {
    return *node().replicas().at(ShardId(0))->store().counters().find("api");
  }
  [[nodiscard]] std::int64_t logged(const char* key) {
    return table().stored(KeySpace("api").hash(key)).used.floor();
  }

  bucket::LimitSpec spec = keyed_limit("api", 1);
};

TEST_CASE("a busy quota answers one part of it from memory, and the rest when it is logged") {
  Quota quota;
  CHECK(quota.ask("ann", 1).admitted());
  CHECK(quota.logged("ann") == 1);
  for (int i = 0; i < 8; ++i) {
    REQUIRE(quota.ask("key-" + std::to_string(i), 1).admitted());
  }
  quota.run(500);
  REQUIRE(quota.table().head.allowance_open);
  quota.stall_disk(true);
  for (Ticket ticket = 1000; ticket < 1010; ++ticket) {
    CHECK(quota.node().acquire(of_key("api", "ann", 1), ticket, quota.now()).has_value());
  }
  const auto eleventh = quota.node().acquire(of_key("api", "ann", 1), 2000, quota.now());
  CHECK_FALSE(eleventh.has_value());
  quota.run(50);
  quota.stall_disk(false);
  CHECK(quota.decided(eleventh, 2000).remaining == Tokens::whole(1988));
  CHECK(quota.logged("ann") == 12);
  quota.pass(base::seconds(70));
  CHECK_FALSE(quota.table().head.allowance_open);
}

// What a key has left after it spent 5 unlogged, behind many others, and 1 under the strict limit.
std::int64_t left_after_turning_strict(Bug bug) {
  Quota quota(bucket::Mode::kShared, 100'000, bug);
  for (int i = 0; i < 9; ++i) {
    REQUIRE(quota.ask("key-" + std::to_string(i), 1).admitted());
  }
  quota.run(500);
  quota.slow_disk(base::milliseconds(10));
  for (Ticket ticket = 1000; ticket < 21'000; ++ticket) {
    const std::string key = "crowd-" + std::to_string(ticket);
    (void)quota.node().acquire(of_key("api", key.c_str(), 1), ticket, quota.now());
  }
  REQUIRE(quota.ask("ann", 5).admitted());
  quota.spec.mode = bucket::Mode::kStrict;
  REQUIRE(std::holds_alternative<Done>(quota.admin(PutLimits{.limits = {quota.spec}})));
  return quota.ask("ann", 1).remaining.floor();
}

TEST_CASE("a quota that becomes strict decides from all that its owner had counted") {
  CHECK(left_after_turning_strict(Bug::kNone) == 1994);
  CHECK(left_after_turning_strict(Bug::kStrictBesideCounters) == 1999);
}

TEST_CASE("a notice names the use and quota that reached it, also if the limit changes at once") {
  Quota quota;
  quota.spec.notify_at = {50};
  quota.declare({quota.spec});
  quota.slow_disk(base::milliseconds(30));
  // Her counter waits behind these for several entries, so the change is logged before it.
  for (Ticket ticket = 10'000; ticket < 18'000; ++ticket) {
    const std::string key = "crowd-" + std::to_string(ticket);
    (void)quota.node().acquire(of_key("api", key.c_str(), 1), ticket, quota.now());
  }
  const auto half = quota.node().acquire(of_key("api", "ann", 1000), 1001, quota.now());
  quota.run(5);
  const auto propose = [&](Ticket ticket, const Configure& change) {
    quota.node().received(NodeId(7), ProposeRequest{.ticket = ticket, .command = change},
                          quota.now());
    quota.run(65);
  };
  SUBCASE("a higher quota") {
    quota.spec.set_quota(Tokens::whole(2200));
  }
  SUBCASE("deleted and declared again") {
    propose(1, {.dropped = {"api"}});
  }
  SUBCASE("logged while it is deleted: she reaches the threshold again") {
    propose(1, {.dropped = {"api"}});
    quota.run(500);
    quota.declare({quota.spec});
  }
  propose(2, {.limits = {quota.spec}});
  REQUIRE(quota.logged("ann") == 0);
  CHECK(quota.ask("ann", 1).remaining == quota.spec.burst - Tokens::whole(1001));
  CHECK(quota.ask("ann", 999).admitted());
  CHECK(quota.decided(half, 1001).admitted());
  const auto notices =
      quota.node().replicas().at(ShardId(0))->store().counters().notices().read(0, 9);
  REQUIRE(notices.size() == (quota.spec.burst.floor() == 2200 ? 2 : 1));  // that arms it again
  CHECK(notices.front().used.floor() == 1000);
  CHECK(notices.front().quota.floor() == 2000);
}

TEST_CASE("the excess of a reservation whose id was repeated is billed once") {
  Quota api(bucket::Mode::kStrict);
  std::int64_t reserved = 0;
  SUBCASE("of cost 0") {}
  SUBCASE("with `overdraft: charge`") {
    reserved = 2;
    api.spec.charges = true;
    api.declare({api.spec});
  }
  AcquireRequest request = reserving(of_key("api", "ann", reserved));
  request.id = "order-1";
  const Decision first = api.acquire(request);
  const Decision second = api.acquire(request);
  const SettleReply told = api.settle(first.reservation, 7);
  CHECK(told.overdraft == Tokens{});
  CHECK(api.settle(second.reservation, 7).overdraft == told.overdraft);
  CHECK(api.logged("ann") == 7);
}

TEST_CASE("a flood of new keys leaves room for the customers of the last window") {
  for (const bucket::Mode mode : {bucket::Mode::kShared, bucket::Mode::kStrict}) {
    Quota quota(mode, 3);
    REQUIRE(quota.ask("ann", 5).admitted());
    quota.node().wall_clock(kNoon + kDayMs, quota.now());
    for (int i = 0; i < 3; ++i) {
      CHECK(quota.ask("flood-" + std::to_string(i), 1).admitted());
    }
    const Decision refused = quota.ask("bob", 1);
    CHECK(refused.verdict == Verdict::kTooManyKeys);
    CHECK(refused.remaining == Tokens::whole(2000));
    CHECK(refused.retry_after > std::chrono::hours(11));
    CHECK(quota.ask("ann", 5).admitted());
  }
}

TEST_CASE("the counters of a deleted limit go when their windows have ended") {
  Quota quota;
  REQUIRE(quota.ask("ann", 5).admitted());
  REQUIRE(std::holds_alternative<Done>(quota.admin(DeleteLimit{.name = "api", .erase = true})));
  quota.pass(base::seconds(5));
  CHECK(quota.table().keys.size() == 1);
  quota.node().wall_clock(kNoon + kDayMs, quota.now());
  quota.pass(base::seconds(5));
  CHECK(quota.node().replicas().at(ShardId(0))->store().counters().all().empty());
}

constexpr std::int64_t kYearMs = 365 * kDayMs;

// Ann has used 300 yesterday, and 700 today. Bob has used 5 today, and a crowd keeps the allowance
// open.
struct SteppedQuota : Quota {
  explicit SteppedQuota(bucket::Mode mode, Bug bug = Bug::kNone) : Quota(mode, 100'000, bug) {
    REQUIRE(ask("ann", 300).admitted());
    show(kNoon + kDayMs);
    for (int i = 0; i < 9; ++i) {
      REQUIRE(ask("key-" + std::to_string(i), 1).admitted());
    }
    REQUIRE(ask("ann", 700).admitted());
    run(500);
    REQUIRE(ask("bob", 5).admitted());
  }
  void show(std::int64_t wall_ms) {
    node().wall_clock(wall_ms, now());
    run(5);
  }
  // In the present window, and in the one before.
  std::pair<std::int64_t, std::int64_t> billed(const char* key) {
    pass(base::seconds(2));
    const bucket::Counter counter = table().stored(KeySpace("api").hash(key));
    return {counter.used.floor(), counter.previous.floor()};
  }
};
using Bill = std::pair<std::int64_t, std::int64_t>;

TEST_CASE("a clock that returns from a step brings the bills back, with the use of that time") {
  for (const bucket::Mode mode : {bucket::Mode::kShared, bucket::Mode::kStrict}) {
    for (const int steps : {1, 2, 3}) {
      CAPTURE(steps);
      SteppedQuota quota(mode);
      // The second step begins an ordinary window, and the third skips again.
      for (int step = 0; step < steps; ++step) {
        quota.show(kNoon + kYearMs + kDayMs * step * step);
        CHECK(quota.ask("ann", 10).admitted());
        CHECK(quota.ask("new", 1).admitted());
        quota.pass(base::seconds(5));
      }
      quota.show(kNoon + kDayMs + 60'000);
      CHECK(quota.ask("ann", 1).remaining.floor() == 2000 - 701 - 10 * steps);
      CHECK(quota.billed("ann") == Bill(701 + 10 * steps, 300));
      CHECK(quota.billed("bob") == Bill(5, 0));
      CHECK(quota.billed("new") == Bill(steps, 0));
      CHECK(quota.table().before_skip.empty());
      quota.show(kNoon + 2 * kDayMs);
      CHECK(quota.ask("ann", 2000).admitted());
      quota.show(kNoon + 3 * kDayMs);
      CHECK(quota.billed("new") == Bill(0, 0));
    }
  }
}

TEST_CASE("a step of the clock keeps credit, and returns none that was used meanwhile") {
  SteppedQuota quota(bucket::Mode::kShared);
  (void)quota.admin(AddCredit{
      .limit = "api", .key = "ann", .amount = Tokens::whole(100), .id = "a", .wall_ms = kNoon});
  quota.show(kNoon + kYearMs);
  REQUIRE(quota.ask("ann", 2030).admitted());
  quota.show(kNoon + kDayMs);
  CHECK(quota.ask("ann", 0).remaining.floor() == 70);
  CHECK(quota.billed("ann") == Bill(2730, 300));
}

TEST_CASE("a clock that returns after midnight leaves the bills in their own day") {
  SteppedQuota quota(bucket::Mode::kStrict);
  quota.show(kNoon + kYearMs);
  quota.pass(base::seconds(60));
  quota.show(kNoon + 2 * kDayMs);
  CHECK(quota.ask("ann", 1).remaining.floor() == 1999);
  CHECK(quota.billed("ann") == Bill(1, 700));
}

TEST_CASE("a skipped window is final after an hour, and the kept counters go") {
  SteppedQuota quota(bucket::Mode::kShared);
  quota.show(kNoon + kYearMs);
  CHECK(quota.ask("ann", 10).remaining.floor() == 1990);
  quota.pass(BeforeSkip::kKeptFor - base::seconds(10));
  CHECK(quota.table().keys.size() == 11);
  CHECK(quota.table().before_skip.size() == 1);
  quota.pass(base::seconds(30));
  CHECK(quota.table().keys.size() == 1);
  CHECK(quota.table().before_skip.empty());
  quota.show(kNoon + kDayMs);
  CHECK(quota.billed("ann") == Bill(10, 0));
}

TEST_CASE("a clock that is set back before the skip undoes nothing") {
  SteppedQuota quota(bucket::Mode::kShared);
  quota.show(kNoon + 5 * kDayMs);
  CHECK(quota.ask("ann", 10).admitted());
  quota.show(kNoon - kYearMs);
  CHECK(quota.billed("ann") == Bill(10, 0));
}

TEST_CASE("to give back what was spent under a wrong clock is caught") {
  for (const Bug bug : {Bug::kNone, Bug::kReturnForgetsUse}) {
    SteppedQuota quota(bucket::Mode::kStrict, bug);
    quota.show(kNoon + kYearMs);
    REQUIRE(quota.ask("ann", 1300).admitted());
    quota.show(kNoon + kDayMs);
    CHECK(quota.ask("ann", 1).admitted() == (bug != Bug::kNone));
  }
}

TEST_CASE("below its cluster version, a skipped window is logged as older replicas apply it") {
  Alone alone(Bug::kNone, 1, 0, 0, kKeptSkipsVersion - 1);
  bucket::LimitSpec spec = keyed_limit("api", 1);
  spec.window = bucket::Window::kDay;
  spec.set_quota(Tokens::whole(10));
  alone.node().wall_clock(kNoon, alone.now());
  alone.declare({spec});
  REQUIRE(alone.acquire(of_key("api", "ann", 10)).admitted());
  alone.node().wall_clock(kNoon + kYearMs, alone.now());
  CHECK(alone.acquire(of_key("api", "ann", 10)).admitted());
  const TokenStore& store = alone.node().replicas().at(ShardId(0))->store();
  CHECK_FALSE(store.counters().find("api")->head.own.before_skip);
}

}  // namespace
}  // namespace brigade::node::counters_test
