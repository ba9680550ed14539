// What the limits of a declaration lack of the plans and blocks that customers have in other limits
// (protocol 4.9). Without the copies, every paying customer is on the free tier of a new limit.
//
// A plan is copied whenever a limit lacks it, so repeating a declaration completes an interrupted
// copy. Blocks and trials are copied only into a limit that is new, or newly has the plan: an
// operator may end either in a single limit, and the next declaration must not undo that.
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "api/plan_rows.h"
#include "node/types/admin.h"

namespace brigade::api {

// A limit with `per: key`.
struct CopyTarget {
  std::string limit;
  bucket::Window window = bucket::Window::kNone;
  bucket::Plans plans = {};
  SingledOutKeys singled_out = {};
  node::LimitGain gain = {};
};

struct CustomerCopies {
  static constexpr std::size_t kStepMax = 4096;  // changes

  std::vector<node::SetPlans> steps;  // in this order
  std::vector<std::string> warnings;  // of the keys whose plan an operator must choose
};

// `sources` names the limits with `per: key` that may be copied from, except the new ones.
// `entries` are those of all limits.
CustomerCopies customer_copies(std::span<const CopyTarget> targets,
                               const std::set<std::string>& sources,
                               std::vector<node::PlanEntry> entries);

}  // namespace brigade::api
