// The wait that a refusal tells is long enough, and not much longer (protocol 6.6).
#include <algorithm>
#include <cstdint>
#include <map>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "node/features/waiting/decide/moved_waiters.h"
#include "tests/node/alone.h"
#include "tests/node/decide/requester.h"

namespace brigade::node::waits_test {

struct Kind {
  bucket::LimitSpec spec;
  const char* key = "";
};

// Each mints a token a second.
std::vector<Kind> kinds() {
  bucket::LimitSpec strict_keys = strict_limit("strict-keys", 5);
  strict_keys.per_key = true;
  return {{limit("spread", 5)},        {owned_limit("few", 5)},
          {owned_limit("slow", 40)},   {keyed_limit("keys", 5), "ann"},
          {strict_limit("strict", 5)}, {keyed_limit("slow-keys", 40), "ann"},
          {strict_keys, "ann"}};
}

// A client whose clock is as fast as the bound on drift allows.
void wait_as_told(Alone& alone, const Decision& refusal) {
  REQUIRE(refusal.verdict == Verdict::kRefused);
  alone.pass(base::Drift{}.derate(refusal.retry_after));
}

TEST_CASE("a client that waits as long as it was told is admitted, by every kind of limit") {
  for (const Kind& kind : kinds()) {
    CAPTURE(kind.spec.name);
    Alone alone;
    alone.declare({kind.spec});
    const char* const name = kind.spec.name.c_str();
    REQUIRE(alone.acquire(of_key(name, kind.key, kind.spec.burst.floor())).admitted());
    for (const std::int64_t cost : {1, 4, 2, 4}) {
      const Decision refusal = alone.acquire(of_key(name, kind.key, cost));
      CHECK(refusal.retry_after <= base::milliseconds(cost * 1003));
      wait_as_told(alone, refusal);
      CHECK(alone.acquire(of_key(name, kind.key, cost)).admitted());
    }
  }
}

TEST_CASE("a client of CL.THROTTLE that waits as long as it was told is admitted") {
  for (const std::int64_t period_s : {2, 60}) {
    Alone alone;
    Ticket ticket = 1000;
    const auto throttle = [&] {
      const ThrottleRequest request{.key = "ann", .count = 1, .period_s = period_s};
      ++ticket;
      return alone.decided(alone.node().throttle(request, ticket, alone.now()), ticket);
    };
    REQUIRE(throttle().admitted());
    for (int i = 0; i < 3; ++i) {
      wait_as_told(alone, throttle());
      CHECK(throttle().admitted());
    }
  }
}

TEST_CASE("a limit that is deleted and declared again at once tells nobody to wait") {
  for (const std::int64_t gap_ms : {0, 20, 200, 600}) {
    for (const Kind& kind : kinds()) {
      CAPTURE(kind.spec.name);
      CAPTURE(gap_ms);
      Alone alone;
      alone.declare({kind.spec});
      REQUIRE(std::holds_alternative<Done>(alone.admin(DeleteLimit{.name = kind.spec.name})));
      alone.run(gap_ms);
      alone.declare({kind.spec});
      const std::int64_t nearly_all = kind.spec.burst.floor() - 1;
      CHECK(alone.acquire(of_key(kind.spec.name.c_str(), kind.key, nearly_all)).admitted());
    }
  }
}

TEST_CASE("a request that meets a change of its limit is decided as soon as that is logged") {
  for (const Kind& kind : kinds()) {
    CAPTURE(kind.spec.name);
    Alone alone;
    alone.declare({kind.spec});
    const AcquireRequest request = of_key(kind.spec.name.c_str(), kind.key, 1);
    REQUIRE(alone.acquire(request).admitted());
    alone.slow_disk(base::milliseconds(10));
    bucket::LimitSpec larger = kind.spec;
    larger.burst += Tokens::whole(1);
    const Configure change{.stamp = {}, .limits = {larger}};
    alone.node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = change}, alone.now());
    alone.run(2);
    const TimePoint asked = alone.now().slow;
    CHECK(alone.acquire(request).admitted());
    CHECK(alone.now().slow - asked < base::milliseconds(60));
  }
}

TEST_CASE("a wait that no time can hold stays without an end") {
  CHECK(wait_to_tell(Duration::max(), {}) == Duration::max());
  CHECK(wait_to_tell(Duration::max() - Duration(1), {}) > Duration::zero());
}

TEST_CASE("several limits tell the longest wait, whatever their kinds, names and order") {
  Alone alone;
  std::vector<bucket::LimitSpec> specs;
  for (const Kind& kind : kinds()) {
    specs.push_back(kind.spec);
  }
  alone.declare(specs);
  const auto use_up = [&](const Kind& kind) {
    while (alone.acquire(of_key(kind.spec.name.c_str(), kind.key, 1)).admitted()) {
    }
  };
  const std::vector<Kind> all = kinds();
  for (const Kind& sooner : all) {
    for (const Kind& later : all) {
      if (&sooner == &later) {
        continue;
      }
      CAPTURE(sooner.spec.name);
      CAPTURE(later.spec.name);
      use_up(sooner);
      use_up(later);
      const std::vector<AcquireRequest> both{of_key(sooner.spec.name.c_str(), sooner.key, 2),
                                             of_key(later.spec.name.c_str(), later.key, 4)};
      const Decision refusal = alone.acquire_all(both);
      CHECK(refusal.refused_by == 1);
      REQUIRE(refusal.each.size() == 2);
      CHECK(refusal.each[0].retry_after > Duration::zero());
      CHECK(refusal.each[0].retry_after < refusal.each[1].retry_after);
      wait_as_told(alone, refusal);
      CHECK(alone.acquire_all(both).admitted());
    }
  }
}

