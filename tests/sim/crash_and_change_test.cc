// A limit changes just after its leader has crashed. What its in-memory buckets lack then must not
// cost any customer a day's tokens (protocol 4.11, G5 and G7).
#include <cstdint>
#include <map>
#include <string>
#include <variant>

#include <doctest/doctest.h>

#include "sim/cluster/backup_site.h"
#include "tests/node/patterns.h"
#include "wire/store_codec.h"

namespace brigade::sim::crash_and_change_test {
namespace {

constexpr Duration kDay = base::seconds(86'400);

bucket::LimitSpec filling_in(Duration time, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.per_key = true;
  spec.burst = Tokens::whole(burst);
  spec.set_rate({.amount = spec.burst, .period = time});
  return spec;
}

bucket::LimitSpec with_fast_range(const bucket::LimitSpec& spec) {
  return node::matching(spec, {{"10.0.0.0/8", node::filling(5000, base::seconds(8))}});
}

struct Result {
  bool served = false;  // a known and a new key each got most of a day's tokens
  Duration took{0};
};

enum class History : std::uint8_t {
  kPlain,
  kDeleted,       // between the crash and the change
  kLowered,       // before the crash, from a far larger burst that one key had spent
  kLoweredAfter,  // between the crash and the change, to 100 tokens that fill in 20 s
  kShrunkAfter,   // likewise, to 100 tokens that fill in a second
  kSlowed,        // likewise, to 1000 tokens that fill in 50 s
  kBlocked,       // between the crash and the change
  kSlowedAndBlocked,
  kStrict,  // between the crash and the change, with the same terms
};

Result change_after_crash(const bucket::LimitSpec& before, const bucket::LimitSpec& after,
                          node::Bug bug = node::Bug::kNone, History history = History::kPlain) {
  const wire::StoreCodec codec;
  std::map<std::string, Tokens> admitted;
  BackupSite site({.machines = 3, .founders = 3, .shards = 1, .bug = bug}, codec, TimePoint{},
                  [&](const BackupChecker::Request& request, const node::Decision& decision) {
                    admitted[request.bucket.key] += decision.admitted() ? request.cost : Tokens{};
                  });
  const auto declare = [&](const bucket::LimitSpec& spec) {
    bool done = false;
    for (int tries = 0; tries < 20 && !done; ++tries) {
      done = std::holds_alternative<node::Done>(site.call(node::PutLimits{.limits = {spec}}));
    }
    REQUIRE(done);
  };
  site.run(base::seconds(3));
  if (history == History::kLowered) {
    declare(filling_in(kDay, 100'000));
    site.ask({.limit = "api", .key = "heavy"}, Tokens::whole(100'000));
    site.run(base::seconds(1));
  }
  declare(before);
  site.ask({.limit = "api", .key = "known"}, Tokens::whole(10));
  for (int key = 0; after.has_windows() && key < 300; ++key) {
    site.ask({.limit = "api", .key = std::to_string(key)}, Tokens::whole(1));  // opens an allowance
    site.run(base::milliseconds(2));
  }
  site.run(base::seconds(1));
  site.world().crash_leader(node::ShardId(0));
  site.run(base::seconds(3));
  const TimePoint began = site.now();
  if (history == History::kDeleted) {
    REQUIRE(std::holds_alternative<node::Done>(site.call(node::DeleteLimit{.name = "api"})));
  }
  if (history == History::kLoweredAfter || history == History::kShrunkAfter) {
    declare(filling_in(base::seconds(history == History::kLoweredAfter ? 20 : 1), 100));
  }
  if (history == History::kSlowed || history == History::kSlowedAndBlocked) {
    declare(filling_in(base::seconds(50), 1000));
  }
  if (history == History::kStrict) {
    bucket::LimitSpec strict = before;
    strict.mode = bucket::Mode::kStrict;
    declare(strict);
  }
  if (history == History::kBlocked || history == History::kSlowedAndBlocked) {
    bucket::LimitSpec blocked = filling_in(kDay, 1);
    blocked.set_rate({.amount = {}, .period = kDay});
    declare(blocked);
  }
  declare(after);
  const Duration took = site.now() - began;
  site.run(base::seconds(3));
  admitted.clear();
  for (const char* key : {"known", "new"}) {
    site.ask({.limit = "api", .key = key}, Tokens::whole(950));
  }
  site.run(base::seconds(2));
  REQUIRE_MESSAGE(site.holds(), site.world().broken());
  return {.served = admitted["known"] > Tokens{} && admitted["new"] > Tokens{}, .took = took};
}

}  // namespace

TEST_CASE("after a crash, a raise beside a fast pattern is made at once and empties no bucket") {
  const bucket::LimitSpec before = with_fast_range(filling_in(kDay, 1000));
  const bucket::LimitSpec after = with_fast_range(filling_in(kDay, 1100));
  const Result result = change_after_crash(before, after);
  CHECK(result.served);
  CHECK(result.took < base::seconds(2));
  CHECK_FALSE(change_after_crash(before, after, node::Bug::kDefaultLevelSpread).served);
}

TEST_CASE("after a crash, keys go from a fast table to a slow one only when it has refilled") {
  const bucket::LimitSpec slow = filling_in(kDay, 1000);
  for (const bucket::LimitSpec& before :
       {with_fast_range(slow), filling_in(base::seconds(8), 1000)}) {
    CHECK(change_after_crash(before, slow).served);
    CHECK_FALSE(change_after_crash(before, slow, node::Bug::kDefaultLevelSpread).served);
  }
}

TEST_CASE("after a crash, a fast limit that is deleted and declared slow empties no bucket") {
  const bucket::LimitSpec fast = filling_in(base::seconds(8), 1000);
  const bucket::LimitSpec slow = filling_in(kDay, 1000);
  CHECK(change_after_crash(fast, slow, node::Bug::kNone, History::kDeleted).served);
  CHECK_FALSE(
      change_after_crash(fast, slow, node::Bug::kDefaultLevelSpread, History::kDeleted).served);
}

TEST_CASE("after a crash, a change does not wait for the tokens that a lowering left owed") {
  const Result result =
      change_after_crash(filling_in(base::seconds(8), 1000), filling_in(kDay, 1000),
                         node::Bug::kNone, History::kLowered);
  CHECK(result.served);
  CHECK(result.took < base::seconds(12));
}

TEST_CASE("after a crash, a lowering does not make keys owe what the crash took from them") {
  const bucket::LimitSpec slow = filling_in(kDay, 1000);
  for (const std::int64_t burst : {1000, 100'000}) {
    CAPTURE(burst);
    const bucket::LimitSpec fast = filling_in(base::seconds(8), burst);
    for (const History history : {History::kLoweredAfter, History::kShrunkAfter}) {
      CAPTURE(history);
      CHECK(change_after_crash(fast, slow, node::Bug::kNone, history).served);
      CHECK_FALSE(change_after_crash(fast, slow, node::Bug::kDefaultLevelSpread, history).served);
    }
  }
}

TEST_CASE("after a crash, emptiness does not reach a daily table by way of another table") {
  const bucket::LimitSpec fast = filling_in(base::seconds(8), 1000);
  const bucket::LimitSpec slow = filling_in(kDay, 1000);
  for (const History history : {History::kSlowed, History::kSlowedAndBlocked, History::kStrict}) {
    CAPTURE(history);
    CHECK(change_after_crash(fast, slow, node::Bug::kNone, history).served);
    CHECK_FALSE(change_after_crash(fast, slow, node::Bug::kDefaultLevelSpread, history).served);
  }
}

TEST_CASE("what a crash cost a large limit is no large part of the quota that follows its end") {
  bucket::LimitSpec quota = filling_in(kDay, 1000);
  quota.window = bucket::Window::kMonth;
  quota.set_quota(Tokens::whole(1000));
  bucket::LimitSpec large = filling_in(kDay, 1000);
  large.burst = Tokens::whole(100'000);
  for (const History history : {History::kBlocked, History::kDeleted}) {
    CAPTURE(history);
    CHECK(change_after_crash(large, quota, node::Bug::kNone, history).served);
  }
}

TEST_CASE("after a crash, a slow override waits until the key's in-memory bucket has refilled") {
  const wire::StoreCodec codec;
  bool served = false;
  BackupSite site({.machines = 3, .founders = 3, .shards = 1}, codec, TimePoint{},
                  [&](const BackupChecker::Request&, const node::Decision& decision) {
                    served = decision.admitted();
                  });
  site.run(base::seconds(3));
  site.call(node::PutLimits{.limits = {filling_in(base::seconds(8), 1000)}});
  site.world().crash_leader(node::ShardId(0));
  site.run(base::seconds(3));
  const node::PutOverride daily{
      {.limit = "api", .rule = {.terms = node::filling(1000, kDay)}, .key = "known"}};
  CHECK(std::holds_alternative<node::Done>(site.call(daily)));
  site.ask({.limit = "api", .key = "known"}, Tokens::whole(1000));
  site.run(base::seconds(1));
  CHECK(served);
}

TEST_CASE("after a second crash, a slow override waits for what the first one left owed") {
  for (const bool charges : {false, true}) {
    CAPTURE(charges);
    const wire::StoreCodec codec;
    bool served = false;
    BackupSite site({.machines = 5, .founders = 5, .shards = 1}, codec, TimePoint{},
                    [&](const BackupChecker::Request&, const node::Decision& decision) {
                      served = decision.admitted();
                    });
    const auto command = [&](const auto& request) {
      bool done = false;
      for (int tries = 0; tries < 20 && !done; ++tries) {
        done = std::holds_alternative<node::Done>(site.call(request));
      }
      REQUIRE(done);
    };
    const bucket::LimitSpec small = filling_in(base::seconds(10), 50);
    const bucket::KeyTerms large = node::filling(100, base::seconds(5));
    site.run(base::seconds(3));
    command(node::PutLimits{.limits = {node::matching(small, {{"t-", large}})}});
    site.world().crash_leader(node::ShardId(0));
    command(node::PutLimits{.limits = {small}});
    bucket::LimitSpec lowered = filling_in(base::seconds(10), 25);
    lowered.charges = charges;
    command(node::PutLimits{.limits = {lowered}});
    site.world().crash_leader(node::ShardId(0));
    site.run(base::seconds(4));
    const node::OverrideRule slow{.terms = node::filling(100, base::seconds(50))};
    command(node::PutOverride{{.limit = "api", .rule = slow, .key = "new"}});
    site.run(base::seconds(21));
    site.ask({.limit = "api", .key = "new"}, Tokens::whole(100));
    site.run(base::seconds(1));
    CHECK(served);
  }
}

TEST_CASE("after a crash, what one key owes does not empty the daily buckets of a new pattern") {
  const bucket::LimitSpec fast = filling_in(base::seconds(8), 1000);
  const bucket::KeyTerms daily = node::filling(1000, kDay);
  const bucket::LimitSpec after = node::matching(fast, {{"kn", daily}, {"ne", daily}});
  CHECK(change_after_crash(fast, after, node::Bug::kNone, History::kLowered).served);
  CHECK_FALSE(
      change_after_crash(fast, after, node::Bug::kFullerRecordDropped, History::kLowered).served);
}

}  // namespace brigade::sim::crash_and_change_test
