// Finds the period of a series by itself, and expects what came one period ago (protocol 7.5).
//
// Deterministic. Threads: single-threaded. Memory: fixed; nothing is allocated.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace brigade::forecast {

// Backtests every period at once, each against the last value.
class PeriodFinder {
 public:
  static constexpr std::size_t kShortest = 4;
  static constexpr std::size_t kLongest = 300;

  // Requires: finite, and 0 <= sample <= 1e18.
  void observe(float sample);
  // In samples. 0: none has less than half the squared error of the last value.
  [[nodiscard]] std::size_t period() const { return period_; }
  // The largest sample one period before the latest and the next `steps`. Requires: a period.
  [[nodiscard]] float peak(std::size_t steps) const;

 private:
  // Squared errors, which fade within about one period.
  struct Losses {
    float periodic = 0;
    float naive = 0;
  };

  [[nodiscard]] float before(std::size_t steps) const {
    return samples_.at((count_ - 1 - steps) % samples_.size());
  }

  std::array<float, kLongest + 1> samples_{};  // a ring
  std::array<Losses, kLongest + 1> losses_{};  // by period
  std::uint64_t count_ = 0;
  std::size_t period_ = 0;
};

// Covers periods of 4 to 180,000 samples. Each finder after the first sees only the largest of
// several samples. The finest one that has found a period makes the forecast.
class PeriodicForecast {
 public:
  // Requires: finite, >= 0.
  void observe(double sample);
  // The largest sample expected within the next `steps`, or within a third of the period if that is
  // less. Nothing: no period beats the last value.
  [[nodiscard]] std::optional<double> peak(std::size_t steps) const;

 private:
  struct Scale {
    std::size_t width = 1;  // samples in one of the finder's
    float largest = 0;      // of those under way
    PeriodFinder finder = {};
  };

  std::array<Scale, 5> scales_{
      {{.width = 1}, {.width = 4}, {.width = 20}, {.width = 120}, {.width = 600}}};
  std::uint64_t count_ = 0;
};

}  // namespace brigade::forecast
