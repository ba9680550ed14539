// Failure detection. Source: SWIM sections 3.1 and 4.3, Lifeguard section IV.A.
#include <algorithm>
#include <utility>

#include "base/beat.h"
#include "base/coverage.h"
#include "gossip/core_state.h"

namespace brigade::gossip {

void Core::State::add_to_order(NodeId id) {
  order.add(id, rng);
  if (probe_at == base::kNever && !round && stage == Stage::kStaying) {
    // Nodes that start together should not probe together.
    probe_at = now + rng.between(Duration{1}, config.probe_interval);
  }
}

NodeId Core::State::next_target() {
  // Only hosts can tell a host that another has failed, so every second probe is for them.
  if (trust.is_host() && stats.probes % 2 == 1 && members.live_guests() > 0) {
    if (const std::vector<NodeId> host = members.pick_hosts(1, rng); !host.empty()) {
      return host.front();
    }
  }
  return order.next(members, rng);
}

void Core::State::probe_turn() {
  if (round && now >= round->widens) {
    widen_probe();
  }
  if (round && now >= round->ends) {
    conclude_probe();
  }
  if (!round && now >= probe_at) {
    start_probe();
  }
}

void Core::State::start_probe() {
  probe_at = base::kNever;
  const NodeId target = next_target();
  if (!target) {
    return;  // alone; add_to_order() starts again
  }
  round.emplace();
  round->target = target;
  round->incarnation = members.find(target)->member.incarnation;
  round->seq = ProbeSeq(++last_seq);
  round->started = now;
  round->widens = now + config.probe_timeout;
  round->ends = now + config.probe_interval * (health + 1);
  ++stats.probes;
  send(members.find(target)->member.address, target, Ping{round->seq, target});
}

void Core::State::widen_probe() {
  round->widens = base::kNever;
  const Peer* target = members.find(round->target);
  if (target == nullptr || !is_live(target->member.state)) {
    return;
  }
  const std::string address = target->member.address;
  round->helpers = members.pick_alive(config.indirect_probes, round->target, rng,
                                      trust.is_host() && !target->guest);
  for (const NodeId id : round->helpers) {
    send(members.find(id)->member.address, id, PingRequest{round->seq, round->target, address});
  }
  round->helped = !round->helpers.empty();
  round->stream = exchange(Purpose::kProbe, address, StreamPing{round->target});
}

void Core::State::probe_succeeded() {
  health -= health > 0 ? 1U : 0U;
  exchanges.erase(round->stream);
  probe_at = std::max(now, base::beat_within(round->started, config.probe_interval * (health + 1)));
  round.reset();
}

void Core::State::conclude_probe() {
  const ProbeRound failed = *std::exchange(round, std::nullopt);
  exchanges.erase(failed.stream);
  ++stats.probes_failed;
  // Helpers that did not even send a Nack say that it is us who does not hear; without helpers
  // nobody can tell, so we are a little less sure of ourselves.
  const auto silent = static_cast<std::uint32_t>(failed.helpers.size());
  worsen(failed.helped ? silent : 1U);
  probe_at = now;
  const Peer* target = members.find(failed.target);
  // A target that has restarted meanwhile never got the ping.
  if (target != nullptr && is_live(target->member.state) &&
      target->member.incarnation == failed.incarnation) {
    out->note("gossip-probe-failed", failed.target.value(), health);
    hear_of_peer(
        MemberUpdate{failed.target, MemberState::kSuspect, failed.incarnation, self.id, nullptr});
  }
}

void Core::State::answer(const DatagramReceived& input, const Ping& ping) {
  if (ping.target == self.id && stage == Stage::kStaying) {
    // Its sender's address may be forged: nobody gets more than was asked.
    send(input.from, input.datagram.from, Ack{ping.seq}, size_bound(input.datagram));
    tell_accused(input);
  }
}

// Who is talked ill of, and pings, hears of it at once where it is known to be, if the answer had
// no room for that.
void Core::State::tell_accused(const DatagramReceived& ping) {
  const NodeId id = ping.datagram.from;
  const Peer* peer = members.find(id);
  if (peer == nullptr || peer->member.state == MemberState::kAlive) {
    return;
  }
  const std::size_t needed = kDatagramBaseBytes + size_bound(news_of(id));
  if (size_bound(ping.datagram) < needed) {
    send(peer->member.address, id, Gossip{}, needed);
  }
}

void Core::State::answer(const DatagramReceived& input, const PingRequest& request) {
  const NodeId from = input.datagram.from;
  const std::size_t asked = size_bound(input.datagram);
  if (relays.size() >= kRelaysMax || request.target == self.id || stage != Stage::kStaying ||
      members.find(from) == nullptr) {
    return;
  }
  const Peer* target = members.find(request.target);
  if (target == nullptr) {
    COVERED("a node is asked to ping somebody whom it does not know yet");
    send(input.from, from, Nack{request.seq}, asked);
    return;
  }
  const ProbeSeq seq(++last_seq);
  // The Nack leaves in time to arrive before the requester's round ends.
  relays[seq] = Relay{input.from,
                      from,
                      request.seq,
                      request.target,
                      now + config.probe_timeout,
                      now + config.probe_interval};
  send(target->member.address, request.target, Ping{seq, request.target}, asked);
}

void Core::State::answer(const DatagramReceived& input, const Ack& ack) {
  const NodeId from = input.datagram.from;
  const auto verification = verifications.find(from);
  if (verification != verifications.end() && verification->second.seq == ack.seq) {
    verified(from, input.datagram.incarnation);
    return;
  }
  if (round && ack.seq == round->seq) {
    if (from == round->target) {
      probe_succeeded();
    } else if (round->widens == base::kNever && members.find(from) != nullptr &&
               trust.may_speak_of(round->target)) {
      COVERED("a helper vouches for a member that we do not reach");
      probe_succeeded();
    }
    return;
  }
  const auto found = relays.find(ack.seq);
  if (found != relays.end() && found->second.target == from) {
    const Relay relay = found->second;
    relays.erase(found);
    send(relay.requester, relay.requester_id, Ack{relay.requester_seq}, 0);
  }
}

void Core::State::answer(const DatagramReceived& input, const Nack& nack) {
  if (round && nack.seq == round->seq) {
    std::erase(round->helpers, input.datagram.from);
  }
}

void Core::State::relay_turn() {
  std::vector<std::pair<ProbeSeq, bool>> due;  // (relay, over)
  for (const auto& [seq, relay] : relays) {
    if (relay.nack_at <= now || relay.ends <= now) {
      due.emplace_back(seq, relay.ends <= now);
    }
  }
  for (const auto& [seq, over] : due) {
    Relay& relay = relays.find(seq)->second;
    if (relay.nack_at <= now) {
      relay.nack_at = base::kNever;
      send(relay.requester, relay.requester_id, Nack{relay.requester_seq}, 0);
    }
    if (over) {
      relays.erase(seq);
    }
  }
}

}  // namespace brigade::gossip
