// Bans at a whole node, for every kind of limit (protocol 12).
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::bans_test {
namespace {

constexpr std::int64_t kNoon = 1'773'144'000'000;
constexpr bucket::BanSpec kBan{.after = 3, .within = base::seconds(5), .lasts = base::seconds(60)};

bucket::LimitSpec banning(const char* name, std::int64_t burst = 2) {
  bucket::LimitSpec spec = keyed_limit(name, burst);
  spec.ban = kBan;
  return spec;
}

bucket::LimitSpec only_slots(const char* name) {
  bucket::LimitSpec spec = banning(name, 0);
  spec.rate = {};
  spec.in_flight = 2;
  return spec;
}

AcquireRequest peeking(AcquireRequest request) {
  request.peek = true;
  return request;
}

class Gate : public Alone {
 public:
  explicit Gate(std::vector<bucket::LimitSpec> limits, std::uint32_t shards = 1)
      : Alone(Bug::kNone, shards), clock_{.read_ms = kNoon, .read_at = now().slow} {
    node().wall_clock(kNoon, now());
    declare(std::move(limits));
    pass(base::seconds(3));  // new buckets fill
  }

  Reason why(const char* limit, const char* key = "bot", std::int64_t cost = 1) {
    return acquire(of_key(limit, key, cost)).why();
  }
  void ban(const char* limit, const char* key = "bot") {
    for (int i = 0; i < 10 && why(limit, key) != Reason::kBanned; ++i) {
    }
    run(5);
    REQUIRE(why(limit, key) == Reason::kBanned);
  }
  BanList list(BansQuery query = {.most = BansQuery::kMost}) {
    query.wall_ms = clock_.ms_at(now());
    return std::get<BanList>(admin(ListBans{.query = std::move(query)}));
  }
  Decision throttle(ThrottleRequest request) {
    request.key = "bot";
    request.max_burst = 1;
    const Ticket ticket = ++throttles_;
    return decided(node().throttle(request, ticket, now()), ticket);
  }
  bool reset(const char* limit) {
    return std::holds_alternative<Done>(admin(ResetBucket{.limit = limit, .key = "bot"}));
  }
  bool unban(const char* limit) {
    return std::holds_alternative<Done>(
        admin(ResetBucket{.limit = limit, .key = "bot", .only_ban = true}));
  }
  [[nodiscard]] const BanTable& table() {
    return node().replicas().begin()->second->store().bans();
  }

 private:
  WallClock clock_;
  Ticket throttles_ = 1'000'000;
};

std::vector<bucket::LimitSpec> every_kind() {
  bucket::LimitSpec slow = banning("slow");
  slow.set_rate({.amount = Tokens::whole(1), .period = base::seconds(20)});
  bucket::LimitSpec strict = banning("strict");
  strict.mode = bucket::Mode::kStrict;
  bucket::LimitSpec both = banning("both");
  both.in_flight = 10;
  return {banning("memory"), slow, strict, both, only_slots("slots")};
}

TEST_CASE("bans: the third refusal bans the key for its time, and no longer") {
  Gate gate(every_kind());
  for (const bucket::LimitSpec& spec : every_kind()) {
    const char* const limit = spec.name.c_str();
    CAPTURE(spec.name);
    REQUIRE(gate.why(limit) == Reason::kNone);
    REQUIRE(gate.why(limit) == Reason::kNone);
    const Reason plain = spec.has_only_slots() ? Reason::kNoSlot : Reason::kEmpty;
    for (int i = 0; i < 5; ++i) {
      CHECK(gate.acquire(peeking(of_key(limit, "bot", 1))).why() == plain);
    }
    CHECK(gate.why(limit) == plain);
    CHECK(gate.why(limit) == plain);
    const Decision third = gate.acquire(of_key(limit, "bot", 1));
    CHECK(third.why() == Reason::kBanned);
    CHECK(third.retry_after == kBan.lasts);
    CHECK(gate.why(limit, "other") == Reason::kNone);

    gate.pass(base::seconds(58));
    for (int i = 0; i < 5; ++i) {
      const Decision during = gate.acquire(of_key(limit, "bot", 1));
      CHECK(during.why() == Reason::kBanned);
      CHECK(during.remaining == Tokens{});
      CHECK(during.retry_after <= base::seconds(2));
    }
    CHECK(gate.acquire(peeking(of_key(limit, "bot", 0))).why() == Reason::kBanned);
    REQUIRE(gate.list().bans.size() == 1);
    CHECK(gate.list().bans[0].key == "bot");
    gate.pass(base::seconds(2));
    CHECK(gate.why(limit) == Reason::kNone);  // and the ban took no token
    CHECK(gate.why(limit) == Reason::kNone);
    gate.pass(base::seconds(2));
    CHECK(gate.table().all().empty());
  }
}

TEST_CASE("bans: a reset lifts the ban and forgets the count, for every kind of limit") {
  Gate gate(every_kind());
  for (const bucket::LimitSpec& spec : every_kind()) {
    const char* const limit = spec.name.c_str();
    CAPTURE(spec.name);
    gate.ban(limit);
    CHECK(gate.reset(limit));
    CHECK(gate.why(limit) == (spec.has_only_slots() ? Reason::kNoSlot : Reason::kNone));
  }
  CHECK(gate.list().bans.empty());
  CHECK(gate.why("memory", "bot", 2) == Reason::kEmpty);
  CHECK(gate.why("memory", "bot", 2) == Reason::kEmpty);
  CHECK(gate.reset("memory"));
  CHECK(gate.why("memory", "bot", 2) == Reason::kNone);
  CHECK(gate.why("memory", "bot", 2) == Reason::kEmpty);
}

TEST_CASE("bans: a reset says so if the key has no bucket, and fails if the key is blocked") {
  Gate gate({banning("api"), only_slots("slots")});
  const auto reset = [&](const char* limit) {
    return gate.admin(ResetBucket{.limit = limit, .key = "bot"});
  };
  gate.ban("slots");
  CHECK(std::get<Done>(reset("slots")).only_ban);
  gate.ban("api");
  CHECK_FALSE(std::get<Done>(reset("api")).only_ban);
  gate.ban("api");
  const bucket::KeyTerms blocked{.rate = {.amount = {}, .period = base::seconds(1)}, .burst = {}};
  gate.admin(PutOverride{.override_ = {.limit = "api", .rule = {.terms = blocked}, .key = "bot"}});
  CHECK(std::get<Refusal>(reset("api")).message.starts_with("it is blocked"));
  CHECK(gate.list().bans.size() == 1);
}

TEST_CASE("bans: unban lifts the ban and grants nothing, for every kind of limit") {
  Gate gate(every_kind(), 2);
  for (const bucket::LimitSpec& spec : every_kind()) {
    const char* const limit = spec.name.c_str();
    CAPTURE(spec.name);
    gate.ban(limit);
    CHECK(gate.unban(limit));
    CHECK(gate.why(limit) == (spec.has_only_slots() ? Reason::kNoSlot : Reason::kEmpty));
    CHECK_FALSE(gate.unban(limit));
  }
  CHECK(gate.list().bans.empty());
  CHECK_FALSE(gate.unban("undeclared"));
}

TEST_CASE("bans: one that is not logged yet does not come back behind its reset or unban") {
  bool only_ban = false;
  SUBCASE("reset") {}
  SUBCASE("unban") {
    only_ban = true;
  }
  bucket::LimitSpec spec = banning("api");
  spec.ban.after = 1;
  Gate gate({spec});
  gate.slow_disk(base::milliseconds(100));
  REQUIRE(gate.why("api", "first", 50) == Reason::kTooCostly);
  gate.run(20);
  // The second ban waits for the entry of the first, which is applied while the reset is under way.
  REQUIRE(gate.why("api", "bot", 50) == Reason::kTooCostly);
  gate.run(5);
  REQUIRE(gate.why("api") == Reason::kBanned);
  REQUIRE(gate.table().all().empty());
  REQUIRE((only_ban ? gate.unban("api") : gate.reset("api")));
  gate.run(500);
  CHECK(gate.why("api") == Reason::kNone);
  REQUIRE(gate.list().bans.size() == 1);
  CHECK(gate.list().bans[0].key == "first");
}

TEST_CASE("bans: they end with `ban` or their limit, and outlast other changes") {
  Gate gate({banning("a"), banning("b"), banning("c")}, 2);
  for (const char* limit : {"a", "b", "c"}) {
    gate.ban(limit);
  }
  gate.declare({keyed_limit("a", 2), banning("b", 5)});
  REQUIRE(std::holds_alternative<Done>(gate.admin(DeleteLimit{.name = "c"})));
  gate.declare({banning("a"), banning("c")});
  gate.pass(base::seconds(3));
  CHECK(gate.why("a") == Reason::kNone);
  CHECK(gate.why("b") == Reason::kBanned);
  CHECK(gate.why("c") == Reason::kNone);
}

TEST_CASE("bans: counts of refusals end with `ban` or their limit") {
  Gate gate({banning("a"), banning("b"), banning("c")}, 2);
  const auto refuse = [&](const char* limit) { return gate.why(limit, "bot", 50); };
  for (const char* limit : {"a", "a", "b", "b", "c", "c"}) {
    refuse(limit);
  }
  gate.declare({keyed_limit("a", 2), banning("b", 5)});
  REQUIRE(std::holds_alternative<Done>(gate.admin(DeleteLimit{.name = "c"})));
  gate.declare({banning("a"), banning("c")});
  CHECK(std::get<RefusedReport>(gate.admin(ListRefused{.limit = "c"})).keys.empty());
  for (const char* limit : {"a", "b", "c"}) {
    refuse(limit);
  }
  gate.run(5);
  REQUIRE(gate.list().bans.size() == 1);
  CHECK(gate.list().bans[0].id.limit == "b");
}

TEST_CASE("bans: the retry time is the bucket's if that is longer") {
  bucket::LimitSpec daily = banning("daily");
  daily.window = bucket::Window::kDay;
  daily.set_quota(Tokens::whole(2));
  Gate gate({daily});
  gate.ban("daily");
  CHECK(gate.acquire(of_key("daily", "bot", 1)).retry_after > std::chrono::hours(11));
  const Decision free = gate.acquire(of_key("daily", "bot", 0));
  CHECK(free.retry_after <= kBan.lasts);
  CHECK(free.window_left > std::chrono::hours(11));
}

TEST_CASE("bans: a request that waits counts only if it is refused in the end") {
  bucket::LimitSpec spec = banning("api", 1);
  spec.queue.max_wait = base::seconds(2);
  Gate gate({spec});
  AcquireRequest request = of_key("api", "bot", 1);
  request.wait = base::seconds(2);
  for (int i = 0; i < 5; ++i) {
    CHECK(gate.acquire(request).admitted());
  }
  request.wait = base::milliseconds(100);
  CHECK(gate.acquire(request).why() == Reason::kEmpty);
  CHECK(gate.acquire(request).why() == Reason::kEmpty);
  CHECK(gate.acquire(request).why() == Reason::kBanned);
}

TEST_CASE("bans: each limit of a request counts its own refusals, once") {
  Gate gate({banning("a"), banning("b"), banning("roomy", 9)});
  const std::vector requests{of_key("a", "bot", 2), of_key("b", "bot", 2),
                             of_key("roomy", "bot", 1)};
  REQUIRE(gate.acquire_all(requests).admitted());
  CHECK(gate.acquire_all(requests).why() == Reason::kEmpty);
  CHECK(gate.acquire_all(requests).why() == Reason::kEmpty);
  CHECK(gate.acquire_all(requests).why() == Reason::kBanned);
  gate.pass(base::seconds(3));
  CHECK(gate.why("a") == Reason::kBanned);
  CHECK(gate.why("b") == Reason::kBanned);
  CHECK(gate.why("roomy") == Reason::kNone);
}

TEST_CASE("bans: a charge neither counts nor is turned away") {
  bucket::LimitSpec spec = banning("api", 5);
  spec.charges = true;
  Gate gate({spec});
  AcquireRequest charge = of_key("api", "bot", 2);
  charge.charge = true;
  for (int i = 0; i < 6; ++i) {
    CHECK(gate.acquire(charge).why() != Reason::kBanned);
  }
  gate.ban("api");
  gate.pass(base::seconds(20));
  CHECK(gate.acquire(charge).remaining.floor() == 3);
  CHECK(gate.why("api") == Reason::kBanned);
}

TEST_CASE("bans: a shadow limit admits whom it would ban, and a strict one repeats an admission") {
  bucket::LimitSpec shadow = banning("shadow");
  shadow.shadow = true;
  Gate gate({shadow, every_kind()[2]});
  gate.ban("shadow");
  CHECK(gate.acquire(of_key("shadow", "bot", 1)).admitted());
  AcquireRequest once = of_key("strict", "bot", 1);
  once.id = "order-1";
  REQUIRE(gate.acquire(once).admitted());
  gate.ban("strict");
  CHECK(gate.acquire(once).admitted());
  once.id = "order-2";
  CHECK(gate.acquire(once).why() == Reason::kBanned);
}

TEST_CASE("bans: a retry is admitted if its id is still on its way to the log when a ban begins") {
  bucket::LimitSpec spec = every_kind()[2];
  spec.ban.after = 1;
  Gate gate({spec});
  gate.slow_disk(base::milliseconds(40));
  const auto begin = [&](const AcquireRequest& request, Ticket ticket) {
    REQUIRE_FALSE(gate.node().acquire(request, ticket, gate.now()));
    gate.run(5);
  };
  AcquireRequest once = of_key("strict", "bot", 1);
  once.id = "order-1";
  // Behind this one, the refusal goes through the log.
  REQUIRE_FALSE(gate.node().acquire(of_key("strict", "bot", 0), 1000, gate.now()));
  begin(of_key("strict", "bot", 3), 1001);  // its refusal begins the ban
  begin(once, 1002);
  REQUIRE(gate.decided(std::nullopt, 1001).ban_left > Duration::zero());
  begin(once, 1003);
  CHECK(gate.decided(std::nullopt, 1002).admitted());
  CHECK(gate.decided(std::nullopt, 1003).admitted());
}

TEST_CASE("bans: a strict limit admits no banned key while its block is being lifted") {
  bucket::LimitSpec spec = every_kind()[2];
  const bucket::LimitSpec unblocked = spec;
  Gate gate({spec});
  gate.ban("strict");
  spec.keys = {{.key = "bot", .terms = {.rate = {.amount = {}, .period = base::seconds(1)}}}};
  gate.declare({spec});
  gate.pass(base::seconds(3));
  const Decision blocked = gate.acquire(of_key("strict", "bot", 1));
  CHECK(blocked.why() == Reason::kBlocked);
  CHECK(blocked.ban_left == Duration::zero());
  gate.slow_disk(base::milliseconds(40));
  gate.node().admin(PutLimits{.limits = {unblocked}}, 1000, gate.now());
  for (Ticket ticket = 1001; ticket < 1040; ++ticket) {
    REQUIRE_FALSE(gate.node().acquire(of_key("strict", "bot", 1), ticket, gate.now()));
    gate.run(5);
  }
  for (Ticket ticket = 1001; ticket < 1040; ++ticket) {
    CHECK_FALSE(gate.decided(std::nullopt, ticket).admitted());
  }
  CHECK(gate.why("strict") == Reason::kBanned);
}

TEST_CASE("bans: a blocked key is not banned, an exempt one is free, and too high a cost counts") {
  bucket::LimitSpec spec = banning("api");
  spec.keys = {{.key = "blocked", .terms = {.rate = {.amount = {}, .period = base::seconds(1)}}}};
  Gate gate({spec});
  for (int i = 0; i < 3; ++i) {
    CHECK(gate.why("api", "blocked") == Reason::kBlocked);
    CHECK(gate.why("api", "bot", 50) == Reason::kTooCostly);
  }
  CHECK(gate.why("api") == Reason::kBanned);
  gate.run(5);
  CHECK(gate.list().bans.size() == 1);
  spec.match = bucket::Patterns({{.prefix = "b"}}, {{.exempt = true}});
  gate.declare({spec});
  CHECK(gate.why("api") == Reason::kNone);
}

TEST_CASE("bans: CL.THROTTLE bans with BAN and BLOCK, for all its callers, until a reset") {
  Gate gate({});
  const char* const name = "cl.throttle/1/1/1";
  CHECK(gate.throttle({.quantity = 0, .block = base::seconds(30)}).retry_after ==
        base::seconds(30));
  CHECK(gate.throttle({}).why() == Reason::kBanned);
  gate.run(5);
  REQUIRE(gate.list({.most = 5, .limit = "cl.throttle"}).bans.size() == 1);
  CHECK(gate.list().bans[0].id.limit == name);
  CHECK(gate.reset(name));
  CHECK_FALSE(gate.reset(name));
  CHECK(gate.throttle({.quantity = 2}).admitted());
  for (int i = 0; i < 5; ++i) {
    CHECK(gate.throttle({}).why() == Reason::kEmpty);
  }
  CHECK(gate.throttle({.ban = kBan}).why() == Reason::kEmpty);
  CHECK(gate.throttle({.ban = kBan}).why() == Reason::kEmpty);
  CHECK(gate.throttle({.ban = kBan}).why() == Reason::kBanned);
  gate.pass(base::seconds(5));
  CHECK(gate.throttle({}).why() == Reason::kBanned);
}

TEST_CASE(
    "bans: a full table keeps its bans, leaves room for other limits, and is listed in pages") {
  bucket::LimitSpec spec = banning("api");
  spec.ban.after = 1;
  Gate gate({spec, banning("other")});
  gate.ban("api");
  for (std::size_t i = 0; i < BanTable::kMostOfLimit + 9; ++i) {
    const std::string key = "flood" + std::to_string(i);
    (void)gate.node().acquire(of_key("api", key.c_str(), 50), 5'000'000 + i, gate.now());
    gate.run(i % 256 == 0 ? 2 : 0);
  }
  gate.run(20);
  CHECK(gate.node().ban_totals().skipped == 10);
  CHECK(gate.why("api") == Reason::kBanned);
  gate.ban("other");
  BansQuery query{.most = BansQuery::kMost, .limit = "api"};
  std::size_t listed = 0;
  for (bool more = true; more;) {
    const BanList page = gate.list(query);
    listed += page.bans.size();
    more = page.next.has_value();
    query.after = page.next.value_or(KeyHash{});
  }
  CHECK(listed == BanTable::kMostOfLimit);
  CHECK(gate.list({.most = 5, .key = "bot"}).bans.size() == 2);
}

TEST_CASE("bans: a repeated ban grows up to its maximum, until a pause or an unban") {
  for (bucket::LimitSpec spec : every_kind()) {
    CAPTURE(spec.name);
    spec.ban = {.after = 1,
                .within = base::seconds(1),
                .lasts = base::seconds(2),
                .grow = 3,
                .longest = base::seconds(10)};
    Gate gate({spec});
    const char* const limit = spec.name.c_str();
    const auto next_ms = [&] {
      gate.ban(limit);
      const BanRecord ban = gate.list().bans.at(0);
      gate.pass(base::milliseconds(ban.ends_ms - ban.began_ms + 1500));
      CHECK(gate.table().counts().empty());
      CHECK(gate.list().bans.empty());
      return ban.ends_ms - ban.began_ms;
    };
    for (const int expected_ms : {2000, 6000, 10'000, 10'000}) {
      CHECK(next_ms() == expected_ms);
    }
    gate.pass(base::seconds(10));
    CHECK(gate.table().all().empty());
    CHECK(next_ms() == 2000);
    CHECK(gate.unban(limit));
    CHECK(next_ms() == 2000);
  }
}

TEST_CASE("bans: those that are over take no room, are bounded, and go with their limit") {
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 0;
  store.apply(++index, Configure{.limits = {banning("api")}});
  const auto id_of = [](std::int64_t key) {
    return LedgerId{.limit = "api", .key = KeySpace("api").hash(std::to_string(key))};
  };
  constexpr std::int64_t kKeys = BanTable::kMost + 10;
  for (std::int64_t ms = 1; ms <= kKeys; ++ms) {
    const BanRecord ban{
        .id = id_of(ms), .key = {}, .began_ms = ms, .ends_ms = ms + 1, .kept_ms = ms + 1'000'000};
    store.apply(++index, ChangeBans{.ended_by_ms = ms, .begun = {ban}});
  }
  REQUIRE(store.restore(store.records()));
  CHECK(store.bans().find(id_of(kKeys).key) != nullptr);
  CHECK(store.bans().all().size() == BanTable::kMost + 1);
  CHECK(store.bans().latest(id_of(9).key) == nullptr);
  CHECK(store.bans().latest(id_of(10).key) != nullptr);
  store.apply(++index, ChangeBans{.ended_by_ms = kKeys + 1});
  store.apply(++index, Configure{.limits = {keyed_limit("api", 2)}});
  CHECK(store.bans().all().empty());
}

TEST_CASE("bans: a store keeps them in its records, and a late copy of a reset lifts none") {
  TokenStore store(ShardId(0), 1);
  const LedgerId id{.limit = "api", .key = KeySpace("api").hash("bot")};
  const ChangeBans ban{.begun = {{.id = id, .key = "bot", .began_ms = 1, .ends_ms = 9}}};
  const Configure reset{
      .keys = {{.act = KeyChange::Act::kReset, .id = id, .key = "bot", .request = {1, 2}}}};
  store.apply(1, ban);
  CHECK(store.bans().all().empty());  // no such limit
  store.apply(2, Configure{.limits = {banning("api")}});
  store.apply(3, reset);
  store.apply(4, ban);
  store.apply(5, reset);
  TokenStore copy(ShardId(0), 1);
  REQUIRE(copy.restore(store.records()));
  copy.apply(6, ChangeBans{.ended_by_ms = 8});
  REQUIRE(copy.bans().find(id.key) != nullptr);
  CHECK(*copy.bans().find(id.key) == ban.begun[0]);
  copy.apply(7, ChangeBans{.ended_by_ms = 9});
  CHECK(copy.bans().counts().empty());
}

}  // namespace
}  // namespace brigade::node::bans_test
