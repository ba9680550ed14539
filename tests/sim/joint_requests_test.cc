// Requests for several limits of one key, which its owner decides in one step (protocol 6.30).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "sim/queues/plan.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::joint_requests_test {

using bucket::LimitSpec;

constexpr std::size_t kNodes = 3;
constexpr node::ShardId kShard(0);
constexpr std::int64_t kStartMs = 1'800'000'000'000;

// A quarter of it is kept from the class "low".
LimitSpec rate(const char* name, std::int64_t per_second, std::int64_t burst) {
  LimitSpec spec = queues::limit_of(name, per_second, burst);
  spec.per_key = true;
  return spec;
}

LimitSpec slow(const char* name, std::int64_t burst) {
  LimitSpec spec = rate(name, 1, burst);
  spec.set_rate({.amount = Tokens::whole(1), .period = base::seconds(86'400)});
  return spec;
}

LimitSpec quota(const char* name, std::int64_t tokens, bool is_strict = false) {
  LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.window = bucket::Window::kYear;
  spec.set_quota(Tokens::whole(tokens));
  spec.mode = is_strict ? bucket::Mode::kStrict : spec.mode;
  return spec;
}

// One customer, and a cluster with one shard.
class Shop {
 public:
  explicit Shop(std::vector<LimitSpec> limits, std::uint64_t seed = 1,
                node::Bug bug = node::Bug::kNone)
      : world({.machines = kNodes,
               .founders = kNodes,
               .shards = 1,
               .seed = seed,
               .key_seed = {.one_owner = true},
               .faults = {},
               .bug = bug},
              codec_),
        limits_(std::move(limits)) {
    world.listen([this](const node::Actions& actions) { hear(actions); });
    world.set_wall_clocks(kStartMs);
    pass(5000);
    world.ask(0, node::PutLimits{.limits = limits_});
    pass(5000);
  }

  [[nodiscard]] std::size_t owner() const { return world.leader(kShard).value_or(0); }
  [[nodiscard]] std::size_t other() const { return (owner() + 1) % kNodes; }
  [[nodiscard]] std::uint64_t entries() const {
    return world.leading(kShard)->core().log().last().value();
  }
  [[nodiscard]] std::size_t reservations() const {
    node::Replica& replica = *world.machine(owner()).node->replicas().at(kShard);
    return replica.leading()->owned().reservations().count() +
           replica.store().reservations().count();
  }

  void pass(std::int64_t ms) {
    const TimePoint until = world.now() + base::milliseconds(ms);
    world.at(until, [] {});
    const bool held = world.run(until);
    REQUIRE_MESSAGE(held, world.broken());
  }

  // `like` has what all parts have in common. Only a strict limit gets its id.
  node::Ticket begin(std::size_t machine, node::AcquireRequest like) {
    std::vector<node::AcquireRequest> requests;
    for (const LimitSpec& spec : limits_) {
      node::AcquireRequest& part = requests.emplace_back(like);
      part.limit = spec.name;
      part.key = "acme";
      part.id = spec.mode == bucket::Mode::kStrict ? like.id : std::string_view();
    }
    const node::Ticket ticket = world.new_ticket();
    world.at_node(machine, [&](node::Node& node, Instant now) {
      if (auto decision = node.acquire_all(requests, ticket, now)) {
        answers[ticket] = *std::move(decision);
      }
    });
    return ticket;
  }

  node::Decision ask(std::size_t machine, const node::AcquireRequest& like = {}) {
    const node::Ticket ticket = begin(machine, like);
    for (int ms = 0; ms < 3000 && !answers.contains(ticket); ++ms) {
      pass(1);
    }
    return answers.at(ticket);
  }

  std::int64_t billed(const char* limit) {
    usage_ = {};
    world.ask(owner(), node::ListUsage{.limit = limit, .wall_ms = kStartMs + 20'000});
    pass(3000);
    return usage_.keys.empty() ? 0 : usage_.keys.front().used.floor();
  }

 private:
  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      answers[answer.ticket] = answer.decision;
    }
    for (const node::AdminAnswer& answer : actions.admin) {
      if (const auto* const usage = std::get_if<node::UsageView>(&answer.reply)) {
        usage_ = *usage;
      }
    }
    for (const node::Send& send : actions.sends) {
      forwarded += std::holds_alternative<node::DecisionRequests>(send.message) ? 1 : 0;
    }
  }

  const wire::StoreCodec codec_{};

 public:
  World world;
  std::map<node::Ticket, node::Decision> answers;
  std::size_t forwarded = 0;

 private:
  std::vector<LimitSpec> limits_;
  node::UsageView usage_;
};

TEST_CASE("a key's limits take one message, or none at the owner, and a refusal takes nothing") {
  for (const bool at_owner : {true, false}) {
    CAPTURE(at_owner);
    Shop shop({rate("fast", 1000, 1000), slow("slow", 1000), slow("slower", 50),
               quota("year", 10'000), quota("other", 20'000)});
    const std::size_t machine = at_owner ? shop.owner() : shop.other();
    for (int i = 1; i <= 60; ++i) {
      const node::Decision decision = shop.ask(machine);
      REQUIRE(decision.admitted() == (i <= 50));
      CHECK(decision.refused_by == (i <= 50 ? 0 : 2));
      CHECK(decision.each[1].remaining.floor() == 1000 - std::min(i, 50));
      CHECK(decision.each[3].remaining.floor() == 10'000 - std::min(i, 50));
    }
    CHECK(shop.forwarded == (at_owner ? 0 : 60));
    shop.pass(50);
    CHECK(shop.reservations() == 0);
    CHECK(shop.billed("year") == 50);
    CHECK(shop.billed("other") == 50);
  }
}

TEST_CASE("so it is with bans, shadow mode, priorities and a wait that is not needed") {
  LimitSpec guarded = slow("guarded", 11);
  guarded.ban = {.after = 3, .within = base::seconds(60), .lasts = base::seconds(60)};
  LimitSpec tried = slow("tried", 2);
  tried.shadow = true;
  for (const bool at_owner : {true, false}) {
    CAPTURE(at_owner);
    Shop shop({guarded, tried, slow("classed", 100)});
    const std::size_t machine = at_owner ? shop.owner() : shop.other();
    for (int i = 1; i <= 12; ++i) {
      CAPTURE(i);
      const node::Decision decision =
          shop.ask(machine, {.wait = base::seconds(1), .priority = "low"});
      REQUIRE(decision.admitted() == (i <= 8));
      CHECK((decision.why() == node::Reason::kBanned) == (i >= 11));
      CHECK((i > 8 || (decision.each[1].source == node::Source::kShadow) == (i > 1)));
      CHECK(decision.each[2].remaining.floor() == 100 - std::min(i, 8));
    }
    CHECK(shop.forwarded == (at_owner ? 0 : 12));
    shop.pass(50);
    CHECK(shop.reservations() == 0);
  }
}

// After ten requests, the log has given the owner tokens in advance.
void warm_up(Shop& shop) {
  for (int i = 0; i < 10; ++i) {
    REQUIRE(shop.ask(shop.owner()).admitted());
    shop.pass(50);
  }
}

TEST_CASE("an owner that answers at once reserves neither rates alone nor quotas alone") {
  for (const auto& limits : {std::vector{rate("fast", 1000, 1000), slow("slow", 1000)},
                             std::vector{quota("year", 10'000), quota("other", 10'000)}}) {
    Shop shop(limits);
    warm_up(shop);
    CHECK(shop.answers.at(shop.begin(shop.owner(), {})).admitted());
    CHECK(shop.reservations() == 0);
  }
}

TEST_CASE("a quota goes back if the admission of a rate beside it expires before it is sent") {
  Shop shop({rate("fast", 1000, 1000), quota("year", 10'000)});
  warm_up(shop);
  shop.world.at_node(shop.owner(), [&](node::Node& node, Instant now) {
    const std::vector<node::AcquireRequest> requests{{.limit = "fast", .key = "acme"},
                                                     {.limit = "year", .key = "acme"}};
    const node::Ticket ticket = shop.world.new_ticket();
    const auto decision = node.acquire_all(requests, ticket, now);
    REQUIRE(decision.value_or(node::Decision()).valid_until != base::kNever);
    node.abandon(ticket, now);
  });
  shop.pass(100);
  CHECK(shop.billed("year") == 10);
}

// The owner cannot answer at once either, because it must log so large a cost. Returns what stays
// taken of the rate and of the quota.
std::pair<std::int64_t, std::int64_t> taken_for_client_that_left(bool at_owner, node::Bug bug) {
  Shop shop({slow("slow", 1000), quota("year", 1000)}, 1, bug);
  const std::size_t machine = at_owner ? shop.owner() : shop.other();
  REQUIRE(shop.ask(machine).admitted());
  const node::Ticket ticket = shop.begin(machine, {.cost = Tokens::whole(20)});
  shop.pass(1);
  REQUIRE_FALSE(shop.answers.contains(ticket));
  shop.world.at_node(machine, [&](node::Node& node, Instant now) { node.abandon(ticket, now); });
  shop.pass(1000);
  return {998 - shop.ask(machine).each[0].remaining.floor(), shop.billed("year") - 2};
}

TEST_CASE("J5: a request whose client leaves before the answer is refunded") {
  using Taken = std::pair<std::int64_t, std::int64_t>;
  for (const bool at_owner : {true, false}) {
    CAPTURE(at_owner);
    CHECK(taken_for_client_that_left(at_owner, node::Bug::kNone) == Taken(0, 0));
    CHECK(taken_for_client_that_left(at_owner, node::Bug::kJointUnreserved) == Taken(20, 20));
  }
}

TEST_CASE("a strict part costs one entry, and its refusal takes nothing") {
  LimitSpec strict_rate = slow("calls", 20);
  strict_rate.mode = bucket::Mode::kStrict;
  for (const LimitSpec& strict : {quota("calls", 20, true), strict_rate}) {
    Shop shop({rate("pace", 100, 1000), strict});
    REQUIRE(shop.ask(shop.other()).admitted());
    const std::uint64_t entries = shop.entries();
    for (int i = 1; i < 20; ++i) {
      REQUIRE(shop.ask(shop.other()).admitted());
    }
    shop.pass(50);
    CHECK(shop.forwarded == 20);
    CHECK(shop.entries() - entries <= 20);  // one may compare the replicas
    for (int i = 0; i < 3; ++i) {
      const node::Decision refusal = shop.ask(shop.other(), {.cost = Tokens::whole(900)});
      CHECK(refusal.refused_by == 1);
      CHECK(refusal.each[0].had_enough());
    }
    CHECK(shop.forwarded == 23);
  }
}

TEST_CASE("all strict parts share one entry, which takes all of them or none") {
  LimitSpec window = rate("window", 1, 50);
  window.set_rate({.amount = window.burst, .period = base::seconds(3600)});
  window.priorities = {};
  window.sliding = true;
  window.mode = bucket::Mode::kStrict;
  Shop shop({quota("day", 20, true), quota("month", 1000, true), rate("pace", 100, 1000), window});
  REQUIRE(shop.ask(shop.other()).admitted());
  const std::uint64_t entries = shop.entries();
  for (std::size_t i = 1; i < 15; ++i) {
    REQUIRE(shop.ask(i % kNodes).admitted());
  }
  std::vector<node::Ticket> together(10);  // more than fit
  std::ranges::generate(together, [&] { return shop.begin(shop.other(), {}); });
  shop.pass(50);
  CHECK(std::ranges::count_if(together, [&](auto one) { return shop.answers[one].admitted(); }) ==
        5);
  for (int i = 0; i < 10; ++i) {
    const node::Decision refusal = shop.ask(shop.other());
    CHECK(refusal.refused_by == 0);
    CHECK(refusal.each[1].had_enough());
    CHECK(refusal.each[3].remaining.floor() == 30);
  }
  CHECK(shop.entries() - entries <= 14 + 2 + 2);  // some may compare the replicas
  CHECK(shop.billed("day") == 20);
  CHECK(shop.billed("month") == 20);
  CHECK(shop.reservations() == 0);
}

TEST_CASE("a repeated id is billed once by each of two quotas, also if it has used one up") {
  Shop shop({quota("day", 1, true), quota("month", 10, true)});
  for (std::size_t machine = 0; machine < kNodes; ++machine) {
    const node::Decision decision = shop.ask(machine, {.id = "job"});
    CHECK(decision.admitted());
    CHECK(decision.repeated == (machine > 0));
  }
  CHECK_FALSE(shop.ask(shop.other(), {.id = "other job"}).admitted());
  CHECK(shop.billed("day") == 1);
  CHECK(shop.billed("month") == 1);
}

TEST_CASE("a ban by one strict limit spares the other") {
  LimitSpec day = quota("day", 1000, true);
  day.ban = {.after = 1, .within = base::seconds(60), .lasts = base::seconds(600)};
  Shop shop({day, quota("month", 10'000, true)});
  REQUIRE(shop.ask(shop.other(), {.cost = Tokens::whole(600)}).admitted());
  for (const std::int64_t cost : {600, 600, 1}) {
    CHECK_FALSE(shop.ask(shop.other(), {.cost = Tokens::whole(cost)}).admitted());
  }
  CHECK(shop.reservations() == 0);
  CHECK(shop.billed("month") == 600);
}

TEST_CASE("a repeated id is billed once, and admitted although it has used up the quota") {
  Shop shop({rate("pace", 100, 1000), quota("calls", 1, true)});
  for (std::size_t machine = 0; machine < kNodes; ++machine) {
    const node::Decision decision = shop.ask(machine, {.id = "job"});
    CHECK(decision.admitted());
    CHECK(decision.repeated == (machine > 0));
  }
  CHECK(shop.billed("calls") == 1);
}

TEST_CASE("a waiting request that arrives after its report is refused at once, with no effect") {
  LimitSpec year = quota("year", 1000);
  LimitSpec calls = quota("calls", 1000, true);
  year.queue = calls.queue = rate("pace", 1, 1).queue;
  year.ban = calls.ban = {.after = 1, .within = base::seconds(60), .lasts = base::seconds(60)};
  for (const std::vector<LimitSpec>& limits : {std::vector{year}, {calls}, {calls, year}}) {
    CAPTURE(limits.size());
    Shop shop(limits);
    for (const LimitSpec& spec : limits) {
      const node::SettleRequest report{
          .limit = spec.name,
          .key = "acme",
          .actual = Tokens{},
          .report = node::SettleRequest::Report{.call = "late", .cost = Tokens::whole(1)}};
      shop.world.at_node(shop.other(), [&](node::Node& node, Instant now) {
        REQUIRE_FALSE(node.settle_reservation(report, shop.world.new_ticket(), now));
      });
    }
    shop.pass(100);
    CHECK(shop.ask(shop.other(), {.wait = base::seconds(60), .call = "late"}).refused());
    CHECK(shop.ask(shop.other()).admitted());
    for (const LimitSpec& spec : limits) {
      CHECK(shop.billed(spec.name.c_str()) == 1);
    }
  }
}

TEST_CASE("a try that a later one has overtaken is repeated only while its wait lasts") {
  LimitSpec year = quota("year", 1000);
  LimitSpec other = quota("other", 1000);
  year.queue = other.queue = rate("pace", 1, 1).queue;
  Shop shop({year, other});
  for (int i = 0; i < 6; ++i) {  // each needs one more try than the last
    REQUIRE(shop.ask(shop.other(), {.wait = base::seconds(10), .call = "job"}).admitted());
  }
  const std::int64_t billed = shop.billed("year");
  CHECK(shop.ask(shop.other(), {.wait = base::milliseconds(300), .call = "job"}).refused());
  CHECK(shop.billed("year") == billed);
}

// The quota has room for two small requests, but not for a large one that comes between them.
bool refuses_what_fits(node::Bug bug) {
  Shop shop({rate("pace", 10, 10), quota("calls", 9, true)}, 1, bug);
  const std::size_t machine = shop.owner();  // so they arrive in order
  REQUIRE(shop.ask(machine).admitted());
  shop.pass(500);
  std::vector<node::Ticket> tickets;
  tickets.reserve(3);
  for (const std::int64_t cost : {2, 8, 2}) {
    tickets.push_back(shop.begin(machine, {.cost = Tokens::whole(cost)}));
  }
  shop.pass(100);
  CHECK(shop.answers.at(tickets[0]).admitted());
  CHECK(shop.answers.at(tickets[1]).refused());
  return !shop.answers.at(tickets[2]).admitted();
}

TEST_CASE("J4: a request that the log will refuse keeps no tokens from the next one") {
  CHECK_FALSE(refuses_what_fits(node::Bug::kNone));
  CHECK(refuses_what_fits(node::Bug::kHeldForRefusal));
}

// The cost is above the allowance, and the owner's entries reach nobody.
bool admits_unlogged_use(node::Bug bug) {
  Shop shop({rate("pace", 1000, 1000), quota("small", 1000), quota("year", 1'000'000)}, 1, bug);
  REQUIRE(shop.ask(shop.other()).admitted());
  shop.world.cut_raft(true);
  const node::Ticket ticket = shop.begin(shop.other(), {.cost = Tokens::whole(500)});
  shop.pass(100);
  return shop.answers.contains(ticket) && shop.answers.at(ticket).admitted();
}

TEST_CASE("J2: a reply waits until each of its quotas is logged") {
  CHECK_FALSE(admits_unlogged_use(node::Bug::kNone));
  CHECK(admits_unlogged_use(node::Bug::kJointReplyEarly));
}

// The owner logs the request and crashes before its reply arrives. The next one has an empty
// bucket. Returns the bill if that one refuses the request.
std::optional<std::int64_t> bill_of_refused_copy(std::uint64_t seed, node::Bug bug) {
  Shop shop({rate("pace", 20, 100), quota("calls", 1000, true)}, seed, bug);
  REQUIRE(shop.ask(shop.other(), {.cost = Tokens()}).admitted());
  const std::size_t owner = shop.owner();
  const std::size_t asked = shop.other();
  shop.world.cut(asked, owner, base::milliseconds(100));
  const node::Ticket ticket = shop.begin(asked, {.cost = Tokens::whole(100)});
  shop.pass(30);
  shop.world.crash(owner);
  shop.pass(5000);
  return shop.answers.at(ticket).refused() ? std::optional(shop.billed("calls")) : std::nullopt;
}

TEST_CASE("J3: a request that the next leader refuses is not billed") {
  CHECK(some_seed([](std::uint64_t seed) {
    const auto bill = bill_of_refused_copy(seed, node::Bug::kNone);
    CHECK(bill.value_or(0) == 0);
    return bill && bill_of_refused_copy(seed, node::Bug::kSparedPartKept) == 100;
  }));
}

}  // namespace brigade::sim::joint_requests_test
