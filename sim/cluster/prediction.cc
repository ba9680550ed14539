#include "sim/cluster/prediction.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

constexpr std::size_t kZones = 3;
constexpr std::int64_t kPredictedRate = 300;
constexpr const char* kPredictedLimit = "api";
// The load is constant for so long.
constexpr Duration kLoadPiece = base::milliseconds(250);

using ZoneLoads = std::array<double, kZones>;

// Nothing is measured until the nodes can have found a period.
Duration learning_time(const PredictionSetting& setting) {
  return std::max<Duration>(base::seconds(30), 3 * setting.job_period);
}

std::size_t pieces_of(const PredictionSetting& setting) {
  return static_cast<std::size_t>((learning_time(setting) + setting.lasts) / kLoadPiece);
}

// A job takes 70 % of the limit for a twelfth of the period. Each node has 3 % besides.
std::vector<ZoneLoads> job_loads(const PredictionSetting& setting, Prng& rng) {
  const auto period = static_cast<std::size_t>(setting.job_period / kLoadPiece);
  const std::size_t phase = rng.below(period);
  std::vector<ZoneLoads> loads(pieces_of(setting));
  for (std::size_t i = 0; i < loads.size(); ++i) {
    for (std::size_t zone = 0; zone < kZones; ++zone) {
      const bool runs = (i + phase + zone * period / kZones) % period < period / 12;
      loads[i].at(zone) = kPredictedRate * (runs ? 0.73 : 0.03);
    }
  }
  return loads;
}

// Requests per second, for each piece of time.
std::vector<ZoneLoads> zone_loads(const PredictionSetting& setting, std::span<const double> series,
                                  Prng& rng) {
  std::vector<ZoneLoads> loads(pieces_of(setting));
  const double pace =
      static_cast<double>(kLoadPiece.count()) / static_cast<double>(setting.sample.count());
  double sum = 0;
  while (sum == 0) {
    for (std::size_t zone = 0; zone < kZones; ++zone) {
      const std::size_t first = rng.below(series.size());
      for (std::size_t i = 0; i < loads.size(); ++i) {
        const double place = static_cast<double>(i) * pace;
        const std::size_t before = first + static_cast<std::size_t>(place);
        loads[i].at(zone) =
            std::lerp(series[before % series.size()], series[(before + 1) % series.size()],
                      place - std::floor(place));
        sum += loads[i].at(zone);
      }
    }
  }
  // The floor keeps a proxy's next request near, and the ceiling keeps a spike affordable.
  const double scale = 0.9 * kPredictedRate * static_cast<double>(loads.size()) / sum;
  for (ZoneLoads& piece : loads) {
    for (double& load : piece) {
      load = std::clamp(load * scale, 0.01 * kPredictedRate, 10.0 * kPredictedRate);
    }
  }
  return loads;
}

void offer_piece(World& world, const PredictionSetting& setting, const ZoneLoads& loads,
                 TimePoint from, Prng& rng) {
  for (std::size_t zone = 0; zone < kZones; ++zone) {
    if (setting.has_proxies) {
      world.set_proxy_load(zone, loads.at(zone));
      continue;
    }
    // Drawn here and not by the world, so that both runs of a pair get the same requests.
    const auto pause = [&] {
      const double drawn = (static_cast<double>(rng.below(1U << 30U)) + 1) / (1U << 30U);
      return Duration(static_cast<std::int64_t>(-std::log(drawn) * 1e9 / loads.at(zone)));
    };
    for (TimePoint at = from + pause(); at < from + kLoadPiece; at += pause()) {
      world.load({.machine = zone,
                  .limit = kPredictedLimit,
                  .per_second = 1,
                  .from = at,
                  .until = at + Duration(1)});
    }
  }
}

}  // namespace

