// Which changes of a limit destroy what no limits file can bring back: the bills of a calendar
// quota, and the plans that customers were given. Nodes and commands share this one rule.
#pragma once

#include <optional>
#include <string>

#include "bucket/limit_spec.h"

namespace brigade::bucket {

struct Erasure {
  std::string limit;
  std::string change;  // such as "deleting calls"
  bool of_bills = false;
  bool of_plans = false;
  bool is_certain = true;     // false: periods move, and the last one may be lost
  bool is_protected = false;  // the limit has `protect`, so no request may ask for the change

  // Such as "deleting calls erases its bills and plans".
  // `what` replaces the words after the verb.
  [[nodiscard]] std::string text(const std::string& what = {}) const;
};

// `after` is null if the limit is deleted. Nullopt: the change erases nothing.
[[nodiscard]] std::optional<Erasure> erasure_of(const LimitSpec& before, const LimitSpec* after);

}  // namespace brigade::bucket
