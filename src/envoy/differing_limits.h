// Finds the limits that the cluster keeps otherwise than this node's rules say: after a change by
// hand, or one by a node with other rules.
//
// Such a limit is declared again only after a while, so that nodes do not undo each other during a
// rollout of new rules. That is done once for each foreign form of the limit, so nodes whose rules
// stay different do not take turns forever.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/decision_service.h"
#include "base/time.h"
#include "envoy/rules.h"

namespace brigade::envoy {

class DifferingLimits {
 public:
  static constexpr base::Duration kPatience = base::seconds(300);

  struct Found {
    std::vector<std::string> to_warn_of;  // they differed at the last comparison too
    std::vector<bucket::LimitSpec> to_declare;
  };
  // Requires: the rules are the same at each call.
  Found compare(const Rules& rules, const api::DecisionService& cluster, base::TimePoint now);

 private:
  struct Difference {
    bucket::LimitSpec found;
    base::TimePoint declare_at;  // kNever: that was done
    bool warned = false;
  };

  std::map<std::string, Difference> differences_;
};

}  // namespace brigade::envoy
