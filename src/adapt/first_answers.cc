#include "adapt/first_answers.h"

#include <algorithm>

namespace brigade::adapt {
namespace {

constexpr double kFirstCount = 4;
constexpr double kOrderedAnswers = 20;  // fewer may keep their order by chance
// Seconds. The requests of a ceiling's first kFirstWithin took over kSlowFromStart, and within
// kComparedUntil later ones take that much longer than any of them.
constexpr double kSlowFromStart = 0.3;
constexpr double kFirstWithin = 2;
constexpr double kComparedAfter = 0.4;
constexpr double kComparedUntil = 10;
constexpr double kLeastRise = 0.2;

}  // namespace

void FirstAnswers::add(double began, double latency) {
  if (latency < kSlowFromStart) {
    return;
  }
  ++answers_;
  front_ = std::max(front_, began);
  disorder_ += (front_ - began - disorder_) / 8;
  until_ = count_ < kFirstCount ? front_ : until_;
  // The quickest are answered first, so the others of their time count too.
  if (began <= until_) {
    ++count_;
    began_ += (began - began_) / count_;
    latency_ += (latency - latency_) / count_;
    longest_ = std::max(longest_, latency);
  }
}

std::optional<double> FirstAnswers::rise(const Typical& newest, double start) const {
  const double seconds = newest.began - began_;
  const double risen = newest.latency - latency_;
  const bool is_due = !is_dismissed_ && count_ >= kFirstCount && answers_ >= kOrderedAnswers &&
                      began_ < start + kFirstWithin && newest.began > until_ &&
                      seconds > kComparedAfter && seconds < kComparedUntil;
  const bool has_risen = risen > std::max(kLeastRise * seconds, 8 * disorder_) &&
                         newest.latency > longest_ + kSlowFromStart && newest.count > 5;
  return is_due && has_risen ? std::optional(risen / seconds) : std::nullopt;
}

}  // namespace brigade::adapt
