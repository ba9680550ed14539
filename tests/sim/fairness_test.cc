// Fairness policies in the whole cluster: nodes whose clients ask for more than there is.
#include "bucket/fairness.h"

#include <array>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "node/node.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::fairness_test {

constexpr std::int64_t kRate = 1000;

constexpr std::array<double, 3> kLoads{200, 800, 1600};
constexpr std::uint64_t kSeeds = 4;

// Which part of what each node is asked for it admits: the mean of some seeds, for one alone says
// little about the smallest.
using Served = std::array<double, kLoads.size()>;

void run_overload(std::optional<bucket::Fairness> fairness, std::uint64_t seed, Served& served) {
  const wire::StoreCodec codec;
  World world({.machines = kLoads.size(), .shards = 1, .seed = seed}, codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(kRate);
  limit.burst = Tokens::whole(kRate / 4);
  limit.fairness = fairness.value_or(limit.fairness);
  limit.stated.fairness = fairness == bucket::Fairness::kProportional;
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint end = begin + base::seconds(40);
  for (std::size_t m = 0; m < kLoads.size(); ++m) {
    world.load({.machine = m,
                .limit = limit.name,
                .per_second = kLoads.at(m),
                .from = begin,
                .until = end});
  }
  CHECK_MESSAGE(world.run(end), world.broken());
  const Totals& totals = world.totals();
  CHECK(totals.admitted >= totals.central.scaled(94, 100));
  for (std::size_t m = 0; m < kLoads.size(); ++m) {
    const Totals::Place& place = totals.places.at(m);
    served.at(m) += place.admitted.as_double() / place.offered.as_double() / kSeeds;
  }
}

Served served_under(std::optional<bucket::Fairness> fairness) {
  Served served{};
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    run_overload(fairness, seed, served);
  }
  return served;
}

bucket::Permille jain_of(const Served& served) {
  std::vector<std::int64_t> parts;
  for (const double part : served) {
    parts.push_back(static_cast<std::int64_t>(part * 1e6));
  }
  return bucket::jain(parts);
}

TEST_CASE("proportional refuses everywhere with the same probability, max-min spares the small") {
  const Served proportional = served_under(bucket::Fairness::kProportional);
  const Served max_min = served_under(bucket::Fairness::kMaxMin);
  CHECK(jain_of(proportional) >= 940);
  CHECK(jain_of(proportional) > jain_of(max_min));
  CHECK(max_min[0] >= 0.8);
  CHECK(max_min[0] > proportional[0] + 0.3);
}

TEST_CASE("unset fairness spares the small while overload lasts") {
  CHECK(served_under(std::nullopt)[0] >= 0.8);
}

TEST_CASE("a quiet node beside a flood is served through changes of the leader") {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .shards = 1, .seed = seed, .bms_term = base::seconds(7)}, codec);
    bucket::LimitSpec limit;
    limit.name = "api";
    limit.rate = base::Rate::per_second(100);
    limit.burst = Tokens::whole(100);
    world.declare(limit);
    const TimePoint begin = world.now() + base::seconds(4);
    const TimePoint end = begin + base::seconds(60);
    world.load({.machine = 0, .limit = "api", .per_second = 500, .from = begin, .until = end});
    world.load({.machine = 1, .limit = "api", .per_second = 15, .from = begin, .until = end});
    REQUIRE_MESSAGE(world.run(begin + base::seconds(8)), world.broken());
    const Totals::Place warm = world.totals().places.at(1);
    REQUIRE_MESSAGE(world.run(end), world.broken());
    const Totals::Place& quiet = world.totals().places.at(1);
    CHECK((quiet.admitted - warm.admitted).as_double() >=
          0.99 * (quiet.offered - warm.offered).as_double());
  }
}

