// Keys with a rate and burst of their own, and buckets that are reset, on every kind of limit
// (protocol 4.9, 4.10).
#include <doctest/doctest.h>

#include "bucket/limit_defaults.h"
#include "bucket/limit_kind.h"
#include "node/admin/key_commands.h"
#include "node/store/token_store.h"
#include "tests/node/alone.h"

namespace brigade::node::own_terms_test {
namespace {

// In memory, logged ahead, and every decision in the log.
std::vector<bucket::LimitSpec> kinds() {
  std::vector<bucket::LimitSpec> all{keyed_limit("quick", 10), keyed_limit("slow", 50),
                                     strict_limit("strict", 50)};
  all.back().per_key = true;
  return all;
}

bucket::KeyTerms terms(std::int64_t per_second, std::int64_t burst) {
  return {.rate = {.amount = Tokens::whole(per_second), .period = base::seconds(1)},
          .burst = Tokens::whole(burst)};
}

AdminReply set(Alone& alone, const std::string& limit, const bucket::KeyTerms& wanted,
               std::int64_t expires_ms = 0) {
  return alone.admin(PutOverride{
      .override_ = {
          .limit = limit,
          .node = {},
          .rule = {.terms = wanted, .author = "ann", .reason = "a sale", .expires_ms = expires_ms},
          .key = "acme"}});
}

bool done(const AdminReply& reply) {
  return std::holds_alternative<Done>(reply);
}

std::int64_t left(Alone& alone, const std::string& limit, const char* key = "acme") {
  AcquireRequest look = of_key(limit.c_str(), key, 1);
  look.peek = true;
  return std::max<std::int64_t>(0, alone.acquire(look).remaining.floor());  // as clients see it
}

// Tests take less than a second of the node's time, in which a token is minted.
bool about(std::int64_t level, std::int64_t expected) {
  return level == expected || level == expected + 1;
}

}  // namespace

TEST_CASE("a change that is refused as a whole leaves every bucket as it is") {
  Alone alone;
  alone.declare(kinds());
  for (const bucket::LimitSpec& limit : kinds()) {
    CAPTURE(limit.name);
    REQUIRE(alone.acquire(of_key(limit.name.c_str(), "acme", limit.burst.floor() - 1)).admitted());
    const KeyHash key = KeySpace(limit.name).hash("acme");
    const Configure wrong{.stamp = {},
                          .limits = {bucket::LimitSpec()},
                          .keys = {{.act = KeyChange::Act::kOverride,
                                    .id = {.limit = limit.name, .key = key},
                                    .key = "acme",
                                    .rule = {.terms = terms(1, 100)}}}};
    alone.node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = wrong}, alone.now());
    alone.run(100);
    CHECK(about(left(alone, limit.name), 1));
  }
}

TEST_CASE("a key has its own rate and burst, and what it spent stays spent") {
  Alone alone;
  alone.declare(kinds());
  for (const bucket::LimitSpec& limit : kinds()) {
    CAPTURE(limit.name);
    const std::int64_t burst = limit.burst.floor();
    const char* const name = limit.name.c_str();
    REQUIRE(alone.acquire(of_key(name, "acme", 8)).admitted());
    REQUIRE(done(set(alone, limit.name, terms(1, 100))));
    CHECK(about(left(alone, limit.name), 92));
    // More than the limit's burst.
    const Decision large = alone.acquire(of_key(name, "acme", burst + 20));
    CHECK(large.admitted());
    CHECK(large.burst == Tokens::whole(100));
    CHECK(large.rate == Rate::per_second(1));
    CHECK(left(alone, limit.name, "bob") == burst);
    CHECK(alone.acquire(of_key(name, "bob", burst + 1)).verdict == Verdict::kNever);
    CHECK(alone.acquire(of_key(name, "acme", 101)).verdict == Verdict::kNever);

    // What was spent is more than the limit has: raising again brings nothing.
    REQUIRE(done(alone.admin(DeleteOverride{.limit = limit.name, .node = {}, .key = "acme"})));
    CHECK(about(left(alone, limit.name), std::max<std::int64_t>(0, burst - 28 - burst)));
    REQUIRE(done(set(alone, limit.name, terms(1, 100))));
    CHECK(left(alone, limit.name) <= 100 - 28 - burst + 2);
  }
}

TEST_CASE("a blocked key is refused for good until it is not blocked any more") {
  Alone alone;
  alone.declare(kinds());
  for (const bucket::LimitSpec& limit : kinds()) {
    CAPTURE(limit.name);
    const char* const name = limit.name.c_str();
    REQUIRE(alone.acquire(of_key(name, "acme", 3)).admitted());
    REQUIRE(done(set(alone, limit.name, terms(0, 0))));
    const Decision refused = alone.acquire(of_key(name, "acme", 1));
    CHECK(refused.verdict == Verdict::kNever);
    CHECK(refused.retry_after == Duration::zero());
    CHECK(alone.acquire(of_key(name, "bob", 1)).admitted());
    REQUIRE(done(alone.admin(DeleteOverride{.limit = limit.name, .node = {}, .key = "acme"})));
    CHECK(about(left(alone, limit.name), limit.burst.floor() - 3));
  }
}

