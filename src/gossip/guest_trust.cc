#include "gossip/guest_trust.h"

#include <algorithm>

namespace brigade::gossip {

std::optional<bool> GuestTrust::is_guest(NodeId id) const {
  if (id == self_.id) {
    return !is_host_;
  }
  if (const Peer* const peer = members_.find(id)) {
    return peer->guest;
  }
  const auto asked = verifications_.find(id);
  const auto* const alive =
      asked != verifications_.end() ? std::get_if<Alive>(&asked->second.update) : nullptr;
  return alive != nullptr ? std::optional(config_.is_guest(alive->meta)) : std::nullopt;
}

bool GuestTrust::listen_to(NodeId from, bool of_guest) {
  const bool may_be_guest = is_guest(from).value_or(of_guest);
  hears_guest_ = is_host_ && may_be_guest && config_.bug != Bug::kGuestsBelieved;
  return !is_host_ || !of_guest || may_be_guest;
}

bool GuestTrust::believes(const Update& update) const {
  if (!hears_guest_) {
    return true;
  }
  const auto* const alive = std::get_if<Alive>(&update);
  if (subject(update) == self_.id) {
    // Guests that miss this host need its refutation.
    return alive == nullptr && incarnation_of(update) <= self_.incarnation;
  }
  return may_speak_of(subject(update)) && (alive == nullptr || config_.is_guest(alive->meta));
}

bool GuestTrust::usurps_host(const Alive& alive) const {
  const auto is_usurped = [&](const Member& host) {
    return host.id == alive.id || (host.state != MemberState::kLeft &&
                                   (host.name == alive.name || host.address == alive.address));
  };
  return is_host_ && config_.is_guest(alive.meta) &&
         (is_usurped(self_) || std::ranges::any_of(members_.peers(), [&](const auto& one) {
            return !one.second.guest && is_usurped(one.second.member);
          }));
}

}  // namespace brigade::gossip
