#include "gossip/bootstrap_messages.h"

#include <algorithm>

#include "base/printable.h"

namespace brigade::gossip {
namespace {

bool valid(const Founder& founder) {
  return founder.id && !founder.name.empty() && founder.name.size() <= kNameMax &&
         !founder.address.empty() && founder.address.size() <= kAddressMax &&
         base::is_printable(founder.name) && base::is_printable(founder.address);
}

bool valid(const Ballot& ballot) {
  return ballot.round > 0 && ballot.proposer;
}

struct BootstrapBodyCheck {
  bool operator()(const IdentityRequest&) const { return true; }
  bool operator()(const IdentityReply& m) const {
    return (m.stage == BootstrapStage::kInitialised) == (m.cluster != ClusterId()) &&
           (!m.initial_cluster ||
            (m.initial_cluster->cluster == m.cluster && well_formed(*m.initial_cluster)));
  }
  bool operator()(const Prepare& m) const { return valid(m.ballot); }
  bool operator()(const Promise& m) const {
    return valid(m.ballot) &&
           (!m.accepted || (valid(m.accepted->ballot) && well_formed(m.accepted->initial_cluster)));
  }
  bool operator()(const Accept& m) const {
    return valid(m.vote.ballot) && well_formed(m.vote.initial_cluster);
  }
  bool operator()(const Accepted& m) const { return valid(m.ballot); }
  bool operator()(const BallotRejected& m) const { return valid(m.promised); }
  bool operator()(const BootstrapRefusal&) const { return true; }
};

}  // namespace

bool well_formed(const InitialCluster& initial_cluster) {
  return initial_cluster.cluster != ClusterId() &&
         initial_cluster.cluster_name.size() <= kNameMax &&
         base::is_printable(initial_cluster.cluster_name) &&
         initial_cluster.settings.size() <= kSettingsMax && !initial_cluster.founders.empty() &&
         initial_cluster.founders.size() <= kStoredFoundersMax &&
         std::all_of(initial_cluster.founders.begin(), initial_cluster.founders.end(),
                     [](const Founder& one) { return valid(one); }) &&
         std::adjacent_find(initial_cluster.founders.begin(), initial_cluster.founders.end(),
                            [](const Founder& a, const Founder& b) { return a.id >= b.id; }) ==
             initial_cluster.founders.end();
}

bool well_formed(const BootstrapMessage& message) {
  return valid(message.from) && message.cluster_name.size() <= kNameMax &&
         base::is_printable(message.cluster_name) && std::visit(BootstrapBodyCheck{}, message.body);
}

}  // namespace brigade::gossip
