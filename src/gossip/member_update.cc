// What is heard of members, and what follows from it.
#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "gossip/core_state.h"

namespace brigade::gossip {
namespace {

struct Reading {
  MemberUpdate operator()(const Alive& alive) const {
    return {alive.id, MemberState::kAlive, alive.incarnation, {}, &alive};
  }
  MemberUpdate operator()(const Suspect& suspect) const {
    return {suspect.id, MemberState::kSuspect, suspect.incarnation, suspect.accuser, nullptr};
  }
  MemberUpdate operator()(const Dead& dead) const {
    return {dead.id, MemberState::kDead, dead.incarnation, dead.accuser, nullptr};
  }
  MemberUpdate operator()(const Left& left) const {
    return {left.id, MemberState::kLeft, left.incarnation, {}, nullptr};
  }
};

Relation relate(Incarnation heard, Incarnation held) {
  if (heard == held) {
    return Relation::kSame;
  }
  return heard < held ? Relation::kOlder : Relation::kNewer;
}

bool describes(const Alive& alive, const Member& member) {
  return alive.name == member.name && alive.address == member.address && alive.meta == member.meta;
}

Update update_of(const Member& member, NodeId accuser) {
  switch (member.state) {
    case MemberState::kAlive:
      break;
    case MemberState::kSuspect:
      return Suspect{member.id, member.incarnation, accuser};
    case MemberState::kDead:
      return Dead{member.id, member.incarnation, accuser};
    case MemberState::kLeft:
      return Left{member.id, member.incarnation};
  }
  return alive_of(member);
}

}  // namespace

void Core::State::hear(const Update& update, bool by_stream) {
  if (!trust.believes(update)) {
    return;
  }
  MemberUpdate news = std::visit(Reading{}, update);
  if (news.id == self.id) {
    hear_of_self(news);
    return;
  }
  if (news.alive != nullptr) {
    forget_usurper(*news.alive);
  }
  const Peer* peer = members.find(news.id);
  if (news.alive != nullptr) {
    const bool newer = peer == nullptr || news.incarnation > peer->member.incarnation;
    const bool confirmed = peer != nullptr && news.incarnation <= peer->confirmed &&
                           news.alive->address == peer->member.address;
    if (newer && !confirmed) {
      verify(update, by_stream);
      return;
    }
  } else if (peer != nullptr) {
    // Whoever accuses it under an incarnation that it never told us means the one that it did.
    news.incarnation = std::min(news.incarnation, peer->member.incarnation);
    if (news.state == MemberState::kLeft && is_live(peer->member.state) &&
        news.incarnation == peer->member.incarnation) {
      verify(update, by_stream);
      return;
    }
  }
  hear_of_peer(news);
}

// A guest may have claimed the id of a host before this node has heard of that host.
void Core::State::forget_usurper(const Alive& alive) {
  if (trust.is_host() && trust.is_guest(alive.id) == true && !config.is_guest(alive.meta)) {
    verifications.erase(alive.id);
    if (members.find(alive.id) != nullptr) {
      forget(alive.id);
    }
  }
}

void Core::State::hear_of_self(const MemberUpdate& news) {
  const bool own_words = news.alive != nullptr && describes(*news.alive, self);
  const auto behaviour = stage == Stage::kStaying ? SelfStage::kStaying : SelfStage::kLeaving;
  const MergeRule ruling =
      rule_self(behaviour, news.state, relate(news.incarnation, self.incarnation), own_words);
  if (ruling.verdict != Verdict::kRefute) {
    return;
  }
  if (news.incarnation > self.incarnation) {
    if (now < catch_up_at || !news.incarnation.plausible_after(self.incarnation)) {
      COVERED("an implausible incarnation of this node is dropped");
      drop("gossip-implausible", self.id);
      return;
    }
    catch_up_at = now + kCatchUpEvery;
  }
  if (config.bug != Bug::kRefuteKeepsIncarnation) {
    self.incarnation = std::max(self.incarnation, news.incarnation).next();
  }
  if (news.state != MemberState::kAlive) {
    worsen(1);
  }
  ++stats.refutations;
  out->note("gossip-refuted", self.incarnation.value(), news.accuser.value());
  spread(self.id);
}

void Core::State::hear_of_peer(const MemberUpdate& news) {
  Peer* peer = members.find(news.id);
  Relation relation =
      peer == nullptr ? Relation::kNewer : relate(news.incarnation, peer->member.incarnation);
  if (config.bug == Bug::kOlderAliveResurrects && news.alive != nullptr && peer != nullptr &&
      !is_live(peer->member.state)) {
    relation = Relation::kNewer;
  }
  const auto state = peer == nullptr ? std::nullopt : std::optional(peer->member.state);
  const MergeRule ruling = rule(state, news.state, relation);
  if (ruling.verdict == Verdict::kAdopt && news.alive != nullptr &&
      trust.usurps_host(*news.alive)) {
    drop("gossip-guest-as-host", news.id);
  } else if (ruling.verdict == Verdict::kAdopt) {
    adopt(peer, news, ruling.next);
  } else if (ruling.verdict == Verdict::kConfirm) {
    confirm(*peer, news.accuser);
  }
}

void Core::State::adopt(Peer* peer, const MemberUpdate& news, MemberState next) {
  std::optional<MemberState> before;
  bool described_anew = false;
  const Incarnation held = peer == nullptr ? Incarnation() : peer->member.incarnation;
  if (peer == nullptr) {
    Member member{news.id,          news.alive->name, news.alive->address,
                  news.alive->meta, news.incarnation, MemberState::kAlive};
    std::optional<NodeId> dropped;
    peer = members.insert(std::move(member), now, dropped);
    if (dropped) {
      broadcasts.remove(*dropped);
      digests.forget(*dropped);
      out->add(MemberForgotten{*dropped});
    }
    if (peer == nullptr) {
      drop("gossip-roster-full", news.id);
      return;
    }
    peer->guest = config.is_guest(peer->member.meta);
    meet(*peer);
  } else {
    before = peer->member.state;
    peer->member.incarnation = news.incarnation;
    if (news.alive != nullptr && !describes(*news.alive, peer->member)) {
      described_anew = true;
      peer->member.name = news.alive->name;
      peer->member.address = news.alive->address;
      peer->member.meta = news.alive->meta;
    }
  }
  peer->accuser = news.accuser;
  next = peer->guest && next == MemberState::kDead ? MemberState::kLeft : next;
  if (next == MemberState::kSuspect) {
    const std::size_t judges =
        live_count() - (trust.is_host() && !peer->guest ? members.live_guests() : 0);
    members.set_suspect(*peer, Suspicion(suspicion_bounds(config, judges), news.accuser, now), now);
  } else {
    members.set_state(*peer, next, now);
  }
  if (!is_live(next)) {
    forget_at = std::min(forget_at, forgotten_at(*peer, config));
    if (!peer->guest && stage == Stage::kStaying && !trust.is_host()) {
      seek_at = std::min(seek_at, now + config.join_retry);  // a host that returns calls no guest
    }
  } else if (before && !is_live(*before)) {
    COVERED("a member comes back from the dead");
    meet(*peer);
  }
  const bool started_anew = news.incarnation.starts() != held.starts();
  if (!before || *before != next || described_anew || started_anew) {
    out->add(MemberChanged{peer->member, before});
  }
  spread(news.id);
  if (news.alive != nullptr && is_live(next)) {
    succeed_at_address(peer->member);
  }
}

// One node answers at an address. Whoever was there before is gone: it came back without its data,
// under another id, or it moved and says so itself. A host also takes its name from a guest.
void Core::State::succeed_at_address(const Member& member) {
  std::vector<MemberUpdate> gone;
  for (const NodeId id : members.live()) {
    const Member& other = members.find(id)->member;
    const bool is_usurper =
        other.name == member.name && trust.counts_as_guest(id) && !trust.counts_as_guest(member.id);
    if (id != member.id && (other.address == member.address || is_usurper)) {
      gone.push_back({id, MemberState::kDead, other.incarnation, self.id, nullptr});
    }
  }
  for (const MemberUpdate& news : gone) {
    COVERED("a member is gone when another one answers at its address");
    adopt(members.find(news.id), news, MemberState::kDead);
  }
}

// A member became live: probe it, and say who we are.
void Core::State::meet(Peer& peer) {
  const Member& member = peer.member;
  add_to_order(member.id);
  const NodeId holder =
      member.name == self.name ? self.id : members.namesake(member.name, member.id);
  // A namesake at the same address is the former life of a node that lost its data.
  if (holder && find(holder)->address != member.address) {
    out->add(Conflict{holder, member.id});
  }
  met_anybody = true;
  digests.announce_own();
  wake_gossip();
  if (stage != Stage::kStaying) {
    return;
  }
  const TimePoint sync_due = now + rng.between(Duration{1}, sync_interval(config, live_count()));
  sync_at = std::min(sync_at, sync_due);
  if (seek_at == base::kNever) {
    seek_at = now + config.reconnect_interval;
  }
}

void Core::State::confirm(Peer& peer, NodeId accuser) {
  const auto weight = config.bug == Bug::kOriginatorConfirms ? peer.suspicion->confirm_anyhow()
                                                             : peer.suspicion->confirm(accuser);
  if (weight == Suspicion::Weight::kConfirms) {
    COVERED("another accuser shortens a suspicion");
    peer.accuser = accuser;
    spread(peer.member.id);
  }
}

void Core::State::expire_suspicions() {
  if (config.bug == Bug::kSuspicionNeverExpires) {
    return;
  }
  for (const NodeId id : members.expired_suspects(now)) {
    const Incarnation incarnation = members.find(id)->member.incarnation;
    out->note("gossip-suspicion-expired", id.value(), incarnation.value());
    hear_of_peer(MemberUpdate{id, MemberState::kDead, incarnation, self.id, nullptr});
  }
}

// It keeps its age, or newcomers would pass it on for ever.
void Core::State::learn_gone(const Member& member) {
  const Duration gone_for = seconds(member.gone_for_s);
  if (config.is_guest(member.meta) || gone_for >= config.forget_after) {
    return;
  }
  const Alive alive = alive_of(member);
  adopt(nullptr, {member.id, member.state, member.incarnation, {}, &alive}, member.state);
  if (Peer* peer = members.find(member.id)) {
    peer->since = now - gone_for;
    forget_at = std::min(forget_at, forgotten_at(*peer, config));
  }
}

void Core::State::merge(const std::vector<Member>& told, NodeId from, bool asked) {
  const bool is_first = asked && !std::exchange(has_merged, true);
  for (const Member& member : told) {
    const Alive alive = alive_of(member);
    const bool by_stream = asked || member.id == from;
    // The first list also tells of those that are gone, since they may still vote. Later ones would
    // bring back the forgotten.
    if (is_first && !is_live(member.state) && find(member.id) == nullptr && member.id != self.id &&
        member.name != self.name && !members.namesake(member.name, member.id)) {
      learn_gone(member);
      continue;
    }
    // Who is unknown is met first, whatever became of it, unless it is gone: then it is no loss.
    if (member.state == MemberState::kAlive ||
        (member.state == MemberState::kSuspect && find(member.id) == nullptr)) {
      hear(alive, by_stream);
    }
    switch (member.state) {
      case MemberState::kAlive:
        break;
      case MemberState::kSuspect:
        hear(Suspect{member.id, member.incarnation, {}});
        break;
      case MemberState::kDead:
        hear(Dead{member.id, member.incarnation, {}});
        break;
      case MemberState::kLeft:
        hear(Left{member.id, member.incarnation});
        break;
    }
  }
}

Update Core::State::news_of(NodeId id) const {
  const Peer* peer = members.find(id);
  return update_of(*find(id), peer == nullptr ? NodeId() : peer->accuser);
}

}  // namespace brigade::gossip
