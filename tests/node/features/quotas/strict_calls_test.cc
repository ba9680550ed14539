// What the log remembers of the calls of a strict quota (protocol 6.27).
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "node/store/token_store.h"
#include "node/types/key_space.h"

namespace brigade::node::strict_calls_test {
namespace {

constexpr std::int64_t kJanuary = 20'454 * bucket::kMsPerDay;  // of 2026

KeyHash id_of(std::uint64_t number) {
  return nodes_id({.high = number * 0x9e37'79b9'7f4a'7c15, .low = 2 * number});
}

class Shard {
 public:
  Shard() {
    spec_.name = "api";
    spec_.per_key = true;
    spec_.window = bucket::Window::kMonth;
    spec_.mode = bucket::Mode::kStrict;
    spec_.set_quota(Tokens::whole(1'000'000));
    apply(RaiseVersion{.version = kCallsVersion});
    apply(Configure{.limits = {spec_}, .counted = {"api"}});
    apply(LogCounters{.updates = {{.limit = "api", .windows = {{.number = kJanuary}}}}});
  }

  Outcome apply(const Command& command) { return store_.apply(++index_, command); }
  Outcome run(StrictBatch batch) {
    batch.stamp = now += base::milliseconds(1);
    return apply(batch);
  }
  static StrictTake take(std::uint64_t call, bool reserve) {
    return {.ledger = key(),
            .id = id_of(call),
            .cost = Tokens::whole(10),
            .reserve = reserve,
            .call = {.number = call}};
  }
  bool acquire(std::uint64_t call, bool reserve = false) {
    return run({.takes = {take(call, reserve)}}).answers.at(0).admitted;
  }
  // A `settler` of 0 is the node, which calls it off or closes it.
  static StrictSettle end(std::uint64_t call, std::int64_t actual, std::uint64_t settler = 0) {
    return {.ledger = key(),
            .id = id_of(call),
            .actual = Tokens::whole(actual),
            .call = {.number = call},
            .settler = settler};
  }
  Settled settle(const StrictSettle& one) { return run({.settles = {one}}).settled.at(0); }
  bool report(std::uint64_t call, std::int64_t used, base::Duration age = {}) {
    StrictTake one = take(call, false);
    one.report = {.used = Tokens::whole(used), .age = age, .window = kJanuary};
    return run({.takes = {one}}).answers.at(0).admitted;
  }
  void set_mode(bucket::Mode mode) {
    spec_.mode = mode;
    apply(Configure{.stamp = now, .limits = {spec_}});
  }
  // The key's use and its error.
  [[nodiscard]] std::pair<int, int> bill() const {
    store_.check_invariants();
    const bucket::Counter counter = store_.counters().counting("api")->stored(key().key);
    return {static_cast<int>(counter.used.floor()),
            static_cast<int>(counter.purse->calls.open.floor())};
  }

  ShardTime now = base::seconds(100);

 private:
  static LedgerId key() { return {"api", KeySpace("api").hash("acme")}; }

  bucket::LimitSpec spec_;
  TokenStore store_{ShardId(0), 1};
  std::uint64_t index_ = 0;
};

TEST_CASE("a report decides, in any order with the request, its call-off and its own copy") {
  for (const bool reserve : {false, true}) {
    for (const int used : {0, 4, 10, 25}) {
      std::string order = "acrr";
      do {
        CAPTURE(order);
        Shard shard;
        for (const char step : order) {
          if (step == 'a') {
            shard.acquire(1, reserve);
          } else if (step == 'c') {
            shard.settle(Shard::end(1, 0));
          } else {
            CHECK(shard.report(1, used));
          }
        }
        CHECK(shard.bill() == std::pair(used, 0));
      } while (std::ranges::next_permutation(order).found);
    }
  }
}

TEST_CASE("a repeated id is refunded when none of its requests was served") {
  for (const bool reserve : {false, true}) {
    Shard shard;
    const auto as = [&](std::uint64_t number, std::optional<int> used) {
      StrictTake one = Shard::take(1, reserve && !used);
      one.call.number = number;
      if (used) {
        one.report = {.used = Tokens::whole(*used), .window = kJanuary};
      }
      CHECK(shard.run({.takes = {one}}).answers.at(0).admitted);
      return shard.bill().first;
    };
    CHECK(as(1, {}) == 10);
    CHECK(as(2, {}) == 10);
    CHECK(as(1, 0) == 10);
    CHECK(as(1, 0) == 10);
    CHECK(as(2, 0) == 0);
    CHECK(as(3, {}) == 10);
    CHECK(as(5, {}) == 10);
    CHECK(as(5, 10) == 10);
    StrictSettle late = Shard::end(1, 0);
    late.call.number = 5;
    shard.settle(late);
    CHECK(as(3, 0) == 10);
  }
}

TEST_CASE("a report counts a call that its gateway has settled with nothing") {
  Shard shard;
  shard.acquire(1, true);
  shard.settle(Shard::end(1, 0, 7));
  CHECK(shard.report(1, 4));
  CHECK(shard.bill() == std::pair(4, 0));
}

TEST_CASE("a report corrects a part that its node has closed") {
  Shard shard;
  shard.acquire(1, true);
  shard.settle(Shard::end(1, 10));
  CHECK(shard.bill() == std::pair(10, 0));
  shard.report(1, 0);
  CHECK(shard.bill() == std::pair(0, 0));
}

TEST_CASE("a report that may be about a forgotten call adds to the error, once") {
  Shard shard;
  shard.acquire(1);
  SUBCASE("memory was short") {
    shard.now += base::seconds(20);
    shard.acquire(2);
    shard.settle(Shard::end(2, 0));
    shard.run({.ids_kept = 1});
  }
  SUBCASE("the quota was not strict") {
    shard.set_mode(bucket::Mode::kShared);
    shard.set_mode(bucket::Mode::kStrict);
  }
  CHECK_FALSE(shard.report(3, 10, base::seconds(30)));
  CHECK_FALSE(shard.report(3, 10, base::seconds(30)));
  CHECK(shard.bill() == std::pair(10, 10));
  shard.now += base::seconds(6);
  CHECK(shard.report(4, 10));
  CHECK(shard.bill() == std::pair(20, 10));
}

TEST_CASE("only the copies of a settlement get its answer again") {
  Shard shard;
  shard.acquire(1, true);
  StrictSettle of_other_user = Shard::end(1, 0, 7);
  of_other_user.call.user = 99;
  CHECK(shard.settle(of_other_user).conflict);
  CHECK(shard.settle(Shard::end(1, 4, 7)).refunded == Tokens::whole(6));
  CHECK(shard.settle(Shard::end(1, 4, 7)).refunded == Tokens::whole(6));
  CHECK(shard.settle(Shard::end(1, 4, 9)).conflict);
  CHECK(shard.settle(Shard::end(2, 4, 9)).unknown);
  CHECK(shard.bill() == std::pair(4, 0));
}

TEST_CASE("finished calls push out no open one") {
  Shard shard;
  shard.acquire(1, true);
  for (std::uint64_t call = 2; call < StrictLimits::kMaxReservations + 1000;) {
    StrictBatch batch;
    for (; batch.takes.size() < 1000; ++call) {
      batch.takes.push_back(Shard::take(call, true));
      batch.settles.push_back(Shard::end(call, 0, call));
    }
    shard.run(std::move(batch));
  }
  CHECK(shard.settle(Shard::end(1, 3, 1)).refunded == Tokens::whole(7));
  CHECK(shard.bill() == std::pair(3, 0));
}

}  // namespace
}  // namespace brigade::node::strict_calls_test
