// Which commands need kCustomersVersion (protocol 8.5).
#include <algorithm>
#include <variant>

#include "node/types/commands.h"

namespace brigade::node {
namespace {

bool limit_needs_customers_version(const bucket::LimitSpec& /*spec*/) {
  return false;
}

}  // namespace

bool needs_customers_version(const Command& command) {
  if (const auto* change = std::get_if<Configure>(&command)) {
    return std::any_of(change->limits.begin(), change->limits.end(), limit_needs_customers_version);
  }
  return false;
}

}  // namespace brigade::node
