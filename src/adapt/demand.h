// The requests a second of one queue, and whether they are a flood (protocol 10.4).
// Times are in seconds. Allocates nothing.
#pragma once

namespace brigade::adapt {

class Demand {
 public:
  void enter() { ++uncounted_; }
  // A request has ended. A cache hit, for one, has needed no worker.
  void end(bool has_needed_worker);
  void advance(double now);

  // The demand is well above the usual one. A database seldom gets slower just then.
  [[nodiscard]] bool is_flooded() const;
  [[nodiscard]] double calm_demand() const { return calm_demand_; }
  // The same, of requests that need a worker.
  [[nodiscard]] double calm_pace() const { return calm_demand_ * kept_; }

 private:
  // Requests per second, as a quick and a slow mean.
  double demand_ = 0;
  double usual_demand_ = 0;
  double calm_demand_ = 0;  // the slow one, before a flood
  double kept_ = 1;         // the part of the latest requests that was answered by a worker
  // The logarithm of the odds that the demand has doubled, summed as in a CUSUM test.
  double surge_ = 0;
  double counted_for_ = 0;
  double counted_at_ = 0;
  double uncounted_ = 0;
};

}  // namespace brigade::adapt
