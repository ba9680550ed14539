// Limits with calendar windows (protocol 6.13): of every kind that there is.
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::windows_test {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kMonday = 1'700'000'000'000 / kDayMs / 7 * 7 * kDayMs + 4 * kDayMs;
constexpr std::int64_t kQuota = 50;

struct Kind {
  const char* limit;
  const char* key;
  bool strict = false;
};
const std::vector<Kind> kKinds{
    {"one", ""}, {"keys", "ann"}, {"strict", "", true}, {"strict-keys", "ann", true}};

bucket::LimitSpec quota(const Kind& kind, bucket::Window window = bucket::Window::kDay) {
  bucket::LimitSpec spec;
  spec.name = kind.limit;
  spec.per_key = *kind.key != 0;
  spec.mode = kind.strict ? bucket::Mode::kStrict : bucket::Mode::kShared;
  spec.window = window;
  spec.charges = true;
  spec.set_quota(Tokens::whole(kQuota));
  return spec;
}

struct Days : Alone {
  Days() {
    for (const Kind& kind : kKinds) {
      declare({quota(kind)});
    }
    clock_shows(kMonday + 10 * kHourMs);
  }
  void clock_shows(std::int64_t wall_ms) {
    node().wall_clock(wall_ms, now());
    run(20);
  }
  Decision ask(const Kind& kind, std::int64_t cost) {
    return acquire(of_key(kind.limit, kind.key, cost));
  }
  std::int64_t left(const Kind& kind) { return ask(kind, 0).remaining.floor(); }
};

TEST_CASE("a quota is there again when the next day begins, and not before") {
  Days days;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.ask(kind, kQuota - 8).admitted());
    const Decision refused = days.ask(kind, 9);
    CHECK(refused.verdict == Verdict::kRefused);
    const double hours = std::chrono::duration<double>(refused.retry_after).count() / 3600;
    CHECK(std::abs(hours - 14) < 0.01);
    CHECK(refused.reset_after() == refused.retry_after);
    CHECK(days.ask(kind, kQuota + 1).verdict == Verdict::kNever);
  }
  days.pass(base::seconds(3600));
  days.clock_shows(kMonday + kDayMs - 1000);
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.left(kind) == 8);
  }
  days.clock_shows(kMonday + kDayMs);
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.ask(kind, kQuota).admitted());
  }
}

TEST_CASE("what is left of a day ends with it, however slow the disk is") {
  Days days;
  for (const Kind& kind : kKinds) {
    CHECK(days.ask(kind, 20).admitted());
  }
  days.stall_disk(true);
  days.run(1500);  // another entry is on its way
  days.clock_shows(kMonday + kDayMs);
  Ticket ticket = 1000;
  for (const Kind& kind : kKinds) {
    CHECK_FALSE(days.node().acquire(of_key(kind.limit, kind.key, 1), ++ticket, days.now()));
  }
  days.stall_disk(false);
  days.run(50);
  ticket = 1000;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.decided(std::nullopt, ++ticket).remaining.floor() == kQuota - 1);
  }
}

TEST_CASE("a day begins on time between two readings of the clock") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    Days days;
    CHECK(days.ask(kind, kQuota - 8).admitted());
    days.clock_shows(kMonday + kDayMs - 500);
    const Decision refused = days.ask(kind, 9);
    REQUIRE(refused.verdict == Verdict::kRefused);
    CHECK(refused.retry_after < base::milliseconds(500));
    days.pass(refused.retry_after);
    CHECK(days.ask(kind, 1).remaining.floor() == kQuota - 1);
  }
}

TEST_CASE("nothing is decided of a window before the node has read its clock") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    Alone alone;
    alone.declare({quota(kind)});
    CHECK_FALSE(alone.node().acquire(of_key(kind.limit, kind.key, 1), 1000, alone.now()));
    alone.run(100);
    alone.node().wall_clock(kMonday, alone.now());
    CHECK(alone.decided(std::nullopt, 1000).admitted());
  }
}

