#include "node/decide/joint_plan.h"

#include <algorithm>
#include <array>
#include <utility>

#include "node/decide/quotas/quota_requests.h"

namespace brigade::node {
namespace {

bool can_be_joint(const ServedLimit* served, const AcquireRequest& request) {
  if (served == nullptr || request.peek || request.charge || request.cost <= Tokens{}) {
    return false;
  }
  const bucket::LimitSpec& spec = served->config.spec;
  // A limit in shadow mode must not make the request undecided when the log is stuck.
  return served->has_owner && spec.per_key && !spec.has_slots() && !spec.regional &&
         !(spec.shadow && source_of(spec) == Source::kStrict);
}

}  // namespace

std::optional<JointPlan> plan_jointly(LocalLimits& limits, std::span<const AcquireRequest> requests,
                                      std::span<const std::size_t> owned) {
  if (owned.size() < 2) {
    return std::nullopt;
  }
  // The admission of a rate expires with the node's authority, and quotas then go back (3.5).
  bool may_expire = false;
  std::array<const ServedLimit*, kRequestLimitsMax> found{};
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const ServedLimit* const served = found[i] = limits.find(requests[i].limit);
    may_expire = may_expire ||
                 (served != nullptr && !(served->has_owner && served->config.spec.has_windows()));
  }
  JointPlan plan;
  for (std::size_t n = 0; n < owned.size(); ++n) {
    const AcquireRequest& request = requests[owned[n]];
    const ServedLimit* const served = found[owned[n]];
    const auto is_same = [&](std::size_t i) { return requests[i].limit == request.limit; };
    if (!can_be_joint(served, request) || request.key != requests[owned.front()].key ||
        std::ranges::any_of(owned.first(n), is_same)) {
      return std::nullopt;
    }
    const bucket::LimitSpec& spec = served->config.spec;
    const bool is_strict = source_of(spec) == Source::kStrict;
    if (is_strict && std::exchange(plan.strict, owned[n])) {
      return std::nullopt;
    }
    if (is_strict) {
      // Without a reservation, only a call that its owner keeps frees a client's id again. A
      // request that may wait gives back what it took too long before its answer (protocol 15.6).
      plan.reserves[owned[n]] = request.reserve || requests.front().queueing != nullptr ||
                                (!request.id.empty() && !can_be_asked_last(spec));
    } else {
      const bool may_try_again = request.repeatable || request.queueing != nullptr;
      plan.reserves[owned[n]] =
          request.reserve || (spec.has_windows() && (may_expire || may_try_again));
    }
  }
  return plan;
}

}  // namespace brigade::node
