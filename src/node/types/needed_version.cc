// The cluster version that each command needs (protocol 8.5).
#include <algorithm>
#include <variant>

#include "bucket/sliding_log.h"
#include "node/types/commands.h"

namespace brigade::node {
namespace {

bool keeps_skips(const CounterUpdate& update) {
  return std::ranges::any_of(
      update.windows, [](const BegunWindow& one) { return one.step != BegunWindow::Step::kBegin; });
}

bool uses_safe_defaults(const bucket::LimitSpec& spec) {
  return spec.slow_below_one || spec.keep_in_memory || spec.charges_excess ||
         spec.fair_in_overload || spec.stated != bucket::StatedDefaults() ||
         bucket::is_large_window(spec);
}

}  // namespace

ClusterVersion needed_version(const Command& command) {
  if (const auto* const entry = std::get_if<LogCounters>(&command);
      entry != nullptr && std::ranges::any_of(entry->updates, keeps_skips)) {
    return kKeptSkipsVersion;
  }
  if (const auto* const batch = std::get_if<StrictBatch>(&command);
      batch != nullptr && std::ranges::any_of(batch->takes, &StrictTake::joins_next)) {
    return kJointTakesVersion;
  }
  if (const auto* const batch = std::get_if<StrictBatch>(&command);
      batch != nullptr && std::ranges::any_of(batch->settles, [](const StrictSettle& one) {
        return one.step != CallStep();
      })) {
    return kRealCostVersion;
  }
  const auto* const change = std::get_if<Configure>(&command);
  return change != nullptr && std::ranges::any_of(change->limits, uses_safe_defaults)
             ? kSafeDefaultsVersion
             : kOldestVersion;
}

}  // namespace brigade::node
