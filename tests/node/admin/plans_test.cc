// Keys with a plan, on every kind of limit, and limits with too many keys for one entry
// (protocol 4.9).
#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/admin/key_survey.h"
#include "node/admin/limit_plan.h"
#include "tests/node/alone.h"

namespace brigade::node::plans_test {

// So slow that a test mints no whole token, unless the bucket must fill within 10 s.
bucket::KeyTerms terms(std::int64_t burst, Duration fills_in = base::seconds(86'400)) {
  return {.rate = {.amount = Tokens::whole(burst), .period = fills_in},
          .burst = Tokens::whole(burst)};
}

bucket::LimitSpec planned(std::vector<bucket::Plan> plans,
                          std::vector<bucket::NamedKeyTerms> keys = {}) {
  bucket::LimitSpec spec = keyed_limit("api", 100);
  spec.set_rate(terms(100).rate);
  spec.plans = bucket::Plans(std::move(plans));
  spec.keys = std::move(keys);
  return spec;
}

bucket::NamedKeyTerms on(const std::string& key, const char* plan) {
  return {.key = key, .terms = {.plan = plan}};
}

std::vector<bucket::NamedKeyTerms> many_on(const char* plan, std::size_t count) {
  std::vector<bucket::NamedKeyTerms> keys;
  keys.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    keys.push_back(on("k" + std::to_string(100'000 + i), plan));
  }
  return keys;
}

class Shop : public Alone {
 public:
  explicit Shop(std::uint32_t shards = 1) : Alone(Bug::kNone, shards) {
    node().wall_clock(1'773'144'000'000, now());
  }

  // Empty if it is done.
  std::string refusal_of(const AdminRequest& request) {
    const AdminReply reply = admin(request);
    return std::holds_alternative<Done>(reply) ? "" : std::get<Refusal>(reply).message;
  }
  std::string put(const bucket::LimitSpec& limit) {
    return refusal_of(PutLimits{.limits = {limit}});
  }
  std::string set(const std::string& key, const bucket::KeyTerms& wanted) {
    return refusal_of(
        PutOverride{.override_ = {.limit = "api", .rule = {.terms = wanted}, .key = key}});
  }
  std::string clear(const char* key) {
    return refusal_of(DeleteOverride{.limit = "api", .node = {}, .key = key});
  }
  bool spend(const char* key, std::int64_t cost) {
    return acquire(of_key("api", key, cost)).admitted();
  }
  std::int64_t left(const char* key) {
    AcquireRequest look = of_key("api", key, 1);
    look.peek = true;
    return (acquire(look).remaining + Tokens::micro(1000)).floor();  // a move rounds down
  }
  std::vector<bucket::NamedKeyTerms> keys() {
    return std::get<StatusView>(admin(GetStatus{.keys = true})).limits.at(0).spec.keys;
  }
  std::vector<Override> overrides() {
    return std::get<std::vector<Override>>(admin(ListOverrides{}));
  }
  [[nodiscard]] const TokenStore& store() { return node().replicas().begin()->second->store(); }
  // Past the checks of the node that is asked, as in a race with another node's request.
  void log(Configure command) {
    node().received(NodeId(7), ProposeRequest{.ticket = 1, .command = std::move(command)}, now());
    run(100);
  }
};

// Logged ahead, strict, and a calendar quota.
std::vector<bucket::LimitSpec> slow_kinds(const bucket::LimitSpec& limit) {
  std::vector<bucket::LimitSpec> all(3, limit);
  all[1].mode = bucket::Mode::kStrict;
  all[2].window = bucket::Window::kMonth;
  all[2].set_quota(limit.burst);
  return all;
}

TEST_CASE("keys with a plan keep what they have spent through every change") {
  const auto with = [](std::int64_t gold, const char* of_acme, std::size_t kind) {
    return slow_kinds(planned({{"gold", terms(gold)}, {"silver", terms(300)}},
                              {on("acme", of_acme), on("globex", "gold")}))[kind];
  };
  for (std::size_t kind = 0; kind < 3; ++kind) {
    CAPTURE(kind);
    Shop shop;
    shop.declare({with(1000, "gold", kind)});
    REQUIRE(shop.spend("acme", 200));
    REQUIRE(shop.spend("bob", 40));
    CHECK(shop.acquire(of_key("api", "globex", 1)).burst == Tokens::whole(1000));
    CHECK(shop.acquire(of_key("api", "bob", 101)).verdict == Verdict::kNever);

    REQUIRE(shop.put(with(2000, "gold", kind)) == "");
    CHECK(shop.left("acme") == 1800);
    CHECK(shop.left("globex") == 1999);
    REQUIRE(shop.put(with(2000, "silver", kind)) == "");
    CHECK(shop.left("acme") == 100);

    REQUIRE(shop.set("bob", {.plan = "gold"}) == "");
    REQUIRE(shop.spend("bob", 10));
    CHECK(shop.left("bob") == 1950);
    REQUIRE(shop.set("bob", terms(500)) == "");
    CHECK(shop.left("bob") == 450);
    REQUIRE(shop.set("bob", {.plan = "silver"}) == "");
    CHECK(shop.left("bob") == 250);
    REQUIRE(shop.clear("bob") == "");
    CHECK(shop.left("bob") == 50);
    REQUIRE(shop.refusal_of(ResetBucket{.limit = "api", .key = "acme"}) == "");
    CHECK(shop.left("acme") == 300);
    CHECK(shop.left("globex") == 1999);
  }
}

TEST_CASE("a key keeps what it has spent when its plan is replaced, or its limit is deleted") {
  for (std::size_t kind = 0; kind < 3; ++kind) {
    CAPTURE(kind);
    const auto with = [kind](const char* plan, std::int64_t burst) {
      return slow_kinds(planned({{plan, terms(burst)}}, {on("acme", plan)}))[kind];
    };
    Shop shop;
    shop.declare({with("gold", 1000)});
    REQUIRE(shop.spend("acme", 700));
    REQUIRE(shop.put(with("pro", 2000)) == "");
    CHECK(shop.left("acme") == 1300);
    REQUIRE(shop.refusal_of(DeleteLimit{.name = "api", .erase = true}) == "");
    shop.declare({with("pro", 2000)});
    CHECK(shop.left("acme") == 1300);
  }
}

TEST_CASE("a plan in memory is changed, blocked and exempt without a refill") {
  const auto with = [](const bucket::KeyTerms& gold) {
    return planned({{"gold", gold}}, {on("acme", "gold")});
  };
  const Duration quick = base::seconds(10);
  Shop shop;
  shop.declare({with(terms(1000, quick))});
  REQUIRE(shop.spend("acme", 900));
  REQUIRE(shop.put(with(terms(2000, quick))) == "");
  CHECK((shop.left("acme") >= 1100 && shop.left("acme") < 1200));
  REQUIRE(shop.put(with(terms(0))) == "");
  CHECK(shop.acquire(of_key("api", "acme", 1)).why() == Reason::kBlocked);
  REQUIRE(shop.put(with({.exempt = true})) == "");
  CHECK((shop.spend("acme", 5000) && shop.spend("acme", 5000)));
  REQUIRE(shop.put(with(terms(2000, quick))) == "");
  CHECK((shop.left("acme") >= 1100 && shop.left("acme") < 1400));
  CHECK(shop.left("bob") == 100);
}

TEST_CASE("a plan gives its keys their slots") {
  bucket::LimitSpec limit{.name = "api", .per_key = true, .in_flight = 1};
  limit.plans = bucket::Plans({{"gold", {.in_flight = 3}}});
  limit.keys = {on("acme", "gold")};
  Shop shop;
  shop.declare({limit});
  const auto slots = [&](const char* key) {
    int taken = 0;
    while (taken < 10 && shop.spend(key, 1)) {
      ++taken;
    }
    return taken;
  };
  CHECK(slots("acme") == 3);
  CHECK(slots("bob") == 1);
  limit.plans = bucket::Plans({{"gold", {.in_flight = 5}}});
  REQUIRE(shop.put(limit) == "");
  CHECK(slots("acme") == 2);
}

TEST_CASE("a plan that an override names is not removed") {
  Shop shop(4);
  shop.declare({planned({{"gold", terms(1000)}, {"silver", terms(300)}})});
  CHECK(shop.set("acme", {.plan = "gould"}) ==
        "api: no plan is named gould: the limit has gold, silver; did you mean `gold`?");
  REQUIRE(shop.set("acme", {.plan = "gold"}) == "");
  const bucket::LimitSpec without = planned({{"silver", terms(300)}});
  CHECK(shop.put(without).starts_with(
      "api would lose the plan gold, which the override of the key acme names: "));
  CHECK(shop.left("acme") == 1000);
  REQUIRE(shop.clear("acme") == "");
  CHECK(shop.put(without) == "");
}

TEST_CASE("an override that loses its plan in a race says so, and holds when the plan is back") {
  const bucket::LimitSpec with = planned({{"gold", terms(1000)}});
  Shop shop;
  shop.declare({with});
  REQUIRE(shop.set("acme", {.plan = "gold"}) == "");
  REQUIRE(shop.spend("acme", 30));
  shop.log({.limits = {planned({})}});
  shop.run(1000);
  CHECK(shop.overrides().at(0).missing_plans.size() == 1);
  REQUIRE(shop.spend("acme", 20));
  CHECK(shop.left("acme") == 50);

  // In the other order the override is refused.
  shop.log(KeyCommands({}, 1)
               .set({.limit = "api", .rule = {.terms = {{.plan = "gold"}}}, .key = "bob"})
               .command);
  CHECK(shop.overrides().size() == 1);

  TokenStore again(ShardId(0), 1);
  REQUIRE(again.restore(shop.store().records()));
  REQUIRE(shop.put(with) == "");
  CHECK(shop.overrides().at(0).missing_plans.empty());
  CHECK(shop.left("acme") == 950);
}

TEST_CASE("many keys change in steps, and none is without its plan meanwhile") {
  constexpr std::size_t kCount = 5 * kKeysPerStep + 7;
  Shop shop(2);
  const bucket::LimitSpec first = planned({{"gold", terms(1000)}}, many_on("gold", kCount));
  REQUIRE(shop.put(first) == "");
  CHECK(shop.keys() == first.keys);
  CHECK(shop.store().buckets().limits() == 2);  // the keys of a plan share its table
  REQUIRE(shop.spend("k100007", 700));
  CHECK(std::get<Done>(shop.admin(PutLimits{.limits = {first}})).changed.listed.empty());

  const bucket::LimitSpec second = planned({{"pro", terms(2000)}}, many_on("pro", kCount - 100));
  shop.slow_disk(base::milliseconds(1));
  shop.node().admin(PutLimits{.limits = {second}}, 1'000'000, shop.now());
  std::size_t on_pro = 0;
  for (int ms = 0; ms < 60; ++ms) {
    shop.run(1);
    const std::size_t before = std::exchange(on_pro, 0);
    bool all_have_plans = true;
    shop.store().key_limits().walk({}, [&](const KeyRecord& key) {
      const std::string& plan = key.declared->plan;
      on_pro += plan == "pro" ? 1 : 0;
      all_have_plans = shop.store().limit("api")->spec.plans.find(plan) != nullptr;
      return all_have_plans;
    });
    REQUIRE(all_have_plans);
    REQUIRE(on_pro - before <= kKeysPerStep);
  }
  CHECK(shop.keys() == second.keys);
  CHECK(shop.store().limit("api")->spec.plans == second.plans);
  CHECK(shop.left("k100007") == 1300);

  REQUIRE(shop.put(planned({})) == "");
  CHECK(shop.keys().empty());
}

TEST_CASE("more overrides than fit into a page are all listed") {
  Shop shop;
  shop.declare({planned({{"gold", terms(1000)}}, {on("acme", "gold")})});
  Configure command;
  for (const bucket::NamedKeyTerms& one : many_on("gold", KeySurvey::page_size(1) + 5)) {
    const Override wanted{.limit = "api", .rule = {.terms = one.terms}, .key = one.key};
    command.keys.push_back(KeyCommands({}, 1).set(wanted).command.keys.front());
  }
  shop.log(command);
  CHECK(shop.overrides().size() == command.keys.size());
  CHECK(shop.keys().size() == 1);
  CHECK(shop.put(planned({})).find("(and 4100 more name such a plan)") != std::string::npos);
}

TEST_CASE("a survey for declared keys passes no customer, and the plan of one is found alone") {
  Shop shop;
  shop.declare({planned({{"gold", terms(1000)}}, {on("acme", "gold")})});
  Configure command;
  for (const bucket::NamedKeyTerms& one : many_on("gold", 50)) {
    const Override wanted{.limit = "api", .rule = {.terms = one.terms}, .key = one.key};
    command.keys.push_back(KeyCommands({}, 1).set(wanted).command.keys.front());
  }
  const Override own{.limit = "api", .rule = {.terms = terms(5)}, .key = "own"};
  command.keys.push_back(KeyCommands({}, 1).set(own).command.keys.front());
  shop.log(command);
  SurveyReply reply;
  add_wanted_keys(shop.store(), {}, {.keys_per_shard = 3, .filter = KeyFilter::kDeclared}, reply);
  CHECK(reply.keys.size() == 2);
  CHECK_FALSE(reply.has_more_keys());
  const auto one = std::get<PlanList>(shop.admin(ListPlans{.limit = "api", .key = "acme"}));
  REQUIRE(one.entries.size() == 1);
  CHECK(one.entries.front().plan == "gold");
  CHECK(std::get<PlanList>(shop.admin(ListPlans{.limit = "api", .key = "new"})).entries.empty());
}

TEST_CASE("a listing for copies has customers only while a limit lacks the plan of one") {
  Shop shop(4);
  RenewReply new_seed;
  new_seed.seed = {.generation = 1, .one_owner = true};
  shop.node().received(NodeId(7), new_seed, shop.now());
  bucket::LimitSpec other = planned({{"gold", terms(1000)}});
  other.name = "other";
  shop.declare({planned({{"gold", terms(1000)}, {"silver", terms(300)}}), other});
  const auto set = [&](const char* limit, const char* key, const char* plan, KeyLayer layer) {
    const std::int64_t at_ms = layer == KeyLayer::kNext ? 1'774'000'000'000 : 0;
    const OverrideRule rule{
        .terms = bucket::KeyTerms{.plan = plan}, .expires_ms = at_ms, .layer = layer};
    REQUIRE(shop.refusal_of(PutOverride{.override_ = {.limit = limit, .rule = rule, .key = key}}) ==
            "");
  };
  const auto listed = [&] {
    return !std::get<PlanList>(shop.admin(ListPlans{.filter = KeyFilter::kUneven})).entries.empty();
  };
  set("api", "bob", "silver", KeyLayer::kPlan);
  CHECK_FALSE(listed());
  for (const char* key : {"acme", "globex", "initech", "umbrella"}) {
    set("api", key, "gold", KeyLayer::kPlan);
    CHECK(listed());
    set("other", key, "gold", KeyLayer::kPlan);
    CHECK_FALSE(listed());
  }
  set("api", "bob", "gold", KeyLayer::kNext);
  CHECK(listed());
  set("other", "bob", "gold", KeyLayer::kNext);
  CHECK_FALSE(listed());
  REQUIRE(shop.clear("acme") == "");
  CHECK(listed());
}

TEST_CASE("a listing of odd numbers passes no word and no plain number") {
  Shop shop;
  shop.declare({planned({{"gold", terms(1000)}})});
  const std::set<std::string> odd{"00042", "1,042", "5%", "1E5", "1234567890123456"};
  for (const auto& keys : {odd, std::set<std::string>{"0", "1042", "acme-7", "e"}}) {
    for (const std::string& key : keys) {
      REQUIRE(shop.set(key, {.plan = "gold"}) == "");
    }
  }
  const AdminReply reply = shop.admin(ListPlans{.limit = "api", .filter = KeyFilter::kOddNumbers});
  std::set<std::string> listed;
  for (const PlanEntry& one : std::get<PlanList>(reply).entries) {
    listed.insert(one.key);
  }
  CHECK(listed == odd);
}

TEST_CASE("keys with a plan take no place of those with terms of their own") {
  TokenStore store(ShardId(0), 1);
  Configure command{.limits = {planned({{"gold", terms(1000)}})}};
  for (std::uint64_t i = 1; i <= bucket::kKeyTermsMax + 2; ++i) {
    command.keys.push_back(
        {.id = {.limit = "api", .key = {i, i}},
         .key = std::to_string(i),
         .rule = {.terms = i <= 2 ? bucket::KeyTerms{.plan = "gold"} : terms(5)}});
  }
  CHECK(store.apply(1, command).applied == Applied::kDone);
  const auto change = [](const KeyHash& key, const bucket::KeyTerms& to) {
    return Configure{
        .keys = {{.id = {.limit = "api", .key = key}, .key = "x", .rule = {.terms = to}}}};
  };
  CHECK(store.apply(2, change({1, 1}, terms(5))).applied == Applied::kRefused);
  CHECK(store.apply(3, change({1, 2}, {.plan = "gold"})).applied == Applied::kDone);
  CHECK(store.apply(4, change({3, 3}, {.plan = "gold"})).applied == Applied::kDone);
  CHECK(store.apply(5, change({1, 1}, terms(5))).applied == Applied::kDone);
}

TEST_CASE("a walk through the records takes keys with a plan a few at a time") {
  TokenStore store(ShardId(0), 1);
  Configure command{.limits = {planned({{"gold", terms(1000)}})}};
  for (std::uint64_t i = 1; i <= 100; ++i) {
    command.keys.push_back(
        {.id = {.limit = "api", .key = {i, i}},
         .key = std::to_string(i),
         .rule = {.terms = i == 50 ? terms(5) : bucket::KeyTerms{.plan = "gold"}}});
  }
  store.apply(1, command);
  std::vector<StateRecord> seen;
  RecordPosition from;
  for (bool more = true; more;) {
    const std::size_t before = seen.size();
    more = store.visit_records(from, 7, [&](const StateRecord& one) { seen.push_back(one); });
    CHECK(seen.size() - before <= 10);
  }
  CHECK(seen == store.records());
  TokenStore again(ShardId(0), 1);
  REQUIRE(again.restore(seen));
  CHECK(again.key_limits().size() == 100);
  CHECK(again.policy_of("api", {7, 7})->spec.burst == Tokens::whole(1000));
}

TEST_CASE("a key keeps what it has spent while its plan is blocked or exempt") {
  const Duration quick = base::seconds(10);
  for (const char* plan : {"off", "staff"}) {
    for (const bucket::KeyTerms& gold : {terms(1000), terms(1000, quick)}) {
      CAPTURE(std::string(plan));
      const auto with = [&](const bucket::KeyTerms& off) {
        return planned({{"gold", gold}, {"off", off}, {"staff", {.exempt = true}}},
                       {on("acme", "gold"), on("globex", "gold")});
      };
      Shop shop;
      shop.declare({with(terms(0))});
      REQUIRE((shop.spend("acme", 900) && shop.spend("globex", 900)));
      REQUIRE(shop.set("acme", {.plan = plan}) == "");
      REQUIRE(shop.set("globex", {.plan = "off"}) == "");
      CHECK(shop.spend("acme", 1) == (plan == std::string("staff")));
      REQUIRE(shop.clear("acme") == "");
      CHECK((shop.left("acme") >= 100 && shop.left("acme") < 200));
      REQUIRE(shop.put(with(terms(2000))) == "");
      CHECK_FALSE(shop.spend("globex", 1300));
      CHECK(shop.spend("globex", 1100));
    }
  }
}

TEST_CASE("all limits together have a bounded number of patterns") {
  std::vector<bucket::Pattern> ranges;
  ranges.reserve(bucket::kPatternsMax);
  for (std::uint64_t i = 0; i < bucket::kPatternsMax; ++i) {
    ranges.push_back({.range = {.high = i << 32U, .length = 32}});
  }
  bucket::LimitSpec limit = planned({});
  limit.match = bucket::Patterns(std::move(ranges), {terms(0)});
  PutLimits request;
  for (std::size_t i = 0; i <= LimitPlan::kAllPatternsMax / bucket::kPatternsMax; ++i) {
    limit.name = "api" + std::to_string(i);
    request.limits.push_back(limit);
  }
  CHECK(Shop().refusal_of(request).starts_with("all limits together would have more than 100000"));
}

}  // namespace brigade::node::plans_test