TEST_CASE("a quota that is declared and spent in the last second of a day is whole on the next") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    Alone alone;
    alone.node().wall_clock(kMonday - 800, alone.now());
    alone.declare({quota(kind)});
    CHECK(alone.acquire(of_key(kind.limit, kind.key, kQuota)).admitted());
    alone.run(1500);
    CHECK(alone.acquire(of_key(kind.limit, kind.key, kQuota)).admitted());
  }
}

TEST_CASE("a window that begins just after a change of calendar refills every key") {
  bucket::LimitSpec spec = quota(kKinds[1], bucket::Window::kWeek);
  spec.keys = {{.key = "own",
                .terms = {.rate = {.amount = Tokens::whole(70), .period = base::seconds(86'400)},
                          .burst = Tokens::whole(70)}}};
  Alone alone;
  alone.node().wall_clock(kMonday + kHourMs, alone.now());
  alone.declare({spec});
  REQUIRE(alone.acquire(of_key("keys", "ann", kQuota)).admitted());
  REQUIRE(alone.acquire(of_key("keys", "own", 70)).admitted());
  alone.node().wall_clock(kMonday + kDayMs - 300, alone.now());
  spec.window = bucket::Window::kDay;
  spec.set_quota(Tokens::whole(kQuota));
  alone.declare({spec});
  CHECK(alone.acquire(of_key("keys", "ann", kQuota)).admitted());
  CHECK(alone.acquire(of_key("keys", "own", 70)).admitted());
}

TEST_CASE("a request may wait for the next day") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    Days days;
    bucket::LimitSpec spec = quota(kind);
    spec.queue.max_wait = base::seconds(10);
    days.declare({spec});
    CHECK(days.ask(kind, kQuota).admitted());
    days.clock_shows(kMonday + kDayMs - 2000);
    AcquireRequest waits = of_key(kind.limit, kind.key, 1);
    waits.wait = base::seconds(1);
    CHECK(days.acquire(waits).verdict == Verdict::kRefused);
    waits.wait = base::seconds(3);
    CHECK(days.acquire(waits).remaining.floor() == kQuota - 1);
  }
}

TEST_CASE("a wait lasts until the debt is paid, and by the latest window that was logged") {
  const auto hours = [](const Decision& refusal) {
    return std::lround(std::chrono::duration<double>(refusal.retry_after).count() / 3600);
  };
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    Days days;
    AcquireRequest charge = of_key(kind.limit, kind.key, kQuota + 20);
    charge.charge = true;
    CHECK(hours(days.acquire(charge)) == 14);
    CHECK(hours(days.ask(kind, kQuota - 20)) == 14);
    CHECK(hours(days.ask(kind, kQuota - 19)) == 14 + 24);
    CHECK(hours(days.acquire(charge)) == 14 + 24);
    CHECK(hours(days.ask(kind, 0)) == 14 + 24);
    days.clock_shows(kMonday - kDayMs + 10 * kHourMs);  // set back by a day
    CHECK(hours(days.ask(kind, 0)) == 14 + 48);
  }
}

TEST_CASE("what a lower quota left owed is forgotten when the next day begins") {
  Days days;
  days.pass(base::seconds(10));
  const auto declare = [&](const Kind& kind, std::int64_t most) {
    bucket::LimitSpec spec = quota(kind);
    spec.charges = false;  // what is charged below zero stays a debt
    spec.set_quota(Tokens::whole(most));
    days.declare({spec});
  };
  for (const Kind& kind : kKinds) {
    declare(kind, kQuota);
    CHECK(days.ask(kind, kQuota).admitted());
    declare(kind, 10);
  }
  days.clock_shows(kMonday + kDayMs);
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.left(kind) == 10);
    declare(kind, kQuota);
    CHECK(days.left(kind) == kQuota);
  }
}

TEST_CASE("a clock that is set back, or jumps, brings no day twice") {
  Days days;
  days.clock_shows(kMonday + 3 * kDayMs);
  for (const Kind& kind : kKinds) {
    CHECK(days.ask(kind, kQuota).admitted());
  }
  days.pass(BeforeSkip::kKeptFor + base::seconds(10));  // until then, the jump could be undone
  for (const std::int64_t day : {0, 3, 1, 2, 3}) {
    days.clock_shows(kMonday + day * kDayMs + kHourMs);
    for (const Kind& kind : kKinds) {
      CAPTURE(kind.limit);
      CHECK(days.left(kind) == 0);
    }
  }
  days.clock_shows(kMonday + 4 * kDayMs);
  CHECK(days.left(kKinds[0]) == kQuota);
}

