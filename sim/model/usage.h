// One key's row in a listing of use, and whether it can be right.
#pragma once

#include <optional>
#include <string>

#include "sim/model/request.h"

namespace brigade::sim::model {

struct BilledWindow {
  double used = 0;
  double error = 0;         // by which the model lets `used` be wrong
  double stated_error = 0;  // by the listing
  double quota = 0;         // 0: not told
  double credit = 0;        // that was used
  double overage = 0;
};

struct UsageRow {
  bool exact = true;
  BilledWindow present;
  std::optional<BilledWindow> previous = {};
  std::optional<double> quota = {};
  std::optional<double> remaining = {};
  double credit = 0;
  std::optional<double> window_ends = {};  // of a key with its own
};

// Says what is wrong, or nothing.
std::string judge_usage(const Outlook& outlook, const UsageRow& row);

}  // namespace brigade::sim::model
