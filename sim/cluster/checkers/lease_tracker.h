// Follows token leases through the messages that ask for them and grant them, so that Phi includes
// the leases that are still in flight.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "sim/cluster/checkers/cluster_view.h"

namespace brigade::sim {

class LeaseTracker {
 public:
  LeaseTracker(Scene& scene, const KnownLimits& limits, const ClusterView& view)
      : scene_(scene), limits_(limits), view_(view) {}

  void sent(node::NodeId from, const node::Send& send);
  void crashed(const Machine& machine);
  // Forgets the requests and answers that their borrower no longer awaits.
  void forget_ended();
  // Calls `see` with every lease of this bucket that its holder could spend now, or after the next
  // message.
  void each_lease(const Watched& one,
                  const std::function<void(node::NodeId giver, Tokens left,
                                           bucket::Permille reserve)>& see) const;

 private:
  // A request for a token lease: its answer may be on its way.
  struct LeaseInFlight {
    node::LedgerId ledger;
    bucket::Permille reserve = 0;  // what is kept from the class that asked
    node::NodeId giver;            // zero: nobody has answered yet
    node::LeaseReply reply;
  };

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  // By borrower and the number of its request.
  std::map<std::pair<node::NodeId, std::uint64_t>, LeaseInFlight> leases_asked_;
  std::map<std::pair<node::NodeId, std::uint64_t>, LeaseInFlight> leases_coming_;  // answered
};

}  // namespace brigade::sim
