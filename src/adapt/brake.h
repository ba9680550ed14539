// Lowers one node's rate from the moment it sees overload until its next report.
//
// The leader answers a report within about 100 ms. By then a fast service has queued several times
// the requests that it has workers for, and a quota has refused many.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>

#include "adapt/controller.h"

namespace brigade::adapt {

class Brake {
 public:
  enum class Action : std::uint8_t {
    kNone,
    kSlowDown,  // most() has fallen
    kAlarm,     // so far that the leader should hear of it at once; only once between two reports
  };

  // Call after each batch of outcomes. `tally` is what the node has counted since its last report.
  // The rest is what the leader has told it, and `allowed_latency` is 0 if that is not known.
  Action look(const Tally& tally, double rate, base::Duration allowed_latency,
              const Learned& usual);
  // Call with each report. Returns whether the brake was on.
  bool release();

  // Of the rate at which the brake was applied.
  [[nodiscard]] double part() const { return part_; }
  // The highest rate that the node may use.
  [[nodiscard]] double most() const {
    return part_ < 1 ? part_ * rate_before_ : std::numeric_limits<double>::infinity();
  }

 private:
  double finished_part(const Tally& tally);

  double part_ = 1;
  double rate_before_ = 0;
  // The backlog is the admissions minus the reported ends since the last report. Its usual size
  // depends on how and where clients report.
  std::optional<double> largest_backlog_;  // since the last report
  std::optional<double> usual_backlog_;    // the mean of those
};

}  // namespace brigade::adapt
