// What this node believes about its peers as lenders: who lives, how far, how busy, how reliable.
// Beliefs only choose whom to ask; a wrong one costs a round trip, never a token.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/circuit_breaker.h"
#include "base/time.h"
#include "bucket/lease_policy.h"
#include "node/types/admin.h"

namespace brigade::node {

// An answer is awaited for so long, and so long a request waits for tokens that others have.
// The round trip to other regions comes on top.
constexpr base::Duration kBorrowTimeout = base::milliseconds(50);
// It waits this long if the limit seems to have its tokens, since they may be in a moving share.
constexpr base::Duration kPatientWait = 4 * kBorrowTimeout;

class PeerTable {
 public:
  explicit PeerTable(Location home, const base::BreakerSettings& breaker = {})
      : home_(std::move(home)), breaker_(breaker) {}

  // ---- what is learnt ----
  void joined(NodeId peer, const Location& where);
  void left(NodeId peer);
  // It is no member any more: how often its breaker opened is of no interest.
  void forget(NodeId peer) { trips_.erase(peer); }
  void answered(NodeId peer, base::Duration rtt, base::TimePoint now);
  void failed(NodeId peer, base::TimePoint now);

  // What changed hands, of whatever limit.
  void lent(NodeId peer, Tokens amount);
  void borrowed(NodeId peer, Tokens amount);
  // A busy peer lends before others: what it holds is served sooner elsewhere.
  void pressed(NodeId peer, bool is);
  void pressed_here(bool is) { pressed_here_ = is; }

  // ---- what is asked ----
  // This peer as a lender, without what it may have. nullopt: it is not there, or fails too often.
  [[nodiscard]] std::optional<bucket::Candidate> candidate(NodeId peer, base::TimePoint now) const;
  [[nodiscard]] std::vector<bucket::Candidate> candidates(base::TimePoint now) const;
  [[nodiscard]] bool is_pressed(NodeId peer) const;
  [[nodiscard]] bool is_pressed_here() const { return pressed_here_; }
  // The slowest believable round trip to any live peer; at least 200 us.
  [[nodiscard]] base::Duration rtt_p99() const { return rtt_p99_; }
  // The round trip to this peer if it is in another region, and otherwise zero.
  [[nodiscard]] base::Duration distance(NodeId peer) const;
  // The largest of those.
  [[nodiscard]] base::Duration farthest() const { return farthest_; }
  // How long a request waits for a loan: for one round in its region, and one beyond.
  [[nodiscard]] base::Duration loan_wait() const { return kBorrowTimeout + 2 * farthest_; }
  // Call before a request leaves: the breaker of this peer counts a probe.
  bool admit(NodeId peer, base::TimePoint now);
  [[nodiscard]] bool empty() const { return peers_.empty(); }
  [[nodiscard]] std::size_t size() const { return peers_.size(); }

  // What changed hands between this node and each peer since it came to know it, of all limits.
  struct LeaseTotals {
    Tokens lent;
    Tokens borrowed;
  };
  [[nodiscard]] LeaseTotals traded(NodeId peer) const;
  // The breakers that have ever opened; all others are closed. One that was not closed when its
  // peer went away counts as open until the peer is back.
  [[nodiscard]] std::vector<BreakerReport> breakers(base::TimePoint now) const;

  // The name by which digests speak of a limit.
  static std::uint64_t hash_of(const LedgerId& ledger);

 private:
  static constexpr base::Duration kRttMin = std::chrono::microseconds(200);
  static constexpr base::Duration kRttMax = base::milliseconds(500);
  // Assumed of a peer in another region until it has answered.
  static constexpr base::Duration kRttFar = base::milliseconds(250);
  struct Peer {
    bool far = false;  // it is in another region
    bool same_zone = true;
    bool measured = false;
    base::Duration rtt = base::milliseconds(1);        // moving average
    base::Duration deviation = base::milliseconds(1);  // moving mean deviation
    base::Breaker breaker{kBorrowTimeout};
    bool pressed = false;
    LeaseTotals traded;

    [[nodiscard]] base::Duration bound() const { return std::min(rtt + 3 * deviation, kRttMax); }
  };

  struct Trips {
    std::uint64_t count = 0;
    bool open = false;  // when it was last looked at
  };

  // After every outcome that the breaker is told.
  void count_trip(NodeId peer, const base::Breaker& breaker);
  // After every change of a round trip, or of whether a breaker is closed: rtt_p99() is asked for
  // far more often.
  void update_rtt_p99();

  Location home_;
  base::BreakerSettings breaker_;
  std::map<NodeId, Peer> peers_;
  std::map<NodeId, Trips> trips_;  // outlasts a peer's absence
  base::Duration rtt_p99_ = kRttMin;
  base::Duration farthest_{0};
  bool pressed_here_ = false;
};

}  // namespace brigade::node
