// New keys that find no room, for `--memory-max` or `max_keys` (protocol 6.8 and 6.17).
#include "node/owner/memory_budget.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"
#include "tests/node/patterns.h"

namespace brigade::node::memory_budget_test {
namespace {

constexpr std::size_t kMemory = std::size_t{64} << 10U;
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kNoon = 20'500 * kDayMs + 12 * kHourMs;
constexpr Duration kHour = base::milliseconds(kHourMs);
constexpr std::size_t kLong = 1000;  // bytes of a visitor's key

bucket::LimitSpec in_memory(const char* name = "web") {
  return keyed_limit(name, 10);
}
bucket::LimitSpec slow() {
  bucket::LimitSpec spec = in_memory();
  spec.rate = Rate::of(Tokens::whole(1), kHour);
  return spec;
}
bucket::LimitSpec daily() {
  bucket::LimitSpec spec = in_memory();
  spec.window = bucket::Window::kDay;
  spec.set_quota(Tokens::whole(10));
  return spec;
}
bucket::LimitSpec strict(bucket::LimitSpec spec) {
  spec.mode = bucket::Mode::kStrict;
  return spec;
}
bucket::LimitSpec slots(std::uint32_t in_flight) {
  return {.name = "web", .per_key = true, .in_flight = in_flight};
}

std::string visitor(std::size_t number) {
  std::string key = "v" + std::to_string(number);
  key.resize(kLong, '.');
  return key;
}

class Small : public Alone {
 public:
  explicit Small(std::vector<bucket::LimitSpec> limits, std::size_t memory = kMemory,
                 std::uint32_t shards = 1)
      : Alone(Bug::kNone, shards, 0, memory) {
    node().wall_clock(kNoon, now());
    declare(std::move(limits));
  }

  Decision ask(const std::string& key, std::int64_t cost = 1) {
    return acquire(of_key("web", key.c_str(), cost));
  }
  Decision throttle(const ThrottleRequest& request) {
    const Ticket ticket = ++ticket_;
    return decided(node().throttle(request, ticket, now()), ticket);
  }
  // Asks for new keys until one is refused for room. Returns how many were admitted.
  template <class Ask>
  std::size_t flood(const Ask& ask_for) {
    for (std::size_t admitted = 0; admitted < kMemory / 32; ++admitted) {
      const Decision decision = ask_for(visitor(++visitors_));
      if (!decision.admitted()) {
        REQUIRE(decision.verdict == Verdict::kTooManyKeys);
        refusal = decision;
        return admitted;
      }
    }
    FAIL("no key was refused");
    return 0;
  }
  std::size_t flood() {
    return flood([&](const std::string& key) { return ask(key); });
  }
  const TokenStore& store() { return node().replicas().begin()->second->store(); }
  std::size_t reservations() {
    return store().reservations().count() +
           node().replicas().begin()->second->owned()->reservations().count();
  }

  Decision refusal;  // that ended the last flood

