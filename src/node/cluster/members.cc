#include "node/cluster/members.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hex.h"

namespace brigade::node {

void Members::seen(const MemberInfo& peer, base::TimePoint now) {
  if (peer.state == "left" && peers_.contains(peer.id) && peers_.at(peer.id).state != "left") {
    last_left_at_ = now;
  }
  const bool restarted = std::exchange(peers_[peer.id], peer).starts != peer.starts;
  if (const NodeDigest* const last = digest(peer.id);
      peer.state == "left" && last != nullptr && last->replicas == 0) {
    present_at_.erase(peer.id);
  }
  if (!peer.live || restarted) {
    digests_.erase(peer.id);
  }
}

void Members::forgotten(NodeId peer) {
  peers_.erase(peer);
  digests_.erase(peer);
}

void Members::count_present(const NodeTable* logged, base::TimePoint now) {
  for (const auto& [id, digest] : digests_) {
    if (digest.leaving || (digest.stopping && digest.replicas == 0) || is_guest(id)) {
      present_at_.erase(id);
    } else if (const auto peer = peers_.find(id); peer != peers_.end() && peer->second.live) {
      present_at_[id] = now;
    }
  }
  std::erase_if(present_at_, [&](const auto& one) {
    const auto peer = peers_.find(one.first);
    return now - one.second > config_.replace_after || peer == peers_.end() ||
           (!peer->second.live && succeeded(peer->second)) ||
           (logged != nullptr && logged->removed(one.first));
  });
  // The last process has left only a number, so each removal since counts as one of its members.
  if (logged != nullptr) {
    const auto removed = static_cast<std::size_t>(std::ranges::count_if(
        logged->all(), [&](const auto& one) { return logged->removed(one.first); }));
    const std::size_t before = removed_.value_or(removed);
    removed_ = std::max(before, removed);
    of_last_process_ -= std::min(of_last_process_, *removed_ - before);
  }
  if (present_at_.size() >= of_last_process_ || now - started_ > config_.replace_after) {
    of_last_process_ = 0;
  }
}

const NodeDigest* Members::digest(NodeId peer) const {
  const auto found = digests_.find(peer);
  return found == digests_.end() ? nullptr : &found->second;
}

bool Members::is_guest(NodeId id) const {
  const auto found = peers_.find(id);
  return id == config_.id ? config_.guest : found != peers_.end() && found->second.guest;
}

const std::string* Members::region_of(NodeId id) const {
  const auto found = peers_.find(id);
  return id == config_.id        ? &config_.home.region
         : found != peers_.end() ? &found->second.home.region
                                 : nullptr;
}

bool Members::spans_regions() const {
  return std::ranges::any_of(peers_, [&](const auto& peer) {
    return !peer.second.guest && peer.second.state != "left" &&
           peer.second.home.region != config_.home.region;
  });
}

NodeId Members::named(const std::string& name) const {
  if (name == config_.name) {
    return config_.id;
  }
  NodeId found;
  for (const auto& [id, peer] : peers_) {
    if (peer.name == name && (peer.live || !found)) {
      found = id;
    }
  }
  return found;
}

NodeId Members::gone(const std::string& name) const {
  for (const auto& [id, peer] : peers_) {
    if (!peer.live && (peer.name == name || base::text(id) == name)) {
      return id;
    }
  }
  if (const auto former = config_.former_members.find(name);
      former != config_.former_members.end() && former_name(former->second) == name) {
    return former->second;
  }
  std::uint64_t number = 0;
  const char* const end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data(), end, number, 16);
  if (name.size() == 12 && parsed.ec == std::errc() && parsed.ptr == end) {
    const NodeId id(number);
    const bool live = id == config_.id || (peers_.contains(id) && peers_.at(id).live);
    return live ? NodeId() : id;
  }
  return NodeId();
}

bool Members::succeeded(const MemberInfo& peer) const {
  const NodeId holder = peer.name.empty() ? peer.id : named(peer.name);
  const auto found = peers_.find(holder);
  return holder != peer.id && is_guest(holder) == peer.guest &&
         (holder == config_.id || (found != peers_.end() && found->second.live));
}

std::string Members::name_of(NodeId id) const {
  if (id == config_.id) {
    return config_.name;
  }
  const auto found = peers_.find(id);
  return found == peers_.end() ? former_name(id).value_or(base::text(id)) : found->second.name;
}

std::optional<std::string> Members::former_name(NodeId id) const {
  for (const auto& [name, holder] : config_.former_members) {
    if (holder == id && id != config_.id && !peers_.contains(id) && !named(name)) {
      return name;
    }
  }
  return std::nullopt;
}

std::string Members::voter_name(NodeId id) const {
  const auto peer = peers_.find(id);
  if (peer == peers_.end() || peer->second.live || named(peer->second.name) == id) {
    return name_of(id);
  }
  return peer->second.name + " (" + peer->second.state + " " + base::text(id) + ")";
}

}  // namespace brigade::node