TEST_CASE("keys may pass a limit that is blocked") {
  Alone alone;
  std::vector<bucket::LimitSpec> limits = kinds();
  for (bucket::LimitSpec& limit : limits) {
    limit.set_rate({.amount = {}, .period = base::seconds(1)});
  }
  alone.declare(limits);
  for (const bucket::LimitSpec& limit : limits) {
    CAPTURE(limit.name);
    CHECK(alone.acquire(of_key(limit.name.c_str(), "acme", 1)).verdict == Verdict::kNever);
    REQUIRE(done(set(alone, limit.name, terms(10, 20))));
    CHECK(alone.acquire(of_key(limit.name.c_str(), "acme", 1)).admitted());
  }
}

TEST_CASE("what is said by hand wins over the file, and ends by itself") {
  Alone alone;
  std::vector<bucket::LimitSpec> limits = kinds();
  for (bucket::LimitSpec& limit : limits) {
    limit.keys = {{.key = "acme", .terms = terms(1, 200)}};
  }
  alone.declare(limits);
  for (const bucket::LimitSpec& limit : limits) {
    CAPTURE(limit.name);
    CHECK(left(alone, limit.name) == 200);
    REQUIRE(done(set(alone, limit.name, terms(1, 300), 5000)));
    REQUIRE(done(alone.admin(PutLimits{.limits = limits})));
    CHECK(left(alone, limit.name) == 300);
  }
  alone.node().wall_clock(4999, alone.now());
  alone.run(50);
  CHECK(left(alone, "quick") == 300);
  alone.node().wall_clock(5000, alone.now());
  alone.run(50);
  for (const bucket::LimitSpec& limit : limits) {
    CAPTURE(limit.name);
    CHECK(left(alone, limit.name) == 200);
  }
  // Not in the file any more.
  alone.declare(kinds());
  for (const bucket::LimitSpec& limit : kinds()) {
    CAPTURE(limit.name);
    CHECK(left(alone, limit.name) == limit.burst.floor());
  }
}

TEST_CASE("a key keeps its terms while its limit changes, also to another kind") {
  Alone alone;
  alone.declare({keyed_limit("quick", 10)});
  REQUIRE(done(set(alone, "quick", terms(1, 100))));
  REQUIRE(alone.acquire(of_key("quick", "acme", 30)).admitted());
  bucket::LimitSpec next = keyed_limit("quick", 5);
  for (const bucket::Mode mode :
       {bucket::Mode::kShared, bucket::Mode::kStrict, bucket::Mode::kShared}) {
    next.mode = mode;
    alone.declare({next});
    CHECK(left(alone, "quick") >= 70);
    CHECK(left(alone, "quick") <= 73);
    CHECK(left(alone, "quick", "bob") == 5);
  }
  // A limit that is declared anew has no such keys any more, and what was spent stays spent.
  REQUIRE(done(alone.admin(DeleteLimit{.name = "quick"})));
  alone.declare({next});
  CHECK(left(alone, "quick") <= 3);
}

TEST_CASE("what may be refunded goes along with the key") {
  Alone alone;
  alone.declare(kinds());
  for (const bucket::LimitSpec& limit : kinds()) {
    CAPTURE(limit.name);
    const Decision kept = alone.acquire(reserving(of_key(limit.name.c_str(), "acme", 8)));
    REQUIRE(kept.admitted());
    REQUIRE(done(set(alone, limit.name, terms(1, 100))));
    CHECK(alone.settle(kept.reservation, 2).refunded.floor() >= 5);
    CHECK(left(alone, limit.name) >= 97);
  }
}

TEST_CASE("overrides of keys are listed, and senseless ones are refused") {
  Alone alone(Bug::kNone, 4);
  std::vector<bucket::LimitSpec> limits = kinds();
  limits[0].keys = {{.key = "big", .terms = terms(5, 50)}, {.key = "evil", .terms = terms(0, 0)}};
  limits.push_back(limit("shared", 10));
  alone.declare(limits);
  REQUIRE(done(set(alone, "slow", terms(1, 100))));
  const auto listed = std::get<std::vector<Override>>(alone.admin(ListOverrides{}));
  REQUIRE(listed.size() == 1);
  CHECK(listed[0].key == "acme");
  CHECK(listed[0].rule.author == "ann");
  const auto others =
      std::get<std::vector<Override>>(alone.admin(ListOverrides{.limit = "slow", .key = "bob"}));
  CHECK(others.empty());
  const auto status = std::get<StatusView>(alone.admin(GetStatus{.keys = true}));
  CHECK(bucket::is_stored_as(limits[0], status.limits.at(0).spec));
  CHECK(std::holds_alternative<Refusal>(set(alone, "shared", terms(1, 5))));
  CHECK(std::holds_alternative<Refusal>(set(alone, "none", terms(1, 5))));
  CHECK(std::holds_alternative<Refusal>(
      alone.admin(DeleteOverride{.limit = "slow", .node = {}, .key = "bob"})));
}