 private:
  std::size_t visitors_ = 0;
  Ticket ticket_ = 1'000'000;
};

}  // namespace

TEST_SUITE("node/memory") {
  TEST_CASE("every kind of limit stops taking keys, and goes on serving those that it has") {
    bucket::LimitSpec hashed = daily();
    hashed.keep_keys = false;
    struct Kind {
      bucket::LimitSpec spec;
      std::size_t least_bytes;  // of one key, by the sizes of its structures
    };
    const std::vector<Kind> kinds{
        {in_memory(), 32},
        {slow(), 32},
        {strict(slow()), 100},
        {daily(), kLong + 104},
        {strict(daily()), kLong + 104},
        {hashed, 104},
        {matching(daily(), {{"v", filling(20, 24 * kHour)}}), kLong + 104},
        {slots(2), sizeof(SlotPool) + sizeof(Slot)},
        {matching(slots(2), {{"v", {.in_flight = 3}}}), kLong + sizeof(SlotPool)}};
    for (std::size_t i = 0; i < kinds.size(); ++i) {
      CAPTURE(i);
      Small node({kinds[i].spec});
      REQUIRE(node.ask("acme").admitted());
      const std::size_t bytes = node.flood() * kinds[i].least_bytes;
      CHECK(bytes <= kMemory / 2);
      CHECK(bytes > kMemory / 10);
      CHECK(node.ask("acme").admitted());
    }
  }

  TEST_CASE("the leaders of all shards share one amount") {
    Small node({daily()}, kMemory, 4);
    CHECK(node.flood() * kLong <= kMemory / 2);
  }

  TEST_CASE("CL.THROTTLE is bounded in its keys and in its tables") {
    for (const std::int64_t period_s : {1, 3600}) {
      CAPTURE(period_s);
      Small keys({in_memory()});
      CHECK(32 * keys.flood([&](const std::string& key) {
        return keys.throttle({.key = key, .max_burst = 4, .count = 1, .period_s = period_s});
      }) <= kMemory / 2);

      Small tables({in_memory()});
      std::int64_t count = 0;
      CHECK(512 * tables.flood([&](const std::string& key) {
        return tables.throttle(
            {.key = key, .max_burst = 4, .count = ++count, .period_s = period_s});
      }) <= kMemory / 2);
      CHECK(tables.refusal.remaining == Tokens::whole(5));
    }
  }

  TEST_CASE("a flood leaves room for yesterday's customers, named keys and small limits") {
    for (bucket::LimitSpec spec : {daily(), strict(daily())}) {
      spec.keys = {{.key = "named", .terms = filling(50, 24 * kHour)}};
      Small node({spec, in_memory("login"), owned_limit("mails", 3)});
      REQUIRE(node.ask("acme").admitted());
      node.flood();
      CHECK(node.refusal.remaining == Tokens::whole(10));
      CHECK(node.refusal.retry_after > 11 * kHour);
      CHECK(node.acquire(of_key("login", "ann", 1)).admitted());

      node.node().wall_clock(kNoon + kDayMs, node.now());
      node.run(3000);
      REQUIRE(node.store().buckets().keys() == 0);
      node.flood();
      CHECK(node.ask("acme").admitted());
      CHECK(node.ask("named").admitted());
      CHECK(node.acquire(of("mails", 1)).admitted());
    }
  }

  TEST_CASE("keys that are full again give their memory back, also if nobody asks for them") {
    Small node({in_memory("login"), strict(slow())});
    const auto log_in = [&](const std::string& key) {
      return node.acquire(of_key("login", key.c_str(), 10));
    };
    node.flood(log_in);
    node.flood();
    node.pass(base::seconds(13));
    node.run(2100);
    CHECK(node.ask("acme").admitted());
  }

  TEST_CASE("the texts of deleted quotas give their memory back") {
    Small node({daily()});
    const std::size_t first = node.flood();
    bucket::LimitSpec hashed = daily();
    hashed.keep_keys = false;
    node.declare({hashed});
    node.run(2100);
    CHECK(node.store().buckets().usage().text_bytes() == 0);
    CHECK(node.flood() > first);
  }

  TEST_CASE("known keys cannot fill the memory with slots") {
    Small node({slots(10'000)});
    const std::size_t taken = node.flood([&](const std::string&) { return node.ask("acme"); });
    CHECK(taken * sizeof(Slot) < kMemory);
  }

  TEST_CASE("known keys cannot fill the memory with bans") {
    bucket::LimitSpec spec = slow();
    spec.ban = {.after = 1, .within = base::seconds(5), .lasts = kHour};
    Small node({spec});
    constexpr std::size_t kKeys = 2 * kMemory / kLong;
    for (const bool first : {true, false}) {
      for (std::size_t i = 0; i < kKeys; ++i) {
        REQUIRE(node.ask(visitor(i), 10).admitted() == first);
      }
    }
    node.run(1500);
    CHECK(node.store().bans().all().size() > 10);
    CHECK(node.store().bans().all().size() * kLong < kMemory);
  }

  TEST_CASE("the oldest request ids go early, but none of the last seconds") {
    bucket::LimitSpec spec = strict(slow());
    spec.burst = Tokens::whole(1000);
    Small node({spec});
    const auto left_after = [&](int number) {
      const std::string id = std::to_string(number);
      AcquireRequest request = of_key("web", "acme", 1);
      request.id = id;
      return node.acquire(request).remaining.floor();
    };
    for (int i = 1; i <= 400; ++i) {
      REQUIRE(left_after(i) == 1000 - i);
    }
    node.run(2000);
    CHECK(left_after(1) == 999);
    node.run(5000);
    CHECK(node.store().request_ids().count() * 64 <= kMemory / 8);
    CHECK(left_after(400) == 600);
  }

  TEST_CASE("settled reservations go before open ones") {
    for (bucket::LimitSpec spec : {slow(), strict(slow())}) {
      spec.burst = Tokens::whole(1000);
      Small node({spec});
      const auto reserve = [&] { return node.acquire(reserving(of_key("web", "acme", 5))); };
      const ReservationId oldest = reserve().reservation;
      for (int i = 0; i < 100; ++i) {
        REQUIRE(node.settle(reserve().reservation, 1).refunded > Tokens{});
      }
      node.run(7000);
      CHECK(node.reservations() * sizeof(Reservation) <= kMemory / 8);
      CHECK(node.settle(oldest, 0).refunded > Tokens::whole(4));
    }
  }

  TEST_CASE("reservations that nobody settles are bounded too") {
    for (bucket::LimitSpec spec : {slow(), strict(slow())}) {
      spec.burst = Tokens::whole(1000);
      Small node({spec});
      ReservationId newest;
      for (int i = 0; i < 100; ++i) {
        newest = node.acquire(reserving(of_key("web", "acme", 5))).reservation;
      }
      node.run(7000);
      CHECK(node.reservations() * sizeof(Reservation) <= kMemory / 8);
      CHECK(node.settle(newest, 0).refunded > Tokens::whole(4));
    }
  }

  TEST_CASE("at max_keys a new key is told what it has, and a wait after which it is admitted") {
    bucket::LimitSpec quick = in_memory();
    quick.rate = Rate::of(Tokens::whole(1), base::seconds(2));
    for (bucket::LimitSpec spec : {in_memory(), quick, strict(quick), daily(), strict(daily())}) {
      spec.max_keys = 2;
      Small node({spec}, 0);
      if (spec.has_windows()) {
        node.node().wall_clock(kNoon + 12 * kHourMs - 6000, node.now());
      }
      REQUIRE(node.ask("ann", 3).admitted());
      REQUIRE(node.ask("bob", 10).admitted());
      const Decision refusal = node.ask("eve");
      REQUIRE(refusal.verdict == Verdict::kTooManyKeys);
      CHECK(refusal.remaining == Tokens::whole(10));
      CHECK(refusal.retry_after < base::seconds(10));
      node.run(refusal.retry_after / base::milliseconds(1) + 1);
      CHECK(node.ask("eve").admitted());
    }
  }
}

}  // namespace brigade::node::memory_budget_test
