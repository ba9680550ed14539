// Backups of a whole node, restored into another with other shards and another seed (protocol 11).
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"
#include "tests/node/patterns.h"

namespace brigade::node::backup_test {
namespace {

using Pages = std::vector<std::string>;
using Step = RestoreBackup::Step;

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kNoon = 1'773'144'000'000;  // 10 March 2026

// A node whose wall clock runs.
class Site : public Alone {
 public:
  Site(std::uint32_t shards, std::uint64_t seed, std::int64_t wall_ms = kNoon)
      : Alone(Bug::kNone, shards, seed), clock_{.read_ms = wall_ms, .read_at = now().slow} {
    node().wall_clock(wall_ms, now());
  }

  [[nodiscard]] std::int64_t wall_ms() const { return clock_.ms_at(now()); }

  Pages back_up(const std::function<void()>& between_pages = [] {}) {
    Pages pages;
    for (std::string cursor; pages.empty() || !cursor.empty(); between_pages()) {
      const AdminReply reply = admin(ReadBackup{.cursor = cursor, .wall_ms = wall_ms()});
      REQUIRE(std::holds_alternative<EncodedPage>(reply));
      pages.push_back(std::get<EncodedPage>(reply).bytes);
      cursor = wire::StoreCodec().decode_page(pages.back())->next;
    }
    return pages;
  }

  AdminReply step(Step step, std::uint64_t number, const std::string& page, bool replace = false) {
    return admin(RestoreBackup{.step = step,
                               .number = number,
                               .replace = replace,
                               .erase = replace,
                               .page = page,
                               .wall_ms = wall_ms()});
  }
  // Returns the restore's number once all shards are empty.
  std::uint64_t begin(const Pages& pages, bool replace = false) {
    Restored restored = std::get<Restored>(step(Step::kBegin, 0, pages.front(), replace));
    while (!restored.pending.empty()) {
      restored = std::get<Restored>(step(Step::kClear, restored.number, pages.front()));
    }
    return restored.number;
  }
  // Returns what was skipped.
  std::vector<std::string> load(std::uint64_t number, const Pages& pages) {
    std::vector<std::string> skipped;
    for (const std::string& page : pages) {
      const Restored restored = std::get<Restored>(step(Step::kLoad, number, page));
      skipped.insert(skipped.end(), restored.skipped.begin(), restored.skipped.end());
    }
    return skipped;
  }
  std::uint64_t restore(const Pages& pages, bool replace = false) {
    const std::uint64_t number = begin(pages, replace);
    load(number, pages);
    REQUIRE(std::get<Restored>(step(Step::kFinish, number, pages.front())).pending.empty());
    return number;
  }

  void spend(const char* limit, const std::string& key, std::int64_t cost) {
    REQUIRE(acquire(of_key(limit, key.c_str(), cost)).admitted());
  }
  Tokens level(const char* limit, const std::string& key) {
    AcquireRequest look = of_key(limit, key.c_str(), 1);
    look.peek = true;
    return acquire(look).remaining;
  }
  std::int64_t left(const char* limit, const std::string& key = "") {
    return level(limit, key).floor();
  }
  Decision throttle(const ThrottleRequest& request) {
    const Ticket ticket = ++throttles_;
    return decided(node().throttle(request, ticket, now()), ticket);
  }
  // A burst of 0 blocks the key.
  void set_terms(const char* limit, const std::string& key, std::int64_t burst,
                 std::int64_t expires_ms = 0) {
    const bucket::KeyTerms terms{
        .rate = {.amount = Tokens::whole(burst), .period = base::milliseconds(30 * kDayMs)},
        .burst = Tokens::whole(burst)};
    const Override wanted{
        .limit = limit, .rule = {.terms = terms, .expires_ms = expires_ms}, .key = key};
    REQUIRE(std::holds_alternative<Done>(admin(PutOverride{.override_ = wanted})));
  }

