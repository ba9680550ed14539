#include "adapt/outer_queue.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kNoWait = StampClocks::kNoWait;
// While many recent waits are below kSomeWait, an old stamp is taken for that of a retry.
constexpr double kSomeWait = 0.15;
constexpr double kWaitsKept = 12;
constexpr double kManyShortWaits = 0.3;
constexpr double kIdleServerAfter = 0.1;
// The allowed wait: its least, and a multiple of the work.
constexpr double kOuterWait = 0.7;
constexpr double kOuterWaitOfWork = 1.5;
constexpr double kOuterWorkAtMost = 2;
// A queue must stand so long, and outlast the slow requests that may fill all workers by chance.
constexpr double kStanding = 0.5;
constexpr double kStandingOfWork = 2;
constexpr double kStandingAtMost = 4;
constexpr double kDraining = 0.1;     // seconds of wait per second
constexpr double kDrainedAtMost = 4;  // times the allowed wait
constexpr double kShedsFor = 2;       // after a refusal
// For so long after the first refusal, a queue that may be older than the node is measured by the
// stamps' plain ages, up to kTrustedAge. The least of them becomes the clock.
constexpr double kTrustedFor = 2;
constexpr double kTrustedAge = 30;

}  // namespace

std::optional<double> OuterQueue::wait_of(const Visit& visit, const Server& server, double now) {
  // Refusals drain a real queue at once. If nothing has passed for long, the stamps are wrong.
  const bool is_stuck = refused_since_ && now - *refused_since_ > kShedsFor + server.allowed;
  const bool was_idle = !server.has_requests && server.quiet > kIdleServerAfter;
  if (was_idle || is_stuck || empty_at_ == kNone) {
    empty_at_ = now;
    longest_ = visit.stamped ? 0 : longest_;
  }
  const double queued = visit.queued.value_or(0);
  if (!visit.stamped) {
    return queued;
  }
  if (now < trusted_until_ && *visit.stamped > 0 && *visit.stamped < kTrustedAge) {
    least_age_ = std::min(least_age_, *visit.stamped);
    clocks_.restart(least_age_, now);
    return std::max(queued, std::min(*visit.stamped, visit.busy.value_or(kTrustedAge)));
  }
  // Long polls are in flight at an idle server too.
  const bool seems_idle = server.quiet > 2 * (kIdleServerAfter + work_) && !throttles(now);
  const double possible = visit.busy.value_or(seems_idle ? 0 : now - empty_at_);
  if (const auto wait = clocks_.wait_of(*visit.stamped, possible, longest_ > kSomeWait, now)) {
    return std::max(queued, std::min(*wait, visit.busy.value_or(*wait)));
  }
  return queued < kNoWait ? std::nullopt : std::optional(queued);
}

bool OuterQueue::admits(const Visit& visit, const Server& server, double now) {
  if (!visit.queued && !visit.stamped) {
    // Such requests keep the server from looking idle, but show no queue that grows.
    empty_at_ = now - asked_at_ > server.allowed + longest_ ? now : empty_at_;
    return true;
  }
  first_asked_at_ = asked_at_ == kNone ? now : first_asked_at_;
  const double pause = now - std::exchange(asked_at_, now);
  const bool has_stalled = pause > server.allowed && longest_ < server.allowed / 3;
  longest_ = std::max(longest_ - pause, 0.0);
  const std::optional<double> own = wait_of(visit, server, now);
  const double wait = own.value_or(0);
  longest_ = std::max(std::min(wait, kDrainedAtMost * server.allowed), longest_);
  if (own) {
    // Tomcat lets a few requests overtake its queue.
    waiting_ += ((wait < kNoWait ? 0 : 1) - waiting_) * std::clamp(2 * pause, 0.05, 1.0);
    empty_at_ = wait < kNoWait && (waiting_ < 0.4 || longest_ < kNoWait) ? now : empty_at_;
  }
  if (longest_ < kNoWait) {
    stands_since_.reset();
  } else if (!stands_since_ || has_stalled) {
    stands_since_ = now;
    first_wait_ = std::min(wait, longest_);
  }
  const double stood = now - stands_since_.value_or(now);
  // The backlog of a short stall drains by itself.
  const bool drains = wait < first_wait_ - kDraining * stood;
  const bool stands =
      stood >= kStanding &&
      (wait > kDrainedAtMost * server.allowed ||
       (!drains && stood >= std::min(kStandingOfWork * long_work_, kStandingAtMost)));
  // An event loop serves open connections before new ones, so one short wait shows nothing there.
  const double judged =
      visit.stamped && visit.busy && visit.part < 1 ? std::min(longest_, *visit.busy) : wait;
  // It also asks for a whole turn at once, and those that pass make the next turn as long.
  const double eased =
      visit.stamped ? 1 : std::sqrt(server.allowed / std::max(longest_, server.allowed));
  // The stamp of a retry includes its wait at another server. Its neighbours have not waited.
  const bool is_retry =
      !visit.busy && visit.queued.value_or(0) < kNoWait && short_waits_ > kManyShortWaits;
  short_waits_ += own ? ((wait < kSomeWait ? 1 : 0) - short_waits_) / kWaitsKept : 0;
  const bool passes =
      !(stands || throttles(now)) || is_retry || judged <= visit.part * server.allowed * eased;
  if (passes || pause > server.allowed || std::abs(wait - refused_wait_) > server.allowed) {
    refused_since_.reset();
  }
  if (!passes && !refused_since_) {
    refused_since_ = now;
    refused_wait_ = wait;
  }
  return passes;
}

void OuterQueue::refuse(double now) {
  // A queue that has stood from the start may be older than the node. Then its first wait was taken
  // for a difference of the clocks.
  if (std::exchange(refused_at_, now) == kNone && stands_since_ &&
      *stands_since_ < first_asked_at_ + 1) {
    trusted_until_ = now + kTrustedFor;
    least_age_ = kTrustedAge;
  }
}

void OuterQueue::served(double latency, double now) {
  // In an event loop, the same queue goes on behind the middleware.
  const bool has_queued = stands_since_ && now - latency > *stands_since_;
  work_ =
      work_ == 0 ? latency : std::clamp(latency, work_ / 1.1, has_queued ? work_ : 1.03 * work_);
  if (has_queued) {
    return;
  }
  long_work_ += (std::min(latency, kStandingAtMost) - long_work_) * std::min(latency / 10, 0.3);
}

double OuterQueue::allowed_wait(double acceptable) const {
  return std::max(
      {kOuterWait, kOuterWaitOfWork * std::min(work_, kOuterWorkAtMost), acceptable - work_});
}

bool OuterQueue::throttles(double now) const {
  return now - refused_at_ < kShedsFor;
}

}  // namespace brigade::adapt
