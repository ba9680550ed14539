#include "sim/policies/policies.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <memory>
#include <numeric>

#include "base/prng.h"

namespace brigade::sim {
namespace policies {
namespace {

// Times are seconds since the load began.
struct Request {
  double at = 0;
  std::size_t node = 0;
  double cost = 1;
};

struct Limit {
  double rate = 0;   // tokens per second
  double burst = 0;  // tokens
  std::size_t nodes = 0;
};

double in_seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

double uniform(base::Prng& rng) {
  return (static_cast<double>(rng.below(1U << 30U)) + 1) / (1U << 30U);
}

// May be below zero.
class Bucket {
 public:
  Bucket(double rate, double size) : rate_(rate), size_(size), level_(size) {}

  [[nodiscard]] double level(double now) {
    level_ = std::min(size_, level_ + rate_ * (now - at_));
    at_ = now;
    return level_;
  }
  bool take(double now, double cost) {
    const bool enough = level(now) >= cost;
    level_ -= enough ? cost : 0;
    return enough;
  }
  void set(double now, double level) {
    at_ = now;
    level_ = std::min(size_, level);
  }
  void change(double now, double rate, double size) {
    const double before = level(now);
    rate_ = rate;
    size_ = size;
    level_ = std::min(size, before);
  }

 private:
  double rate_;
  double size_;
  double level_;
  double at_ = 0;
};

class Limiter {
 public:
  explicit Limiter(double period = 1e9) : period_(period) {}
  Limiter(const Limiter&) = delete;
  Limiter& operator=(const Limiter&) = delete;
  virtual ~Limiter() = default;

  virtual bool admits(const Request& request) = 0;
  // Called every period().
  virtual void tick(double /*now*/) {}
  [[nodiscard]] double period() const { return period_; }
  [[nodiscard]] std::uint64_t messages() const { return messages_; }

 protected:
  void sent(std::size_t messages) { messages_ += messages; }

 private:
  double period_;
  std::uint64_t messages_ = 0;
};

// Every node has an equal part for good.
class StaticSplit : public Limiter {
 public:
  explicit StaticSplit(const Limit& limit)
      : buckets_(limit.nodes,
                 Bucket(limit.rate / static_cast<double>(limit.nodes),
                        std::max(1.0, limit.burst / static_cast<double>(limit.nodes)))) {}
  bool admits(const Request& request) override {
    return buckets_[request.node].take(request.at, request.cost);
  }

 private:
  std::vector<Bucket> buckets_;
};

// One node, chosen by a hash of the limit's name, decides for all.
class OwnerDecides : public Limiter {
 public:
  explicit OwnerDecides(const Limit& limit) : bucket_(limit.rate, limit.burst) {}
  bool admits(const Request& request) override {
    sent(request.node == 0 ? 0 : 2);
    return bucket_.take(request.at, request.cost);
  }

 private:
  Bucket bucket_;
};

// Every node decides by its copy of one bucket. What was admitted is told every 100 ms, and the
// bucket with all of it comes back: gubernator's GLOBAL; Databricks' batched reports.
class BatchedReports : public Limiter {
 public:
  explicit BatchedReports(const Limit& limit)
      : Limiter(0.1),
        bucket_(limit.rate, limit.burst),
        copies_(limit.nodes, Bucket(limit.rate, limit.burst)) {}
  bool admits(const Request& request) override {
    const bool admitted = copies_[request.node].take(request.at, request.cost);
    untold_ += admitted ? request.cost : 0;
    return admitted;
  }
  void tick(double now) override {
    bucket_.set(now, bucket_.level(now) - std::exchange(untold_, 0));
    for (Bucket& copy : copies_) {
      copy.set(now, bucket_.level(now));
    }
    sent(2 * copies_.size());
  }

 private:
  Bucket bucket_;
  std::vector<Bucket> copies_;
  double untold_ = 0;
};

// What each node is asked for, as the others know it: estimated every 50 ms, smoothed by 0.1, and
// gossiped to three others at a time (Raghavan et al., Cloud Control with Distributed Rate
// Limiting, SIGCOMM 2007, sections 3 and 4).
class DemandEstimates {
 public:
  static constexpr double kPeriod = 0.05;
  static constexpr std::size_t kFanOut = 3;

  explicit DemandEstimates(std::size_t nodes)
      : offered_(nodes),
        own_(nodes),
        rounds_(static_cast<std::size_t>(
            std::ceil(std::log(static_cast<double>(nodes)) / std::log(1.0 + kFanOut)))) {}

  void offer(const Request& request) { offered_[request.node] += request.cost; }
  void tick() {
    for (std::size_t i = 0; i < own_.size(); ++i) {
      own_[i] += 0.1 * (std::exchange(offered_[i], 0) / kPeriod - own_[i]);
    }
    history_.push_back(own_);
    if (history_.size() > rounds_ + 1) {
      history_.pop_front();
    }
    told_ = std::accumulate(history_.front().begin(), history_.front().end(), 0.0);
  }
  [[nodiscard]] double own(std::size_t node) const { return own_[node]; }
  // As this node knows it.
  [[nodiscard]] double all(std::size_t node) const {
    return history_.empty() ? 0 : told_ - history_.front()[node] + own_[node];
  }

