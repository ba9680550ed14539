#include "node/lease/peer_table.h"

#include <algorithm>

#include "base/key_hash.h"

namespace brigade::node {

std::uint64_t PeerTable::hash_of(const LedgerId& ledger) {
  return base::hash_key(ledger.limit, 0).low ^ ledger.key.low;
}

void PeerTable::joined(NodeId peer, const Location& where) {
  const auto [it, fresh] = peers_.try_emplace(peer);
  it->second.where = where;
  if (fresh) {
    update_rtt_p99();
  }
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
  const auto bound = [&] { return one.rtt + 3 * one.deviation; };
  const bool counted = bound() >= rtt_p99_ || !one.breaker.closed();
  const base::Duration error = rtt - one.rtt;
  one.rtt += error / 8;
  one.deviation += ((error < base::Duration::zero() ? -error : error) - one.deviation) / 4;
  one.breaker.succeeded(rtt, now);
  if (counted || bound() > rtt_p99_) {
    update_rtt_p99();
  }
}

void PeerTable::failed(NodeId peer, base::TimePoint now) {
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    found->second.breaker.failed(now);
    update_rtt_p99();
  }
}

std::optional<bucket::Candidate> PeerTable::candidate(NodeId peer, base::TimePoint now) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.breaker.state(now) == base::Breaker::State::kOpen) {
    return std::nullopt;
  }
  return bucket::Candidate{.id = peer,
                           .expected = {},
                           .same_region = found->second.where.region == home_.region,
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

void PeerTable::update_rtt_p99() {
  base::Duration most = kRttMin;
  for (const auto& [id, peer] : peers_) {
    if (peer.breaker.closed()) {
      most = std::max(most, peer.rtt + 3 * peer.deviation);
    }
  }
  rtt_p99_ = std::min(most, kRttMax);
}

bool PeerTable::admit(NodeId peer, base::TimePoint now) {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.breaker.allow(now);
}

}  // namespace brigade::node
