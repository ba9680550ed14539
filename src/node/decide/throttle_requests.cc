// The requests of CL.THROTTLE, whose limits nobody declares.
#include "node/decide/decision_client.h"

namespace brigade::node {

bool DecisionClient::throttle(const ThrottleRequest& request, Ticket ticket, Instant now,
                              Decision& out) {
  const ThrottleLimit& implicit = implicit_.of(request);
  const bucket::LimitSpec& spec = *implicit.spec;
  const Tokens cost = Tokens::whole(request.quantity);
  ThrottleTraffic& traffic = limits_.throttled();
  if (!request.peek) {
    traffic.offer(cost, now.slow);
  }
  const bool never = !request.charge && cost > spec.burst;  // what is left is told all the same
  const AcquireRequest asked{.limit = spec.name,
                             .key = request.key,
                             .cost = never ? Tokens{} : cost,
                             .peek = never || request.peek || request.quantity == 0,
                             .charge = request.charge};
  const bool decided = resolve({.spec = spec,
                                .keys = implicit.keys,
                                .request = asked,
                                .implicit = &implicit,
                                .never = never},
                               ticket, now, out);
  if (decided && !asked.peek) {
    traffic.count(out, cost, request.key, now.slow);
  } else if (never && !request.peek) {
    traffic.count_refusal({.verdict = Verdict::kNever}, cost, request.key, now.slow);
  }
  return decided;
}

}  // namespace brigade::node
