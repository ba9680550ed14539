// Reasons of refusals, explanations and largest users, on a whole node.
#include <doctest/doctest.h>

#include "bucket/limit_kind.h"
#include "tests/node/alone.h"

namespace brigade::node::explain_test {

using Source = ExplainedTerms::Source;

constexpr std::int64_t kWallMs = 1'700'000'000'000;

bucket::KeyTerms per_second(std::int64_t rate, std::int64_t burst) {
  return {.rate = {.amount = Tokens::whole(rate), .period = base::seconds(1)},
          .burst = Tokens::whole(burst)};
}

// In memory, slow and strict.
std::vector<bucket::LimitSpec> keyed_kinds() {
  std::vector<bucket::LimitSpec> all{keyed_limit("quick", 10), keyed_limit("slow", 50),
                                     strict_limit("strict", 50)};
  for (bucket::LimitSpec& spec : all) {
    spec.per_key = true;
    spec.keys = {{.key = "evil", .terms = per_second(0, 0)}};
  }
  return all;
}

Explanation explain(Alone& alone, const std::string& limit, const std::string& key = "") {
  return std::get<Explanation>(
      alone.admin(Explain{.limit = limit, .key = key, .wall_ms = kWallMs}));
}

UsageView usage(Alone& alone, ListUsage request) {
  request.wall_ms = kWallMs;
  return std::get<UsageView>(alone.admin(std::move(request)));
}

TEST_CASE("every keyed kind tells blocked, too costly and empty apart, and explains them") {
  Alone alone;
  alone.declare(keyed_kinds());
  for (const bucket::LimitSpec& spec : keyed_kinds()) {
    CAPTURE(spec.name);
    const char* const name = spec.name.c_str();
    const std::int64_t burst = spec.burst.floor();
    CHECK(alone.acquire(of_key(name, "evil", burst + 1)).why() == Reason::kBlocked);
    CHECK(alone.acquire(of_key(name, "ann", burst + 1)).why() == Reason::kTooCostly);
    CHECK(alone.acquire(of_key(name, "bob", burst)).why() == Reason::kNone);
    CHECK(alone.acquire(of_key(name, "bob", 4)).why() == Reason::kEmpty);

    const Explanation evil = explain(alone, name, "evil");
    CHECK(evil.refusing == Reason::kBlocked);
    CHECK(evil.terms->source == Source::kKeys);
    CHECK_FALSE(evil.level);

    const Explanation ann = explain(alone, name, "ann");
    CHECK(ann.refusing == Reason::kNone);
    CHECK(ann.last_refusal.reason == Reason::kTooCostly);
    CHECK(ann.last_refusal.cost == Tokens::whole(burst + 1));
    CHECK(ann.level->full_in == Duration::zero());
    CHECK(explain(alone, name, "ann").level->remaining == spec.burst);  // nothing was taken

    const Explanation bob = explain(alone, name, "bob");
    CHECK(bob.refusing == Reason::kEmpty);
    CHECK(bob.terms->source == Source::kLimit);
    CHECK(bob.leader == "n1");
    CHECK(bob.refused_by == "n1");
    CHECK(*bob.level->next_in <= base::seconds(1));
    CHECK(*bob.level->full_in > base::seconds(burst - 1));
    // The peek of the explanation above was refused, and is not the last refusal.
    CHECK(explain(alone, name, "bob").last_refusal.cost == Tokens::whole(4));
    CHECK(explain(alone, name).last_refusal.cost == Tokens::whole(4));
    CHECK(explain(alone, name, "new").last_refusal.reason == Reason::kNone);
  }
}

TEST_CASE("terms come from an override, then keys, then a pattern, then the limit") {
  bucket::LimitSpec spec = keyed_limit("api", 10);
  spec.plans = bucket::Plans({{.name = "gold", .terms = per_second(5, 40)}});
  spec.keys = {{.key = "trial-vip", .terms = {.plan = "gold"}}};
  spec.match = bucket::Patterns({{.prefix = "trial-", .group = 0}, {.prefix = "ops-", .group = 1}},
                                {per_second(1, 2), {.exempt = true}});
  Alone alone;
  alone.declare({spec});
  const Explanation trial = explain(alone, "api", "trial-1");
  CHECK(trial.terms->source == Source::kPattern);
  CHECK(trial.terms->pattern == "prefix trial-");
  CHECK(trial.level->remaining == Tokens::whole(2));
  CHECK(explain(alone, "api", "ops-1").terms->policy.exempt);
  const Explanation vip = explain(alone, "api", "trial-vip");
  CHECK(vip.terms->source == Source::kKeys);
  CHECK(vip.terms->plan == "gold");
  CHECK(vip.terms->policy.burst == Tokens::whole(40));

  alone.admin(PutOverride{{.limit = "api",
                           .node = {},
                           .rule = {.terms = per_second(9, 9), .author = "ann", .reason = "a sale"},
                           .key = "trial-vip"}});
  const ExplainedTerms sale = *explain(alone, "api", "trial-vip").terms;
  CHECK(sale.source == Source::kOverride);
  CHECK(sale.plan.empty());
  CHECK(sale.by_hand.author == "ann");
}

TEST_CASE("a banned key is explained with the end of its ban") {
  bucket::LimitSpec spec = keyed_limit("login", 5);
  spec.ban = {.after = 2, .within = base::seconds(60), .lasts = base::seconds(600)};
  Alone alone;
  alone.node().wall_clock(kWallMs, alone.now());
  alone.declare({spec});
  for (int i = 0; i < 4; ++i) {
    alone.acquire(of_key("login", "bot", 5));
    alone.run(20);
  }
  const Explanation bot = explain(alone, "login", "bot");
  CHECK(bot.refusing == Reason::kBanned);
  CHECK(bot.last_refusal.reason == Reason::kBanned);
  CHECK(bot.ban_left > base::seconds(595));
  CHECK(bot.ban_left < base::seconds(605));
}

TEST_CASE("slots, shadow mode and windows are explained") {
  bucket::LimitSpec slots{.name = "slots", .in_flight = 1};
  bucket::LimitSpec shadow = keyed_limit("shadow", 5);
  shadow.shadow = true;
  bucket::LimitSpec daily{.name = "daily", .per_key = true, .window = bucket::Window::kDay};
  daily.set_quota(Tokens::whole(100));
  Alone alone;
  alone.node().wall_clock(kWallMs, alone.now());
  alone.declare({slots, shadow, daily});

  REQUIRE(alone.acquire(of("slots", 1)).admitted());
  CHECK(alone.acquire(of("slots", 1)).why() == Reason::kNoSlot);
  const Explanation full = explain(alone, "slots");
  CHECK(full.refusing == Reason::kNoSlot);
  CHECK(full.level->free_slots == 0U);
  CHECK_FALSE(full.level->remaining);

  const Decision let_through = alone.acquire(of_key("shadow", "ann", 6));
  CHECK(let_through.admitted());
  CHECK(let_through.why() == Reason::kTooCostly);
  CHECK(explain(alone, "shadow", "ann").last_refusal.shadow);

  REQUIRE(alone.acquire(of_key("daily", "ann", 30)).admitted());
  const Explanation today = explain(alone, "daily", "ann");
  CHECK(today.level->remaining == Tokens::whole(70));
  CHECK((today.as_of_ms + *today.level->window_left / base::milliseconds(1)) % 86'400'000 == 0);
  CHECK(today.level->full_in == today.level->next_in);
}

TEST_CASE("a spread limit says why the node has its share") {
  Alone alone;
  alone.declare({limit("api", 100)});
  const auto cause = [&] {
    alone.run(600);
    return explain(alone, "api").shares.at(0).planned.value().cause;
  };
  CHECK(cause() == ShareCause::kIdle);
  CHECK(explain(alone, "api").level->remaining == Tokens::whole(100));
  for (int i = 0; i < 40; ++i) {
    alone.acquire(of("api", 10));
    alone.run(20);
  }
  const Explanation overloaded = explain(alone, "api");
  CHECK(overloaded.shares.at(0).planned.value().cause == ShareCause::kProportional);
  CHECK(overloaded.last_refusal.reason == Reason::kEmpty);

  const auto set = [&](OverrideRule rule) {
    rule.reason = "a test";
    alone.admin(PutOverride{{.limit = "api", .node = "n1", .rule = std::move(rule)}});
  };
  set({.max = Tokens::whole(40)});
  CHECK(cause() == ShareCause::kOverrideMax);
  set({.pin = Tokens::whole(30)});
  CHECK(cause() == ShareCause::kPinned);
  CHECK(explain(alone, "api").shares.at(0).by_hand->reason == "a test");
  const ShareResize pinned = explain(alone, "api").shares.at(0).resize.value();
  CHECK(pinned.cause == ShareCause::kPinned);
  CHECK(pinned.from == Tokens::whole(40));
  CHECK(pinned.to == Tokens::whole(30));
  alone.node().loaded({.net_in_bps = 800}, alone.now());
  CHECK(explain(alone, "api").shares.at(0).load.value().net_in_bps == 800);
}

TEST_CASE("requests are counted whatever they cost, and peeks are not") {
  bucket::LimitSpec shadow = limit("shadow", 50);
  shadow.shadow = true;
  Alone alone;
  alone.declare({limit("api", 50), strict_limit("exact", 50), shadow});
  for (const char* name : {"api", "exact", "shadow"}) {
    for (const std::int64_t cost : {20, 20, 45}) {
      alone.acquire(of(name, cost));
    }
    alone.remaining(name);
  }
  alone.node().throttle({.key = "ann", .max_burst = 1, .count = 1, .period_s = 60, .quantity = 7},
                        9000, alone.now());
  const auto status = std::get<StatusView>(alone.admin(GetStatus{}));
  const auto counts = [&](std::size_t i) {
    return status.limits.at(i).buckets.at(0).report.requests;
  };
  CHECK((counts(0) == RequestCounts{.admitted = 2, .refused = 1}));
  CHECK((counts(1) == RequestCounts{.admitted = 2, .refused = 1}));
  CHECK((counts(2) == RequestCounts{.admitted = 2, .would_refuse = 1}));
  CHECK((status.throttle->nodes.at(0).second.requests == RequestCounts{.refused = 1}));
}

TEST_CASE("of several limits, the others name the one that refused, and none has a use") {
  Alone alone;
  alone.node().wall_clock(kWallMs, alone.now());
  alone.declare(keyed_kinds());
  CHECK(alone.acquire_all({of_key("quick", "ann", 3), of_key("strict", "ann", 40)}).admitted());
  CHECK(alone.acquire_all({of_key("quick", "ann", 2), of_key("strict", "ann", 30)}).refused());
  CHECK(explain(alone, "quick", "ann").last_refusal.by == "strict");
  CHECK(explain(alone, "quick").last_refusal.reason == Reason::kNone);
  CHECK(explain(alone, "strict", "ann").last_refusal.by.empty());
  CHECK(explain(alone, "strict", "ann").last_refusal.cost == Tokens::whole(30));
  CHECK(usage(alone, {.limit = "quick"}).keys.at(0).used == Tokens::whole(3));
  CHECK(usage(alone, {.limit = "strict"}).keys.at(0).used == Tokens::whole(40));
}

TEST_CASE("mistakes in what is to be explained are refused") {
  Alone alone;
  alone.declare({owned_limit("one", 5)});
  const auto refusal = [&](AdminRequest request) {
    return std::get<Refusal>(alone.admin(std::move(request))).kind;
  };
  CHECK(refusal(Explain{.limit = "nosuch"}) == Refusal::Kind::kNotFound);
  CHECK(refusal(Explain{.limit = "one", .key = "ann"}) == Refusal::Kind::kBadRequest);
  CHECK(refusal(ListUsage{.limit = "one"}) == Refusal::Kind::kBadRequest);
}

TEST_CASE("the largest users of CL.THROTTLE are exact while it is quiet, and then estimated") {
  Alone alone;
  alone.node().wall_clock(kWallMs, alone.now());
  Ticket ticket = 1'000'000;
  const auto throttle = [&](const char* key, std::int64_t quantity) {
    const ThrottleRequest request{
        .key = key, .max_burst = 999'999, .count = 1'000'000, .quantity = quantity};
    ++ticket;
    return alone.decided(alone.node().throttle(request, ticket, alone.now()), ticket);
  };
  REQUIRE(throttle("small", 2).admitted());
  REQUIRE(throttle("large", 9).admitted());
  REQUIRE_FALSE(throttle("small", 2'000'000).admitted());
  CHECK(explain(alone, "cl.throttle", "small").last_refusal.reason == Reason::kTooCostly);

  const UsageView quiet = usage(alone, {.limit = "cl.throttle"});
  REQUIRE(quiet.keys.size() == 2);
  CHECK(quiet.keys[0].key == "large");
  CHECK(quiet.keys[1].used == Tokens::whole(2));
  CHECK(quiet.keys[1].error == Tokens{});
  const auto only_small = [](const std::string& key) { return key == "small"; };
  CHECK(usage(alone, {.limit = "cl.throttle", .top = 1, .matches = only_small}).keys.at(0).key ==
        "small");

  for (int i = 0; i < 10'000; ++i) {
    throttle("large", 1);
  }
  const UsageView busy = usage(alone, {.limit = "cl.throttle", .top = 1});
  const KeyUsage& large = busy.keys.at(0);
  CHECK_FALSE(busy.exact);
  CHECK(large.error > Tokens{});
  CHECK(std::abs(large.used.as_double() - 10'009) <= large.error.as_double());
}

}  // namespace brigade::node::explain_test
