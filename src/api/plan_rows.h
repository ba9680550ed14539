// What a customer's plan and billing day mean in each limit (docs/reference/plans.md).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// An empty text is not given.
struct PlanRow {
  std::string plan = {};
  std::string starts_on = {};
  std::string time_zone = {};
  std::string only_in = {};  // one limit, in place of all that have the plan
  friend auto operator<=>(const PlanRow&, const PlanRow&) = default;
};
struct PlannedTerms {
  const bucket::LimitSpec* limit = nullptr;
  bucket::KeyTerms terms;  // the plan, and the day and the zone if they fit the limit's window
};

// Says that none of the limits has the plan, with the name that may be meant.
base::Status check_plan_name(const std::string& plan,
                             std::span<const bucket::LimitSpec* const> limits);
// It is an error if the row reaches no limit, or its day or its zone fits none.
base::Result<std::vector<PlannedTerms>> terms_by_limit(
    const PlanRow& row, std::span<const bucket::LimitSpec* const> limits);

// "17" or "sunday"; empty if it has no day.
std::string starts_on_text(const bucket::KeyStart& start);

// Whether both name a day or a zone, and not the same.
bool contradict(const bucket::KeyStart& a, const bucket::KeyStart& b);

// The keys that a limit's declaration gives terms other than a plan in `keys`, or blocks or exempts
// in `match`. A plan would hide that, so they do not get one for having it in other limits.
class SingledOutKeys {
 public:
  SingledOutKeys() = default;
  explicit SingledOutKeys(const bucket::LimitSpec& limit);

  [[nodiscard]] bool contains(const std::string& key) const;

 private:
  std::vector<std::string> keys_;  // sorted
  bucket::Patterns match_;
  bucket::Plans plans_;
};

}  // namespace brigade::api
