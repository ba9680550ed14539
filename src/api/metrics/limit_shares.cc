#include "api/metrics/limit_shares.h"

#include <algorithm>
#include <cstddef>

#include "api/metrics/limit_levels.h"

namespace brigade::api {

void LimitShares::add(const node::LimitView& limit, std::int64_t wall_ms) {
  if (!samples_.empty() && wall_ms < samples_.back().at_ms) {
    samples_.clear();  // the clock was set back
  }
  samples_.push_back({.at_ms = wall_ms,
                      .burst = limit.pool.effective_burst.as_double(),
                      .sizes = std::vector<double>(nodes_.size())});
  for (const node::BucketView& bucket : limit.buckets) {
    const auto place = std::ranges::lower_bound(nodes_, bucket.node);
    const std::ptrdiff_t column = place - nodes_.begin();
    if (place == nodes_.end() || *place != bucket.node) {
      nodes_.insert(place, bucket.node);
      for (Sample& sample : samples_) {
        sample.sizes.insert(sample.sizes.begin() + column, 0.0);
      }
    }
    samples_.back().sizes[static_cast<std::size_t>(column)] = bucket.report.size.as_double();
  }
  thin_out(samples_, wall_ms);
  forget_nodes_without_shares();
}

void LimitShares::forget_nodes_without_shares() {
  for (std::size_t i = nodes_.size(); i-- > 0;) {
    if (std::ranges::none_of(samples_, [i](const Sample& one) { return one.sizes[i] > 0; })) {
      const auto column = static_cast<std::ptrdiff_t>(i);
      nodes_.erase(nodes_.begin() + column);
      for (Sample& sample : samples_) {
        sample.sizes.erase(sample.sizes.begin() + column);
      }
    }
  }
}

}  // namespace brigade::api
