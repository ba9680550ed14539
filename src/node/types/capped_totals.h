// The totals that operators see. No bucket bounds a cost that is refused or exempt, so they stop
// before they overflow.
#pragma once

#include <algorithm>

#include "node/types/decision.h"

namespace brigade::node {

// The result leaves room for a ceiling's refusals, and for the largest cost beside them.
[[nodiscard]] constexpr Tokens capped_total(Tokens total) {
  return std::min(total, Tokens::micro(5 * Tokens::kMaxMicro));
}

constexpr void add_to_total(Tokens& total, Tokens cost) {
  total = capped_total(total + cost);
}

}  // namespace brigade::node
