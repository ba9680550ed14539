// What a limit with ceilings must do for a farm, as far as its clients can see.
#pragma once

#include <string>

#include "sim/servers/farm.h"
#include "sim/servers/traffic.h"

namespace brigade::sim::servers {

// Says which of these was broken first, or nothing:
// * all servers together admit no more than the limit;
// * soon after its trouble began, a server that still answers admits no more than it can do;
// * a server that has been healthy and has had room for some seconds loses no requests;
// * a named route that needs no worker loses none at any time.
// The last three allow for chance.
std::string broken_promise(const Farm& farm, const Record& record);
// Only the first of those, and the cluster's invariants.
std::string broken_guarantee(const Farm& farm, const Record& record);

}  // namespace brigade::sim::servers
