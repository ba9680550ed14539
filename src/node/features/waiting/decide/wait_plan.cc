#include "node/features/waiting/decide/wait_plan.h"

#include <algorithm>

#include "node/decide/open_request.h"

namespace brigade::node {
namespace {

// Whether `own` is a tenant's limit within `other`. Rates compare only in the same unit.
bool is_within(const RequestPart& own, const RequestPart& other, LocalLimits& limits) {
  const ServedLimit* const inner = limits.find(own.request.limit);
  const ServedLimit* const outer = limits.find(other.request.limit);
  if (inner == nullptr || outer == nullptr || own.request.wait == Duration::zero()) {
    return false;
  }
  const bucket::LimitSpec& narrow = inner->config.spec;
  const bucket::LimitSpec& wide = outer->config.spec;
  if (narrow.per_key != wide.per_key) {
    return narrow.per_key;
  }
  return (!narrow.per_key || own.request.key != other.request.key) && own.cost == other.cost &&
         narrow.steady_rate() > Rate{} && narrow.steady_rate() < wide.steady_rate();
}

// The refused part with the longest wait, among those that `counts` accepts. Null: there is none.
const RequestPart* longest_lacked(const OpenRequest& open, const Decision& refusal,
                                  const auto& counts) {
  const RequestPart* longest = nullptr;
  for (const RequestPart& part : open.parts) {
    if (lacks(open, part, refusal) && counts(part) &&
        (longest == nullptr ||
         open.of_part(refusal, part).retry_after > open.of_part(refusal, *longest).retry_after)) {
      longest = &part;
    }
  }
  return longest;
}

// A node borrows a spread limit's tokens only while no other limit refuses. So if the request lacks
// a limit at which it has no turn, the spread limit's refusal means nothing, and the request must
// wait for that other limit.
void pass_over_uncollected(OpenRequest& open, Decision& refusal, LocalLimits& limits) {
  const RequestPart* const longest = longest_lacked(
      open, refusal, [&](const RequestPart& part) { return !open.place_of(part).has_turn; });
  if (longest == nullptr || refusal.each.empty()) {
    return;
  }
  for (const RequestPart& part : open.parts) {
    const ServedLimit* const served = limits.find(part.request.limit);
    if (served != nullptr && !served->has_owner && open.place_of(part).has_turn) {
      open.of_part(refusal, part).retry_after = {};
    }
  }
  if (!lacks(open, open.parts[refusal.refused_by], refusal)) {
    refusal.refused_by = open.index_of(*longest);
    refusal.retry_after = open.of_part(refusal, *longest).retry_after;
  }
}

// Returns a limit of the tenant's own that the request has yet to pass, or null. It has passed them
// if it has a turn at one, or if their owners have admitted it. A peek, or tokens in this node's
// share, are no proof: any number of requests could pass on those at once.
const RequestPart* own_part_to_pass(OpenRequest& open, const Decision& refusal) {
  const RequestPart* unproven = nullptr;
  for (const RequestPart& part : open.parts) {
    if (part.queue.is_shared || part.request.wait == Duration::zero()) {
      continue;
    }
    if (open.place_of(part).has_turn) {
      return nullptr;
    }
    if (part.take.from != PartTake::From::kOwner || !open.of_part(refusal, part).called_off) {
      unproven = &part;
    }
  }
  return unproven;
}

}  // namespace

bool mark_shared_parts(OpenRequest& open, LocalLimits& limits) {
  bool any = false;
  for (RequestPart& part : open.parts) {
    // Parts that name the same limit may share a place in its queue, so the first decides for all.
    const RequestPart& first = *std::ranges::find(
        open.parts, part.request.limit, [](const RequestPart& one) { return one.request.limit; });
    part.queue.is_shared = std::ranges::any_of(
        open.parts, [&](const RequestPart& own) { return is_within(own, first, limits); });
    any = any || part.queue.is_shared;
  }
  return any;
}

std::uint64_t group_of(const OpenRequest& open) {
  std::uint64_t group = 0;
  for (const RequestPart& part : open.parts) {
    const AcquireRequest& one = part.request;
    const std::uint64_t limit = base::hash_key(one.limit, part.queue.is_shared ? 1 : 0).low;
    group += base::hash_key(one.key, base::hash_key(one.priority, limit).low).low;
  }
  return group | 1U;
}

bool lacks(const OpenRequest& open, const RequestPart& part, const Decision& refusal) {
  const Decision& own = open.of_part(refusal, part);
  return refusal.each.empty() ? open.index_of(part) == refusal.refused_by
                              : own.refused() && !own.had_enough();
}

void set_refuser(const OpenRequest& open, const RequestPart& part, Decision& refusal) {
  if (refusal.each.empty() || refusal.refused_by == open.index_of(part)) {
    return;
  }
  Decision whole = open.of_part(refusal, part);
  whole.refused_by = open.index_of(part);
  whole.repeated = refusal.repeated;
  whole.each = std::move(refusal.each);
  refusal = std::move(whole);
}

// Two refusals prove nothing. This node's share may be empty while the limit has tokens. And a
// request that has just moved here from another node is tried before its turn, which would not have
// happened had it stayed.
void drop_early_refusals(const OpenRequest& open, Decision& refusal) {
  const RequestPart* const awaited = longest_lacked(
      open, refusal, [&](const RequestPart& part) { return !open.cannot_await(part); });
  if (awaited == nullptr || refusal.each.empty() ||
      open.of_part(refusal, *awaited).retry_after > awaited->request.wait) {
    return;
  }
  const bool has_just_moved = open.waiter->has_moved && open.waiter->tries == 1;
  for (const RequestPart& part : open.parts) {
    Decision& own = open.of_part(refusal, part);
    const bool is_look = part.take.from == PartTake::From::kShare && !part.take.is_offered;
    if (open.cannot_await(part) && (is_look || has_just_moved) &&
        (own.why() == Reason::kEmpty || own.why() == Reason::kNoSlot)) {
      own.retry_after = {};
    }
  }
  if (!lacks(open, open.parts[refusal.refused_by], refusal)) {
    set_refuser(open, *awaited, refusal);
  }
}

const RequestPart& choose_awaited(OpenRequest& open, Decision& refusal, LocalLimits& limits) {
  pass_over_uncollected(open, refusal, limits);
  bool& awaits_own = open.waiter->awaits_own_limits;
  const auto is_open = [&](const RequestPart& part) {
    return !(awaits_own && part.queue.is_shared);
  };
  if (awaits_own && longest_lacked(open, refusal, is_open) == nullptr) {
    if (const RequestPart* const own = own_part_to_pass(open, refusal)) {
      return *own;
    }
    awaits_own = false;
  }
  // A missing slot goes first: its retry time ignores how many others wait, so it may be too short.
  const RequestPart* const slot = longest_lacked(open, refusal, [&](const RequestPart& part) {
    return is_open(part) && open.of_part(refusal, part).reason == Reason::kNoSlot;
  });
  return slot != nullptr ? *slot : *longest_lacked(open, refusal, is_open);
}

}  // namespace brigade::node
