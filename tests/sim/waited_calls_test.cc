// A quota bills a waiting call once, although its answer, its node or its owner is lost
// (protocol 15.8).
#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "sim/adaptive/dice.h"
#include "sim/cluster/world.h"
#include "sim/queues/plan.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::waited_calls_test {

constexpr std::size_t kNodes = 3;
constexpr std::int64_t kCost = 10;  // above the allowance, so a crash loses no use
constexpr std::array<const char*, 2> kQuotas{"first", "second"};

// Workers that do what the client packages do.
class Workers {
 public:
  Workers(std::uint64_t seed, node::Bug bug)
      : dice_(seed),
        world_({.machines = kNodes,
                .founders = kNodes,
                .seed = seed,
                .key_seed = {.one_owner = seed % 3 != 0},
                .bms_term = base::seconds(seed % 2 == 0 ? 3 : 0),
                .faults = {.loss_permille = 20, .double_permille = 20},
                .bug = bug},
               codec_),
        limits_(1 + dice_.index(3)),
        reserves_(dice_.chance(0.3)) {
    world_.listen([this](const node::Actions& actions) { hear(actions); });
    world_.set_wall_clocks(1'800'000'000'000);
    pass(5);
    world_.ask(0, node::PutLimits{.limits = draw_limits()});
    pass(5);
  }

  // How many more calls each quota has billed than were served.
  std::vector<std::int64_t> play() {
    for (int round = 0; round < 6; ++round) {
      for (int call = 0; call < 20; ++call) {
        after(dice_.uniform(0, 0.2),
              [this, key = std::to_string(dice_.index(kKeys))] { ask(key); });
      }
      pause(std::to_string(dice_.index(kKeys)));
      after(dice_.uniform(0, 0.3), [this] { crash(dice_.index(kNodes)); });
      pass(8);
    }
    pass(20);
    REQUIRE(served_ == 120);
    REQUIRE(open_.empty());
    std::vector<std::int64_t> surplus;
    for (std::size_t i = 0; i < std::min(limits_, kQuotas.size()); ++i) {
      surplus.push_back(billed(kQuotas.at(i)) / kCost - served_);
    }
    return surplus;
  }

 private:
  static constexpr std::size_t kKeys = 4;
  struct Request {
    std::size_t machine = 0;
    std::function<void(bool)> then;  // with whether it was admitted, or reported
  };

  std::vector<bucket::LimitSpec> draw_limits() {
    std::vector<bucket::LimitSpec> all{queues::limit_of("rate", 300, 30)};
    for (const char* const name : kQuotas) {
      bucket::LimitSpec& spec = all.emplace_back(queues::limit_of(name, 1, 1));
      spec.per_key = true;
      spec.max_pause = base::seconds(1);
      spec.window = bucket::Window::kYear;
      spec.set_quota(Tokens::whole(1500));
      if (dice_.chance(0.25)) {
        spec.mode = bucket::Mode::kStrict;
      } else if (dice_.chance(0.25)) {
        spec.in_flight = 100;
        spec.hold = base::seconds(2);
      }
    }
    return all;
  }

  void pass(double seconds) {
    after(seconds, [] {});
    const bool held = world_.run(world_.now() + duration_of(seconds));
    REQUIRE_MESSAGE(held, world_.broken());
  }
  static Duration duration_of(double seconds) {
    return base::milliseconds(std::llround(1000 * seconds));
  }
  void after(double seconds, std::function<void()> act) {
    world_.at(world_.now() + duration_of(seconds), std::move(act));
  }

  // Tries then fail after they have taken the first quota.
  void pause(const std::string& key) {
    world_.at_node(0, [&](node::Node& node, Instant now) {
      const Duration lasts = duration_of(dice_.uniform(0.05, 0.3));
      (void)node.pause({.limit = kQuotas[1], .key = key, .lasts = lasts}, world_.new_ticket(), now);
    });
  }

  void crash(std::size_t machine) {
    world_.crash(machine);
    for (const auto& [ticket, request] : std::map(open_)) {
      if (request.machine == machine) {
        answered(ticket, false);
      }
    }
    after(2, [this, machine] { world_.restart(machine); });
  }

