// Proxies that repeat a check whose answer is lost or late (protocol 6.29).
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

namespace brigade::sim::repeated_checks_test {

constexpr std::size_t kNodes = 3;
constexpr std::int64_t kCost = 10;  // above the allowance, so a crash loses no use
constexpr std::int64_t kStartMs = 1'800'000'000'000;
constexpr std::array<const char*, 2> kQuotas{"first", "second"};

class Proxies {
 public:
  Proxies(std::uint64_t seed, bool crashes, node::Bug bug)
      : dice_(seed),
        crashes_(crashes),
        world_({.machines = kNodes,
                .founders = kNodes,
                .seed = seed,
                .key_seed = {.one_owner = seed % 3 != 0},
                .bms_term = base::seconds(seed % 2 == 0 ? 3 : 0),
                .faults = {.double_permille = 20},
                .bug = bug},
               codec_),
        quotas_(1 + dice_.index(2)) {
    world_.listen([this](const node::Actions& actions) { hear(actions); });
    world_.set_wall_clocks(kStartMs);
    pass(5);
    draw_limits();
    world_.ask(0, node::PutLimits{.limits = limits_});
    pass(5);
  }

  // How many more calls each quota has billed than the proxies let through.
  std::vector<std::int64_t> play() {
    for (int round = 0; round < 6; ++round) {
      for (int call = 0; call < 20; ++call) {
        after(dice_.uniform(0, 0.3), [this] {
          check({.key = std::to_string(dice_.index(4)), .name = std::to_string(++checks_)});
        });
      }
      if (crashes_) {
        after(dice_.uniform(0, 0.3), [this] { crash(dice_.index(kNodes)); });
      }
      pass(8);
    }
    pass(20);
    REQUIRE(served_ > 0);
    std::vector<std::int64_t> surplus;
    surplus.reserve(quotas_);
    for (std::size_t i = 0; i < quotas_; ++i) {
      surplus.push_back(billed(kQuotas.at(i)) / kCost - served_);
    }
    return surplus;
  }

 private:
  struct Check {
    std::string key;
    std::string name;
    int tries = 0;
    std::size_t machine = 0;
  };

  // The quotas, and perhaps a rate that refuses many repeats.
  void draw_limits() {
    for (std::size_t i = 0; i < quotas_; ++i) {
      bucket::LimitSpec& spec = limits_.emplace_back();
      spec.name = kQuotas.at(i);
      spec.per_key = true;
      spec.window = bucket::Window::kYear;
      spec.set_quota(Tokens::whole(dice_.chance(0.3) ? 100 : 900));
      if (dice_.chance(0.25)) {
        spec.mode = bucket::Mode::kStrict;
      } else if (dice_.chance(0.35)) {
        spec.in_flight = static_cast<std::uint32_t>(1 + dice_.index(6));
        spec.hold = base::seconds(2);
      }
    }
    if (dice_.chance(0.6)) {
      limits_.push_back(queues::limit_of("rate", 30, 30));
      limits_.back().per_key = true;
    }
  }

  static Duration duration_of(double seconds) {
    return base::milliseconds(std::llround(1000 * seconds));
  }
  void after(double seconds, std::function<void()> act) {
    world_.at(world_.now() + duration_of(seconds), std::move(act));
  }
  void pass(double seconds) {
    after(seconds, [] {});
    const bool held = world_.run(world_.now() + duration_of(seconds));
    REQUIRE_MESSAGE(held, world_.broken());
  }

  void crash(std::size_t machine) {
    if (dice_.chance(0.5)) {
      return world_.pause(machine, duration_of(dice_.uniform(0.3, 1)));
    }
    world_.crash(machine);
    after(2, [this, machine] { world_.restart(machine); });
  }

  void check(Check one) {
    const node::Ticket ticket = world_.new_ticket();
    one.machine = dice_.index(kNodes);
    ++one.tries;
    open_[ticket] = one;
    std::vector<node::AcquireRequest> requests;
    for (const bucket::LimitSpec& spec : limits_) {
      const bool is_strict = spec.mode == bucket::Mode::kStrict;
      requests.push_back({.limit = spec.name,
                          .key = one.key,
                          .cost = Tokens::whole(kCost),
                          .id = is_strict ? one.name : std::string_view(),
                          .slot_name = one.name,
                          .call = is_strict ? std::string_view() : one.name,
                          .repeatable = true});
    }
    world_.at_node(one.machine, [&](node::Node& node, Instant now) {
      if (const auto decision = node.acquire_all(requests, ticket, now)) {
        answered(ticket, *decision);
      }
    });
    after(0.3, [this, ticket] { hang_up(ticket); });
  }

