#include "node/lease/demand_forecast.h"

#include <cstdint>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::node::demand_forecast_test {

using base::Duration, base::milliseconds, base::seconds, base::TimePoint, base::Tokens;

// A job of 200 a second at the start of each period, beside random requests of 20 a second.
struct Jobs {
  Duration period;
  Duration lasts;
  DemandForecast forecast{seconds(5)};
  base::Prng rng{1};
  Duration now{0};

  double expected_at(Duration until) {
    for (; now < until; now += milliseconds(250)) {
      const std::int64_t job = now % period < lasts ? 50 : 0;
      forecast.offer(Tokens::whole(job + rng.between(0, 10)), TimePoint(now));
    }
    const auto expected = forecast.expected(TimePoint(now));
    return expected ? expected->as_double() : -1;
  }
};

TEST_CASE("a job is expected shortly before it comes, whatever its period") {
  for (const std::int64_t period_ms : {17'300, 60'000, 300'000, 3'600'000, 86'400'000}) {
    CAPTURE(period_ms);
    const Duration period = milliseconds(period_ms);
    Jobs jobs{.period = period, .lasts = std::min<Duration>(period / 5, seconds(10))};
    const int learnt = period < seconds(60) ? 5 : 3;
    CHECK(jobs.expected_at(period / 2) == -1);
    const double between = jobs.expected_at(learnt * period + period / 3);
    CHECK((between >= 0 && between < 50));
    CHECK(jobs.expected_at((learnt + 1) * period - seconds(2)) >= 200);
  }
}

TEST_CASE("steady load has no forecast, nor has a job that stopped coming") {
  Jobs steady{.period = seconds(60), .lasts = {}};
  for (int second = 1; second < 3600; ++second) {
    REQUIRE(steady.expected_at(seconds(second)) < 50);
  }
  CHECK(steady.expected_at(seconds(3600)) == -1);
  Jobs jobs{.period = seconds(60), .lasts = seconds(5)};
  REQUIRE(jobs.expected_at(seconds(298)) >= 200);
  jobs.lasts = {};
  CHECK(jobs.expected_at(seconds(358)) < 50);
}

TEST_CASE("the largest costs and the longest gaps do no harm") {
  DemandForecast forecast(seconds(5));
  for (int second = 0; second < 100; second += 5) {
    forecast.offer(Tokens::micro(Tokens::kMaxMicro), TimePoint(seconds(second)));
    forecast.offer(Tokens::micro(Tokens::kMaxMicro), TimePoint(seconds(second)));
  }
  CHECK(forecast.expected(TimePoint(seconds(99))) > base::Rate{});
  CHECK_FALSE(forecast.expected(TimePoint(seconds(1'000'000'000))));
}

}  // namespace brigade::node::demand_forecast_test
