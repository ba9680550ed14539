// Keys that get their terms from a limit's `match`, and exempt keys (protocol 4.11, 4.12).
#include "tests/node/patterns.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::patterns_test {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kNoon = 1'773'144'000'000;  // 10 March 2026
constexpr Duration kMonth = base::milliseconds(30 * kDayMs);
constexpr const char* kKey = "10.1.2.3";
const bucket::KeyTerms kExempt{.rate = {}, .burst = {}, .exempt = true};
const bucket::KeyTerms kBlocked = filling(0, base::seconds(1));

struct Kind {
  const char* name;
  Duration fills;
  bool strict = false;
  bool quota = false;

  [[nodiscard]] bucket::KeyTerms terms(std::int64_t burst) const { return filling(burst, fills); }
  [[nodiscard]] bucket::LimitSpec limit(const PatternEntries& entries = {}) const {
    bucket::LimitSpec spec = keyed_limit("app", 10'000);
    spec.set_rate(terms(10'000).rate);
    spec.mode = strict ? bucket::Mode::kStrict : bucket::Mode::kShared;
    if (quota) {
      spec.window = bucket::Window::kMonth;
      spec.set_quota(spec.burst);
    }
    return matching(spec, entries);
  }
};
const Kind kQuick{"in memory", base::seconds(10)};
const Kind kSlow{"slow", kMonth};
const Kind kQuota{"quota", kMonth, false, true};
const std::vector<Kind> kKinds{
    kQuick, kSlow, kQuota, {"strict", kMonth, true}, {"strict quota", kMonth, true, true}};

class Shop : public Alone {
 public:
  Shop() { node().wall_clock(kNoon, now()); }

  // Unlike declare(), this takes only milliseconds.
  void apply(const bucket::LimitSpec& spec) { done(PutLimits{.limits = {spec}}); }
  void done(const AdminRequest& request) {
    const AdminReply reply = admin(request);
    const auto* refusal = std::get_if<Refusal>(&reply);
    REQUIRE_MESSAGE(refusal == nullptr, (refusal != nullptr ? refusal->message : ""));
  }
  void override_key(const bucket::KeyTerms& terms) {
    done(PutOverride{.override_ = {.limit = "app", .rule = {.terms = terms}, .key = kKey}});
  }
  Decision ask(std::int64_t cost, const char* key = kKey) {
    return acquire(of_key("app", key, cost));
  }
  std::int64_t left(const char* key = kKey) {
    AcquireRequest look = of_key("app", key, 1);
    look.peek = true;
    return acquire(look).remaining.floor();
  }
  // Whether the key has this much, plus no more than an in-memory bucket refills during a test.
  bool has(const Kind& kind, std::int64_t expected, const char* key = kKey) {
    const std::int64_t level = left(key);
    const bool fits = level >= expected - (kind.quota ? 0 : 1) &&
                      level <= expected + (kind.fills < kMonth ? 900 : 0);
    if (!fits) {
      MESSAGE("the key has " << level);
    }
    return fits;
  }
  const TokenStore& store() { return node().replicas().begin()->second->store(); }
};

}  // namespace

TEST_CASE("an exact key wins over the longest pattern, and each key has its own bucket") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    bucket::LimitSpec spec = kind.limit({{"10.0.0.0/8", kind.terms(20'000)},
                                         {"10.1.0.0/16", kind.terms(5000)},
                                         {"2001:db8::/32", kBlocked},
                                         {"trial-", kind.terms(5000)}});
    spec.keys = {{.key = "10.1.0.9", .terms = kind.terms(30'000)}};
    shop.declare({spec});
    const Decision admitted = shop.ask(4000);
    CHECK(admitted.admitted());
    CHECK(admitted.burst == Tokens::whole(5000));
    CHECK(shop.ask(4000).verdict == Verdict::kRefused);
    CHECK(shop.ask(5001).why() == Reason::kTooCostly);
    CHECK(shop.left("10.1.2.4") == 5000);
    CHECK(shop.left("trial-bob") == 5000);
    CHECK(shop.left("10.1.0.9") == 30'000);
    CHECK(shop.left("bob") == 10'000);
    CHECK(shop.ask(20'000, "10.2.0.1").admitted());
    CHECK(shop.ask(1, "2001:db8::7").why() == Reason::kBlocked);
  }
}

TEST_CASE("a key keeps what it has spent when patterns come, change and go") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    shop.declare({kind.limit()});
    REQUIRE(shop.ask(9000).admitted());
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(20'000)}}));
    CHECK(shop.has(kind, 11'000));
    REQUIRE(shop.ask(5000).admitted());
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(15'000)}}));
    CHECK(shop.has(kind, 1000));
    // It has spent more than the limit has, and owes the rest.
    shop.apply(kind.limit());
    CHECK(shop.left() <= (kind.fills < kMonth ? 900 : 0));
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(20'000)}}));
    CHECK(shop.has(kind, 6000));
    // Changes between which the key does not ask.
    shop.apply(kind.limit({{"10.1.0.0/16", kind.terms(1000)}}));
    shop.apply(kind.limit({{"10.0.0.0/8", kBlocked}}));
    CHECK(shop.ask(1).verdict == Verdict::kNever);
    shop.apply(kind.limit({{"10.", kind.terms(18'000)}}));
    CHECK(shop.has(kind, 4000));
    CHECK(shop.left("10.9.9.9") == 18'000);
  }
}

TEST_CASE("a key keeps what it has spent when it moves between memory and the log") {
  Shop shop;
  shop.declare({kQuick.limit()});
  REQUIRE(shop.ask(9000).admitted());
  shop.apply(kQuick.limit({{"10.0.0.0/8", kSlow.terms(20'000)}}));
  CHECK(shop.has(kQuick, 11'000));
  shop.pass(base::seconds(20));
  CHECK(shop.has(kQuick, 11'000));
  shop.apply(kQuick.limit());
  CHECK(shop.has(kQuick, 1000));
  shop.pass(base::seconds(20));
  CHECK(shop.left() == 10'000);
  CHECK(shop.store().buckets().mixed().empty());
  CHECK(shop.store().buckets().tables_of("app") == std::vector<std::string>{"app"});
}

TEST_CASE("a change of a plan reaches the keys of its patterns") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    const auto with_plan = [&](const bucket::KeyTerms& terms) {
      bucket::LimitSpec spec = kind.limit({{"10.0.0.0/8", {.rate = {}, .burst = {}, .plan = "a"}}});
      spec.plans = bucket::Plans({{.name = "a", .terms = terms}});
      return spec;
    };
    Shop shop;
    shop.declare({with_plan(kind.terms(15'000))});
    REQUIRE(shop.ask(12'000).admitted());
    shop.apply(with_plan(kind.terms(20'000)));
    CHECK(shop.has(kind, 8000));
    shop.apply(with_plan(kExempt));
    CHECK(shop.ask(1'000'000).admitted());
    shop.apply(with_plan(kBlocked));
    CHECK(shop.ask(1).verdict == Verdict::kNever);
    shop.apply(with_plan(kind.terms(15'000)));
    CHECK(shop.has(kind, 3000));
  }
}

TEST_CASE("overrides and resets find a key's bucket in any group") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    shop.declare({kind.limit({{"10.0.0.0/8", kind.terms(15'000)}})});
    REQUIRE(shop.ask(9000).admitted());
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(16'000)}}));
    shop.override_key(kind.terms(20'000));
    CHECK(shop.has(kind, 11'000));
    REQUIRE(shop.ask(3000).admitted());
    shop.done(DeleteOverride{.limit = "app", .node = {}, .key = kKey});
    CHECK(shop.has(kind, 4000));

    // The override begins and ends while a pattern blocks the key.
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(16'000)}, {"10.1.0.0/16", kBlocked}}));
    shop.override_key(kind.terms(20'000));
    CHECK(shop.has(kind, 8000));
    shop.done(DeleteOverride{.limit = "app", .node = {}, .key = kKey});
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(16'000)}}));
    CHECK(shop.has(kind, 4000));

    shop.apply(kind.limit());
    shop.done(ResetBucket{.limit = "app", .key = kKey});
    CHECK(shop.left() == 10'000);
  }
}

TEST_CASE("a limit that is deleted and declared again keeps what its groups have spent") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    shop.declare({kind.limit({{"10.0.0.0/8", kind.terms(15'000)}})});
    REQUIRE(shop.ask(9000).admitted());
    shop.done(DeleteLimit{.name = "app", .erase = true});
    shop.apply(kind.limit());
    CHECK(shop.has(kind, 1000));
  }
}

TEST_CASE("the quota of a removed group stays used until its window ends") {
  for (const bool next_month : {false, true}) {
    CAPTURE(next_month);
    Shop shop;
    shop.declare({kQuota.limit({{"10.0.0.0/8", kQuota.terms(1'000'000'000)}})});
    REQUIRE(shop.ask(9000).admitted());
    shop.apply(kQuota.limit());
    shop.pass(base::seconds(30));  // an even drain would return all of it
    shop.node().wall_clock(kNoon + (next_month ? 25 : 15) * kDayMs, shop.now());
    shop.pass(base::seconds(5));
    CHECK(shop.left() == (next_month ? 10'000 : 1000));
  }
}

TEST_CASE("a reservation is refunded to the group that its key has moved to") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    shop.declare({kind.limit({{"10.0.0.0/8", kind.terms(15'000)}})});
    const Decision reserved = shop.acquire(reserving(of_key("app", kKey, 9000)));
    REQUIRE(reserved.admitted());
    shop.apply(kind.limit({{"10.0.0.0/8", kind.terms(20'000)}}));
    CHECK(shop.has(kind, 11'000));
    CHECK(shop.settle(reserved.reservation, 4000).refunded == Tokens::whole(5000));
    CHECK(shop.has(kind, 16'000));
  }
}

TEST_CASE("use above a reservation is charged to the key's group, also into debt") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    const auto charging = [&](std::int64_t burst) {
      bucket::LimitSpec spec = kind.limit({{"10.0.0.0/8", kind.terms(burst)}});
      spec.charges = true;
      return spec;
    };
    Shop shop;
    shop.declare({charging(15'000)});
    const Decision reserved = shop.acquire(reserving(of_key("app", kKey, 1000)));
    CHECK(shop.settle(reserved.reservation, 25'000).overdraft == Tokens{});
    CHECK(shop.has(kind, -10'000));
    shop.apply(charging(20'000));
    CHECK(shop.has(kind, -5000));
  }
}

TEST_CASE("an exempt key is admitted at any cost, and leaves no record") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    bucket::LimitSpec spec = kind.limit({{"10.0.0.0/8", kExempt}});
    spec.keys = {{.key = "10.6.6.6", .terms = kBlocked}, {.key = "monitor", .terms = kExempt}};
    shop.declare({spec, keyed_limit("other", 5)});
    const std::size_t records = shop.store().buckets().keys();
    for (const char* key : {kKey, kKey, "monitor", "monitor"}) {
      const Decision decision = shop.ask(50'000, key);
      CHECK(decision.admitted());
      CHECK(decision.exempt);
      CHECK(decision.remaining == Tokens::whole(10'000));
      CHECK(decision.reset_after() == Duration::zero());
    }
    const Decision reserved = shop.acquire(reserving(of_key("app", kKey, 100)));
    const SettleReply settled = shop.settle(reserved.reservation, 10);
    CHECK(settled.verdict == SettleVerdict::kSettled);
    CHECK(settled.refunded == Tokens{});
    CHECK(shop.store().buckets().keys() <= records);
    CHECK(shop.ask(1, "10.6.6.6").why() == Reason::kBlocked);
    // Other limits of the same request still count.
    CHECK(shop.acquire_all({of_key("app", kKey, 50'000), of_key("other", kKey, 4)}).admitted());
    CHECK(!shop.acquire_all({of_key("app", kKey, 50'000), of_key("other", kKey, 4)}).admitted());
  }
}

TEST_CASE("patterns admit their keys to a limit that is blocked") {
  Shop shop;
  bucket::LimitSpec spec = kSlow.limit({{"10.0.0.0/8", kSlow.terms(7)}, {"office-", kExempt}});
  spec.set_rate(kBlocked.rate);
  shop.declare({spec});
  CHECK(shop.ask(1, "bob").why() == Reason::kBlocked);
  CHECK(shop.ask(1, "office-ann").admitted());
  CHECK(shop.ask(7).admitted());
  CHECK(shop.ask(1).verdict == Verdict::kRefused);
}

TEST_CASE("a pattern sets a key's slots, and an exempt key takes none") {
  const auto slots = [](std::uint32_t in_range) {
    bucket::LimitSpec spec;
    spec.name = "app";
    spec.per_key = true;
    spec.in_flight = 1;
    return matching(spec, {{"10.0.0.0/8", {.rate = {}, .burst = {}, .in_flight = in_range}},
                           {"office-", kExempt},
                           {"bot-", kBlocked}});
  };
  Shop shop;
  shop.declare({slots(2)});
  const auto taken = [&](const char* key) {
    int count = 0;
    while (count < 10 && shop.ask(1, key).admitted()) {
      ++count;
    }
    return count;
  };
  CHECK(taken("bob") == 1);
  CHECK(taken(kKey) == 2);
  CHECK(taken("office-ann") == 10);
  CHECK(shop.ask(1, "bot-1").why() == Reason::kBlocked);
  CHECK(shop.settle(shop.ask(1, "office-ann").reservation, 1).verdict == SettleVerdict::kSettled);
  shop.apply(slots(5));
  CHECK(taken(kKey) == 3);
}

TEST_CASE("max_keys counts the keys of each group") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    bucket::LimitSpec spec = kind.limit({{"10.0.0.0/8", kind.terms(100)}});
    spec.max_keys = 1;
    shop.declare({spec});
    CHECK(shop.ask(50).admitted());
    CHECK(shop.ask(50, "10.0.0.2").verdict == Verdict::kTooManyKeys);
    CHECK(shop.ask(50, "bob").admitted());
  }
}

TEST_CASE("an owner asks again for a key that comes without its text") {
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.name);
    Shop shop;
    shop.declare({kind.limit({{"10.0.0.0/8", kBlocked}})});
    const DecisionRequest request{.ticket = 1,
                                  .ledger = {.limit = "app", .key = KeySpace("app").hash(kKey)},
                                  .cost = Tokens::whole(1)};
    shop.node().received(NodeId(7), DecisionRequests{.all = {request}}, shop.now());
    shop.run(200);
    std::vector<DecisionReply> replies;
    for (const Send& send : shop.take_sent()) {
      if (const auto* batch = std::get_if<DecisionReplies>(&send.message)) {
        replies.insert(replies.end(), batch->all.begin(), batch->all.end());
      }
    }
    REQUIRE(replies.size() == 1);
    CHECK(replies.front().elsewhere);
    CHECK(replies.front().leader == kSelf);
  }
}

TEST_CASE("a store that is restored from its records knows its groups and mixed tables") {
  Shop shop;
  shop.declare({kSlow.limit({{"10.0.0.0/8", kSlow.terms(15'000)}})});
  REQUIRE(shop.ask(9000).admitted());
  shop.apply(kSlow.limit({{"10.0.0.0/8", kSlow.terms(20'000)}}));
  const wire::StoreCodec codec;
  std::vector<StateRecord> records;
  for (const StateRecord& record : shop.store().records()) {
    REQUIRE(codec.decode(codec.encode(record), records.emplace_back()));
  }
  TokenStore copy(ShardId(0), 1);
  REQUIRE(copy.restore(records));
  const KeyHash key = KeySpace("app").hash(kKey);
  const bucket::LimitSpec& policy = copy.policy_of("app", key, kKey)->spec;
  CHECK(policy.burst == Tokens::whole(20'000));
  CHECK(copy.buckets().left_behind(policy.name, key, copy.meta().stamp).size() == 1);
}

TEST_CASE("the shards copy a limit with very many patterns in different turns") {
  std::vector<bucket::Pattern> patterns;
  for (int number = 0; number < 20'000; ++number) {
    patterns.emplace_back().prefix = std::to_string(100'000 + number);
  }
  bucket::LimitSpec spec = kQuick.limit();
  spec.match = bucket::Patterns(std::move(patterns), std::vector{kBlocked});
  Alone alone(Bug::kNone, 4);
  alone.node().admin(PutLimits{.limits = {spec}}, Ticket{1} << 40U, alone.now());
  std::size_t copies = 0;
  for (int turn = 0; turn < 200 && copies < 4; ++turn) {
    alone.run(1);
    const std::size_t before = std::exchange(copies, 0);
    for (const auto& [shard, replica] : alone.node().replicas()) {
      copies += replica->store().limits().size();
    }
    CHECK(copies <= before + 2);
  }
  CHECK(copies == 4);
}

}  // namespace brigade::node::patterns_test
