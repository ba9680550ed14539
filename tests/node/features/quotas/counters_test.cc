// Quotas at their owner: when an answer waits for the log, and who finds room (protocol 6.15).
#include <cstdint>
#include <string>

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
  CHECK(told.overdraft == Tokens::whole(reserved == 0 ? 7 : 0));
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
  REQUIRE(std::holds_alternative<Done>(quota.admin(DeleteLimit{.name = "api"})));
  quota.pass(base::seconds(5));
  CHECK(quota.table().keys.size() == 1);
  quota.node().wall_clock(kNoon + kDayMs, quota.now());
  quota.pass(base::seconds(5));
  CHECK(quota.node().replicas().at(ShardId(0))->store().counters().all().empty());
}

}  // namespace
}  // namespace brigade::node::counters_test
