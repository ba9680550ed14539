#include "cli/simulate/traffic.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <utility>

namespace brigade::simulate {
namespace {

// A log whose times begin before 1973 counts from a start of its own.
constexpr Duration kFirstDate = base::seconds(100'000'000);

Peak peak_within(const Traffic& traffic, const char* name, Duration period) {
  Peak peak{.period = name, .of_all = {}, .of_one_key = {}};
  std::vector<Tokens> by_key(traffic.keys().size());
  Tokens all;
  auto oldest = traffic.requests().begin();
  for (const Request& request : traffic.requests()) {
    for (; request.at - oldest->at >= period; ++oldest) {
      all -= oldest->cost;
      by_key[oldest->key] -= oldest->cost;
    }
    if (all += request.cost; all > peak.of_all.cost) {
      peak.of_all = {.cost = all, .ends = request.at};
    }
    if (const Tokens own = by_key[request.key] += request.cost; own > peak.of_one_key.cost) {
      peak.of_one_key = {.cost = own, .ends = request.at};
      peak.key = request.key;
    }
  }
  return peak;
}

}  // namespace

Steps round_steps(std::int64_t from_ms, std::int64_t to_ms, std::size_t most) {
  constexpr auto kSeconds =
      std::to_array<std::int64_t>({1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200,
                                   10'800, 21'600, 43'200, 86'400});
  Steps steps;
  for (std::size_t i = 0; steps.count == 0 || steps.count > most; ++i) {
    steps.length_ms = i < kSeconds.size() ? 1000 * kSeconds.at(i) : 2 * steps.length_ms;
    steps.first_ms = from_ms - from_ms % steps.length_ms;
    steps.count = steps.index_of(to_ms) + 1;
  }
  return steps;
}

Traffic::Traffic(recording::Trace trace, std::vector<std::string> priorities,
                 std::optional<Duration> start)
    : trace_(std::move(trace)),
      priorities_(std::move(priorities)),
      is_priority_used_(priorities_.size() + 1),
      by_key_(trace_.keys.size()),
      has_dates_(start || trace_.start >= kFirstDate) {
  trace_.start = start.value_or(trace_.start);
  priorities_.emplace(priorities_.begin());
  steps_ = round_steps(clock_ms(Duration(0)), clock_ms(duration()), Steps::kMost);
  by_step_.resize(steps_.count);
  for (const Request& request : requests()) {
    ++by_key_[request.key];
    ++by_step_[steps_.index_of(clock_ms(request.at))];
    is_priority_used_[request.priority] = true;
    total_cost_ += request.cost;
    has_equal_costs_ = has_equal_costs_ && request.cost == requests().front().cost;
  }
  hashes_.reserve(keys().size());
  for (const std::string& key : keys()) {
    without_key_ += key.empty() ? by_key_[hashes_.size()] : 0;
    hashes_.push_back(base::hash_key(key, 0));
  }
}

bool Traffic::has_priority(const std::string& name) const {
  const auto found = std::lower_bound(priorities_.begin(), priorities_.end(), name);
  return found != priorities_.end() && *found == name &&
         is_priority_used_[static_cast<std::size_t>(found - priorities_.begin())];
}

std::int64_t Traffic::clock_ms(Duration at) const {
  // Unsigned, because a late --start and a long log together exceed 63 bits.
  const std::uint64_t ns =
      static_cast<std::uint64_t>(trace_.start.count()) + static_cast<std::uint64_t>(at.count());
  return static_cast<std::int64_t>(ns / 1'000'000);
}

std::string Traffic::time_text(std::int64_t clock_ms) const {
  const std::time_t seconds = clock_ms / 1000;
  std::array<char, 64> text{};
  if (std::tm date{}; has_dates_ && gmtime_r(&seconds, &date) != nullptr) {
    std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S", &date);
  } else {
    std::snprintf(text.data(), text.size(), "%ld:%02ld:%02ld", seconds / 3600, seconds / 60 % 60,
                  seconds % 60);
  }
  return text.data();
}

std::vector<Peak> peaks_of(const Traffic& traffic) {
  constexpr std::array<std::pair<const char*, Duration>, 4> kPeriods{
      {{"second", std::chrono::seconds(1)},
       {"minute", std::chrono::minutes(1)},
       {"hour", std::chrono::hours(1)},
       {"day", std::chrono::days(1)}}};
  std::vector<Peak> peaks;
  for (const auto& [name, period] : kPeriods) {
    if (peaks.empty() || period <= traffic.duration()) {
      peaks.push_back(peak_within(traffic, name, period));
    }
  }
  return peaks;
}

}  // namespace brigade::simulate