std::vector<PredictionSetting> prediction_settings() {
  using base::milliseconds, base::seconds;
  constexpr Duration kNear = std::chrono::microseconds(500);
  return {
      {"one site, 1 sample/s", kNear, milliseconds(100), false, seconds(1), seconds(60)},
      {"zones 80 ms apart, 1 sample/s", milliseconds(80), milliseconds(100), false, seconds(1),
       seconds(60)},
      {"zones 80 ms apart, 10 samples/s", milliseconds(80), milliseconds(100), false,
       milliseconds(100), seconds(60)},
      {"zones 150 ms apart, 1 sample/s", milliseconds(150), milliseconds(100), false, seconds(1),
       seconds(60)},
      {"zones 150 ms apart, 10 samples/s", milliseconds(150), milliseconds(100), false,
       milliseconds(100), seconds(60)},
      {"quota assignments, 1 sample/5s", kNear, seconds(1), true, seconds(5), seconds(180)},
      {"quota assignments, 2 samples/s", kNear, seconds(1), true, milliseconds(500), seconds(180)},
      {"no lending, 1 sample/s", kNear, seconds(1), false, seconds(1), seconds(60), false},
      {"jobs, one site", kNear, seconds(1), false, {}, seconds(120), true, seconds(60)},
      {"jobs, zones 150 ms apart",
       milliseconds(150),
       seconds(1),
       false,
       {},
       seconds(120),
       true,
       seconds(60)},
      {"jobs, no lending", kNear, seconds(1), false, {}, seconds(120), false, seconds(60)},
      {"jobs, 150 ms apart, no lending",
       milliseconds(150),
       seconds(1),
       false,
       {},
       seconds(120),
       false,
       seconds(60)},
      {"jobs each minute, assignments",
       kNear,
       seconds(1),
       true,
       {},
       seconds(120),
       true,
       seconds(60)},
      {"jobs each 5 minutes, assignments",
       kNear,
       seconds(1),
       true,
       {},
       seconds(300),
       true,
       seconds(300)},
  };
}

PredictionRun run_prediction(const PredictionSetting& setting, std::span<const double> series,
                             std::uint64_t seed, bool predicts) {
  const wire::StoreCodec codec;
  World world(
      {.machines = kZones,
       .founders = kZones,
       .shards = 1,
       .seed = seed,
       .looks_every = 256,
       .faults = {.delay_min = setting.round_trip / 2, .delay_max = std::chrono::microseconds(20)}},
      codec);
  bucket::LimitSpec spec;
  spec.name = kPredictedLimit;
  spec.rate = base::Rate::per_second(kPredictedRate);
  spec.burst = spec.rate.over(setting.burst);
  spec.spread = bucket::Spread::kYes;
  spec.sizing.predict = predicts;
  spec.lend.enabled = setting.lends;
  world.declare(spec);
  const TimePoint begin = world.now() + base::seconds(8);
  const TimePoint learnt = begin + learning_time(setting);
  world.run(begin);

  Prng rng(seed);
  const std::vector<ZoneLoads> loads = setting.job_period > Duration::zero()
                                           ? job_loads(setting, rng)
                                           : zone_loads(setting, series, rng);
  for (std::size_t zone = 0; setting.has_proxies && zone < kZones; ++zone) {
    world.add_proxy({.machine = zone,
                     .limit = kPredictedLimit,
                     .per_second = loads.front().at(zone),
                     .from = begin + static_cast<int>(zone) * base::seconds(1),
                     .until = learnt + setting.lasts});
  }
  Totals before;
  TimePoint until = begin;
  for (const ZoneLoads& piece : loads) {
    if (until == learnt) {
      before = world.totals();
    }
    offer_piece(world, setting, piece, until, rng);
    if (until += kLoadPiece; !world.run(until)) {
      break;
    }
  }
  const Totals& after = world.totals();
  const double requests = std::max(1.0, static_cast<double>(after.requests - before.requests));
  const auto at_once = static_cast<double>(after.admissions - after.late_admissions -
                                           (before.admissions - before.late_admissions));
  return {.broken = world.broken(),
          .percent = 100 * (after.admitted - before.admitted).as_double() /
                     std::max(1.0, (after.central - before.central).as_double()),
          .slowed = 100 * (1 - at_once / requests),
          .messages = static_cast<double>(after.messages - before.messages) / requests};
}

}  // namespace brigade::sim
