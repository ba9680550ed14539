#include "api/metrics/limit_levels.h"

#include <utility>

namespace brigade::api {

AdaptRange adapt_range(const bucket::LimitSpec& spec) {
  if (spec.has_slots()) {
    return {.min = static_cast<double>(spec.adapt.min_slots),
            .max = static_cast<double>(spec.in_flight)};
  }
  const bucket::DeclaredRate& floor = spec.adapt.min_rate;
  return {.min = base::Rate::of(floor.amount, floor.period).as_double(),
          .max = spec.rate.as_double()};
}

void LimitLevels::add(const node::LimitView& limit, node::Tokens admitted, std::int64_t wall_ms) {
  const bool slots = limit.spec.has_slots();
  const std::int64_t before_ms = std::exchange(last_ms_, wall_ms);
  if (std::exchange(of_slots_, slots) != slots || wall_ms < before_ms) {
    samples_.clear();
  }
  Sample sample{.at_ms = wall_ms, .latency = limit.slots.latency};
  if (limit.adapt) {
    sample.latency = limit.adapt->lowest.latency;
    sample.unloaded_latency = limit.adapt->lowest.unloaded_latency;
  }
  if (slots) {
    sample.limit = static_cast<double>(limit.slots.allowed);
    sample.used = static_cast<double>(limit.slots.in_use);
  } else if (limit.adapt && before_ms != 0 && wall_ms > before_ms) {
    sample.limit = limit.adapt->lowest.limit;
    sample.used = admitted.as_double() * 1000 / static_cast<double>(wall_ms - before_ms);
  }
  if (sample.limit > 0) {  // else no leader has answered, or no key is in use
    samples_.push_back(sample);
  }
  thin_out(samples_, wall_ms);
}

}  // namespace brigade::api