// What quiet nodes keep during an overload is lost when the limit fills up after it.
TEST_CASE("unset fairness wastes no tokens when lasting overloads come and go") {
  constexpr std::array<double, 5> kOverload{1100, 120, 120, 80, 80};
  const wire::StoreCodec codec;
  World world({.machines = kOverload.size(), .founders = 3, .shards = 1}, codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(kRate);
  limit.burst = Tokens::whole(kRate);
  world.declare(limit);
  TimePoint at = world.now() + base::seconds(4);
  for (int round = 0; round < 5; ++round) {
    for (const auto& [part, lasts] : {std::pair(1.0, 7), std::pair(0.3, 3)}) {
      const TimePoint until = at + base::seconds(lasts);
      for (std::size_t m = 0; m < kOverload.size(); ++m) {
        world.load({.machine = m,
                    .limit = limit.name,
                    .per_second = part * kOverload.at(m),
                    .from = at,
                    .until = until});
      }
      at = until;
    }
  }
  CHECK_MESSAGE(world.run(at), world.broken());
  CHECK(world.totals().admitted.as_double() >= 0.98 * world.totals().central.as_double());
}

// A spread limit with a queue, and machines whose part of admissions is measured after a warm-up.
struct Site {
  Site(std::size_t machines, std::int64_t burst, bucket::Fairness fairness,
       std::int64_t rate = kSiteRate)
      : world({.machines = machines, .founders = 3, .shards = 1, .bms_term = base::seconds(12)},
              codec) {
    bucket::LimitSpec limit;
    limit.name = "site";
    limit.rate = base::Rate::per_second(rate);
    limit.burst = Tokens::whole(burst);
    limit.fairness = fairness;
    limit.stated.fairness = fairness == bucket::Fairness::kProportional;
    limit.spread = bucket::Spread::kYes;
    limit.queue.max_wait = base::seconds(5);
    world.declare(limit);
    REQUIRE(world.run(begin));
  }
  void ask(std::size_t machine, double per_second, std::int64_t cost = 1, Duration wait = {}) {
    world.load({.machine = machine,
                .limit = "site",
                .cost = Tokens::whole(cost),
                .per_second = per_second,
                .wait = wait,
                .from = begin,
                .until = end});
  }
  void run() {
    REQUIRE_MESSAGE(world.run(end - base::seconds(kSeconds)), world.broken());
    warm = world.totals();
    REQUIRE_MESSAGE(world.run(end), world.broken());
  }
  [[nodiscard]] double admitted(std::size_t machine) const {
    return (world.totals().places.at(machine).admitted - warm.places.at(machine).admitted)
        .as_double();
  }
  [[nodiscard]] double served(std::size_t machine) const {
    return admitted(machine) /
           (world.totals().places.at(machine).offered - warm.places.at(machine).offered)
               .as_double();
  }
  [[nodiscard]] double used() const {
    return (world.totals().admitted - warm.admitted).as_double() / kMinted;
  }

  static constexpr std::int64_t kSiteRate = 150;
  static constexpr std::int64_t kSeconds = 24;
  static constexpr double kMinted = kSiteRate * kSeconds;
  wire::StoreCodec codec;
  World world;
  TimePoint begin = world.now() + base::seconds(4);
  TimePoint end = begin + base::seconds(7 + kSeconds);
  Totals warm;
};

TEST_CASE("max-min serves the page loads of a quiet node beside floods, which get the rest") {
  struct Case {
    std::size_t machines;
    std::int64_t burst;
    double page;  // requests within 50 ms
    int every_s;
  };
  for (const Case& one :
       {Case{4, 300, 12, 2}, {4, 300, 45, 8}, {3, 100, 10, 1}, {12, 300, 10, 3}}) {
    INFO(one.machines, " machines, pages of ", one.page);
    Site site(one.machines, one.burst, bucket::Fairness::kMaxMin);
    site.ask(0, 200);
    site.ask(1, 110);
    for (TimePoint at = site.begin; at < site.end; at += base::seconds(one.every_s)) {
      site.world.load({.machine = 2,
                       .limit = "site",
                       .per_second = 20 * one.page,
                       .from = at,
                       .until = at + base::milliseconds(50)});
    }
    for (std::size_t machine = 3; machine < one.machines; ++machine) {
      site.ask(machine, 1);
    }
    site.run();
    CHECK(site.served(2) >= 0.97);
    CHECK(site.used() >= 0.95);
    CHECK(site.admitted(1) >= 0.8 * site.admitted(0));
  }
}

TEST_CASE("a flood whose requests always wait for loans leaves quiet nodes their parts") {
  Site site(10, 800, bucket::Fairness::kMaxMin, 2000);
  site.ask(0, 3000);
  for (std::size_t machine = 1; machine < 10; ++machine) {
    site.ask(machine, 20);
  }
  site.run();
  for (std::size_t machine = 1; machine < 10; ++machine) {
    CHECK(site.served(machine) >= 0.97);
  }
}

TEST_CASE("requests that wait leave another node what max-min gives it") {
  for (const auto& [burst, cost] : {std::pair(150, 1), {150, 5}, {150, 40}, {30, 2}, {9, 1}}) {
    INFO("burst ", int{burst}, ", cost ", int{cost});
    Site site(3, burst, bucket::Fairness::kMaxMin);
    site.ask(0, 300.0 / cost, cost, base::seconds(3));
    site.ask(1, 12);
    site.run();
    CHECK(site.served(1) >= 0.95);
    CHECK(site.used() >= 0.9);
  }
}

TEST_CASE("requests that wait leave another node what an override gives it, and else nothing") {
  const Tokens size = Tokens::whole(30);
  for (const auto& rule : {node::OverrideRule{.pin = size}, node::OverrideRule{.min = size}}) {
    Site site(3, 150, bucket::Fairness::kProportional);
    site.world.ask(
        0, node::PutOverride{
               {.limit = "site", .node = site.world.machine(1).node->config().name, .rule = rule}});
    site.ask(0, 60, 5, base::seconds(3));
    site.ask(1, 12);
    site.ask(2, 12);
    site.run();
    CHECK(site.served(1) >= 0.97);
    CHECK(site.served(2) <= 0.05);
    CHECK(site.used() >= 0.9);
  }
}

TEST_CASE("renewals tell of a node's own part") {
  Site equal(3, 150, bucket::Fairness::kMaxMin);
  bool claims = false;
  equal.world.listen([&](const node::Actions& actions) {
    for (const auto& send : actions.sends) {
      const auto* const load = std::get_if<node::LoadNotice>(&send.message);
      claims = claims || (load != nullptr && load->report.claims_part);
    }
  });
  equal.ask(1, 100);
  equal.ask(2, 100);
  equal.run();
  CHECK(claims);

  Site site(3, 150, bucket::Fairness::kProportional);
  site.world.ask(0, node::PutOverride{{.limit = "site",
                                       .node = site.world.machine(1).node->config().name,
                                       .rule = {.min = Tokens::whole(30)}}});
  site.ask(0, 60, 5, base::seconds(3));
  site.ask(1, 12);
  site.run();
  CHECK(site.served(1) > 0.5);
}

TEST_CASE("the parts of nodes starve no request that waits") {
  for (const auto& [others, cost] : {std::pair(200, 5), {200, 70}, {200, 120}, {5, 120}}) {
    INFO("others ", int{others}, ", cost ", int{cost});
    Site site(3, 150, bucket::Fairness::kMaxMin);
    site.ask(0, 300.0 / cost, cost, base::seconds(5));
    site.ask(1, others);
    site.ask(2, others);
    site.run();
    CHECK(site.admitted(0) >= 0.28 * Site::kMinted);
  }
}

}  // namespace brigade::sim::fairness_test
