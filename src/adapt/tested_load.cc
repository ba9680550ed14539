#include "adapt/tested_load.h"

#include <algorithm>
#include <utility>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

constexpr double kTurnsInPeriod = 3;
constexpr double kKeptWithPeriod = 0.96;
constexpr double kSlowTurnsToForget = 6;

}  // namespace

void TestedLoad::add(double requests, bool slow, double turns) {
  highest_ = std::max(highest_, requests);
  if (slow) {
    highest_ = highest_before_ = 0;
    tested_ *= 1 - faded(turns, kSlowTurnsToForget);
  }
  period_ += turns;
  if (period_ >= kTurnsInPeriod) {
    tested_ = std::max(highest_before_, kKeptWithPeriod * tested_);
    highest_before_ = std::exchange(highest_, 0);
    period_ = 0;
  }
}

}  // namespace brigade::adapt
