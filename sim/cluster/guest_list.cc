#include "sim/cluster/guest_list.h"

#include <algorithm>

#include "sim/cluster/machine.h"

namespace brigade::sim {
namespace {

// Sooner than its sessions end, as gossip may be wrong at any time.
constexpr Duration kGuestMissedAfter = base::seconds(1);

}  // namespace

void GuestList::came(const Machine& machine, TimePoint now) {
  if (machine.guest) {
    tell(guests_[machine.id] = {.info = machine.info(), .heard_at = now}, true, now);
  }
}

void GuestList::left(const Machine& machine, TimePoint now) {
  if (is_live(machine.id)) {
    tell(guests_.at(machine.id), false, now);
  }
}

bool GuestList::misses_one() const {
  return std::ranges::any_of(
      machines_, [&](const auto& one) { return one->guest && one->node && !is_live(one->id); });
}

void GuestList::tell(Guest& guest, bool live, TimePoint now) {
  guest.info.live = live;
  guest.info.state = live ? "alive" : "left";
  for (const auto& other : machines_) {
    if (other->node && (live || other->node->peers().contains(guest.info.id))) {
      other->node->seen(guest.info, other->clock(now));
    }
  }
}

void GuestList::follow(TimePoint now) {
  for (const auto& machine : machines_) {
    if (machine->guest && machine->node && !machine->cut &&
        machine->cluster == machines_.front()->cluster && now >= machine->paused_until) {
      if (!is_live(machine->id)) {
        came(*machine, now);
      }
      guests_.at(machine->id).heard_at = now;
    }
  }
  for (auto& [id, guest] : guests_) {
    if (guest.info.live && now - guest.heard_at >= kGuestMissedAfter) {
      tell(guest, false, now);
    }
  }
  std::erase_if(guests_, [&](const auto& one) {
    if (now - one.second.heard_at < kGuestMissedAfter + forget_after_) {
      return false;
    }
    for (const auto& other : machines_) {
      if (other->node && other->id != one.first) {
        other->node->forgotten(one.first);
      }
    }
    return true;
  });
}

}  // namespace brigade::sim
