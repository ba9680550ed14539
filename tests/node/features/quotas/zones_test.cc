// Calendar windows with `time_zone` and `starts_on` (protocol 6.13).
#include <chrono>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::zones_test {

using bucket::Window;

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kQuota = 50;

std::int64_t utc(int year, unsigned month, unsigned day, std::int64_t hour) {
  const std::chrono::sys_days date =
      std::chrono::year(year) / std::chrono::month(month) / std::chrono::day(day);
  return date.time_since_epoch().count() * bucket::kMsPerDay + hour * kHourMs;
}

std::int64_t minutes(Duration time) {
  return std::lround(std::chrono::duration<double>(time).count() / 60);
}

// One quota of each kind. The key "own" has terms of its own.
class Quotas : public Alone {
 public:
  explicit Quotas(std::int64_t wall_ms) {
    pass(base::seconds(10));
    clock_shows(wall_ms);
  }

  void set(Window window, const char* zone, std::uint8_t starts_on = 1,
           std::int64_t quota = kQuota) {
    std::vector<bucket::LimitSpec> limits{owned_limit("one", 1), strict_limit("strict", 1),
                                          keyed_limit("keys", 1)};
    for (bucket::LimitSpec& limit : limits) {
      limit.window = window;
      limit.window_start = {.zone = zone, .day = starts_on};
      limit.set_quota(Tokens::whole(quota));
    }
    limits.back().keys = {
        {.key = "own", .terms = {.rate = limits.back().declared, .burst = limits.back().burst}}};
    declare(std::move(limits));
    pass(base::seconds(2));  // until the leader has scanned them
  }
  void clock_shows(std::int64_t wall_ms) {
    node().wall_clock(wall_ms, now());
    run(20);
  }
  std::vector<Decision> ask(std::int64_t cost) {
    return {acquire(of("one", cost)), acquire(of("strict", cost)),
            acquire(of_key("keys", "ann", cost)), acquire(of_key("keys", "own", cost))};
  }
  void spend(std::int64_t cost) {
    for (const Decision& decision : ask(cost)) {
      CHECK(decision.admitted());
    }
  }
  // What every quota has left; -1 if they differ.
  std::int64_t left() {
    const std::vector<Decision> all = ask(0);
    for (const Decision& decision : all) {
      if (decision.remaining != all.front().remaining) {
        return -1;
      }
    }
    return all.front().remaining.floor();
  }
  std::int64_t left_at(std::int64_t wall_ms) {
    clock_shows(wall_ms);
    return left();
  }
};

TEST_CASE("a quota returns at local midnight, and clients are told that time") {
  Quotas quotas(utc(2026, 3, 28, 23));  // Berlin's day of 23 hours begins
  quotas.set(Window::kDay, "Europe/Berlin");
  for (const Decision& admitted : quotas.ask(kQuota)) {
    CHECK(admitted.admitted());
    CHECK(minutes(admitted.reset_after()) == 23 * 60);
  }
  for (const Decision& refused : quotas.ask(1)) {
    CHECK(minutes(refused.retry_after) == 23 * 60);
  }
  CHECK(quotas.left_at(utc(2026, 3, 29, 0)) == 0);
  CHECK(quotas.left_at(utc(2026, 3, 29, 22) - 1000) == 0);
  CHECK(quotas.left_at(utc(2026, 3, 29, 22)) == kQuota);
}

TEST_CASE("a midnight that is skipped or repeated refills once") {
  struct Change {
    const char* zone;
    std::int64_t day_begins_ms;
  };
  for (const auto& [zone, begins] :
       {Change{"America/Sao_Paulo", utc(2018, 11, 4, 3)},
        Change{"America/Sao_Paulo", utc(2019, 2, 17, 3)},
        Change{"America/Havana", utc(2024, 11, 3, 4)}, Change{"Asia/Beirut", utc(2024, 3, 30, 22)},
        Change{"Australia/Lord_Howe", utc(2024, 4, 6, 13)},
        Change{"America/St_Johns", utc(2010, 11, 7, 2) + kHourMs / 2},
        Change{"Pacific/Apia", utc(2011, 12, 30, 10)}}) {
    INFO(std::string(zone));
    Quotas quotas(begins - 3 * kHourMs);
    quotas.set(Window::kDay, zone);
    quotas.spend(kQuota);
    CHECK(quotas.left_at(begins - kHourMs) == 0);
    CHECK(quotas.left_at(begins - 1000) == 0);
    quotas.clock_shows(begins);
    quotas.spend(kQuota);
    for (const std::int64_t half_hours : {1, 2, 3, 4, 44}) {
      CHECK(quotas.left_at(begins + half_hours * kHourMs / 2) == 0);
    }
    CHECK(quotas.left_at(begins + 25 * kHourMs) == kQuota);
  }
}

