// The state of the whole cluster, put together from what each member says of itself.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "node/cluster/members.h"
#include "node/types/admin.h"

namespace brigade::node {

// By member; those that did not answer in time are missing.
using Surveys = std::map<NodeId, SurveyReply>;

// The names of the members that have not left, and lack a reply of which `has` holds. Sorted.
[[nodiscard]] std::vector<std::string> members_without(const Members& members,
                                                       const Surveys& surveys,
                                                       bool (*has)(const SurveyReply&));

// Of the node that was asked: what it alone knows.
struct OwnStatus {
  double uptime_s = 0;
  const LoadReport& load;
  bool draining = false;
};

// Without the limits: LimitViews adds those.
[[nodiscard]] StatusView status_of(const Surveys& surveys, const Members& members,
                                   const OwnStatus& own);

}  // namespace brigade::node
