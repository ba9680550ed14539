#include "node/decide/take_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "node/decide/open_request.h"
#include "node/features/quotas/decide/quota_requests.h"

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

bool is_strict_part(const RequestPart& part, LocalLimits& limits) {
  const ServedLimit* const served = limits.find(part.request.limit);
  return served != nullptr && source_of(served->config.spec) == Source::kStrict;
}

bool owners_come_last(const Taking& taking) {
  return taking.phase == Taking::Phase::kOwners && taking.advanced.empty();
}

bool has_refused(const RequestPart& part, LocalLimits& limits, const RecentRefusals& refusals,
                 Instant now) {
  const ServedLimit* const served = limits.find(part.request.limit);
  return served != nullptr && refusals.contains(served->keys.hash(part.request.key), now.slow);
}

// Whether this try may only get a place in the part's queue. Requires: the request may wait.
bool may_queue(const OpenRequest& open, const RequestPart& part) {
  return !open.cannot_await(part) && !part.queue.queueing.has_turn;
}

}  // namespace

// A caller that one limit keeps refusing must not hold tokens of the others, so buckets that
// refused recently go first. A request that may be tried again asks one by one, and those last that
// it would least like to give back: shared ones, those that it cannot wait for, the ones whose turn
// it has, and quotas.
void plan_order(OpenRequest& open, LocalLimits& limits, const RecentRefusals& refusals,
                Instant now) {
  std::vector<RequestPart*>& owned = open.taking.owned;
  if (!refusals.empty(now.slow)) {
    const auto others = std::ranges::stable_partition(
        owned, [&](const RequestPart* part) { return has_refused(*part, limits, refusals, now); });
    open.taking.one_by_one = owned.size() - others.size();
  }
  if (!open.waiter) {
    return;
  }
  const auto rank = [&](const RequestPart* part) {
    const ServedLimit* const served = limits.find(part->request.limit);
    const bool is_quota = served != nullptr && served->config.spec.has_windows();
    return std::tuple(is_quota, is_quota && part->request.wait == Duration::zero(),
                      part->queue.queueing.has_turn && !open.waiter->awaits_own_limits,
                      open.cannot_await(*part) && !has_refused(*part, limits, refusals, now),
                      part->queue.is_shared);
  };
  std::ranges::stable_sort(owned, {}, rank);
  if (!owned.empty() && rank(owned.back()) != decltype(rank(nullptr))()) {
    open.taking.one_by_one = owned.size();
  }
}

bool shares_come_last(const OpenRequest& open, LocalLimits& limits) {
  const auto is_final = [&](const RequestPart& part) {
    return part.take.from == PartTake::From::kShare && open.cannot_await(part);
  };
  const auto never_fits = [&](const RequestPart& part) {
    const ServedLimit* const served = limits.find(part.request.limit);
    return part.take.from == PartTake::From::kShare &&
           (served == nullptr ||
            part.request.cost > served->config.spec.largest_cost(part.request.priority));
  };
  return std::ranges::any_of(open.parts, is_final) &&
         std::ranges::any_of(open.taking.owned,
                             [&](const RequestPart* part) { return may_queue(open, *part); }) &&
         std::ranges::none_of(open.parts, never_fits);
}

bool shares_come_first(const OpenRequest& open, LocalLimits& limits, const RecentRefusals& refusals,
                       Instant now) {
  const auto is_final = [&](const RequestPart* part) {
    return open.cannot_await(*part) && !has_refused(*part, limits, refusals, now);
  };
  return std::ranges::any_of(open.taking.owned, is_final) &&
         std::ranges::any_of(open.parts, [&](const RequestPart& part) {
           return part.take.from == PartTake::From::kShare && may_queue(open, part);
         });
}

std::size_t strict_parts(const OpenRequest& open, LocalLimits& limits) {
  return static_cast<std::size_t>(std::ranges::count_if(
      open.taking.owned, [&](const RequestPart* part) { return is_strict_part(*part, limits); }));
}

// Its verdict is then the request's, so it costs one entry, and a refused request none. One that
// has refused lately, or whose request may wait, keeps its place.
RequestPart* part_to_ask_last(const OpenRequest& open, LocalLimits& limits) {
  const std::vector<RequestPart*>& owned = open.taking.owned;
  if (!owners_come_last(open.taking) || strict_parts(open, limits) != 1) {
    return nullptr;
  }
  const auto found = std::ranges::find_if(
      owned, [&](const RequestPart* part) { return is_strict_part(*part, limits); });
  const bucket::LimitSpec& spec = limits.find((*found)->request.limit)->config.spec;
  const bool is_first = std::cmp_less(found - owned.begin(), open.taking.one_by_one);
  return !is_first && can_be_asked_last(spec) && !spec.shadow ? *found : nullptr;
}

bool can_ask_jointly(const OpenRequest& open, LocalLimits& limits) {
  const std::vector<RequestPart*>& owned = open.taking.owned;
  if (owned.size() < 2 || !owners_come_last(open.taking)) {
    return false;
  }
  for (auto one = owned.begin(); one != owned.end(); ++one) {
    const AcquireRequest& request = (*one)->request;
    const ServedLimit* const served = limits.find(request.limit);
    const auto is_same = [&](const RequestPart* other) {
      return other->request.limit == request.limit;
    };
    if (!can_be_joint(served, request) || request.key != owned.front()->request.key ||
        std::any_of(owned.begin(), one, is_same)) {
      return false;
    }
  }
  return true;
}

bool must_reserve(const OpenRequest& open, const RequestPart& part, AskedAs asked,
                  LocalLimits& limits) {
  const AcquireRequest& request = part.request;
  if (request.reserve) {
    return true;
  }
  if (asked == AskedAs::kShare) {
    // Minting goes on while the owners are asked, and what goes back must not come on top of it.
    return !open.taking.owned.empty();
  }
  const bucket::LimitSpec& spec = limits.find(request.limit)->config.spec;
  if (asked == AskedAs::kAlone) {
    return &part != open.taking.last || !can_be_asked_last(spec);
  }
  if (source_of(spec) == Source::kStrict) {
    // Without a reservation, only a call that its owner keeps frees a client's id again. A request
    // that may wait gives back what it took too long before its answer (protocol 15.6).
    return open.waiter || (!request.id.empty() && !can_be_asked_last(spec));
  }
  // The admission of a rate expires with the node's authority, and quotas then go back (3.5).
  const auto may_expire = [&](const RequestPart& other) {
    const ServedLimit* const served = limits.find(other.request.limit);
    return served != nullptr && !(served->has_owner && served->config.spec.has_windows());
  };
  return spec.has_windows() &&
         (request.repeatable || open.waiter || std::ranges::any_of(open.parts, may_expire));
}

}  // namespace brigade::node
