#include "adapt/spacing.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <span>

namespace brigade::adapt {
namespace {

constexpr double kSpan = 3;
constexpr std::size_t kLeastCount = 10;
constexpr std::size_t kCountPerStep = 24;
constexpr double kOutlier = 5;  // times the median change
// The slope is -1 in a queue. A delay's must be so many standard errors above that.
constexpr double kDelaySlope = -0.4;
constexpr double kErrors = 3;
constexpr std::size_t kLeastForUneven = 16;
constexpr double kUnevenPart = 0.13;

}  // namespace

std::optional<double> Spacing::rise_of_delay(const Typical& newest, double usual) const {
  const double slow = std::max(2 * usual, newest.latency / 3);
  const auto is_slow = [&](const Sample& one) {
    return one.began > newest.began - kSpan && one.latency > slow;
  };
  std::array<Sample, kKept> room;
  std::span chosen(room.begin(), std::ranges::copy_if(answers_, room.begin(), is_slow).out);
  std::ranges::sort(chosen, {}, &Sample::began);
  // Only requests that overlap well can have stood in one queue.
  std::size_t first = 0;
  for (std::size_t i = 1; i < chosen.size() && chosen[i].began < newest.began; ++i) {
    first = chosen[i].began > chosen[i - 1].began + chosen[i - 1].latency / 2 ? i : first;
  }
  chosen = chosen.subspan(first);
  const std::size_t count = chosen.size();
  if (count < kLeastCount) {
    return std::nullopt;
  }
  // Dense traffic needs wider gaps.
  const std::size_t step = 1 + count / kCountPerStep;
  std::array<double, kKept> sizes{};
  for (std::size_t i = step; i < count; ++i) {
    sizes[i] = std::abs(chosen[i].latency - chosen[i - step].latency);
  }
  std::ranges::sort(sizes, std::greater());
  const double outlier = kOutlier * sizes[(count - step) / 2];  // such as an export among pages
  // Least squares: the change of the latency over the gap.
  double pairs = 0;
  double gaps = 0;
  double changes = 0;
  double gap_squares = 0;
  double change_squares = 0;
  double products = 0;
  for (std::size_t i = step; i < count; ++i) {
    const double gap = chosen[i].began - chosen[i - step].began;
    const double change = chosen[i].latency - chosen[i - step].latency;
    if (std::abs(change) > outlier) {
      continue;
    }
    ++pairs;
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
  const bool is_delay = (slope > kDelaySlope && slope - kErrors * error > -1) ||
                        (count >= kLeastForUneven && deviation > kUnevenPart * newest.latency);
  return is_delay ? std::optional(changes / std::max(gaps, 1e-9)) : std::nullopt;
}

}  // namespace brigade::adapt
