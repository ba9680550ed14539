#include "node/features/slots/decide/held_slots.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "node/types/injected_bugs.h"
#include "node/types/key_space.h"

namespace brigade::node {

HeldSlots::HeldSlots(const NodeConfig& config, TimePoint now)
    : drift_(config.rules.drift),
      bug_(config.rules.bug),
      boot_(config.held_slots ? config.held_slots->boot : config.boot.low) {
  if (!config.held_slots || bug_ == Bug::kSlotsLostAtStop) {
    return;
  }
  // No clock that can be trusted tells how long the node was down, so that time does not count.
  slots_.reserve(config.held_slots->slots.size());
  for (const SlotsReport::One& one : config.held_slots->slots) {
    const LedgerId& ledger = one.ledger;
    slots_.insert(one.slot.id, {.shard = ShardMap::home_of(ShardMap::placement(ledger.limit),
                                                           ledger.key, config.shards),
                                .listed = one,
                                .since = now - one.slot.age,
                                .ends = now + one.slot.left});
  }
}

SlotsReport::One HeldSlots::Held::as_of(TimePoint now) const {
  SlotsReport::One one = listed;
  one.slot.age = now - since;
  one.slot.left = ends - now;
  return one;
}

bool HeldSlots::add(const DecisionRequest& request, const SlotAnswer& grant, TimePoint now) {
  if (grant.term < reported_to_[request.shard] && bug_ != Bug::kOldGrantAccepted) {
    COVERED("a grant of a slot comes after the report to the next leader");
    return false;
  }
  const TimePoint ends = now + drift_.outlast(grant.hold);
  const OpenSlot slot{.id = request.id,
                      .name = request.slot.name,
                      .tenant = request.slot.tenant,
                      .cost = request.cost};
  slots_.erase(request.id);
  slots_.insert(request.id, {.shard = request.shard,
                             .listed = {.ledger = request.ledger, .slot = slot},
                             .since = now,
                             .ends = ends});
  return true;
}

HeldSlots::Renewal HeldSlots::renew(const SlotRenewed& renewed, TimePoint now) {
  // Its holder has crashed and will never report, so each new leader counts its mark for `hold`.
  if (renewed.boot != boot_ || bug_ == Bug::kRenewalUnlisted) {
    return Renewal::kListed;
  }
  if (renewed.term < reported_to_[renewed.shard]) {
    return Renewal::kOutdated;
  }
  Held* const held = find(renewed.id);
  if (held == nullptr) {
    return Renewal::kUnknown;
  }
  held->ends = std::max(held->ends, now + drift_.outlast(renewed.hold));
  return Renewal::kListed;
}

HeldSlots::Held* HeldSlots::find(const KeyHash& id) {
  Held* const held = slots_.find(id);
  return held != nullptr && held->ends > ended_ ? held : nullptr;
}

std::optional<SlotsReport::One> HeldSlots::erase(const KeyHash& id) {
  Held* const held = find(id);
  auto listed = held != nullptr ? std::optional(std::move(held->listed)) : std::nullopt;
  slots_.erase(id);
  return listed;
}

// Nearly all slots are settled, so an order by their ends would cost more than a sweep.
void HeldSlots::expire(TimePoint now) {
  constexpr Duration kSweepEvery = base::seconds(5);
  ended_ = now;
  if (now < next_sweep_) {
    return;
  }
  next_sweep_ = now + kSweepEvery;
  std::vector<KeyHash> over;
  slots_.for_each([&](const KeyHash& id, const Held& held) {
    if (held.ends <= now) {
      over.push_back(id);
    }
  });
  // From the front, each erasure would shift the long run that a shrunken table has at its end.
  std::ranges::reverse(over);
  for (const KeyHash& id : over) {
    slots_.erase(id);
  }
}

SlotsReport HeldSlots::report(const SlotsQuery& query, TimePoint now) {
  expire(now);
  reported_to_[query.shard] = std::max(reported_to_[query.shard], query.term);
  SlotsReport report{.shard = query.shard, .term = query.term, .boot = boot_, .after = query.after};
  slots_.walk(query.after, [&](const KeyHash& id, const Held& held) {
    if (held.shard == query.shard && held.ends > now && id != query.after) {
      report.slots.push_back(held.as_of(now));
      report.more = report.slots.size() == SlotsReport::kMost;
    }
    return !report.more;
  });
  return report;
}

SlotsReport HeldSlots::all(TimePoint now) const {
  SlotsReport report{.boot = boot_};
  slots_.for_each([&](const KeyHash& /*id*/, const Held& held) {
    if (held.ends > now) {
      report.slots.push_back(held.as_of(now));
    }
  });
  return report;
}

}  // namespace brigade::node
