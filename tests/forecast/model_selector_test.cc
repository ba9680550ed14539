#include "forecast/model_selector.h"

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::forecast::model_selector_test {

double noise(base::Prng& rng, double most) {
  return most * static_cast<double>(rng.below(1'000'001)) / 1e6;
}

TEST_CASE("nobody but persistence is believed before the trial is over") {
  ModelSelector contest(quick_field(), {.horizon = 4, .trial_min = 50});
  for (int i = 0; i < 53; ++i) {
    contest.observe(10.0 * i);
    CHECK(contest.naive());
  }
  contest.observe(530);
  CHECK_FALSE(contest.naive());
}

TEST_CASE("on a ramp a damped trend is believed and loses far less than persistence") {
  ModelSelector contest(quick_field(), {.horizon = 4});
  base::Prng rng(3);
  for (int i = 0; i < 400; ++i) {
    contest.observe(2.0 * i + noise(rng, 4));
  }
  CHECK(contest.believed().model().name().starts_with("holt"));
  CHECK(contest.believed().score().mean_pinball() <
        contest.trials().front().score().mean_pinball() * 0.7);
  // What lies 4 steps ahead is nearer than what was seen last.
  CHECK(contest.forecast().mean > 2.0 * 400);
}

TEST_CASE("over noise an average is believed") {
  ModelSelector contest(quick_field(), {.horizon = 2});
  base::Prng rng(5);
  for (int i = 0; i < 600; ++i) {
    contest.observe(300 + noise(rng, 200));
  }
  CHECK(contest.believed().model().name().starts_with("ewma"));
  CHECK(contest.forecast().mean > 350);
  CHECK(contest.forecast().mean < 450);
}

TEST_CASE("where nothing beats persistence, persistence is believed") {
  ModelSelector contest(quick_field(), {.horizon = 1});
  base::Prng rng(11);
  double walk = 1e6;
  int naive = 0;
  for (int i = 0; i < 5000; ++i) {
    walk += noise(rng, 200) - 100;
    contest.observe(walk);
    naive += contest.naive() ? 1 : 0;
  }
  CHECK(naive > 4000);
  CHECK(contest.score().mean_pinball() < contest.trials().front().score().mean_pinball() * 1.02);
}

TEST_CASE("a model that stops being better is dropped") {
  ModelSelector contest(quick_field(), {.horizon = 4});
  for (int i = 0; i < 300; ++i) {
    contest.observe(5.0 * i);
  }
  REQUIRE_FALSE(contest.naive());
  double level = 5.0 * 300;
  for (int i = 0; i < 1200; ++i) {
    // Steps that stand for a while: every trend and every average is late.
    level = i % 40 == 0 ? (level > 2000 ? 1000 : 3000) : level;
    contest.observe(level);
  }
  CHECK(contest.naive());
}

TEST_CASE("a season that was seen is foreseen") {
  ModelSelector contest(seasonal_field(48), {.horizon = 6});
  for (int i = 0; i < 48 * 12; ++i) {
    contest.observe(i % 48 < 24 ? 100 : 900);
  }
  CHECK(contest.believed().model().name().starts_with("seasonal"));
  CHECK(contest.forecast().mean == doctest::Approx(100).epsilon(0.05));
}

TEST_CASE("the same samples give the same choice") {
  ModelSelector one(quick_field(), {.horizon = 3});
  ModelSelector other(quick_field(), {.horizon = 3});
  base::Prng rng(9);
  for (int i = 0; i < 500; ++i) {
    const double sample = noise(rng, 1000);
    one.observe(sample);
    other.observe(sample);
    REQUIRE(one.forecast().high() == other.forecast().high());
  }
}

}  // namespace brigade::forecast::model_selector_test
