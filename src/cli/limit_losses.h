// What customers lose when limits are deleted, or lose their keys or their calendar.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "bucket/erasure.h"
#include "cli/flags.h"

namespace brigade::cli {

struct LimitLoss {
  bucket::Erasure erasure;
  std::size_t plans = 0;  // keys that have one
  std::size_t used = 0;   // keys with use in this window or the last, or with credit
  bool is_whole = true;   // false: there may be more, since the count has failed or was cut short
};

// A failure is not told.
std::vector<LimitLoss> count_losses(const NodeFlags& flags,
                                    std::span<const bucket::Erasure> erasures);

// A sentence for each.
std::vector<std::string> loss_texts(std::span<const LimitLoss> losses);
json losses_json(std::span<const LimitLoss> losses);

// Tells the losses, and asks on a terminal, unless `yes`. Returns kOk if the change may be sent,
// and sets `yes` if the user has agreed.
int agree_to_losses(const NodeFlags& flags, std::span<const bucket::Erasure> erasures, bool& yes);
// The same for the limits at `target`, which are all deleted, or replaced by a restore.
int agree_to_deletion(const NodeFlags& flags, const std::string& target, bool& yes);

}  // namespace brigade::cli
