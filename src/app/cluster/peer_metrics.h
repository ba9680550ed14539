// What a node knows of its members, peers and clients, as metrics
// (docs/reference/metrics.md).
#pragma once

#include <vector>

#include "api/metrics/decision_metrics.h"
#include "app/client_listeners.h"
#include "app/cluster/membership.h"
#include "app/cluster/peers.h"

namespace brigade::app {

std::vector<api::SampledFamily> sample(const Membership& membership);
std::vector<api::SampledFamily> sample(const Peers& peers);
std::vector<api::SampledFamily> sample(const ClientListeners& listeners);

}  // namespace brigade::app
