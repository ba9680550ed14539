// Counts reservations, and requests for several limits at once, in V. Such a request costs what was
// used of it, which is known only at the end, and counts from when its tokens were taken. What may
// still be refunded is in Phi as long as it is not in V.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "sim/cluster/checkers/admissions.h"
#include "sim/cluster/checkers/cluster_view.h"

namespace brigade::sim {

class ReservationTracker {
 public:
  // One of the limits that a request asks for.
  struct Part {
    Bucket bucket;
    Tokens cost;   // its price, if the rate adapts
    Tokens asked;  // as its client counts
  };

  ReservationTracker(Scene& scene, const KnownLimits& limits, const ClusterView& view,
                     Admissions& admissions)
      : scene_(scene), limits_(limits), view_(view), admissions_(admissions) {}

  // A request ends with answered(), abandoned() or the crash of its machine.
  void asked(const Machine& machine, node::Ticket ticket, std::vector<Part> parts);
  void answered(const Machine& machine, const node::Answer& answer);
  void abandoned(const Machine& machine, node::Ticket ticket);
  // A client settled a reservation at the machine that gave it out.
  void settled_here(const Machine& machine, const node::ReservationId& id, Tokens actual) {
    settle_kept_here(machine, id.sequence, actual);
  }
  // The machine has handled this message, which may be a settlement that another machine forwarded.
  void received(const Machine& machine, const node::PeerMessage& message);
  // Counts all that the machine had not settled as spent.
  void crashed(const Machine& machine);
  // Brings V up to date with what shares, leaders and logs can still refund.
  void update();

 private:
  // A request that reserves, or one for several limits, until it is decided.
  struct PendingRequest {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    std::vector<Part> parts;
    std::vector<node::ReservationId> kept;  // here, while it asks for the rest; by part
  };
  // Who keeps a reservation: a term of a process; none: the log of a shard.
  struct ReservationOwner {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    const node::Replica* replica = nullptr;
    std::uint64_t term = 0;
    friend bool operator==(const ReservationOwner&, const ReservationOwner&) = default;
  };
  // A reservation at a shard's leader.
  struct Kept {
    Bucket bucket;
    VirtualQueue::Entry entry = {};
    Tokens reserved;
    ReservationOwner reservation_owner;
    bool known = false;  // by somebody in authority, in this event
    bool settled = false;
    // Its request, if the answer waited for the log (C1) when its leader last had authority.
    node::Ticket withheld = 0;
    TimePoint seen;

    // If a withheld one is logged after all, it counts among the tokens lost with its leader.
    [[nodiscard]] Tokens cost_if_lost() const { return withheld != 0 ? Tokens{} : reserved; }
  };
  // A reservation in a bucket of a machine: which, in which of its lives, by sequence.
  using Here = std::tuple<std::size_t, std::uint64_t, std::uint64_t>;
  struct LocalReservation {
    Bucket bucket;
    VirtualQueue::Entry entry = {};
    Tokens reserved;
    Tokens asked;
  };

  // What the client used counts at the price that it paid (protocol P2).
  void settle_kept_here(const Machine& machine, std::uint64_t sequence, Tokens actual);
  void keep_here(const Machine& machine, const Part& part, const node::ReservationId& id);
  bool end_kept_here(const Machine& machine, std::uint64_t sequence, Tokens actual);
  [[nodiscard]] bool elsewhere(const std::string& limit) const;
  [[nodiscard]] std::uint64_t reservations_now();
  void note_leaders_reservations();
  void note_reservation(const ReservationOwner& reservation_owner, const node::Reservation& one,
                        bool fresh, bool counts);
  void note_withheld(const ReservationOwner& reservation_owner,
                     const node::WithheldReplies& replies);
  void note_together();
  void note_kept_here();

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  Admissions& admissions_;
  std::map<node::Ticket, PendingRequest> together_;
  std::map<node::KeyHash, Kept> kept_;  // by id
  std::set<node::KeyHash> ever_seen_;   // also those made just as their leader handed over
  std::map<Here, LocalReservation> kept_here_;
  std::uint64_t reservations_seen_ = 0;
  bool has_withheld_ = false;  // an answer's release changes no reservation
};

}  // namespace brigade::sim
