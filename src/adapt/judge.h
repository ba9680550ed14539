// The rules by which a bound begins (protocol 10.4). inner_queue.h explains the method.
#pragma once

#include <optional>
#include <string_view>

#include "adapt/bound.h"
#include "adapt/evidence.h"

namespace brigade::adapt {

struct Verdict {
  std::string_view rule;  // its name in the protocol's table
  Bound::Start start;
};

// The first rule that finds a queue. Missing: none does. Pure.
[[nodiscard]] std::optional<Verdict> judge(const Evidence& seen);

}  // namespace brigade::adapt
