// What the clients of one spread limit ask for at this node, and what the shard's leader was told
// of it (protocol 5.4 and 7.1).
//
// Threads: single-threaded (owner: node). Times are on the slow line. offer() allocates nothing.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "bucket/demand.h"
#include "bucket/limit_spec.h"
#include "node/lease/demand_forecast.h"
#include "node/types/messages.h"

namespace brigade::node {

class LimitDemand {
 public:
  LimitDemand(const bucket::LimitSpec& spec, TimePoint now);

  void configure(const bucket::LimitSpec& spec);
  // Counts a request, whatever becomes of it.
  void offer(Tokens cost, std::size_t class_index, TimePoint now) {
    meter_.offer(cost, now);
    recent_.offer(cost, now);
    if (!classes_.empty()) {
      classes_[class_index].recent.offer(cost, now);
    }
    if (forecast_) {
      forecast_->offer(cost, now);
    }
  }

  // By the latest requests.
  [[nodiscard]] Rate rate(TimePoint now) const { return recent_.rate(now); }
  // The same of the classes from which no more than this is kept.
  [[nodiscard]] Rate rate_within(bucket::Permille reserve, TimePoint now) const;
  [[nodiscard]] const bucket::DemandMeter& average() const { return meter_; }

  // Since the last report, the demand, that of a class, or the forecast has doubled or halved.
  [[nodiscard]] bool moved(TimePoint now);
  // Adds the classes and the forecast to a report that has the demand, and remembers it.
  void complete(DemandReport& report, TimePoint now);
  [[nodiscard]] Rate reported() const { return reported_; }
  [[nodiscard]] TimePoint reported_at() const { return reported_at_; }

 private:
  struct Class {
    bucket::Permille reserve = 0;
    bucket::RecentDemand recent;
    Rate reported;
  };

  bucket::DemandMeter meter_;
  bucket::RecentDemand recent_;
  std::vector<Class> classes_;                // by index; empty if no class has a reserve
  std::unique_ptr<DemandForecast> forecast_;  // only with `bucket.predict`
  Rate noise_;
  Rate reported_;
  Rate reported_forecast_;
  TimePoint reported_at_ = TimePoint::min();
};

}  // namespace brigade::node
