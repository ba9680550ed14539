#include "adapt/spacing.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kGapsKept = 32;
constexpr double kLeastWidth = 0.04;  // of a group
constexpr double kGroupsInLatency = 24;
constexpr double kAgeError = 0.003;  // a report may tell it too high
constexpr std::size_t kWidestScale = 8;
constexpr std::size_t kLeastPoints = 6;
constexpr double kAnswered = 0.9;  // of a point's requests: its first answers are the quick ones
// A latency's variance grows with this power of it. It is 1 in a queue, and up to 2 behind a delay.
constexpr double kNoisePower = 1.5;
constexpr double kOutlier = 5;  // times the median change

constexpr double kErrors = 3;  // a finding needs so many standard errors
// A queue needs more of them from this latency on. The fit has then been tried many times, and a
// wrong bound would last long.
constexpr double kCautiousFrom = 1.6;
constexpr double kCautionPerSecond = 0.25;
constexpr double kMostCaution = 1.75;
constexpr double kQueuedInQueue = 0.6;
constexpr double kQueuedAtMost = 2;
constexpr double kQueuedInDelay = 0.4;
constexpr double kLargestError = 0.6;
constexpr double kMuchSharper = 0.6;  // a part of another error
constexpr double kManyPairs = 15;
constexpr double kGentleRise = 0.33;  // seconds per second
// Neighbours in a queue share most of their time, so they differ little.
constexpr double kUnevenPart = 0.13;

struct Fit {
  double pairs = 0;
  // The part of the time between two answers that the requests between them explain. It is 1 in a
  // queue, and 0 behind a delay.
  double queued = 0;
  double error = 0;      // of `queued`
  double deviation = 0;  // of one of the newest latencies
  double rise = 0;

  // Few pairs may agree by chance.
  [[nodiscard]] double doubt() const { return kErrors * error * (1 + 4 / pairs); }
  [[nodiscard]] bool shows_queue(double caution) const {
    return error < kLargestError && queued < kQueuedAtMost &&
           queued > std::max(kQueuedInQueue, caution * doubt());
  }
};

// Least squares over neighbours: their latencies differ by a * the gap + b * the places between.
Fit fit_of(std::span<const Spacing::Point> points, double Spacing::Point::* latency) {
  std::array<double, Spacing::kKept> weights{};
  const auto size = [&](std::size_t i) {
    return std::abs(points[i].*latency - points[i - 1].*latency) * std::sqrt(weights[i]);
  };
  std::array<double, Spacing::kKept> sizes{};
  for (std::size_t i = 1; i < points.size(); ++i) {
    weights[i] = std::pow(points[0].*latency / points[i].*latency, kNoisePower) /
                 (1 / points[i].answers + 1 / points[i - 1].answers);
    sizes[i] = size(i);
  }
  std::ranges::sort(std::span(sizes).first(points.size()), std::greater());
  const double outlier = kOutlier * sizes[(points.size() - 1) / 2];  // as an export among pages

  enum : std::uint8_t { kGap, kPlaces, kChange };
  std::array<double, 3> sums{};
  std::array<std::array<double, 3>, 3> products{};
  Fit fit;
  for (std::size_t i = 1; i < points.size(); ++i) {
    if (size(i) > outlier) {
      continue;
    }
    const std::array step{points[i - 1].began - points[i].began,
                          points[i - 1].place - points[i].place,
                          points[i - 1].*latency - points[i].*latency};
    ++fit.pairs;
    for (std::size_t one = 0; one < step.size(); ++one) {
      sums[one] += step[one];
      for (std::size_t other = 0; other < step.size(); ++other) {
        products[one][other] += weights[i] * step[one] * step[other];
      }
    }
  }
  const auto beyond_gap = [&](std::size_t one, std::size_t other) {
    return products[one][other] -
           products[kGap][one] * products[kGap][other] / std::max(products[kGap][kGap], 1e-12);
  };
  const double spread = std::max(beyond_gap(kPlaces, kPlaces), 1e-9);
  const double per_place = beyond_gap(kPlaces, kChange) / spread;
  const double unexplained = beyond_gap(kChange, kChange) - per_place * per_place * spread;
  const double seconds = std::max(sums[kGap], 1e-6);
  fit.deviation = std::sqrt(std::max(unexplained, 1e-12) / std::max(fit.pairs - 2, 1.0));
  fit.rise = sums[kChange] / seconds;
  const double pace = sums[kPlaces] / (seconds * std::max(1 + fit.rise, 1.0));
  fit.queued = per_place * pace;
  fit.error = fit.deviation / std::sqrt(spread) * pace;
  return fit;
}

}  // namespace