TEST_CASE("debt is taken off the next window") {
  Days days;
  for (const Kind& kind : kKinds) {
    AcquireRequest charge = of_key(kind.limit, kind.key, kQuota + 20);
    charge.charge = true;
    CHECK(days.acquire(charge).verdict == Verdict::kRefused);
  }
  days.clock_shows(kMonday + kDayMs);
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.left(kind) == kQuota - 20);
  }
}

TEST_CASE("what is reserved across the end of a window is not refunded") {
  Days days;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    const Decision reserved = days.acquire(reserving(of_key(kind.limit, kind.key, 30)));
    REQUIRE(reserved.admitted());
    days.clock_shows(kMonday + kDayMs * (2 + (&kind - kKinds.data())));
    CHECK(days.ask(kind, 10).admitted());
    CHECK(days.settle(reserved.reservation, 0).refunded == Tokens{});
    CHECK(days.left(kind) == kQuota - 10);
  }
}

TEST_CASE("a window that was found before the limit changed does not count for the next one") {
  Days days;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.ask(kind, 30).admitted());
    days.declare({quota(kind, bucket::Window::kMonth)});
    const Configure back{.stamp = {}, .limits = {quota(kind)}};
    days.node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = back}, days.now());
    days.clock_shows(kMonday + 10 * kHourMs);
    days.clock_shows(kMonday + 11 * kHourMs);
    CHECK(days.left(kind) == kQuota - 30);
  }
}

TEST_CASE("other windows keep what was spent until they end") {
  Days days;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(days.ask(kind, 30).admitted());
    days.declare({quota(kind, bucket::Window::kWeek)});
    days.clock_shows(kMonday + kDayMs);
    CHECK(days.left(kind) == kQuota - 30);
    days.clock_shows(kMonday + 2 * kDayMs);
    CHECK(days.left(kind) == kQuota - 30);
  }
  days.clock_shows(kMonday + 7 * kDayMs);
  CHECK(days.left(kKinds[0]) == kQuota);
}

TEST_CASE("a spread limit that gets a window is decided only from counters") {
  for (const Kind& kind : {kKinds[0], kKinds[2]}) {
    CAPTURE(kind.limit);
    Alone alone;
    alone.node().wall_clock(kMonday, alone.now());
    alone.declare({limit(kind.limit, 20)});
    REQUIRE(alone.acquire(of(kind.limit, 1)).admitted());
    bucket::LimitSpec spec = quota(kind);
    spec.set_quota(Tokens::whole(10'000));
    alone.slow_disk(base::milliseconds(10));
    const Configure change{.limits = {spec}};
    alone.node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = change}, alone.now());
    for (Ticket ticket = 1000; ticket < 1600; ++ticket) {
      (void)alone.node().acquire(of(kind.limit, 1), ticket, alone.now());
      alone.run(5);
    }
    alone.slow_disk({});
    alone.run(2000);

    const Replica& replica = *alone.node().replicas().at(ShardId(0));
    const raft::Log& log = replica.core().log();
    bool has_counters = false;
    for (raft::Index index = log.first(); index <= log.last(); index = index.next()) {
      Command command;
      if (log.at(index).data.empty()) {
        continue;
      }
      REQUIRE(wire::StoreCodec().decode(log.at(index).data.view(), command));
      if (const auto* const ahead = std::get_if<SpendAhead>(&command)) {
        CHECK(ahead->spends.empty());  // neither a window nor a chunk
      } else if (const auto* const batch = std::get_if<StrictBatch>(&command)) {
        CHECK((has_counters || batch->takes.empty()));
      } else if (const auto* const configure = std::get_if<Configure>(&command)) {
        has_counters = has_counters || !configure->counted.empty();
      }
    }
    REQUIRE(has_counters);
    const auto& table = *replica.store().counters().counting(kind.limit);
    CHECK(table.stored(KeySpace(kind.limit).hash({})).used > Tokens::whole(100));
  }
}

}  // namespace brigade::node::windows_test
