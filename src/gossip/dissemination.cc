// Gossip rounds, and what rides on every datagram. Source: SWIM section 4.1, Lifeguard IV.C.
#include <algorithm>
#include <utility>

#include "base/beat.h"
#include "base/coverage.h"
#include "gossip/core_state.h"

namespace brigade::gossip {

void Core::State::spread(NodeId id) {
  broadcasts.add(id);
  wake_gossip();
}

void Core::State::wake_gossip() {
  if (gossip_at == base::kNever && is_member()) {
    gossip_at = std::max(now, base::beat_within(gossiped_at, config.gossip_interval));
  }
}

void Core::State::gossip_turn() {
  if (now < gossip_at) {
    return;
  }
  gossiped_at = now;
  gossip_at = base::kNever;
  std::vector<NodeId> listeners =
      members.pick_listeners(config.fanout, now - config.gossip_to_dead, rng);
  if (trust.is_host() && !broadcasts.empty() && members.live_guests() > 0) {
    // No guest can pass the news of one host on to another.
    const std::vector<NodeId> hosts = members.pick_hosts(config.fanout, rng);
    std::erase_if(listeners, [&](NodeId id) { return std::ranges::contains(hosts, id); });
    listeners.insert(listeners.begin(), hosts.begin(), hosts.end());
  }
  for (const NodeId id : listeners) {
    if (broadcasts.empty() && !digests.waiting()) {
      break;
    }
    send(members.find(id)->member.address, id, Gossip{});
  }
  // Without listeners the news keeps until somebody comes.
  if (!listeners.empty() && (!broadcasts.empty() || digests.waiting())) {
    gossip_at = base::beat_within(now, config.gossip_interval);
  }
}

void Core::State::send(const std::string& address, NodeId to, decltype(Datagram::body) body,
                       std::size_t most) {
  Datagram datagram{identity.cluster, self.id, self.incarnation, std::move(body), {}, {}};
  fill(datagram, to, std::min(most, config.datagram_bytes));
  const bool pure_gossip = std::holds_alternative<Gossip>(datagram.body);
  if (pure_gossip && datagram.updates.empty() && datagram.digests.empty()) {
    return;  // the digest budget is used up
  }
  emit(address, to, std::move(datagram));
}

// Hosts place replicas by each other's digests. Those must not drown among the digests of guests.
void Core::State::tell_hosts(const Digest& own) {
  if (digests.is_urgent() || members.live_guests() > 0) {
    for (const NodeId id :
         members.pick_hosts(digests.is_urgent() ? kMembersMax : config.digest_own_copies, rng)) {
      emit(find(id)->address, id,
           {identity.cluster, self.id, self.incarnation, Gossip{}, {}, {own}});
    }
  }
}

void Core::State::emit(const std::string& address, NodeId to, Datagram datagram) {
  ++stats.datagrams_sent;
  stats.bytes_sent_bound += size_bound(datagram);
  out->add(SendDatagram{address, std::move(datagram), trust.counts_as_guest(to)});
}

void Core::State::fill(Datagram& datagram, NodeId to, std::size_t most) {
  const std::size_t used = size_bound(datagram);
  if (used >= most) {
    return;
  }
  BroadcastQueue::Room room;
  room.bytes = most - used;
  room.entries = kUpdatesPerDatagramMax;
  if (config.bug == Bug::kIgnoresPacketBudget) {
    room.bytes = std::size_t{1} << 20U;
  }
  // Lifeguard's buddy system, extended to the dead: who is talked ill of hears it from us at once.
  const Peer* peer = members.find(to);
  if (peer != nullptr && peer->member.state != MemberState::kAlive) {
    const Update accusation = news_of(to);
    if (size_bound(accusation) <= room.bytes) {
      COVERED("an accused member is told what is said of it");
      room.bytes -= size_bound(accusation);
      --room.entries;
      datagram.updates.push_back(accusation);
    }
  }
  digests_choose_first = !digests_choose_first;
  if (!digests_choose_first) {
    add_updates(datagram, room);
  }
  BroadcastQueue::Room digest_room{room.bytes, kDigestsPerDatagramMax};
  datagram.digests = digests.tell(digest_room, now);
  room.bytes = digest_room.bytes;
  if (digests_choose_first) {
    add_updates(datagram, room);
  }
}

void Core::State::add_updates(Datagram& datagram, BroadcastQueue::Room& room) {
  const std::uint32_t limit = config.bug == Bug::kForgetsRetransmitLimit
                                  ? UINT32_MAX
                                  : retransmit_limit(config, live_count());
  const auto size_of = [this](NodeId id) {
    return find(id) == nullptr ? std::size_t{0} : size_bound(news_of(id));
  };
  for (const NodeId id : broadcasts.tell(room, limit, size_of)) {
    datagram.updates.push_back(news_of(id));
  }
}

}  // namespace brigade::gossip
