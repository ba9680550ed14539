// The least and the most that a figure may be.
#pragma once

#include <algorithm>
#include <limits>
#include <string>

namespace brigade::sim::model {

constexpr double kEndless = std::numeric_limits<double>::infinity();
// Buckets count in millionths of a token, and round against the client.
constexpr double kRounding = 0.01;

struct Range {
  double least = 0;
  double most = 0;

  [[nodiscard]] static Range none() { return {kEndless, -kEndless}; }
  [[nodiscard]] static Range of(double value) { return {value, value}; }

  void widen(const Range& other) {
    least = std::min(least, other.least);
    most = std::max(most, other.most);
  }
  // Neither end falls below zero.
  void add(double to_least, double to_most) {
    least = std::max(0.0, least + to_least);
    most = std::max(0.0, most + to_most);
  }
  [[nodiscard]] bool contains(double value, double error = 0) const {
    return value >= least - error - kRounding && value <= most + error + kRounding;
  }
};

// "12.5"
std::string to_text(double value);
// "12.5", or "10 to 15"
std::string to_text(const Range& range);

}  // namespace brigade::sim::model
