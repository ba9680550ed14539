#include "adapt/spacing.h"

#include <algorithm>
#include <cmath>
#include <span>

namespace brigade::adapt {
namespace {

constexpr double kSpan = 3;
constexpr std::size_t kLeastCount = 10;
constexpr std::size_t kCountPerStep = 24;
// The slope is -1 in a queue. A delay's must be so many standard errors above that.
constexpr double kDelaySlope = -0.4;
constexpr double kErrors = 3;
constexpr std::size_t kLeastForUneven = 16;
constexpr double kUnevenPart = 0.13;

}  // namespace

bool Spacing::shows_delay(const Typical& newest, double usual) const {
  // Only an unbroken row of slow requests can have stood in one queue.
  const double slow = std::max(2 * usual, newest.latency / 3);
  double since = newest.began - kSpan;
  for (const Sample& one : answers_) {
    since = one.latency < slow ? std::max(since, one.began) : since;
  }
  std::array<Sample, kKept> chosen;
  std::size_t count = 0;
  for (const Sample& one : answers_) {
    if (one.began > since) {
      chosen[count++] = one;
    }
  }
  if (count < kLeastCount) {
    return false;
  }
  std::ranges::sort(std::span(chosen).first(count), {}, &Sample::began);
  // Least squares: the change of the latency over the gap. Dense traffic needs wider gaps.
  const std::size_t step = 1 + count / kCountPerStep;
  const auto pairs = static_cast<double>(count - step);
  double gaps = 0;
  double changes = 0;
  double gap_squares = 0;
  double change_squares = 0;
  double products = 0;
  for (std::size_t i = step; i < count; ++i) {
    const double gap = chosen[i].began - chosen[i - step].began;
    const double change = chosen[i].latency - chosen[i - step].latency;
    gaps += gap;
    changes += change;
    gap_squares += gap * gap;
    change_squares += change * change;
    products += gap * change;
  }
  const double spread = std::max(gap_squares - gaps * gaps / pairs, 1e-9);
  const double slope = (products - gaps * changes / pairs) / spread;
  const double noise =
      std::max((change_squares - changes * changes / pairs) / spread - slope * slope, 0.0);
  const double error = std::sqrt(noise / (pairs - 2));
  // Neighbours in a queue share most of their time, so they differ little.
  const double deviation = std::sqrt(noise * spread / pairs / 2);
  return (slope > kDelaySlope && slope - kErrors * error > -1) ||
         (count >= kLeastForUneven && deviation > kUnevenPart * newest.latency);
}

}  // namespace brigade::adapt
