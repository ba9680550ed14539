#include "node/decide/held_slots.h"

#include <algorithm>
#include <utility>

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
  for (const SlotsReport::One& one : config.held_slots->slots) {
    const LedgerId& ledger = one.ledger;
    slots_[one.slot.id] = {
        .shard = ShardMap::home_of(ShardMap::placement(ledger.limit), ledger.key, config.shards),
        .listed = one,
        .since = now - one.slot.age,
        .ends = now + one.slot.left};
    ends_.set(one.slot.id, now + one.slot.left);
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
  slots_[request.id] = {.shard = request.shard,
                        .listed = {.ledger = request.ledger, .slot = slot},
                        .since = now,
                        .ends = ends};
  ends_.set(request.id, ends);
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
  const auto found = slots_.find(renewed.id);
  if (found == slots_.end()) {
    return Renewal::kUnknown;
  }
  found->second.ends = std::max(found->second.ends, now + drift_.outlast(renewed.hold));
  ends_.set(renewed.id, found->second.ends);
  return Renewal::kListed;
}

std::optional<SlotsReport::One> HeldSlots::erase(const KeyHash& id) {
  ends_.erase(id);
  auto held = slots_.extract(id);
  return held ? std::optional(std::move(held.mapped().listed)) : std::nullopt;
}

void HeldSlots::expire(TimePoint now) {
  while (const auto id = ends_.pop(now)) {
    slots_.erase(*id);
  }
}

SlotsReport HeldSlots::report(const SlotsQuery& query, TimePoint now) {
  expire(now);
  reported_to_[query.shard] = std::max(reported_to_[query.shard], query.term);
  SlotsReport report{.shard = query.shard, .term = query.term, .boot = boot_, .after = query.after};
  for (auto one = slots_.upper_bound(query.after); one != slots_.end() && !report.more; ++one) {
    const Held& held = one->second;
    if (held.shard == query.shard) {
      report.slots.push_back(held.as_of(now));
      report.more = report.slots.size() == SlotsReport::kMost;
    }
  }
  return report;
}

SlotsReport HeldSlots::all(TimePoint now) const {
  SlotsReport report{.boot = boot_};
  for (const auto& [id, held] : slots_) {
    if (held.ends > now) {
      report.slots.push_back(held.as_of(now));
    }
  }
  return report;
}

}  // namespace brigade::node
