// A limit with ceilings in front of troubled servers, in some worlds of `brigade-sim servers`.
#include <cstdint>
#include <string>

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
