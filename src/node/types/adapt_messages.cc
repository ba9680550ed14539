#include "node/types/adapt_messages.h"

#include <algorithm>

namespace brigade::node {

adapt::Settings reported_settings(const bucket::LimitSpec& spec) {
  if (spec.has_slots()) {
    return {.unit = adapt::Unit::kSlots,
            .floor = static_cast<double>(spec.adapt.min_slots),
            .ceiling = static_cast<double>(spec.in_flight)};
  }
  const bucket::DeclaredRate& min = spec.adapt.min_rate;
  return {.unit = adapt::Unit::kRate,
          .floor = std::min(base::Rate::of(min.amount, min.period), spec.rate).as_double(),
          .ceiling = spec.rate.as_double(),
          .acceptable_latency = spec.adapt.latency,
          .shadow = spec.shadow};
}

double first_limit(const adapt::Settings& settings) {
  return settings.unit == adapt::Unit::kSlots ? settings.ceiling : settings.first();
}

std::string_view to_text(WatchStatus::State state) {
  switch (state) {
    case WatchStatus::State::kUnknown:
      break;
    case WatchStatus::State::kUnwatched:
      return "unwatched";
    case WatchStatus::State::kMissing:
      return "missing";
    case WatchStatus::State::kSampled:
      return "sampled";
  }
  return "unknown";
}

}  // namespace brigade::node
