// What a host believes of guests (protocol 8.11). Any holder of a guest key can speak as any guest,
// so a guest is believed about all of them, and about no host.
#include <algorithm>

#include "gossip/core_state.h"

namespace brigade::gossip {

std::optional<bool> Core::State::is_guest(NodeId id) const {
  if (id == self.id) {
    return !is_host;
  }
  if (const Peer* const peer = members.find(id)) {
    return peer->guest;
  }
  const auto asked = verifications.find(id);
  const auto* const alive =
      asked != verifications.end() ? std::get_if<Alive>(&asked->second.update) : nullptr;
  return alive != nullptr ? std::optional(config.is_guest(alive->meta)) : std::nullopt;
}

bool Core::State::listen_to(NodeId from, bool of_guest) {
  const bool may_be_guest = is_guest(from).value_or(of_guest);
  hears_guest = is_host && may_be_guest && config.bug != Bug::kGuestsBelieved;
  if (is_host && of_guest && !may_be_guest) {
    drop("gossip-guest-as-host", from);
    return false;
  }
  return true;
}

bool Core::State::believes(const Update& update) const {
  if (!hears_guest) {
    return true;
  }
  const auto* const alive = std::get_if<Alive>(&update);
  if (subject(update) == self.id) {
    // Guests that miss this host need its refutation.
    return alive == nullptr && incarnation_of(update) <= self.incarnation;
  }
  return is_guest(subject(update)).value_or(true) &&
         (alive == nullptr || config.is_guest(alive->meta));
}

// Whether this is the record of a guest with the id, the name or the address of a host.
bool Core::State::usurps_host(const Alive& alive) const {
  const auto is_usurped = [&](const Member& host) {
    return host.id == alive.id || (host.state != MemberState::kLeft &&
                                   (host.name == alive.name || host.address == alive.address));
  };
  return is_host && config.is_guest(alive.meta) &&
         (is_usurped(self) || std::ranges::any_of(members.peers(), [&](const auto& one) {
            return !one.second.guest && is_usurped(one.second.member);
          }));
}

// A guest may have claimed the id of a host before this node has heard of that host.
void Core::State::forget_usurper(const Alive& alive) {
  if (!is_host || !is_guest(alive.id).value_or(false) || config.is_guest(alive.meta)) {
    return;
  }
  verifications.erase(alive.id);
  if (members.find(alive.id) != nullptr) {
    forget(alive.id);
  }
}

}  // namespace brigade::gossip
