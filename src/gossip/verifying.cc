// News that only its subject can know is believed once the subject itself confirms it: that it is
// there, that it is back and under which incarnation, that it has left. So nobody else can make a
// member up, send one away, or claim an incarnation for it that it could not outbid.
//
// Divergence from SWIM and memberlist, where whoever reaches the port is believed.
#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "gossip/core_state.h"

namespace brigade::gossip {
namespace {

// Pings to an address under which the member was met. One that only the news names gets one.
constexpr std::uint32_t kPingsToKnown = 2;

// Where the subject is asked next; empty when it was asked often enough.
std::string address_to_ask(const Peer* peer, const Verification& asked) {
  const auto* alive = std::get_if<Alive>(&asked.update);
  const bool met = peer != nullptr && (is_live(peer->member.state) || alive == nullptr ||
                                       alive->address == peer->member.address);
  const std::uint32_t first = met ? kPingsToKnown : 0;
  if (asked.pings < first) {
    return peer->member.address;
  }
  const bool elsewhere = alive != nullptr && (!met || alive->address != peer->member.address);
  return elsewhere && asked.pings == first ? alive->address : std::string();
}

}  // namespace

void Core::State::verify(const Update& update, bool by_stream) {
  const NodeId id = subject(update);
  const auto found = verifications.find(id);
  if (found != verifications.end()) {
    // Its question is under way: the answer will do for the newer news as well.
    if (incarnation_of(update) > incarnation_of(found->second.update)) {
      found->second.update = update;
    }
    return;
  }
  if (verifications.size() >= kVerificationsMax) {
    drop("gossip-too-many-verifications", id);
    return;
  }
  Verification& asked = verifications[id];
  asked.update = update;
  asked.by_stream = by_stream;
  ask_subject(id, asked);
}

bool Core::State::ask_subject(NodeId id, Verification& asked) {
  const std::string address = address_to_ask(members.find(id), asked);
  if (address.empty()) {
    return false;
  }
  ++asked.pings;
  asked.address = address;
  asked.seq = ProbeSeq(++last_seq);
  asked.due = now + config.probe_timeout;
  verify_at = std::min(verify_at, asked.due);
  send(address, id, Ping{asked.seq, id}, 0);
  return true;
}

// The member's own word, in answer to a question of ours.
void Core::State::heed_answer(const Datagram& datagram) {
  const auto* ack = std::get_if<Ack>(&datagram.body);
  Peer* peer = members.find(datagram.from);
  if (ack == nullptr || peer == nullptr) {
    return;
  }
  const auto asked = verifications.find(datagram.from);
  const bool verified = asked != verifications.end() && asked->second.seq == ack->seq;
  const bool probed = round && round->seq == ack->seq && round->target == datagram.from;
  if (verified || probed) {
    peer->confirmed = std::max(peer->confirmed, datagram.incarnation);
  }
}

// `incarnation`: what the member says of itself.
void Core::State::verified(NodeId id, Incarnation incarnation) {
  Verification& asked = verifications.find(id)->second;
  const auto* told = std::get_if<Alive>(&asked.update);
  const Peer* known = members.find(id);
  if (told != nullptr && known != nullptr && told->address != asked.address &&
      incarnation > known->member.incarnation) {
    COVERED("a member answers where it was, and is said to be elsewhere");
    asked.pings = kPingsToKnown;
    if (ask_subject(id, asked)) {
      return;
    }
  }
  const Update update = std::move(verifications.extract(id).mapped().update);
  if (const auto* alive = std::get_if<Alive>(&update)) {
    hear_of_peer({id, MemberState::kAlive, std::min(alive->incarnation, incarnation), {}, alive});
    if (Peer* peer = members.find(id)) {
      peer->confirmed = std::max(peer->confirmed, incarnation);
    }
  } else {
    COVERED("a member that others said had left is there");
  }
}

// The question by stream was refused, or found nobody.
void Core::State::stream_refused(ExchangeId stream) {
  for (auto& [id, asked] : verifications) {
    if (asked.stream == stream) {
      asked.due = now;
      verify_at = now;
    }
  }
}

void Core::State::verify_turn() {
  if (now < verify_at) {
    return;
  }
  verify_at = base::kNever;
  std::vector<NodeId> silent;
  for (auto& [id, asked] : verifications) {
    if (asked.due <= now && !ask_subject(id, asked)) {
      silent.push_back(id);
    }
    verify_at = std::min(verify_at, asked.due > now ? asked.due : base::kNever);
  }
  for (const NodeId id : silent) {
    conclude_silence(id);
  }
}

void Core::State::conclude_silence(NodeId id) {
  Verification& asked = verifications.find(id)->second;
  const bool left = std::holds_alternative<Left>(asked.update);
  const Peer* const known = members.find(id);
  // A socket that is full loses many datagrams in a row: two lost pings do not show that it left.
  if ((left || asked.by_stream) && !asked.stream) {
    COVERED("a member whose datagrams are lost is asked by stream");
    // The last ping may have gone where other news had it: who is said to have left is asked at
    // home.
    const std::string& address = left && known != nullptr ? known->member.address : asked.address;
    asked.stream = exchange(Purpose::kVerify, address, StreamPing{id});
    asked.due = now + (left ? config.probe_interval : config.stream_timeout);
    verify_at = std::min(verify_at, asked.due);
    return;
  }
  verifications.erase(id);
  if (left && known != nullptr) {
    hear_of_peer({id, MemberState::kLeft, known->member.incarnation, {}, nullptr});
  }
}

}  // namespace brigade::gossip
