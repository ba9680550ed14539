// The last hour of a limit with slots or `adapt`: what it allowed, what was used, and the latency.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "node/types/admin.h"

namespace brigade::api {

// In slots, or in tokens per second. Requires: the limit adapts.
struct AdaptRange {
  double min = 0;
  double max = 0;
};
[[nodiscard]] AdaptRange adapt_range(const bucket::LimitSpec& spec);

// Keeps every sample of the last five minutes, and one a minute for the hour before now.
template <class Sample>
void thin_out(std::vector<Sample>& samples, std::int64_t wall_ms) {
  constexpr std::int64_t kMinuteMs = 60'000;
  std::int64_t kept_minute = -1;
  auto kept = samples.begin();
  for (Sample& sample : samples) {
    const std::int64_t age_ms = wall_ms - sample.at_ms;
    const std::int64_t minute = sample.at_ms / kMinuteMs;
    if (age_ms <= 5 * kMinuteMs || (minute != kept_minute && age_ms <= 60 * kMinuteMs)) {
      kept_minute = minute;
      std::swap(*kept++, sample);
    }
  }
  samples.erase(kept, samples.end());
}

class LimitLevels {
 public:
  struct Sample {
    std::int64_t at_ms = 0;
    // Slots, or tokens per second.
    double limit = 0;
    double used = 0;
    // Zero: not known.
    base::Duration latency{0};
    base::Duration unloaded_latency{0};
  };

  [[nodiscard]] static bool is_for(const bucket::LimitSpec& spec) {
    return spec.has_slots() || spec.adapts_rate();
  }
  // `admitted`: since the last call.
  void add(const node::LimitView& limit, node::Tokens admitted, std::int64_t wall_ms);
  [[nodiscard]] const std::vector<Sample>& samples() const { return samples_; }  // oldest first

 private:
  std::vector<Sample> samples_;
  std::int64_t last_ms_ = 0;
  bool of_slots_ = false;
};

}  // namespace brigade::api
