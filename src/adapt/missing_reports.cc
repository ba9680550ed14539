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

void MissingReports::add(double due, double ended, double length) {
  const double usual = due * std::min(1.0, usual_.ended / std::max(1.0, usual_.due));
  const double noise = 2 * std::sqrt(usual);
  missing_ = std::clamp(missing_ + kExpectedPart * usual - ended, 0.0, 3 * noise);
  lately_ = {.due = lately_.due + due, .ended = lately_.ended + ended};
  if (missing_ > noise && seconds_ < kLongestStall) {
    ++rounds_;
    seconds_ += length;
    return;
  }
  if (missing_ > noise) {
    usual_ = lately_;
    missing_ = 0;
  } else if (rounds_ <= kShortRounds) {
    usual_ = {.due = kUsualKept * usual_.due + lately_.due,
              .ended = kUsualKept * usual_.ended + lately_.ended};
  }
  lately_ = {};
  rounds_ = 0;
  seconds_ = 0;
}

}  // namespace brigade::adapt