void Spacing::enter(double now, double latency) {
  const double gap = std::min(now - std::exchange(entered_at_, now), 1.0);
  gap_ += (gap - gap_) / kGapsKept;
  gap_deviation_ += (std::abs(gap - gap_) - gap_deviation_) / kGapsKept;
  const double width = std::max(kLeastWidth, latency / kGroupsInLatency);
  if (added_ == 0 || now - groups_[(added_ - 1) % kKept].first > width) {
    groups_[added_++ % kKept] = {.first = now};
  }
  Group& newest = groups_[(added_ - 1) % kKept];
  ++newest.admitted;
  newest.began += now;
}

Spacing::Group* Spacing::group_of(double began) {
  for (std::size_t back = 1; back <= std::min(added_, kKept); ++back) {
    if (Group& group = groups_[(added_ - back) % kKept]; group.first <= began + kAgeError) {
      return &group;
    }
  }
  return nullptr;
}

void Spacing::drop(double began) {
  if (Group* const group = group_of(began); group != nullptr && group->admitted > 0) {
    group->began -= group->began / group->admitted;
    --group->admitted;
  }
}

void Spacing::answer(double began, double latency) {
  if (Group* const group = group_of(began)) {
    ++group->answered;
    group->latency += latency;
    group->quickest = std::min(group->quickest, latency);
  }
}

std::span<const Spacing::Point> Spacing::slow_points(const Typical& newest, double usual,
                                                     std::size_t scale,
                                                     std::span<Point> room) const {
  // A new node may have taken the queue as usual.
  const double slow = std::clamp(2 * usual, newest.latency / 3, 0.6 * newest.latency);
  std::size_t count = 0;
  std::size_t merged = 0;
  double place = 0;
  double slow_since = newest.began;
  Group sum;
  for (std::size_t back = 1; back <= std::min(added_, kKept); ++back) {
    const Group& group = groups_[(added_ - back) % kKept];
    if (group.first > newest.began + newest.latency / 2) {
      continue;
    }
    // Only requests that overlap well can have stood in one queue.
    if (group.first < slow_since - newest.latency / 2) {
      break;
    }
    slow_since =
        group.latency > slow * group.answered ? std::min(slow_since, group.first) : slow_since;
    sum = {.admitted = sum.admitted + group.admitted,
           .answered = sum.answered + group.answered,
           .began = sum.began + group.began,
           .latency = sum.latency + group.latency,
           .quickest = std::min(sum.quickest, group.quickest)};
    if (++merged % scale == 0) {
      if (sum.admitted > 0 && sum.answered >= kAnswered * sum.admitted &&
          sum.latency > slow * sum.answered) {
        room[count++] = {.began = sum.began / sum.admitted,
                         .place = place - sum.admitted / 2,
                         .latency = sum.latency / sum.answered,
                         .quickest = sum.quickest,
                         .answers = sum.answered};
      }
      place -= sum.admitted;
      sum = {};
    }
  }
  return room.first(count);
}

Spacing::Finding Spacing::find(const Typical& newest, double usual) const {
  Finding finding;
  std::array<Point, kKept> room;
  const double caution =
      std::clamp(1 + kCautionPerSecond * (newest.latency - kCautiousFrom), 1.0, kMostCaution);
  // Wider points have less noise, but there are fewer of them.
  for (std::size_t scale = 1; scale <= kWidestScale; scale *= 2) {
    const std::span points = slow_points(newest, usual, scale, room);
    if (points.size() < kLeastPoints) {
      break;
    }
    const Fit means = fit_of(points, &Point::latency);
    if (scale == 1 && means.pairs >= kManyPairs) {
      finding.is_uneven = means.deviation > kUnevenPart * newest.latency;
    }
    finding.is_steep |= scale == 1 && means.rise > kGentleRise;
    finding.is_queue |= means.shows_queue(caution);
    finding.is_delay |= means.queued < std::min(kQueuedInDelay, 1 - means.doubt());
    // If requests differ much in their work, the quickest show the wait better than the means.
    const Fit quickest = fit_of(points, &Point::quickest);
    if (quickest.error < kMuchSharper * means.error && quickest.shows_queue(caution)) {
      finding.is_queue = true;
      finding.is_uneven = false;
    }
  }
  return finding;
}

}  // namespace brigade::adapt
