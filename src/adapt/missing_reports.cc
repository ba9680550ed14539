#include "adapt/missing_reports.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {
namespace {

constexpr double kExpectedPart = 0.9;  // of the usual reports
constexpr double kUsualKept = 0.98;    // with each round
constexpr double kLongestStall = 60;   // seconds
// Clients report in batches, so this many rounds can be short without a stall.
constexpr int kShortRounds = 3;

}  // namespace

void MissingReports::add_round(const Tally& tally, double length) {
  const double ended = tally.outcomes() + tally.ignored;
  const double usual =
      tally.admitted * std::min(1.0, usual_.ended / std::max(1.0, usual_.admitted));
  const double noise = 2 * std::sqrt(usual);
  missing_ = std::clamp(missing_ + kExpectedPart * usual - ended, 0.0, 3 * noise);
  lately_ = {.admitted = lately_.admitted + tally.admitted, .ended = lately_.ended + ended};
  if (missing_ > noise && seconds_ < kLongestStall) {
    ++rounds_;
    seconds_ += length;
    return;
  }
  if (missing_ > noise) {
    usual_ = lately_;
    missing_ = 0;
  } else if (rounds_ <= kShortRounds) {
    usual_ = {.admitted = kUsualKept * usual_.admitted + lately_.admitted,
              .ended = kUsualKept * usual_.ended + lately_.ended};
  }
  lately_ = {};
  rounds_ = 0;
  seconds_ = 0;
}

}  // namespace brigade::adapt