TEST_CASE("a bucket that is reset is full, and a limit without keys has one as well") {
  Alone alone;
  std::vector<bucket::LimitSpec> limits = kinds();
  limits.push_back(owned_limit("few", 10));
  limits.push_back(owned_limit("long", 5000));
  limits.push_back(strict_limit("exact", 50));
  limits.push_back(limit("spread", 10));
  alone.declare(limits);
  for (const bucket::LimitSpec& one : limits) {
    CAPTURE(one.name);
    const char* const key = one.per_key ? "acme" : "";
    REQUIRE(alone.acquire(of_key(one.name.c_str(), key, 5)).admitted());
    const AdminReply reply = alone.admin(ResetBucket{.limit = one.name, .key = key});
    CHECK(done(reply) == !bucket::has_shares(bucket::kind_of(one)));
    if (!bucket::has_shares(bucket::kind_of(one))) {
      CHECK(left(alone, one.name, key) == one.burst.floor());
    }
  }
  CHECK(std::holds_alternative<Refusal>(alone.admin(ResetBucket{.limit = "quick", .key = ""})));
  CHECK(std::holds_alternative<Refusal>(alone.admin(ResetBucket{.limit = "few", .key = "a"})));
}

TEST_CASE("a reset that reaches the log twice is one") {
  TokenStore store(ShardId(0), 1);
  bucket::LimitSpec quota = strict_limit("quota", 50);
  quota.per_key = true;
  store.apply(1, Configure{.limits = {quota}});
  const LedgerId id{.limit = "quota", .key = {7, 7}};
  const auto take = [&](std::uint64_t index) {
    const StrictTake one{.ledger = id, .id = {index, index}, .cost = Tokens::whole(10)};
    return store.apply(index, StrictBatch{.takes = {one}}).answers.at(0).remaining.floor();
  };
  Configure reset;
  reset.keys = {{.act = KeyChange::Act::kReset, .id = id, .key = "acme", .request = {100, 100}}};
  CHECK(take(2) == 40);
  CHECK(store.apply(3, reset).applied == Applied::kDone);
  CHECK(take(4) == 40);
  CHECK(store.apply(5, reset).applied == Applied::kDuplicate);
  CHECK(take(6) == 30);
}

TEST_CASE("a client's reset that is overtaken by the end of client_reset changes nothing") {
  for (const bucket::Window window : {bucket::Window::kNone, bucket::Window::kMonth}) {
    Alone alone;
    alone.node().wall_clock(1'800'000'000'000, alone.now());
    bucket::LimitSpec limit = strict_limit("calls", 50);
    limit.per_key = limit.client_reset = true;
    alone.declare({limit});
    const ResetBucket reset{.limit = "calls", .key = "acme", .by_client = true};
    CHECK(done(alone.admin(reset)));
    limit.client_reset = false;
    limit.window = window;
    if (limit.has_windows()) {
      limit.set_quota(limit.burst);
    }
    alone.declare({limit});
    REQUIRE(alone.acquire(of_key("calls", "acme", 30)).admitted());
    const auto [shard, late] = KeyCommands(alone.node().config().key_seed, 1).reset(reset, {7, 7});
    alone.node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = late}, alone.now());
    alone.run(100);
    CHECK(about(left(alone, "calls"), 20));
  }
}

TEST_CASE("so many keys of a limit have terms of their own, and they come back from storage") {
  TokenStore store(ShardId(0), 1);
  store.apply(1, Configure{.limits = {keyed_limit("api", 10)}});
  Configure command;
  for (std::uint64_t i = 1; i <= bucket::kKeyTermsMax; ++i) {
    command.keys.push_back({.id = {.limit = "api", .key = {i, i}},
                            .key = std::to_string(i),
                            .rule = {.terms = terms(1, 20)}});
  }
  CHECK(store.apply(2, command).applied == Applied::kDone);
  Configure more;
  more.keys = {
      {.id = {.limit = "api", .key = {1, 2}}, .key = "x", .rule = {.terms = terms(1, 20)}}};
  CHECK(store.apply(3, more).applied == Applied::kRefused);
  store.check_invariants();
  TokenStore again(ShardId(0), 1);
  REQUIRE(again.restore(store.records()));
  CHECK(again.records() == store.records());
  CHECK(again.policy_of("api", {5, 5})->spec.burst == Tokens::whole(20));
  CHECK(again.policy_of("api", {5, 6})->spec.burst == Tokens::whole(10));
}

}  // namespace brigade::node::own_terms_test
