// What a node counts for Prometheus (docs/reference/metrics.md). Counters of decisions
// live here; what cores know already is sampled when somebody asks.
//
// Threads: single-threaded. Label cardinality is capped: limits beyond `limits_max` are counted
// together under limit="other", and names that no limit has under limit="".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/decision_service.h"
#include "api/metrics/metrics_histogram.h"
#include "api/metrics/metrics_text.h"
#include "api/metrics/recent_failures.h"
#include "base/hashed_name.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// What a core knows, asked when somebody scrapes: brigade_tokens{limit,kind}, brigade_borrow_total,
// brigade_raft_*, brigade_gossip_*.
struct SampledFamily {
  std::string name;  // "brigade_raft_commit_index"
  std::string help;
  bool counter = false;  // otherwise a gauge; counters' names end in _total
  struct Sample {
    std::vector<std::pair<std::string, std::string>> labels;
    double value = 0;
  };
  std::vector<Sample> samples;
  std::size_t left_out = 0;  // samples beyond kSamplesMax that were not even made
};

class DecisionMetrics {
 public:
  static constexpr std::size_t kLimitsMax = 200;

  // At most `limits_max` different limits are told apart.
  explicit DecisionMetrics(std::size_t limits_max = kLimitsMax);
  DecisionMetrics(DecisionMetrics&&) = default;
  DecisionMetrics& operator=(DecisionMetrics&&) = default;

  // One decision, how long its request took outside a queue, and its cost; 0 if it was only a
  // look. CL.THROTTLE's implicit limits are recorded under one name of the caller's choice. No
  // allocation for a limit seen before.
  void decided(Protocol protocol, std::string_view limit, const node::Decision& decision,
               base::Duration took, node::Tokens cost = {});

  // An answered request has spent so long in a queue.
  void waited(std::string_view limit, base::Duration time);

  // What this limit will count is told from now on, as 0: what begins with its first event has no
  // increase there.
  void declared(const bucket::LimitSpec& spec);

  // A request was not carried out for want of a permission.
  void denied(Protocol protocol, Denial reason);

  // A proxy got no decision about its visitor.
  void undecided() { ++undecided_; }

  // Limits that are there no more: their counters end, and their places are free for others.
  void forget(const std::function<bool(std::string_view limit)>& gone);

  // The latency since the last call, of all protocols together and of each: what members tell each
  // other.
  struct RequestTime {
    base::Duration all{0};
    base::Duration redis{0};
    base::Duration http{0};
  };
  [[nodiscard]] RequestTime take_p99();
  [[nodiscard]] RecentFailures& failures() { return failures_; }

  // The whole exposition: what is counted here, then `sampled`. At most kSamplesMax samples of one
  // family are written; how many were left out is brigade_metrics_dropped_samples.
  [[nodiscard]] std::string text(const std::vector<SampledFamily>& sampled) const;

  static constexpr std::size_t kSamplesMax = 2000;

 private:
  static constexpr std::size_t kResults = 11;
  static constexpr std::size_t kSources = 5;
  static constexpr std::size_t kProtocols = 3;
  static constexpr std::size_t kDenials = 3;

  // Admitted, refused, and what a limit in shadow would have refused.
  static constexpr std::size_t kOutcomes = 3;

  struct Counters {
    std::array<std::array<std::uint64_t, kSources>, kResults> decisions{};
    std::array<std::array<bool, kSources>, kResults> expected{};  // told even if it is 0
    std::array<double, kOutcomes> tokens{};
    std::unique_ptr<Histogram> waits;  // only of a limit with a queue
  };

  Counters& of(std::string_view limit);
  Histogram& waits_of(std::string_view limit);
  [[nodiscard]] std::vector<std::string_view> limits() const;
  void write_decisions(MetricsText& out) const;
  void write_tokens(MetricsText& out) const;
  void write_latency(MetricsText& out) const;
  void write_waits(MetricsText& out) const;
  void write_denials(MetricsText& out) const;

  std::size_t limits_max_;
  base::NameMap<Counters> counters_;
  std::array<Histogram, kProtocols> latency_;
  std::array<Histogram, kProtocols> recent_;
  std::array<std::array<std::uint64_t, kDenials>, kProtocols> denials_{};
  RecentFailures failures_;
  std::uint64_t undecided_ = 0;
  std::uint64_t forwarded_ = 0;
};

}  // namespace brigade::api
