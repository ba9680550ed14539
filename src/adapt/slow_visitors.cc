#include "adapt/slow_visitors.h"

#include <algorithm>

namespace brigade::adapt {
namespace {

// An answer has waited from this multiple of the usual latency on, plus some seconds. The first
// slow visitor needs less, so that it is found before a bound can begin.
constexpr double kWaitedTimes = 2;
constexpr double kRisenTimes = 1.4;
constexpr double kWaitedBeyond = 0.1;
// A visitor gains a point for a late answer and loses one for a quick one. This score is slow.
constexpr int kSlowScore = 3;
constexpr int kSlowVisitorsMax = 3;
// Once so many visitors have waited, the queue is everybody's. A quick answer counts against that.
constexpr double kCrowdScore = 4;
constexpr double kSureCrowdScore = 6;
constexpr double kQuickInCrowd = -0.5;
// Findings last so much longer than a latency, because a bounded queue runs empty now and then.
constexpr double kSlowFor = 5;
constexpr double kCrowdWaitsFor = 2;
constexpr double kQuickFor = 1;

}  // namespace

bool SlowVisitors::explain_wait(double now) const {
  const auto lasts = [now](const Suspect& one) { return now < one.slow_until; };
  return any(now) && std::ranges::count_if(suspects_, lasts) <= kSlowVisitorsMax &&
         now >= crowd_waits_until_;
}

bool SlowVisitors::crowd_surely_waits(double now) const {
  return now < crowd_waits_until_ && crowd_score_ > kSureCrowdScore - 1;
}

bool SlowVisitors::others_pass(double now) const {
  return any(now) && now < quick_until_ && !is_slow(quick_, now) && crowd_score_ < kCrowdScore / 2;
}

bool SlowVisitors::is_slow(std::uint32_t visitor, double now) const {
  const auto* const own = std::ranges::find(suspects_, visitor, &Suspect::visitor);
  return own != suspects_.end() && now < own->slow_until;
}

void SlowVisitors::count_other(std::uint32_t visitor, bool has_waited, double latency, double now) {
  last_was_quick_ = !has_waited && visitor != 0;
  if (last_was_quick_) {
    quick_ = visitor;
    quick_until_ = now + kQuickFor;
  }
  crowd_score_ = std::clamp(crowd_score_ + (has_waited ? 1 : kQuickInCrowd), 0.0, kSureCrowdScore);
  if (has_waited && crowd_score_ >= kCrowdScore) {
    crowd_waits_until_ = now + kCrowdWaitsFor + latency;
  }
}

void SlowVisitors::answer(std::uint32_t visitor, double latency, double usual, double now) {
  const bool was_slow = is_slow(visitor, now);
  const bool has_waited = latency > kWaitedTimes * usual + kWaitedBeyond;
  const bool is_late =
      has_waited || ((was_slow || !any(now)) && latency > kRisenTimes * usual + kWaitedBeyond);
  auto* own = std::ranges::find(suspects_, visitor, &Suspect::visitor);
  const bool is_counted = own != suspects_.end() && own->has_waited;
  if (has_waited ? !is_counted : !was_slow && !is_late) {
    count_other(visitor, has_waited, latency, now);
  }
  if (own == suspects_.end()) {
    if (!is_late) {
      return;
    }
    own = std::ranges::min_element(suspects_, {}, &Suspect::late_at);
    *own = {.visitor = visitor};
  }
  own->score = std::clamp(own->score + (is_late ? 1 : -1), 0, kSlowScore);
  own->has_waited = (own->has_waited || has_waited) && (own->score > 0 || was_slow);
  own->late_at = is_late ? now : own->late_at;
  if (own->score == kSlowScore) {
    own->slow_until = std::max(own->slow_until, now + kSlowFor + latency);
    any_slow_until_ = std::max(any_slow_until_, own->slow_until);
  }
}

}  // namespace brigade::adapt