TEST_CASE("a refusal of several limits tells what each has left") {
  Alone alone;
  alone.declare({keyed_limit("a", 40), keyed_limit("b", 5), strict_limit("c", 30)});
  REQUIRE(alone.acquire(of_key("b", "ann", 5)).admitted());
  REQUIRE(alone.acquire(of("c", 10)).admitted());
  const Decision refusal =
      alone.acquire_all({of_key("a", "ann", 3), of_key("b", "ann", 3), of("c", 3)});
  REQUIRE(refusal.each.size() == 3);
  CHECK(refusal.refused_by == 1);
  CHECK(refusal.each[0].remaining.floor() == 40);
  CHECK(refusal.each[2].remaining.floor() == 20);
  CHECK(refusal.each[0].retry_after == Duration::zero());
  CHECK(refusal.each[2].retry_after == Duration::zero());
  CHECK(alone.remaining("c").floor() == 20);
}

TEST_CASE("a limit that no wait can satisfy wins over one that tells a wait") {
  Alone alone;
  alone.declare({limit("a", 5), keyed_limit("b", 5), strict_limit("c", 5)});
  REQUIRE(alone.acquire(of("a", 5)).admitted());
  for (const AcquireRequest& hopeless : {of_key("b", "ann", 6), of("c", 6)}) {
    const Decision refusal = alone.acquire_all({of("a", 2), hopeless});
    CHECK(refusal.verdict == Verdict::kNever);
    CHECK(refusal.refused_by == 1);
    CHECK(refusal.each[0].retry_after > Duration::zero());
  }
}

TEST_CASE("a refusal stays one when the owner of another limit does not answer") {
  Alone alone;
  alone.declare({limit("a", 5), strict_limit("c", 5)});
  REQUIRE(alone.acquire(of("a", 5)).admitted());
  alone.stall_disk(true);
  const Decision refusal = alone.acquire_all({of("c", 1), of("a", 2)});
  CHECK(refusal.verdict == Verdict::kRefused);
  CHECK(refusal.refused_by == 1);
}

TEST_CASE("a cost that fits is not too costly, however many centuries it must wait") {
  for (bucket::LimitSpec spec : {keyed_limit("rare", 1'000'000), strict_limit("rare", 1'000'000)}) {
    spec.rate = Rate::of(Tokens::whole(1), std::chrono::hours(24));
    Alone alone;
    alone.declare({spec});
    const AcquireRequest all = of_key("rare", spec.per_key ? "ann" : "", 1'000'000);
    REQUIRE(alone.acquire(all).admitted());
    const Decision refusal = alone.acquire(all);
    CHECK(refusal.why() == Reason::kEmpty);
    CHECK(refusal.retry_after > std::chrono::hours(24 * 365 * 290));
  }
}

TEST_CASE("the notice of a queue holds also if it overtakes its limit") {
  for (const std::int64_t early_ms : {1, 500}) {
    requester::Requester asker;
    asker.tell(QueueNotice{.limit = "spread", .number = 1, .lasts = base::milliseconds(400)});
    asker.run(base::milliseconds(early_ms));
    asker.tell(RenewReply{.boot = {1, 1},
                          .config_version = Version(10),
                          .limits = {{.spec = limit("spread", 100), .version = Version(10)}}});
    const SharedLimit* const share = asker.node().bucket({.limit = "spread", .key = {}});
    REQUIRE(share != nullptr);
    CHECK(share->holds_back(of("spread", 1), asker.now()) == (early_ms < 400));
  }
}

TEST_CASE("a request that has moved gets the nearest dates of its group") {
  MovedWaiters moved;
  const TimePoint now{};
  moved.add({.all = {{.group = 1, .arrival = 1000, .shared_arrival = 5000},
                     {.group = 1, .arrival = 1100},
                     {.group = 3, .arrival = 1040}}},
            now);
  const auto arrival_for = [&](std::uint64_t group, std::int64_t guess) {
    return moved.take(group, guess, 100).value_or(WaitersMoved::One()).arrival;
  };
  CHECK(arrival_for(1, 1300) == 0);
  CHECK(arrival_for(2, 1040) == 0);
  CHECK(arrival_for(1, 1040) == 1000);
  CHECK(arrival_for(1, 1040) == 1100);
  moved.expire(now + MovedWaiters::kKept);
  CHECK(arrival_for(3, 1040) == 0);
}

TEST_CASE("requests that a busy node reads late keep their order when they move") {
  for (const std::int64_t late : {-20, 0, 4, 20}) {
    std::vector<std::int64_t> arrivals{1000, 1006, 1012};
    do {
      CAPTURE(late);
      MovedWaiters moved;
      moved.add({.all = {{.group = 1, .arrival = 1000, .shared_arrival = 2000},
                         {.group = 1, .arrival = 1006, .shared_arrival = 2006},
                         {.group = 1, .arrival = 1012, .shared_arrival = 2012}}},
                {});
      std::map<std::int64_t, std::int64_t> shared;
      for (const std::int64_t arrival : arrivals) {
        shared[arrival] = moved.take(1, arrival + late, 100).value().shared_arrival;
      }
      CHECK(shared[1000] < shared[1006]);
      CHECK(shared[1006] < shared[1012]);
    } while (std::ranges::next_permutation(arrivals).found);
  }
}

}  // namespace brigade::node::waits_test