  void send(const std::function<std::optional<bool>(node::Node&, node::Ticket, Instant)>& input,
            std::function<void(bool)> then) {
    const node::Ticket ticket = world_.new_ticket();
    const std::size_t machine = dice_.index(kNodes);
    open_[ticket] = {.machine = machine, .then = std::move(then)};
    std::optional<bool> answer = false;
    world_.at_node(machine,
                   [&](node::Node& node, Instant now) { answer = input(node, ticket, now); });
    if (answer) {
      answered(ticket, *answer);
    }
  }
  void answered(node::Ticket ticket, bool is_done) {
    if (auto request = open_.extract(ticket)) {
      after(is_done ? 0 : 0.05, [then = request.mapped().then, is_done] { then(is_done); });
    }
  }
  static bool is_final(const node::SettleReply& reply) {
    return reply.verdict != node::SettleVerdict::kNoWay &&
           reply.verdict != node::SettleVerdict::kUnavailable;
  }
  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      answered(answer.ticket, answer.decision.admitted());
    }
    for (const node::SettleAnswer& answer : actions.settled) {
      answered(answer.ticket, is_final(answer.reply));
    }
    for (const node::AdminAnswer& answer : actions.admin) {
      if (const auto* const usage = std::get_if<node::UsageView>(&answer.reply)) {
        usage_ = *usage;
      }
    }
  }

  void ask(const std::string& key) {
    const std::string call = "call" + std::to_string(++calls_);
    const auto give_up = [this, key, call, sent = world_.now()] {
      for (std::size_t i = 0; i < std::min(limits_, kQuotas.size()); ++i) {
        after(dice_.uniform(0, 0.5), [=, this] { withdraw(kQuotas.at(i), key, call, sent); });
      }
      ask(key);
    };
    if (dice_.chance(0.05)) {  // the request is delayed, and its reports may overtake it
      after(dice_.uniform(0, 1), [=, this] { acquire(key, call, [](bool) {}); });
      return give_up();
    }
    acquire(key, call, [=, this](bool is_admitted) {
      if (is_admitted && !dice_.chance(0.2)) {  // else its answer is lost
        ++served_;
      } else {
        give_up();
      }
    });
  }

  void acquire(const std::string& key, const std::string& call, std::function<void(bool)> then) {
    std::vector<node::AcquireRequest> requests;
    for (std::size_t i = 0; i < limits_; ++i) {
      const bool is_quota = i < kQuotas.size();
      requests.push_back({.limit = is_quota ? kQuotas.at(i) : "rate",
                          .key = is_quota ? std::string_view(key) : std::string_view(),
                          .cost = Tokens::whole(kCost),
                          .wait = base::seconds(30),
                          .reserve = reserves_,
                          .call = call});
    }
    const auto input = [&](node::Node& node, node::Ticket ticket, Instant now) {
      const auto decision = requests.size() == 1 ? node.acquire(requests.front(), ticket, now)
                                                 : node.acquire_all(requests, ticket, now);
      return decision ? std::optional(decision->admitted()) : std::nullopt;
    };
    send(input, std::move(then));
  }

  void withdraw(const char* limit, const std::string& key, const std::string& call,
                TimePoint sent) {
    const node::SettleRequest request{
        .limit = limit,
        .key = key,
        .actual = Tokens{},
        .report = node::SettleRequest::Report{
            .call = call, .cost = Tokens::whole(kCost), .age = world_.now() - sent}};
    const auto input = [&](node::Node& node, node::Ticket ticket, Instant now) {
      const auto reply = node.settle_reservation(request, ticket, now);
      return reply ? std::optional(is_final(*reply)) : std::nullopt;
    };
    send(input, [=, this](bool is_done) {
      if (!is_done) {
        withdraw(limit, key, call, sent);
      }
    });
  }

  std::int64_t billed(const char* limit) {
    usage_ = {};
    world_.ask(0, node::ListUsage{.limit = limit, .wall_ms = 1'800'000'080'000});
    pass(3);
    Tokens sum;
    for (const node::KeyUsage& key : usage_.keys) {
      sum += key.used;
    }
    return sum.floor();
  }

  adaptive::Dice dice_;
  const wire::StoreCodec codec_{};
  World world_;
  std::size_t limits_;  // in each request
  bool reserves_;
  std::map<node::Ticket, Request> open_;
  node::UsageView usage_;
  std::int64_t calls_ = 0;
  std::int64_t served_ = 0;
};

bool is_exact(std::uint64_t seed, node::Bug bug) {
  const std::vector<std::int64_t> surplus = Workers(seed, bug).play();
  return surplus == std::vector<std::int64_t>(surplus.size());
}

TEST_CASE("a quota bills each waiting call once") {
  for (const std::uint64_t seed : seeds(1, 40)) {
    CAPTURE(seed);
    for (const std::int64_t surplus : Workers(seed, node::Bug::kNone).play()) {
      CHECK(surplus == 0);
    }
  }
}

TEST_CASE("W8: a cost that is logged without its call is caught") {
  CHECK(some_seed(
      [](std::uint64_t seed) { return !is_exact(seed, node::Bug::kWaitedCallUnlogged); }));
}

}  // namespace brigade::sim::waited_calls_test