 private:
  std::vector<double> offered_;
  std::vector<double> own_;
  std::size_t rounds_;
  std::deque<std::vector<double>> history_;
  double told_ = 0;
};

// Global random drop: every node refuses the same part.
class RandomDrop : public Limiter {
 public:
  explicit RandomDrop(const Limit& limit)
      : Limiter(DemandEstimates::kPeriod),
        rate_(limit.rate),
        nodes_(limit.nodes),
        demands_(limit.nodes) {}
  bool admits(const Request& request) override {
    demands_.offer(request);
    return uniform(rng_) * demands_.all(request.node) <= rate_;
  }
  void tick(double /*now*/) override {
    demands_.tick();
    sent(DemandEstimates::kFanOut * nodes_);
  }

 private:
  double rate_;
  std::size_t nodes_;
  DemandEstimates demands_;
  base::Prng rng_{1};
};

// Flow proportional share: every node has a bucket of its part of the demand.
class ProportionalShare : public Limiter {
 public:
  explicit ProportionalShare(const Limit& limit)
      : Limiter(DemandEstimates::kPeriod),
        limit_(limit),
        buckets_(limit.nodes, Bucket(limit.rate / static_cast<double>(limit.nodes),
                                     limit.burst / static_cast<double>(limit.nodes))),
        demands_(limit.nodes) {}
  bool admits(const Request& request) override {
    demands_.offer(request);
    return buckets_[request.node].take(request.at, request.cost);
  }
  void tick(double now) override {
    demands_.tick();
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      const double all = demands_.all(i);
      const double part = all > 0 ? demands_.own(i) / all : 1.0 / static_cast<double>(limit_.nodes);
      buckets_[i].change(now, limit_.rate * part, std::max(1.0, limit_.burst * part));
    }
    sent(DemandEstimates::kFanOut * buckets_.size());
  }

 private:
  Limit limit_;
  std::vector<Bucket> buckets_;
  DemandEstimates demands_;
};

std::vector<Request> requests_of(const Load& load, Duration until, std::uint64_t seed) {
  base::Prng rng(seed);
  std::vector<Request> requests;
  for (const World::Demand& demand : load.demands(until)) {
    const double end = std::min(in_seconds(until), in_seconds(demand.until.time_since_epoch()));
    const double least = demand.cost.as_double();
    const double ratio = std::max(1.0, demand.cost_max.as_double() / least);
    for (double at = in_seconds(demand.from.time_since_epoch());;) {
      at -= std::log(uniform(rng)) / demand.per_second;
      if (at >= end) {
        break;
      }
      const double cost = ratio > 1 ? std::floor(least * std::pow(ratio, uniform(rng))) : least;
      requests.push_back({.at = at, .node = demand.machine, .cost = cost});
    }
  }
  std::sort(requests.begin(), requests.end(),
            [](const Request& one, const Request& other) { return one.at < other.at; });
  return requests;
}

PolicyResult run(Limiter& limiter, const Limit& limit, const Load& load, std::uint64_t seed) {
  const double measured_from = in_seconds(kWarmUp);
  Bucket central(limit.rate, limit.burst);
  // V (protocol 2.3) as the room of a bucket that may be overdrawn.
  Bucket unlimited(limit.rate, limit.burst);
  double admitted = 0;
  double by_central = 0;
  double worst = 0;
  std::uint64_t admissions = 0;
  double next = limiter.period();
  for (const Request& request : requests_of(load, kWarmUp + load.lasts, seed)) {
    for (; next <= request.at; next += limiter.period()) {
      limiter.tick(next);
    }
    const bool counts = request.at >= measured_from;
    by_central += central.take(request.at, request.cost) && counts ? request.cost : 0;
    if (limiter.admits(request)) {
      unlimited.set(request.at, unlimited.level(request.at) - request.cost);
      worst = std::max(worst, 1 - unlimited.level(request.at) / limit.burst);
      admitted += counts ? request.cost : 0;
      ++admissions;
    }
  }
  return {.broken = {},
          .percent = 100 * admitted / std::max(1.0, by_central),
          .worst = worst,
          .messages = static_cast<double>(limiter.messages()) /
                      static_cast<double>(std::max<std::uint64_t>(1, admissions))};
}

template <class Kind>
Policy other(std::string name) {
  return {.name = std::move(name), .run = [](const Load& load, std::uint64_t seed) {
            const Limit limit{.rate = static_cast<double>(load.rate),
                              .burst = static_cast<double>(load.rate) * in_seconds(load.burst),
                              .nodes = load.nodes};
            Kind limiter(limit);
            return run(limiter, limit, load, seed);
          }};
}

Policy brigade(std::string name, bool lends) {
  return {.name = std::move(name), .run = [lends](Load load, std::uint64_t seed) {
            load.lends = lends;
            const LoadResult result = run_load(load, seed);
            return PolicyResult{.broken = result.broken,
                                .percent = result.percent,
                                .worst = result.worst,
                                .messages = result.messages};
          }};
}

}  // namespace
}  // namespace policies

std::vector<Policy> all_policies() {
  using namespace policies;
  return {other<StaticSplit>("static"), other<ProportionalShare>("FPS"),
          other<RandomDrop>("GRD"),     other<BatchedReports>("reports"),
          other<OwnerDecides>("owner"), brigade("no lending", false),
          brigade("Brigade", true)};
}

}  // namespace brigade::sim