  void hang_up(node::Ticket ticket) {
    if (const auto one = open_.extract(ticket)) {
      abandon(one.mapped().machine, ticket);
      one.mapped().tries < 3 ? check(one.mapped()) : end(one.mapped(), true);
    }
  }

  // A node that is paused notices when it goes on.
  void abandon(std::size_t machine, node::Ticket ticket) {
    if (!world_.at_node(machine,
                        [&](node::Node& node, Instant now) { node.abandon(ticket, now); })) {
      after(0.001, [=, this] { abandon(machine, ticket); });
    }
  }

  void answered(node::Ticket ticket, const node::Decision& decision) {
    if (const auto found = open_.extract(ticket)) {
      const Check& one = found.mapped();
      const bool passes = decision.admitted() || decision.repeated || decision.is_undecided();
      if (one.tries < 3 && dice_.chance(0.3)) {  // the answer is lost
        // A refused try's withdrawal may meet a repeat that follows at once.
        after(dice_.log_uniform(crashes_ || passes ? 0.001 : 0.1, 0.3),
              [this, one] { check(one); });
      } else {
        end(one, passes);
      }
    }
  }

  void end(const Check& one, bool is_served) {
    served_ += is_served ? 1 : 0;
    after(is_served ? dice_.uniform(0, 0.1) : 0, [this, one] {
      world_.at_node(dice_.index(kNodes), [&](node::Node& node, Instant now) {
        for (const bucket::LimitSpec& spec : limits_) {
          if (spec.has_slots()) {
            node.settle_reservation({.limit = spec.name, .key = one.key, .slot_name = one.name},
                                    world_.new_ticket(), now);
          }
        }
      });
    });
  }

  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      answered(answer.ticket, answer.decision);
    }
    for (const node::AdminAnswer& answer : actions.admin) {
      if (const auto* const usage = std::get_if<node::UsageView>(&answer.reply)) {
        usage_ = *usage;
      }
    }
  }

  std::int64_t billed(const char* limit) {
    usage_ = {};
    world_.ask(0, node::ListUsage{.limit = limit, .wall_ms = kStartMs + 80'000});
    pass(3);
    Tokens sum;
    for (const node::KeyUsage& key : usage_.keys) {
      sum += key.used;
    }
    return sum.floor();
  }

  adaptive::Dice dice_;
  bool crashes_;
  const wire::StoreCodec codec_{};
  World world_;
  std::size_t quotas_;
  std::vector<bucket::LimitSpec> limits_;
  std::map<node::Ticket, Check> open_;
  node::UsageView usage_;
  std::int64_t checks_ = 0;
  std::int64_t served_ = 0;
};

TEST_CASE("a quota bills exactly the checks that pass, although answers are lost") {
  for (const std::uint64_t seed : seeds(1, 30)) {
    CAPTURE(seed);
    for (const std::int64_t surplus : Proxies(seed, false, node::Bug::kNone).play()) {
      CHECK(surplus == 0);
    }
  }
}

TEST_CASE("through crashes and pauses, a quota bills no more checks than pass") {
  for (const std::uint64_t seed : seeds(1, 30)) {
    CAPTURE(seed);
    CHECK(std::ranges::max(Proxies(seed, true, node::Bug::kNone).play()) <= 0);
  }
}

TEST_CASE("R1, R2: a repeat that is billed again, or a refusal that stays billed, is caught") {
  for (const node::Bug bug : {node::Bug::kRepeatedCheckBilled, node::Bug::kRefusedCheckBilled}) {
    CHECK(some_seed([&](std::uint64_t seed) {
      return std::ranges::max(Proxies(seed, false, bug).play()) > 0;
    }));
  }
}

}  // namespace brigade::sim::repeated_checks_test
