// A few seeds of the mixed world that have some features.
#pragma once

#include <cstdint>

#include <doctest/doctest.h>

#include "sim/mix/draw.h"
#include "sim/mix/play.h"
#include "tests/sim/seeds.h"

namespace brigade::sim {

inline void check_mixed_seeds(const mix::Features& wanted) {
  std::uint64_t judged = 0;
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const mix::Outcome outcome = mix::play(mix::draw(seed, {.wanted = wanted}).story);
    CHECK(outcome.wrong == "");
    judged += outcome.judged;
  }
  CHECK(judged > 0);
}

}  // namespace brigade::sim
