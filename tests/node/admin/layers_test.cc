// A key's layers: which terms they give, and what commands and time do to them (protocol 4.9).
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "bucket/key_policy.h"
#include "node/types/key_layers.h"
#include "tests/node/alone.h"
#include "tests/node/patterns.h"

namespace brigade::node::layers_test {

using enum KeyLayer;

constexpr Duration kDay = base::seconds(86'400);
constexpr std::int64_t kNoonMs = 1'773'144'000'000;  // 10 March 2026

OverrideRule rule(const bucket::KeyTerms& terms, std::int64_t ends = 0, KeyLayer layer = kNone) {
  return {.terms = terms, .expires_ms = ends, .layer = layer};
}
const bucket::KeyTerms kGold{.plan = "gold"};
const bucket::KeyTerms kSlots{.in_flight = 40};
const bucket::KeyTerms kBoost = filling(9000, kDay);
const bucket::KeyTerms kBlocked = filling(0, kDay);

// 1000 tokens and 2 slots. Keys that begin with "t-" have 50 tokens.
bucket::LimitSpec shop(std::int64_t of_gold = 5000, Duration fills_in = kDay) {
  bucket::LimitSpec spec = keyed_limit("api", 1000);
  spec.set_rate(filling(1000, fills_in).rate);
  spec.in_flight = 2;
  bucket::KeyTerms gold = filling(of_gold, fills_in);
  gold.in_flight = 20;
  spec.plans = bucket::Plans({{"gold", gold}});
  return matching(spec, {{"t-", filling(50, fills_in)}});
}

// "BURST SLOTS", or "blocked" or "exempt".
std::string text_of(const bucket::LimitSpec& policy) {
  return policy.exempt ? "exempt"
         : policy.blocked()
             ? "blocked"
             : std::to_string(policy.burst.floor()) + " " + std::to_string(policy.in_flight);
}

std::string after(const std::vector<OverrideRule>& commands, KeyRecord key = {.key = "ann"}) {
  for (const OverrideRule& command : commands) {
    key.by_hand = after_command(key.by_hand, command);
    REQUIRE(are_valid(key.by_hand));
  }
  const auto terms = terms_of(key, shop());
  return text_of(terms ? bucket::policy_for(*terms, shop()) : shop());
}

TEST_CASE("layers: each field comes from the highest layer that sets it") {
  CHECK(after({}) == "1000 2");
  CHECK(after({rule(kGold), rule(kSlots)}) == "5000 40");
  CHECK(after({rule(kGold), rule(kBoost)}) == "9000 20");
  CHECK(after({rule(kSlots), rule(kBoost, 5)}) == "9000 40");
  CHECK(after({rule(kSlots)}, {.key = "t-ann"}) == "50 40");
  CHECK(after({rule(kSlots)}, {.key = "t-ann", .declared = kGold}) == "5000 40");
  CHECK(after({rule(kSlots)}, {.key = "ann", .declared = kBlocked}) == "blocked");
  CHECK(after({rule(kBoost)}, {.key = "ann", .declared = kBlocked}) == "9000 2");
  CHECK(after({rule(kGold), rule({.exempt = true})}) == "exempt");
  CHECK(after({rule({.exempt = true}), rule(kSlots, 5)}) == "1000 40");
}

TEST_CASE("layers: a next plan begins when its layer ends, unless the plan is changed before") {
  const OverrideRule next = rule(kGold, 5, kNext);
  CHECK(after({next}, {.key = "t-ann"}) == "50 2");
  CHECK(after({next, rule(kSlots), {.expires_ms = 4}}) == "1000 40");
  CHECK(after({next, rule(kSlots), {.expires_ms = 5}, {.expires_ms = 6}}) == "5000 40");
  CHECK(after({rule(kGold, 5, kPlan), next, {.expires_ms = 5}}) == "5000 20");
  CHECK(after({next, {.layer = kPlan}, {.expires_ms = 5}}) == "1000 2");
  CHECK(after({next, rule({.plan = "other"}), {.expires_ms = 5}}) == "1000 2");
}

TEST_CASE("layers: a plan, an entry or a pattern is taken whole") {
  CHECK(after({}, {.key = "t-ann", .declared = kSlots}) == "1000 40");
  CHECK(after({rule(kGold)}, {.key = "ann", .declared = kSlots}) == "5000 20");
  CHECK(after({rule(kSlots), rule(kGold, 5)}) == "5000 20");
  CHECK(after({rule({.plan = "gone"}), rule(kSlots)}, {.key = "t-ann"}) == "50 40");
}

TEST_CASE("layers: what lay below holds again") {
  const OverrideRule at_3{.expires_ms = 3};
  const OverrideRule at_6{.expires_ms = 6};
  CHECK(after({rule(kGold), rule(kBoost, 5), rule(kBlocked, 3)}) == "blocked");
  CHECK(after({rule(kGold), rule(kBoost, 5), rule(kBlocked, 3), at_3}) == "9000 20");
  CHECK(after({rule(kGold), rule(kBoost, 5), rule(kBlocked, 3), at_6}) == "5000 20");
  CHECK(after({rule(kSlots), rule(kGold, 5), at_6}) == "1000 40");
  CHECK(after({rule(kGold), rule(kBlocked), {.layer = kBlock}}) == "5000 20");
}

TEST_CASE("layers: a command without a layer is in force at once, and one with it keeps the rest") {
  CHECK(after({rule(kBlocked), rule(kGold)}) == "5000 20");
  CHECK(after({rule(kBoost), rule(kGold)}) == "5000 20");
  CHECK(after({rule(kGold), rule(kGold, 5), {.expires_ms = 5}}) == "1000 2");
  CHECK(after({rule(kGold), rule(kBlocked), {}}) == "1000 2");
  CHECK(after({rule(kBlocked), rule(kGold, 0, kPlan)}) == "blocked");
  CHECK(after({rule(kSlots), rule(kGold, 0, kPlan)}) == "5000 40");
  CHECK(after({rule(kGold), rule(kGold, 5, kTimed), {.expires_ms = 5}}) == "5000 20");
  CHECK_FALSE(check_layer(rule(kBoost, 0, kTimed)));
  CHECK_FALSE(check_layer(rule(kBlocked, 5, kTimed)));
  CHECK_FALSE(check_layer(rule(kGold, 0, kOverride)));
  CHECK_FALSE(check_layer(rule(kBoost, 0, kBlock)));
}

class Shop : public Alone {
 public:
  explicit Shop(const bucket::LimitSpec& limit) {
    node().wall_clock(kNoonMs, now());
    declare({limit});
  }
  Done set(const char* key, const OverrideRule& wanted) {
    return std::get<Done>(admin(PutOverride{{.limit = "api", .rule = wanted, .key = key}}));
  }
  void wait_until(std::int64_t wall_ms) {
    node().wall_clock(wall_ms, now());
    run(50);
  }
  std::int64_t left(const char* key) {
    AcquireRequest look = of_key("api", key, 1);
    look.peek = true;
    return (acquire(look).remaining + Tokens::micro(1000)).floor();  // a move rounds down
  }
};

TEST_CASE("layers: a key keeps what it has spent while its layers and its plan change") {
  for (const int kind : {0, 1, 2}) {
    CAPTURE(kind);
    const auto with = [kind](std::int64_t of_gold) {
      bucket::LimitSpec spec = shop(of_gold, 300 * kDay);
      spec.mode = kind == 1 ? bucket::Mode::kStrict : bucket::Mode::kShared;
      spec.in_flight = kind == 1 ? 0 : spec.in_flight;
      if (kind == 1) {
        spec.plans = bucket::Plans({{"gold", filling(of_gold, 300 * kDay)}});
      } else if (kind == 2) {
        spec.window = bucket::Window::kMonth;
        spec.set_quota(spec.burst);
      }
      return spec;
    };
    Shop site(with(5000));
    site.set("ann", rule(kGold));
    REQUIRE(site.acquire(of_key("api", "ann", 700)).admitted());
    if (kind != 1) {
      site.set("ann", rule(kSlots));
    }
    site.set("ann", rule(filling(9000, 300 * kDay), kNoonMs + 5000));
    CHECK(site.left("ann") == 8300);
    site.wait_until(kNoonMs + 5000);
    CHECK(site.left("ann") == 4300);
    REQUIRE(site.acquire(of_key("api", "ann", 100)).admitted());
    site.declare({with(2000)});
    CHECK(site.left("ann") == 1200);
  }
}

TEST_CASE("layers: a change of a plan keeps what an in-memory key above it has spent") {
  Shop site(shop(5000, base::seconds(10)));
  site.run(11'000);
  site.set("ann", rule(kGold));
  site.set("ann", rule(kSlots));
  REQUIRE(site.acquire(of_key("api", "ann", 4000)).admitted());
  bucket::LimitSpec next = shop(5000, base::seconds(10));
  next.plans = bucket::Plans({{"gold", filling(6000, kDay)}});
  site.declare({next});
  CHECK(site.left("ann") >= 2000);
  CHECK(site.left("ann") < 2100);
}

TEST_CASE("layers: replies name the layers, and a plan stays while any layer names it") {
  Shop site(shop());
  site.set("ann", rule(kGold));
  CHECK(site.set("ann", rule(kBlocked)).layers ==
        KeyLayers{rule(kGold, 0, kPlan), rule(kBlocked, 0, kBlock)});
  bucket::LimitSpec without_plans = shop();
  without_plans.plans = {};
  CHECK(std::holds_alternative<Refusal>(site.admin(PutLimits{.limits = {without_plans}})));
  CHECK(site.set("ann", rule(kSlots)).removed == KeyLayers{rule(kBlocked, 0, kBlock)});
  const DeleteOverride unblock{.limit = "api", .node = {}, .key = "ann", .layer = kBlock};
  CHECK(std::get<Refusal>(site.admin(unblock)).kind == Refusal::Kind::kNotFound);
}

TEST_CASE("layers: an old override replaces all terms until an entry converts it") {
  const LedgerId id{.limit = "api", .key = {.high = 1, .low = 1}};
  const auto change = [&](KeyChange::Act act, const OverrideRule& wanted) {
    return Configure{.keys = {{.act = act, .id = id, .key = "ann", .rule = wanted}}};
  };
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 0;
  store.apply(++index, RaiseVersion{.version = kCustomersVersion});
  store.apply(++index, Configure{.limits = {shop()}});
  store.apply(++index, change(KeyChange::Act::kDeclare, rule(kGold)));
  store.apply(++index, change(KeyChange::Act::kOverride, rule(kBoost)));
  store.apply(++index, change(KeyChange::Act::kOverride, rule(kSlots, kNoonMs + 1)));
  CHECK(text_of(store.policy_of("api", id.key)->spec) == "1000 40");

  store.apply(++index, RaiseVersion{.version = kLayersVersion});
  REQUIRE(store.restore(store.records()));
  CHECK(text_of(store.policy_of("api", id.key)->spec) == "1000 40");
  store.apply(++index, Configure{.keys = store.key_limits().ended(kNoonMs)});
  CHECK(text_of(store.policy_of("api", id.key)->spec) == "5000 40");
  CHECK(store.key_limits().record(id.key)->by_hand == KeyLayers{rule(kSlots, kNoonMs + 1, kTimed)});
  CHECK(store.key_limits().ended(kNoonMs).empty());
}

KeyChange layer_of(const char* limit, std::uint64_t key, const OverrideRule& wanted) {
  return {.act = KeyChange::Act::kOverride,
          .id = {.limit = limit, .key = {.high = key, .low = key}},
          .key = std::to_string(key),
          .rule = wanted};
}

TEST_CASE("layers: a restore's entry that is repeated keeps the next plan") {
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 0;
  store.apply(++index, RaiseVersion{.version = kNewestVersion});
  Configure clear;
  clear.restore = Restore{.step = Restore::Step::kClear, .number = 1};
  store.apply(++index, clear);
  const KeyLayers layers{rule(kGold, kNoonMs, kNext), rule(kGold, 0, kPlan)};
  Configure load{.limits = {shop()},
                 .keys = {layer_of("api", 1, layers[1]), layer_of("api", 1, layers[0])}};
  load.restore = Restore{.step = Restore::Step::kLoad, .number = 1};
  for (int copy = 0; copy < 2; ++copy) {
    store.apply(++index, load);
    const KeyRecord* const key = store.key_limits().record(load.keys.front().id.key);
    REQUIRE(key != nullptr);
    CHECK(key->by_hand == layers);
  }
}

}  // namespace brigade::node::layers_test
