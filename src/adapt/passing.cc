#include "adapt/passing.h"

#include <algorithm>

namespace brigade::adapt {
namespace {

// Times the usual latency.
constexpr double kUnhindered = 1.2;
constexpr double kHindered = 2;

constexpr double kOvertakenForAtMost = 5;
// A flood may be one visitor's until so many other requests have had the time to pass it.
constexpr double kOthersAwaited = 5;  // requests
constexpr double kOthersAwaitedAtMost = 4;

}  // namespace

bool Passing::is_unhindered(double latency, double usual) {
  return latency < kUnhindered * usual && 4 * latency > usual;
}

void Passing::note_unhindered(double began) {
  unhindered_at_ = std::max(unhindered_at_, began);
}

void Passing::note_overtaking(double ended, double slowdown) {
  // The slower the others are, the less can chance explain it.
  overtaken_until_ =
      std::max(overtaken_until_, ended + std::min(slowdown - kHindered, kOvertakenForAtMost));
}

void Passing::follow(const Typical& before, const Typical& newest, double usual) {
  if (std::min(before.latency, newest.latency) <= kHindered * usual) {
    slow_since_ = newest.began + kUnhindered * usual;
  }
}

bool Passing::has_passed(const Typical& newest, double usual) const {
  return newest.latency > kHindered * usual && unhindered_at_ > newest.began - newest.latency / 4;
}

bool Passing::is_awaited(double demand, double usual, double now) const {
  const double seconds = now - std::max(slow_since_, unhindered_at_ + kUnhindered * usual);
  return seconds < kOthersAwaitedAtMost && seconds * demand < kOthersAwaited;
}

}  // namespace brigade::adapt
