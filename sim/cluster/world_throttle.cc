// Limits of CL.THROTTLE: the checker knows them like declared ones, and the nodes do not.
#include "node/decide/throttle_limits.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {

std::string World::add_throttle(const node::ThrottleRequest& terms) {
  node::ThrottleLimits limits(node::KeySeed{});
  const bucket::LimitSpec& spec = *limits.of(terms).spec;
  throttles_.emplace(spec.name, terms);
  declare(spec);
  return spec.name;
}

std::optional<node::Decision> World::acquire(Machine& machine, const node::AcquireRequest& request,
                                             node::Ticket ticket) {
  const auto found = throttles_.find(request.limit);
  if (found == throttles_.end()) {
    return machine.node->acquire(request, ticket, clock(machine));
  }
  node::ThrottleRequest throttle = found->second;
  throttle.key = request.key;
  throttle.quantity = request.cost.floor();
  return machine.node->throttle(throttle, ticket, clock(machine));
}

}  // namespace brigade::sim
