#include "sim/cluster/prediction.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::prediction_test {

constexpr std::int64_t kRate = 2000;

// Demand that wanders from one machine to another and back, 85 % of the limit together.
Totals run_ramps(std::uint64_t seed, bool predicts, std::string& broken) {
  const wire::StoreCodec codec;
  World world({.machines = 3, .shards = 1, .seed = seed}, codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(kRate);
  limit.burst = Tokens::whole(kRate / 4);
  limit.sizing.predict = predicts;
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  constexpr int kPieces = 240;
  constexpr Duration kPiece = base::milliseconds(250);
  for (int i = 0; i < kPieces; ++i) {
    // A triangle of 20 s.
    const double phase = std::abs(static_cast<double>(i % 80) - 40) / 40;
    const std::array<double, 3> part{0.05 + 0.7 * phase, 0.05 + 0.7 * (1 - phase), 0.05};
    for (std::size_t m = 0; m < 3; ++m) {
      world.load({.machine = m,
                  .limit = limit.name,
                  .per_second = kRate * part.at(m),
                  .from = begin + i * kPiece,
                  .until = begin + (i + 1) * kPiece});
    }
  }
  world.run(begin + kPieces * kPiece + base::seconds(1));
  broken = world.broken();
  return world.totals();
}

TEST_CASE("on ramps as much is admitted with prediction as without") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    std::string broken;
    const Totals with = run_ramps(seed, true, broken);
    CHECK_MESSAGE(broken.empty(), broken);
    const Totals without = run_ramps(seed, false, broken);
    CHECK_MESSAGE(broken.empty(), broken);
    CHECK(with.admitted >= with.central.scaled(995, 1000));
    CHECK(without.admitted >= without.central.scaled(995, 1000));
  }
}

TEST_CASE("the comparison of prediction follows a series") {
  std::vector<double> wave(60);
  for (std::size_t i = 0; i < wave.size(); ++i) {
    wave[i] = 10 + std::abs(static_cast<double>(i) - 30);
  }
  for (const bool has_proxies : {false, true}) {
    CAPTURE(has_proxies);
    const PredictionSetting setting{.name = "",
                                    .round_trip = base::milliseconds(80),
                                    .burst = base::milliseconds(has_proxies ? 1000 : 100),
                                    .has_proxies = has_proxies,
                                    .sample = base::seconds(1),
                                    .lasts = base::seconds(30)};
    const PredictionRun on = run_prediction(setting, wave, 1, true);
    const PredictionRun off = run_prediction(setting, wave, 1, false);
    CHECK(on.broken + off.broken == "");
    CHECK(std::min(on.percent, off.percent) > 70);
  }
}

TEST_CASE("where reacting is slow, a periodic job is refused or waits half as often") {
  for (const PredictionSetting& setting : prediction_settings()) {
    const bool is_far = setting.round_trip > base::milliseconds(100);
    if (setting.job_period > (is_far ? Duration::zero() : base::seconds(60))) {
      CAPTURE(setting.name);
      const PredictionRun on = run_prediction(setting, {}, 1, true);
      const PredictionRun off = run_prediction(setting, {}, 1, false);
      CHECK(on.broken + off.broken == "");
      CHECK(on.slowed < off.slowed / 2);
    }
  }
}

}  // namespace brigade::sim::prediction_test
