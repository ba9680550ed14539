// A limit with ceilings in front of troubled servers, in some worlds of `brigade-sim servers`.
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "sim/servers/contenders.h"
#include "sim/servers/promises.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::servers::servers_test {

TEST_CASE("ceilings keep their promises, and answer more in time than fixed buckets") {
  double ahead = 0;
  for (const std::uint64_t seed : seeds(1, 8)) {
    CAPTURE(seed);
    const Farm farm = draw_farm(seed);
    const Contest contest(farm);
    CHECK(broken_promise(farm, contest.brigade) == "");
    ahead += contest.score(contest.brigade) - contest.score(contest.fixed);
  }
  CHECK(ahead > 0);
}

TEST_CASE("pools that get slower under mixed routes are relieved before their visitors leave") {
  double admitted = 0;
  for (std::uint64_t seed = 4; seed <= 72; seed += 4) {
    const Farm farm{
        .seed = seed,
        .workers = {3, 3, 3},
        .loads = std::vector(3, 0.45),
        .sigma = 0.9,
        .deadline = 100,
        .cpu = 0.3,
        .limit = 3,
        .names_routes = true,
        .page_routes = 5,
        .phases = {{.seconds = 20}, {.trouble = Trouble::kAllSlow, .seconds = 20, .factor = 4}}};
    const Contest contest(farm);
    for (const Second& second : contest.brigade.phases[1]) {
      for (const Second::AtServer& server : second.servers) {
        admitted += server.admitted / (18 * 20 * farm.capacity() / 4);
      }
    }
  }
  CHECK(admitted < 1.57);  // of the capacity; the mean is 1.36, and the demand 1.8
}

TEST_CASE("a visitor's own queue refuses others only if the node cannot tell visitors apart") {
  const SideRoute others{.name = "cart", .traffic = 0.02, .seconds = 0.1};
  const SideRoute locked{
      .name = "cart", .traffic = 2, .seconds = 0.1, .visitor = "ann", .has_lock = true};
  Farm farm{.workers = {4, 4, 4},
            .loads = std::vector(3, 0.5),
            .limit = 3,
            .names_routes = true,
            .phases = {{.seconds = 20, .side_routes = {others}},
                       {.seconds = 60, .side_routes = {others, locked}}}};
  CHECK(broken_promise(farm, Contest(farm).brigade) == "");
  farm.names_visitors = false;
  CHECK(broken_promise(farm, Contest(farm).brigade).find("routes without a queue") !=
        std::string::npos);
}

TEST_CASE("a visitor's ever slower pages begin no bound while other visitors are quick") {
  for (const std::uint64_t seed : {2010U, 2040U}) {
    CAPTURE(seed);
    Farm farm = draw_farm(seed);
    farm.phases.resize(4);
    CHECK(broken_promise(farm, Contest(farm).brigade) == "");
  }
}

TEST_CASE("one route's long backlog does not prolong the bound of other routes") {
  for (const std::uint64_t seed : {1167U, 1180U}) {
    CAPTURE(seed);
    const Farm farm = draw_farm(seed);
    CHECK(broken_promise(farm, Contest(farm).brigade) == "");
  }
}

TEST_CASE("quiet routes leave the shared bound soon after their trouble has ended") {
  Farm farm = draw_farm(2111);
  farm.phases.resize(6);
  CHECK(broken_promise(farm, Contest(farm).brigade) == "");
}

TEST_CASE("in the chart, ceilings are close to the oracle, and buckets relieve nobody") {
  const Farm farm = chart_farm();
  const Contest contest(farm);
  CHECK(broken_promise(farm, contest.brigade) == "");
  CHECK(contest.score(contest.brigade) > 97);
  CHECK(broken_promise(farm, contest.fixed).starts_with("in phase 1 (slow), server 1 admitted"));

  Farm lower = farm;
  lower.limit = 0.5;
  CHECK(broken_promise(lower, contest.brigade).ends_with("more than the limit"));

  Record lossy = contest.brigade;
  lossy.phases[0][10].servers[4].admitted = 0;
  CHECK(broken_promise(farm, lossy).find("server 5 was healthy") != std::string::npos);
}

}  // namespace brigade::sim::servers::servers_test
