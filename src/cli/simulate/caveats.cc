#include "cli/simulate/caveats.h"

#include <algorithm>

namespace brigade::simulate {

std::vector<std::string> caveats_of(const bucket::LimitSpec& spec, const Traffic& traffic) {
  if (spec.has_only_slots()) {
    return {"not simulated: it has only `in_flight`, and a log does not say when requests end"};
  }
  std::vector<std::string> caveats;
  const auto add_if = [&](bool applies, const std::string& caveat) {
    if (applies) {
      caveats.push_back(caveat);
    }
  };
  const auto is_in_log = [&](const bucket::PrioritySpec& one) {
    return traffic.has_priority(one.name);
  };
  add_if(spec.has_slots(),
         "`in_flight` is not simulated, only the tokens: a log does not say when requests end");
  add_if(spec.adapts_rate(),
         "`adapt` is not simulated: the rate stays at its declared value, which is its highest");
  add_if(spec.queue.max_wait > Duration::zero(),
         "`queue` is not simulated: a request that could wait counts as refused");
  add_if(spec.charges,
         "`overdraft: charge`: each request is checked, and charged its cost at the same moment");
  add_if(spec.shadow, "`shadow`: a cluster would only count these refusals");
  add_if(!spec.priorities.empty() && std::ranges::none_of(spec.priorities, is_in_log),
         "`priorities` have no effect: no request has one of these classes; --priority-field names "
         "the field with the class");
  add_if(spec.per_key && traffic.requests_without_key() > 0,
         "the requests without a key share one bucket: " +
             std::to_string(traffic.requests_without_key()) + " of " +
             std::to_string(traffic.requests().size()));
  add_if(spec.per_key && traffic.keys().size() > static_cast<std::size_t>(spec.max_keys),
         "`max_keys` is not simulated: the log has more keys, so a cluster might refuse new ones");
  return caveats;
}

}  // namespace brigade::simulate
