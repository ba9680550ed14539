// What customers lose when limits are deleted.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "cli/flags.h"
#include "cli/limit_changes.h"

namespace brigade::cli {

struct LimitLoss {
  std::string limit;
  bool is_protected = false;
  std::size_t plans = 0;  // keys that have one
  std::size_t used = 0;   // keys with use in this window or the last, or with credit
  bool is_whole = true;   // false: there may be more, since the count has failed or was cut short
};

// Leaves out the limits that lose nothing. A failure is not told.
std::vector<LimitLoss> count_losses(const NodeFlags& flags, std::span<const LimitChange> deleted);

// A sentence for each.
std::vector<std::string> loss_texts(std::span<const LimitLoss> losses);
json losses_json(std::span<const LimitLoss> losses);

// Tells the losses, and asks first on a terminal, unless `yes`. Returns kOk if the limits may go.
int agree_to_losses(const NodeFlags& flags, std::span<const LimitChange> deleted, bool yes);

}  // namespace brigade::cli
