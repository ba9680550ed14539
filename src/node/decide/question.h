// A request for a limit that has an owner, on its way through this node.
#pragma once

#include "node/decide/throttle_limits.h"
#include "node/types/bans.h"
#include "node/types/key_request.h"

namespace brigade::node {

// How long a decision elsewhere may take before the client hears that there is no way.
constexpr Duration kPendingPatience = base::seconds(1);
// A request and the limit that it is for.
struct Question {
  const bucket::LimitSpec& spec;
  const KeySpace& keys;
  const AcquireRequest& request;
  const ThrottleLimit* implicit = nullptr;  // no declared limit but CL.THROTTLE's
  bool never = false;  // the cost is above the burst: only what is left is asked for
  Duration patience = kPendingPatience;
  const BanAsk* ban = nullptr;  // of a peek that must reach the leader as a message
  Pass pass = Pass::kOnly;
};

}  // namespace brigade::node