 private:
  WallClock clock_;
  Ticket throttles_ = 1'000'000;
};

bucket::LimitSpec per(const char* name, std::int64_t burst, std::int64_t period_ms) {
  bucket::LimitSpec spec = keyed_limit(name, burst);
  spec.set_rate({.amount = spec.burst, .period = base::milliseconds(period_ms)});
  return spec;
}

bucket::LimitSpec quota(const char* name, bucket::Window window) {
  bucket::LimitSpec spec = keyed_limit(name, 1);
  spec.window = window;
  spec.set_quota(Tokens::whole(1000));
  return spec;
}

std::vector<bucket::LimitSpec> every_kind() {
  bucket::LimitSpec strict = per("strict", 1000, kDayMs);
  strict.mode = bucket::Mode::kStrict;
  bucket::LimitSpec single = per("single", 1000, kDayMs);
  single.per_key = false;
  bucket::LimitSpec spread = per("spread", 1000, kDayMs);
  spread.per_key = false;
  spread.spread = bucket::Spread::kYes;
  bucket::LimitSpec debt = quota("debt", bucket::Window::kDay);
  debt.charges = true;
  bucket::LimitSpec month = quota("month", bucket::Window::kMonth);
  month.keys = {{.key = "gold",
                 .terms = {.rate = {.amount = Tokens::whole(5000), .period = base::seconds(86'400)},
                           .burst = Tokens::whole(5000)}}};
  return {
      per("quick", 1000, 10'000), per("slow", 1000, kDayMs), strict, single, spread, debt, month};
}

constexpr ThrottleRequest kSlowThrottle{
    .key = "acme", .max_burst = 99, .count = 100, .period_s = 86'400, .quantity = 30};
constexpr ThrottleRequest kQuickThrottle{
    .key = "acme", .max_burst = 99, .count = 10, .period_s = 1, .quantity = 90};

AcquireRequest order(const char* id) {
  AcquireRequest request = of_key("strict", "acme", 100);
  request.id = id;
  return request;
}

Pages backup_of_every_kind() {
  Site old(4, 1);
  old.declare(every_kind());
  old.set_terms("month", "mallory", 0);
  old.spend("month", "eve", 100);
  old.set_terms("month", "eve", 0, kNoon + 2 * kHourMs);
  old.set_terms("month", "vip", 3000, kNoon + 2 * kHourMs);
  old.spend("month", "vip", 700);
  old.spend("month", "gold", 4000);
  for (const char* limit : {"slow", "month"}) {
    old.spend(limit, "acme", 600);
  }
  REQUIRE(old.acquire(order("first")).admitted());
  REQUIRE(old.acquire(reserving(order("second"))).admitted());
  old.spend("single", "", 600);
  old.spend("spread", "", 600);
  AcquireRequest charge = of_key("debt", "acme", 1500);
  charge.charge = true;
  old.acquire(charge);
  REQUIRE(old.throttle(kSlowThrottle).admitted());
  REQUIRE(old.throttle(kQuickThrottle).admitted());
  old.spend("quick", "acme", 900);
  return old.back_up();
}

// As if a recovery had withheld this much from the keys of all tables.
void lower_default_levels(Pages& pages, std::int64_t spent) {
  for (std::string& encoded : pages) {
    BackupPage page = *wire::StoreCodec().decode_page(encoded);
    for (SavedBuckets& saved : page.buckets) {
      saved.buckets.fresh.spent = Tokens::whole(spent);
    }
    for (SavedCounters& saved : page.counters) {
      saved.table.own.age.lost = static_cast<std::uint16_t>(spent / 5);  // of a quota of 1000
    }
    encoded = wire::StoreCodec().encode_page(page);
  }
}

bool is_refusal(const AdminReply& reply, const char* words) {
  const auto* refusal = std::get_if<Refusal>(&reply);
  return refusal != nullptr && refusal->message.find(words) != std::string::npos;
}

}  // namespace

TEST_CASE("every kind of limit has what it had, in any number of shards") {
  const Pages pages = backup_of_every_kind();
  for (const std::uint32_t shards : {1U, 3U, 8U}) {
    CAPTURE(shards);
    Site next(shards, 2);
    next.restore(pages);
    CHECK(next.node().config().key_seed.value == 1);
    CHECK(next.left("quick", "acme") >= 100);
    CHECK(next.left("quick", "acme") < 200);
    CHECK_FALSE(next.throttle(kQuickThrottle).admitted());
    CHECK(next.throttle(kSlowThrottle).remaining.floor() == 40);
    CHECK(next.left("slow", "acme") == 400);
    CHECK(next.left("slow", "other") == 1000);
    CHECK(next.left("single") == 400);
    CHECK(next.level("month", "acme") == Tokens::whole(400));
    CHECK(next.left("month", "gold") == 1000);
    CHECK(next.left("month", "vip") == 2300);
    CHECK(next.left("debt", "acme") == -500);
    CHECK(next.acquire(of_key("month", "mallory", 1)).verdict == Verdict::kNever);
    CHECK(next.acquire(order("first")).admitted());
    CHECK(next.acquire(order("second")).admitted());
    CHECK(next.left("strict", "acme") == 800);
    next.run(500);
    CHECK_FALSE(next.acquire(of("spread", 402)).admitted());
    CHECK(next.acquire(of("spread", 399)).admitted());
  }
}

TEST_CASE("a restore keeps a key's layers, and what it has spent if the highest has ended") {
  bucket::LimitSpec limit = quota("month", bucket::Window::kMonth);
  const bucket::KeyTerms gold{.rate = limit.declared, .burst = Tokens::whole(5000)};
  limit.plans = bucket::Plans({{"gold", gold}});
  Site old(2, 1);
  old.declare({limit});
  old.set_terms("month", "acme", 2000);
  const OverrideRule trial{.terms = bucket::KeyTerms{.plan = "gold"},
                           .expires_ms = kNoon + kHourMs};
  old.admin(PutOverride{{.limit = "month", .rule = trial, .key = "acme"}});
  old.spend("month", "acme", 700);
  const Pages pages = old.back_up();

  Site soon(3, 2, kNoon + 60'000);
  soon.restore(pages);
  CHECK(soon.left("month", "acme") == 4300);
  soon.node().wall_clock(kNoon + kHourMs, soon.now());
  soon.run(50);
  CHECK(soon.left("month", "acme") == 1300);

  Site later(3, 2, kNoon + 2 * kHourMs);
  later.restore(pages);
  CHECK(later.left("month", "acme") == 1300);
}

TEST_CASE("a restore counts the time since the backup") {
  const Pages pages = backup_of_every_kind();
  SUBCASE("six hours: buckets refill, and overrides and request ids expire") {
    Site next(3, 2, kNoon + 6 * kHourMs);
    next.restore(pages);
    CHECK(next.left("quick", "acme") == 1000);
    CHECK(next.left("slow", "acme") == 649);
    CHECK(next.left("month", "acme") == 400);
    CHECK(next.left("month", "vip") == 300);
    CHECK(next.left("month", "eve") == 900);
    CHECK(next.left("debt", "acme") == -500);
    CHECK(next.acquire(order("first")).remaining.floor() == 900);
  }
  SUBCASE("a day: one window pays a debt") {
    Site next(3, 2, kNoon + kDayMs);
    next.restore(pages);
    CHECK(next.left("debt", "acme") == 500);
    CHECK(next.left("month", "acme") == 400);
  }
  SUBCASE("a month: every quota is whole, once, and a block stays") {
    Site next(3, 2, kNoon + 31 * kDayMs);
    next.restore(pages);
    CHECK(next.left("debt", "acme") == 1000);
    CHECK(next.left("month", "gold") == 5000);
    next.spend("month", "acme", 1000);
    next.run(2000);
    CHECK(next.left("month", "acme") == 0);
    CHECK(next.acquire(of_key("month", "mallory", 1)).verdict == Verdict::kNever);
  }
  SUBCASE("a clock that is behind refills nothing, not even when it reaches the backup's window") {
    Site next(3, 2, kNoon - 31 * kDayMs);
    next.restore(pages);
    CHECK(next.left("slow", "acme") == 400);
    next.node().wall_clock(kNoon, next.now());
    CHECK(next.left("month", "acme") == 400);
  }
}

TEST_CASE("a restore begins the windows that have passed in the limit's own zone") {
  bucket::LimitSpec day = quota("day", bucket::Window::kDay);
  day.window_start = {.zone = "America/Phoenix"};  // its days begin at 07:00 UTC
  Site old(2, 1);
  old.pass(base::seconds(10));
  old.declare({day});
  old.spend("day", "acme", 600);
  const Pages pages = old.back_up();

  Site before_midnight(3, 2, kNoon + 18 * kHourMs);
  before_midnight.restore(pages);
  CHECK(before_midnight.left("day", "acme") == 400);
  before_midnight.node().wall_clock(kNoon + 19 * kHourMs, before_midnight.now());
  CHECK(before_midnight.left("day", "acme") == 1000);

  Site after_midnight(3, 2, kNoon + 19 * kHourMs);
  after_midnight.restore(pages);
  after_midnight.spend("day", "acme", 1000);
  after_midnight.run(2000);
  CHECK(after_midnight.left("day", "acme") == 0);
}

TEST_CASE("a backup has the true levels of slow keys: without credit, with unlogged spends") {
  constexpr int kKeys = 5000;  // several pages
  Site old(1, 1);
  old.declare({quota("month", bucket::Window::kMonth)});
  for (int key = 0; key < kKeys; ++key) {
    old.spend("month", std::to_string(key), 1 + key % 3);
    for (int i = 0; key == kKeys / 2 && i < 100; ++i) {
      old.spend("month", "steady", 6);  // more than the allowance, so it gets chunks
    }
  }
  const Replica& shard = *old.node().replicas().at(ShardId(0));
  REQUIRE(shard.store().buckets().keys() < kKeys);
  const LedgerId steady{.limit = "month", .key = KeySpace("month", {.value = 1}).hash("steady")};
  REQUIRE(shard.store().buckets().level(steady, shard.store().meta().stamp) < Tokens::whole(400));

  Site next(3, 2);
  next.restore(old.back_up());
  CHECK(next.left("month", "steady") == 400);
  int wrong = 0;
  for (int key = 0; key < kKeys; ++key) {
    wrong += next.left("month", std::to_string(key)) == 999 - key % 3 ? 0 : 1;
  }
  CHECK(wrong == 0);
}

TEST_CASE("keys that gain and lose their own terms during a backup keep what they spent") {
  constexpr int kKeys = 300;  // several pages
  Site old(1, 1);
  old.declare({quota("month", bucket::Window::kMonth)});
  for (int key = 0; key < kKeys; ++key) {
    old.set_terms("month", std::to_string(key), 2000);
    old.spend("month", std::to_string(key), 600);
  }
  int pages = 0;
  const Pages backup = old.back_up([&] {
    for (int key = 0; pages == 2 && key < kKeys; ++key) {
      old.admin(DeleteOverride{.limit = "month", .key = std::to_string(key)});
    }
    ++pages;
  });
  Site next(2, 2);
  next.restore(backup);
  std::map<std::int64_t, int> levels;
  for (int key = 0; key < kKeys; ++key) {
    ++levels[next.left("month", std::to_string(key))];
  }
  CHECK(levels[1400] > 0);
  CHECK(levels[400] > 0);
  CHECK(levels[1400] + levels[400] == kKeys);
}

TEST_CASE("what a lowered or deleted limit has spent survives a restore") {
  Site old(2, 1);
  old.declare({per("lowered", 1000, 30 * kDayMs), per("deleted", 1000, 30 * kDayMs)});
  old.spend("lowered", "acme", 600);
  old.spend("deleted", "acme", 600);
  old.declare({per("lowered", 100, 30 * kDayMs)});
  old.admin(DeleteLimit{.name = "deleted"});
  Site next(3, 2);
  next.restore(old.back_up());
  CHECK(next.left("lowered", "acme") == -100);
  CHECK(next.acquire(of_key("deleted", "acme", 1)).verdict == Verdict::kUnknownLimit);
  next.declare({per("lowered", 1000, 30 * kDayMs), per("deleted", 1000, 30 * kDayMs)});
  CHECK(next.left("lowered", "acme") == 400);
  CHECK(next.left("deleted", "acme") == 400);
}

TEST_CASE("a cluster decides and changes nothing until its restore is finished") {
  const Pages pages = backup_of_every_kind();
  Site next(3, 2);
  const std::uint64_t interrupted = next.begin(pages);
  next.load(interrupted, Pages(pages.begin(), pages.begin() + 6));
  next.run(1000);
  for (const char* limit : {"quick", "slow", "strict", "month"}) {
    CHECK(next.acquire(of_key(limit, "acme", 1)).verdict == Verdict::kNoRights);
  }
  CHECK_FALSE(next.acquire(of("spread", 402)).admitted());
  CHECK(next.throttle(kSlowThrottle).verdict == Verdict::kNoRights);
  CHECK(is_refusal(next.admin(ResetBucket{.limit = "slow", .key = "acme"}), "was interrupted"));
  CHECK(is_refusal(next.admin(ReadBackup{}), "was interrupted"));

  const std::uint64_t second = next.restore(pages);
  next.spend("slow", "acme", 100);
  next.spend("quick", "other", 1000);
  CHECK(is_refusal(next.step(Step::kLoad, interrupted, pages.at(5)), "another restore"));
  // Late copies of the steps of the second restore.
  next.step(Step::kClear, second, pages.front());
  for (const std::string& page : pages) {
    next.step(Step::kLoad, second, page);
  }
  next.step(Step::kFinish, second, pages.front());
  CHECK(next.left("slow", "acme") == 300);
  CHECK(next.left("quick", "other") < 500);
}

TEST_CASE("a restore replaces limits, keys and ids only when it is told to") {
  const Pages pages = backup_of_every_kind();
  Site next(2, 1);
  REQUIRE(next.throttle(kSlowThrottle).admitted());
  CHECK(is_refusal(next.step(Step::kBegin, 0, pages.front()), "CL.THROTTLE"));
  next.declare(every_kind());
  next.declare({limit("extra", 100)});
  next.spend("slow", "other", 500);
  next.spend("spread", "", 900);
  next.set_terms("slow", "acme", 0);
  REQUIRE(next.acquire(order("third")).admitted());
  CHECK(is_refusal(next.step(Step::kBegin, 0, pages.front()), "--replace"));
  CHECK(next.left("slow", "other") == 500);

  next.restore(pages, true);
  next.run(500);
  CHECK(next.acquire(of("extra", 1)).verdict == Verdict::kUnknownLimit);
  CHECK(next.left("slow", "other") == 1000);
  CHECK(next.left("slow", "acme") == 400);
  CHECK(next.acquire(order("third")).remaining.floor() == 700);
  CHECK(next.acquire(of("spread", 399)).admitted());
  CHECK_FALSE(next.acquire(of("spread", 5)).admitted());
}

TEST_CASE("a node that has not heard of the new seed gets no decision and changes no key") {
  Site next(1, 2);
  const std::uint64_t generation = next.restore(backup_of_every_kind());
  const LedgerId stale{.limit = "month", .key = KeySpace("month", {.value = 2}).hash("mallory")};
  const auto verdict = [&](std::uint64_t of) {
    const DecisionRequest request{
        .ticket = 1 + of, .ledger = stale, .peek = true, .seed_generation = of};
    next.take_sent();
    next.node().received(NodeId(2), DecisionRequests{.all = {request}}, next.now());
    next.run(300);
    return std::get<DecisionReplies>(next.take_sent().at(0).message).all.at(0).verdict;
  };
  CHECK(verdict(0) == Verdict::kNoRights);
  CHECK(verdict(generation) == Verdict::kAdmitted);
  const Configure reset{.keys = {{.act = KeyChange::Act::kReset, .id = stale, .key = "mallory"}}};
  CHECK(next.node().replicas().at(ShardId(0))->store().mistake_in(reset));
}

TEST_CASE("overrides of nodes go to the members of the same names, and pins to every shard") {
  bucket::LimitSpec adaptive;
  adaptive.name = "adaptive";
  adaptive.per_key = true;
  adaptive.in_flight = 20;
  adaptive.adapt.min_slots = 2;
  Site old(1, 1);
  old.declare({limit("api", 100), adaptive});
  const OverrideRule pin{.pin = Tokens::whole(10)};
  old.admin(PutOverride{.override_ = {.limit = "api", .node = "n1", .rule = pin}});
  old.admin(PutOverride{.override_ = {.limit = "adaptive", .rule = pin}});
  Pages pages = old.back_up();
  BackupPage limits = *wire::StoreCodec().decode_page(pages.at(1));
  limits.overrides.push_back({.limit = "api", .member = "n2", .rule = pin});
  pages.at(1) = wire::StoreCodec().encode_page(limits);

  Site next(3, 2);
  const std::uint64_t number = next.begin(pages);
  CHECK(next.load(number, pages) ==
        std::vector<std::string>{"the override of api on n2, because no member has that name"});
  next.step(Step::kFinish, number, pages.front());
  CHECK(next.node().limits().at("adaptive").spec == old.node().limits().at("adaptive").spec);
  for (const auto& [shard, replica] : next.node().replicas()) {
    const auto& overrides = replica->store().overrides();
    CHECK(overrides.contains({"adaptive", NodeId()}));
    CHECK(overrides.contains({"api", kSelf}) == replica->store().is_home("api"));
  }
}

TEST_CASE("a backup and a restore refuse what they cannot use") {
  Site site(1, 1);
  CHECK(is_refusal(site.admin(ReadBackup{.cursor = "junk"}), "cursor"));
  CHECK(is_refusal(site.step(Step::kBegin, 0, "junk"), "not a page"));
  const Pages pages = site.back_up();
  CHECK(is_refusal(site.step(Step::kFinish, 5, pages.front()), "not at this step"));
}

TEST_CASE("keys keep what they have spent in present and in removed groups") {
  constexpr int kKeys = 2500;  // more than one page
  const auto limits = [](std::int64_t burst_of_range) {
    bucket::LimitSpec strict = per("strict", 1000, 300 * kDayMs);
    strict.mode = bucket::Mode::kStrict;
    std::vector<bucket::LimitSpec> all{per("quick", 1000, 10'000), per("slow", 1000, 300 * kDayMs),
                                       quota("month", bucket::Window::kMonth), strict};
    for (bucket::LimitSpec& spec : all) {
      const Duration fills = spec.declared.period;
      spec = matching(
          spec, {{"10.0.0.0/8", filling(burst_of_range, fills)}, {"trial-", filling(900, fills)}});
    }
    return all;
  };
  const auto key_of = [](int i) {
    return i % 3 == 0   ? "10.0." + std::to_string(i / 256) + "." + std::to_string(i % 256)
           : i % 3 == 1 ? "trial-" + std::to_string(i)
                        : std::to_string(i);
  };
  Site old(1, 0);
  old.declare(limits(2000));
  for (int i = 0; i < kKeys; ++i) {
    old.node().acquire(of_key("month", key_of(i).c_str(), 800), 5'000'000 + static_cast<Ticket>(i),
                       old.now());
    old.run(i % 100 == 0 ? 20 : 0);
  }
  old.run(100);
  for (const char* limit : {"quick", "slow", "strict"}) {
    old.spend(limit, key_of(0), 800);
    old.spend(limit, key_of(1), 800);
  }
  REQUIRE(std::holds_alternative<Done>(old.admin(PutLimits{.limits = limits(3000)})));
  const Pages pages = old.back_up();

  Site next(2, 7, old.wall_ms());
  next.restore(pages);
  CHECK(next.left("quick", key_of(0)) < 2700);
  CHECK(next.left("quick", key_of(1)) < 400);
  for (const char* limit : {"slow", "strict"}) {
    CHECK(next.left(limit, key_of(0)) == 2200);
    CHECK(next.left(limit, key_of(1)) == 100);
  }
  for (int i = 0; i < kKeys; i += 23) {
    CAPTURE(i);
    REQUIRE(next.left("month", key_of(i)) == (i % 3 == 0 ? 2200 : i % 3 == 1 ? 100 : 200));
  }
  Site later(1, 7, old.wall_ms() + 25 * kDayMs);
  later.restore(pages);
  CHECK(later.left("month", key_of(0)) == 3000);
}

TEST_CASE("backup: keys that have more than the default level keep it") {
  Site first(1, 1);
  first.declare({quota("month", bucket::Window::kMonth)});
  first.spend("month", "light", 100);
  first.spend("month", "pardoned", 900);
  Pages pages = first.back_up();
  lower_default_levels(pages, 500);
  Site second(1, 2);
  second.restore(pages);
  REQUIRE(
      std::holds_alternative<Done>(second.admin(ResetBucket{.limit = "month", .key = "pardoned"})));
  Site third(2, 3);
  third.restore(second.back_up());
  third.pass(base::seconds(3));
  CHECK(third.left("month", "light") == 400);
  CHECK(third.left("month", "pardoned") == 1000);
  CHECK(third.left("month", "unseen") == 500);
}

TEST_CASE("backup: a reset key of a limit with a rate keeps its level and its place") {
  for (const bucket::Mode mode : {bucket::Mode::kShared, bucket::Mode::kStrict}) {
    bucket::LimitSpec spec = per("day", 1000, kDayMs);
    spec.mode = mode;
    spec.max_keys = 1;
    Site first(1, 1);
    first.declare({spec});
    first.spend("day", "pardoned", 500);
    first.pass(base::seconds(10));
    REQUIRE(
        std::holds_alternative<Done>(first.admin(ResetBucket{.limit = "day", .key = "pardoned"})));
    const Pages pages = first.back_up();
    for (const std::int64_t hours : {0, 11, 13}) {
      CAPTURE(hours);
      Site second(1, 2, first.wall_ms() + hours * kHourMs);
      second.restore(pages);
      bool has_room = false;
      for (int tries = 0; tries < 5 && !has_room; ++tries) {
        second.pass(base::seconds(2));
        has_room = second.acquire(of_key("day", "visitor", 1)).admitted();
      }
      CHECK(has_room == (hours > 12));
      CHECK(second.left("day", "pardoned") == 1000);
    }
  }
}

TEST_CASE("backup: a restore names the terms that it leaves out") {
  Site old(1, 1);
  old.declare({quota("late", bucket::Window::kMonth)});
  old.set_terms("late", "vip", 3000);
  Pages pages = old.back_up();
  pages.erase(pages.begin() + 1);  // as if the limit was declared after its page was read
  Site next(1, 2);
  CHECK(next.load(next.begin(pages), pages) ==
        std::vector<std::string>{
            "the terms of some keys, because no limit with `per: key` is named late"});
}

}  // namespace brigade::node::backup_test
