// A log as a simulation sees it: its requests, its dates, its peaks and the steps of its timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/key_hash.h"
#include "base/time.h"
#include "base/tokens.h"
#include "recording/trace.h"

namespace brigade::simulate {

using base::Duration;
using base::Tokens;
using Request = recording::TraceRequest;

// Divides a log into at most kMost steps of a round length, which begin at round times.
struct Steps {
  static constexpr std::size_t kMost = 200;

  std::int64_t first_ms = 0;  // where the first one begins, on the log's clock
  std::int64_t length_ms = 0;
  std::size_t count = 0;

  [[nodiscard]] std::size_t index_of(std::int64_t clock_ms) const {
    return static_cast<std::size_t>((clock_ms - first_ms) / length_ms);
  }
  [[nodiscard]] std::int64_t begin_of(std::size_t index) const {
    return first_ms + static_cast<std::int64_t>(index) * length_ms;
  }
};
Steps round_steps(std::int64_t from_ms, std::int64_t to_ms, std::size_t most);

class Traffic {
 public:
  // `priorities` are those with which the trace was read. `start` replaces the time of its first
  // request by a date. Requires: the trace has a request.
  Traffic(recording::Trace trace, std::vector<std::string> priorities,
          std::optional<Duration> start);

  [[nodiscard]] const std::vector<Request>& requests() const { return trace_.requests; }
  [[nodiscard]] const std::vector<std::string>& keys() const { return trace_.keys; }
  [[nodiscard]] const recording::ReadReport& report() const { return trace_.report; }
  [[nodiscard]] const base::KeyHash& hash_of(std::uint32_t key) const { return hashes_[key]; }
  [[nodiscard]] std::uint32_t requests_of(std::uint32_t key) const { return by_key_[key]; }
  [[nodiscard]] std::uint32_t requests_without_key() const { return without_key_; }
  // Empty for a request without a priority.
  [[nodiscard]] const std::string& priority_of(const Request& request) const {
    return priorities_[request.priority];
  }
  [[nodiscard]] bool has_priority(const std::string& name) const;

  [[nodiscard]] Duration duration() const { return requests().back().at; }
  [[nodiscard]] Tokens total_cost() const { return total_cost_; }
  [[nodiscard]] bool has_equal_costs() const { return has_equal_costs_; }

  // Whether the log's clock shows Unix time. Otherwise it shows the log's own numbers.
  [[nodiscard]] bool has_dates() const { return has_dates_; }
  // What the log's clock shows at this time after the first request.
  [[nodiscard]] std::int64_t clock_ms(Duration at) const;
  // "2026-12-25 21:00:00" in UTC. Without dates, the hours, minutes and seconds: "13:05:09".
  [[nodiscard]] std::string time_text(std::int64_t clock_ms) const;
  [[nodiscard]] std::string time_text(Duration at) const { return time_text(clock_ms(at)); }

  [[nodiscard]] const Steps& steps() const { return steps_; }
  [[nodiscard]] const std::vector<std::uint32_t>& requests_by_step() const { return by_step_; }

 private:
  recording::Trace trace_;
  std::vector<std::string> priorities_;  // by Request::priority
  std::vector<bool> is_priority_used_;
  std::vector<base::KeyHash> hashes_;
  std::vector<std::uint32_t> by_key_;
  std::vector<std::uint32_t> by_step_;
  std::uint32_t without_key_ = 0;
  Tokens total_cost_;
  bool has_equal_costs_ = true;
  bool has_dates_ = false;
  Steps steps_;
};

// The most that was asked for within any period of one length.
struct Peak {
  struct Busiest {
    Tokens cost;
    Duration ends{0};  // the time of the period's last request
  };
  const char* period = "";  // "second", "minute", "hour" or "day"
  Busiest of_all;
  Busiest of_one_key;
  std::uint32_t key = 0;
};
// One for a second, and one for each longer period that the log lasts.
std::vector<Peak> peaks_of(const Traffic& traffic);

}  // namespace brigade::simulate
