#include "adapt/outer_queue.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kNoWait = 0.03;
// The allowed wait: its least, and a multiple of the work.
constexpr double kOuterWait = 0.7;
constexpr double kOuterWaitOfWork = 1.5;
// A queue must stand so long, and outlast the slow requests that may fill all workers by chance.
constexpr double kStanding = 0.5;
constexpr double kStandingOfWork = 2;
constexpr double kStandingAtMost = 4;
constexpr double kDraining = 0.1;  // seconds of wait per second
constexpr double kShedsFor = 2;    // after a refusal
// By how much requests may overtake each other on their way to the node.
constexpr double kDisorder = 0.15;
// A growing wait nears the age of a retry's stamp from below, which shows that it was no clock.
constexpr double kClocksApart = 0.3;
constexpr double kClockKnownAfter = 1;
constexpr double kClockKept = 60;
constexpr double kDrift = 0.001;

}  // namespace

std::optional<double> OuterQueue::wait_by_stamp(double age, double possible, double now) {
  // The nearest clock gives the shortest wait, so a false stamp makes no other one look older.
  const auto is_known = [&](const Clock& clock) {
    return clock.seen_at - clock.found_at >= kClockKnownAfter && now - clock.seen_at < kClockKept;
  };
  Clock* own = nullptr;
  bool is_lowest = true;
  for (Clock& clock : clocks_) {
    if (clock.offset > age + kNoWait) {
      clock = clock.offset < age + kClocksApart && !is_known(clock) ? Clock() : clock;
    } else if (clock.offset != kNone) {
      is_lowest = own == nullptr;
      own = is_lowest || clock.offset > own->offset ? &clock : own;
    }
  }
  if (own == nullptr || age - own->offset > possible + kDisorder) {
    Clock& spare = *std::ranges::min_element(
        clocks_, {}, [&](const Clock& clock) { return is_known(clock) ? now : clock.seen_at; });
    spare = is_known(spare) ? spare : Clock{.offset = age, .found_at = now, .seen_at = now};
    return std::nullopt;
  }
  const double wait = age - own->offset;
  if (wait < kNoWait) {
    const double drift = kDrift * (now - std::exchange(own->seen_at, now));
    own->offset += std::clamp(wait, -drift, drift);
    if (!is_known(*own) && !is_lowest) {
      return std::nullopt;
    }
  }
  // Most clocks agree, and no stamp makes the node forget that.
  return age > -kDisorder ? std::min(wait, age) : wait;
}

bool OuterQueue::judge(const Visit& visit, double allowed, bool was_idle, double now) {
  const double pause = now - std::exchange(asked_at_, now);
  // Refusals drain a real queue at once. If nothing has passed for long, the stamps are wrong.
  const bool is_stuck = throttles(now) && now - passed_at_ > kShedsFor + allowed;
  empty_at_ = was_idle || is_stuck || empty_at_ == kNone ? now : empty_at_;
  double wait = visit.queued.value_or(0);
  if (visit.stamped) {
    const double possible = visit.busy.value_or(now - empty_at_);
    const std::optional<double> by_stamp = wait_by_stamp(*visit.stamped, possible, now);
    if (!by_stamp && wait < kNoWait) {
      return true;
    }
    wait = std::max(wait, std::min(by_stamp.value_or(0), possible));
  }
  // An event loop serves open connections before new ones, so one short wait shows nothing there.
  const bool is_unordered = visit.stamped && visit.busy;
  const bool has_stalled = pause > allowed && longest_ < allowed / 3;
  longest_ = std::max(wait, std::min(longest_ - pause, visit.busy.value_or(longest_)));
  empty_at_ = wait < kNoWait ? now : empty_at_;
  if (longest_ < kNoWait) {
    stands_since_.reset();
    return true;
  }
  if (!stands_since_ || has_stalled) {
    stands_since_ = now;
    first_wait_ = wait;
  }
  // The backlog of a stall drains by itself.
  const double stood = now - *stands_since_;
  const bool stands =
      stood >= std::clamp(kStandingOfWork * long_work_, kStanding, kStandingAtMost) &&
      wait > first_wait_ - kDraining * stood;
  // An event loop asks for a whole turn at once, and those that pass make the next turn as long.
  const double eased = visit.stamped ? 1 : std::min(1.0, std::sqrt(allowed / longest_));
  return !(stands || throttles(now)) ||
         (is_unordered && visit.part < 1 ? longest_ : wait) <= visit.part * allowed * eased;
}

bool OuterQueue::admits(const Visit& visit, double allowed, bool was_idle, double now) {
  if (!visit.queued && !visit.stamped) {
    return true;
  }
  const bool passes = judge(visit, allowed, was_idle, now);
  passed_at_ = passes ? now : passed_at_;
  return passes;
}

void OuterQueue::served(double latency, double now) {
  if (work_ > 0 && stands_since_ && now - latency > *stands_since_) {
    return;  // in an event loop, the same queue goes on behind the middleware
  }
  work_ = work_ == 0 ? latency : std::clamp(latency, work_ / 1.1, work_ * 1.1);
  long_work_ += (std::min(latency, kStandingAtMost) - long_work_) * std::min(latency / 10, 0.3);
}

double OuterQueue::allowed_wait(double acceptable) const {
  return std::max({kOuterWait, kOuterWaitOfWork * work_, acceptable - work_});
}

bool OuterQueue::throttles(double now) const {
  return now - refused_at_ < kShedsFor;
}

}  // namespace brigade::adapt