TEST_CASE("a local day is logged when it begins, also if nobody asks") {
  Quotas quotas(utc(2026, 7, 1, 10));
  quotas.set(Window::kDay, "Asia/Tokyo");
  const auto logged = [&] {
    const TokenStore& store = quotas.node().replicas().at(ShardId(0))->store();
    return store.counters().find("one")->head.own.present.number;
  };
  CHECK(logged() == utc(2026, 7, 1, 0));
  quotas.clock_shows(utc(2026, 7, 1, 15));
  CHECK(logged() == utc(2026, 7, 2, 0));
}

TEST_CASE("a month that starts on the 31st starts on the last day of February") {
  Quotas quotas(utc(2027, 2, 10, 0));
  quotas.set(Window::kMonth, "America/New_York", 31);
  quotas.spend(kQuota);
  CHECK(quotas.left_at(utc(2027, 2, 28, 4)) == 0);
  quotas.clock_shows(utc(2027, 2, 28, 5));
  quotas.spend(kQuota);
  CHECK(quotas.left_at(utc(2027, 3, 31, 3)) == 0);
  CHECK(quotas.left_at(utc(2027, 3, 31, 4)) == kQuota);
}

TEST_CASE("another zone or start day keeps what was spent until the new window ends") {
  Quotas quotas(utc(2026, 7, 1, 20));
  SUBCASE("where it is tomorrow already") {
    quotas.set(Window::kDay, "America/New_York");
    quotas.spend(30);
    quotas.set(Window::kDay, "Asia/Tokyo");
    CHECK(quotas.left_at(utc(2026, 7, 2, 14)) == kQuota - 30);
    CHECK(quotas.left_at(utc(2026, 7, 2, 15)) == kQuota);
  }
  SUBCASE("where it is still yesterday") {
    quotas.set(Window::kDay, "Asia/Tokyo");
    quotas.spend(30);
    quotas.set(Window::kDay, "");
    CHECK(quotas.left_at(utc(2026, 7, 1, 23)) == kQuota - 30);
    CHECK(quotas.left_at(utc(2026, 7, 2, 0)) == kQuota);
  }
  SUBCASE("a week that began later") {
    quotas.set(Window::kWeek, "");
    quotas.spend(30);
    quotas.set(Window::kWeek, "", 3);  // 1 July is a Wednesday
    CHECK(quotas.left_at(utc(2026, 7, 7, 23)) == kQuota - 30);
    CHECK(quotas.left_at(utc(2026, 7, 8, 0)) == kQuota);
  }
  SUBCASE("also what a lower quota left owed") {
    quotas.set(Window::kDay, "");
    quotas.spend(30);
    quotas.set(Window::kDay, "Asia/Tokyo", 1, 10);
    CHECK(quotas.left() == 0);
    quotas.set(Window::kDay, "Asia/Tokyo");
    CHECK(quotas.left() == kQuota - 30);
  }
}

TEST_CASE("a program that lacks a limit's zone keeps its name, and goes by UTC") {
  Quotas quotas(utc(2026, 7, 1, 20));
  quotas.set(Window::kDay, "Mars/Olympus");
  const TokenStore& store = quotas.node().replicas().at(ShardId(0))->store();
  CHECK(store.limit("one")->spec.window_start.zone == "Mars/Olympus");
  quotas.spend(kQuota);
  CHECK(quotas.left_at(utc(2026, 7, 1, 23)) == 0);
  CHECK(quotas.left_at(utc(2026, 7, 2, 0)) == kQuota);
}

}  // namespace brigade::node::zones_test
