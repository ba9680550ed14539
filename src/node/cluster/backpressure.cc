#include "node/cluster/backpressure.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <numeric>

namespace brigade::node {

void Backpressure::enter(base::TimePoint now, base::Duration age) {
  advance(now);
  ++entered_.at(static_cast<std::size_t>(age / kInterval));
  was_busy_ = was_busy_ || 2 * taken() >= size_;
}

void Backpressure::leave(base::TimePoint since, base::TimePoint now) {
  advance(now);
  const auto age = static_cast<std::size_t>(interval_ - since.time_since_epoch() / kInterval);
  if (age < entered_.size() && entered_[age] > 0) {
    --entered_[age];
  }
}

// A request may wait for the entry before its own, and each entry for the sync before its own. The
// first milliseconds count less, since load itself adds them.
void Backpressure::set_base(base::Duration sync, base::Duration round_trip) {
  base_ = 4 * std::max(sync / 2, sync - base::milliseconds(4)) +
          3 * std::max(round_trip / 4, round_trip - base::milliseconds(4));
}

// A commit passes through about three times as many queues, and must be in time beside a flood that
// needs none. The cap keeps a few stuck requests from counting for all.
void Backpressure::note_delay(base::Duration took, bool logged) {
  Answers& answers = logged ? logged_ : others_;
  ++answers.count;
  answers.delays +=
      std::clamp((took - base_) * (logged ? 1 : 3), base::Duration::zero(), 10 * kTarget);
}

std::int64_t Backpressure::taken() const {
  return std::accumulate(entered_.begin(), entered_.end(), std::int64_t{0});
}

double Backpressure::fill(base::TimePoint now) {
  advance(now);
  return static_cast<double>(taken()) / static_cast<double>(size_);
}

void Backpressure::advance(base::TimePoint now) {
  constexpr std::int64_t kForgottenAfter = 64;  // intervals
  const std::int64_t present = now.time_since_epoch() / kInterval;
  for (interval_ = std::max(interval_, present - kForgottenAfter); interval_ < present;
       ++interval_) {
    resize();
    std::shift_right(entered_.begin(), entered_.end(), 1);
    entered_.front() = 0;
  }
}

void Backpressure::resize() {
  const bool by_logged =
      3 * logged_.count >= others_.count || logged_.delays > logged_.count * kTarget;
  const auto [count, delays] = by_logged ? logged_ : others_;
  const base::Duration allowed = count * kTarget;
  if (delays > allowed) {
    size_ -= size_ / (delays > 2 * allowed ? 5 : 16);
  } else if (was_busy_) {
    size_ += size_ / (2 * delays < allowed ? 8 : 16);
  } else {
    // So that a sudden flood finds no large room, and a stall leaves no small one.
    size_ += (kUsual - size_) / 16;
  }
  size_ = std::clamp(size_, kLeast, kMost);
  was_busy_ = false;
  logged_ = others_ = {};
}

}  // namespace brigade::node
