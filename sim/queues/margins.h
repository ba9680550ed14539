// What the judge of queues allows for. Times are in seconds.
#pragma once

#include "sim/queues/plan.h"

namespace brigade::sim::queues {

constexpr double kTick = 0.01;
constexpr double kRounding = 1e-6;
constexpr double kDrift = 0.003;
// From a take to its answer. During a fault, W5 allows more.
constexpr double kAnswer = 0.05;
constexpr double kStaleAnswer = 0.3;
// From the end of a request until its refund is at the bucket.
constexpr double kSettling = 0.02;
// Arrivals that are closer than this have no order.
constexpr double kOrder = 0.01;
constexpr double kSpreadOrder = 0.06;
// What a turn and its try may take, and what gathering tokens or a Handover adds to that.
constexpr double kLate = 0.1;
constexpr double kGathering = 0.15;
// Elections, sessions and lost slots take so long after a fault.
constexpr double kAftermath = 3.5 + kHold;
// A request saves up a limit's tokens if its other limits admit it within this time.
constexpr double kSaving = 2;
// A tenant's request may be dated so much before its own limit has room.
constexpr double kDatedEarly = 0.3;

}  // namespace brigade::sim::queues
