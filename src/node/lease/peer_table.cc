#include "node/lease/peer_table.h"

#include <algorithm>
#include <utility>

#include "base/key_hash.h"

namespace brigade::node {

std::uint64_t PeerTable::hash_of(const LedgerId& ledger) {
  return base::hash_key(ledger.limit, 0).low ^ ledger.key.low;
}

void PeerTable::joined(NodeId peer, const Location& where) {
  const auto [it, fresh] = peers_.try_emplace(peer);
  const bool far = where.region != home_.region;
  if (fresh || it->second.far != far) {
    it->second = {.far = far,
                  .breaker = base::Breaker(kBorrowTimeout, breaker_),
                  .traded = it->second.traded};
    count_trip(peer, it->second.breaker);
    it->second.rtt = far ? kRttFar : it->second.rtt;
    update_rtt_p99();
  }
  it->second.same_zone = !far && where.zone == home_.zone;
}

void PeerTable::left(NodeId peer) {
  if (peers_.erase(peer) > 0) {
    update_rtt_p99();
  }
}

void PeerTable::pressed(NodeId peer, bool is) {
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    found->second.pressed = is;
  }
}

bool PeerTable::is_pressed(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.pressed;
}

void PeerTable::lent(NodeId peer, Tokens amount) {
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    found->second.traded.lent += amount;
  }
}

void PeerTable::borrowed(NodeId peer, Tokens amount) {
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    found->second.traded.borrowed += amount;
  }
}

PeerTable::LeaseTotals PeerTable::traded(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? LeaseTotals{} : found->second.traded;
}

void PeerTable::answered(NodeId peer, base::Duration rtt, base::TimePoint now) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) {
    return;
  }
  // Jacobson, Karels 1988: gains 1/8 and 1/4.
  Peer& one = found->second;
  const bool counted = one.bound() >= rtt_p99_ || !one.breaker.closed() || one.far;
  if (!std::exchange(one.measured, true) && one.far) {
    one.rtt = std::min(rtt, one.rtt);
  }
  one.breaker.succeeded(std::max(base::Duration::zero(), rtt - distance(peer)), now);
  count_trip(peer, one.breaker);
  const base::Duration error = rtt - one.rtt;
  one.rtt += error / 8;
  one.deviation += ((error < base::Duration::zero() ? -error : error) - one.deviation) / 4;
  if (counted || one.bound() > rtt_p99_) {
    update_rtt_p99();
  }
}

void PeerTable::failed(NodeId peer, base::TimePoint now) {
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    found->second.breaker.failed(now);
    count_trip(peer, found->second.breaker);
    update_rtt_p99();
  }
}

void PeerTable::count_trip(NodeId peer, const base::Breaker& breaker) {
  if (!breaker.closed()) {
    Trips& trips = trips_[peer];
    trips.count += std::exchange(trips.open, true) ? 0 : 1;
  } else if (const auto trips = trips_.find(peer); trips != trips_.end()) {
    trips->second.open = false;
  }
}

std::vector<BreakerReport> PeerTable::breakers(base::TimePoint now) const {
  using State = base::Breaker::State;
  std::vector<BreakerReport> reports;
  for (const auto& [id, trips] : trips_) {
    BreakerReport& report = reports.emplace_back(BreakerReport{
        .peer = id, .state = trips.open ? State::kOpen : State::kClosed, .opened = trips.count});
    if (const auto peer = peers_.find(id); peer != peers_.end()) {
      report.state = peer->second.breaker.state(now);
      report.open_for = peer->second.breaker.open_for(now);
    }
  }
  return reports;
}

std::optional<bucket::Candidate> PeerTable::candidate(NodeId peer, base::TimePoint now) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.breaker.state(now) == base::Breaker::State::kOpen) {
    return std::nullopt;
  }
  return bucket::Candidate{.id = peer,
                           .expected = {},
                           .same_zone = found->second.same_zone,
                           .same_region = !found->second.far,
                           .overloaded = found->second.pressed};
}

std::vector<bucket::Candidate> PeerTable::candidates(base::TimePoint now) const {
  std::vector<bucket::Candidate> all;
  for (const auto& [id, peer] : peers_) {
    if (const auto one = candidate(id, now)) {
      all.push_back(*one);
    }
  }
  return all;
}

base::Duration PeerTable::distance(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.far ? found->second.bound() : base::Duration(0);
}

void PeerTable::update_rtt_p99() {
  rtt_p99_ = kRttMin;
  farthest_ = {};
  for (const auto& [id, peer] : peers_) {
    if (peer.breaker.closed()) {
      rtt_p99_ = std::max(rtt_p99_, peer.bound());
      farthest_ = std::max(farthest_, distance(id));
    }
  }
}

bool PeerTable::admit(NodeId peer, base::TimePoint now) {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.breaker.allow(now);
}

}  // namespace brigade::node
