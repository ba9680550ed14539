#include "node/owner/slots/slot_queue.h"

#include <algorithm>

namespace brigade::node {

void SlotQueue::push(SlotRequest waiter, bucket::Permille reserved, TimePoint now) {
  const KeyHash id = waiter.request.id;
  const SlotAsk& ask = waiter.request.slot;
  const auto known = waiters_.find(id);
  const Place place{.reserved = reserved,
                    .tenant = ask.tenant,
                    .since = known != waiters_.end() ? known->second.place.since : now - ask.waited,
                    .id = id};
  const TimePoint until = now + ask.wait;
  const TimePoint deadline = std::min(until, now + kSilence);
  erase(id);
  places_.insert(place);
  deadlines_.emplace(deadline, id);
  waiters_.emplace(
      id, Waiter{.asked = std::move(waiter), .place = place, .until = until, .deadline = deadline});
}

void SlotQueue::erase(const KeyHash& id) {
  if (const auto found = waiters_.find(id); found != waiters_.end()) {
    places_.erase(found->second.place);
    deadlines_.erase({found->second.deadline, id});
    waiters_.erase(found);
  }
}

SlotRequest SlotQueue::take(const KeyHash& id, TimePoint now) {
  Waiter& waiter = waiters_.at(id);
  SlotRequest asked = std::move(waiter.asked);
  asked.request.slot.waited = now - waiter.place.since;
  asked.request.slot.wait = std::max(Duration::zero(), waiter.until - now);
  erase(asked.request.id);
  return asked;
}

std::optional<SlotRequest> SlotQueue::pop_next(const Standing& standing, TimePoint now) {
  std::optional<std::tuple<bucket::Permille, std::uint32_t, TimePoint, KeyHash>> best;
  // Only the first request of each class and tenant can be next.
  for (auto first = places_.begin(); first != places_.end();
       first = places_.upper_bound(
           {.reserved = first->reserved, .tenant = first->tenant, .since = base::kNever})) {
    if (const auto slots = standing(first->reserved, first->tenant)) {
      const std::tuple rank(first->reserved, *slots, first->since, first->id);
      best = best ? std::min(*best, rank) : rank;
    }
  }
  return best ? std::optional(take(std::get<KeyHash>(*best), now)) : std::nullopt;
}

std::optional<SlotRequest> SlotQueue::pop_overdue(TimePoint now) {
  while (next_deadline() <= now) {
    const KeyHash id = deadlines_.begin()->second;
    if (waiters_.at(id).until <= now) {
      return take(id, now);
    }
    erase(id);
  }
  return std::nullopt;
}

}  // namespace brigade::node
