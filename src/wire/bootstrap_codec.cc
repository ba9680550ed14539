#include "wire/bootstrap_codec.h"

#include "schema/gossip.capnp.h"
#include "wire/fields.h"

namespace brigade::wire {

void fields(auto io, Is<gossip::Ballot> auto& ballot) {
  FIELD(Round, ballot.round);
  FIELD(Proposer, ballot.proposer);
}

void fields(auto io, Is<gossip::Founder> auto& founder) {
  FIELD(Id, founder.id);
  FIELD(Name, founder.name);
  FIELD(Address, founder.address);
}

void fields(auto io, Is<gossip::InitialCluster> auto& initial_cluster) {
  BITS(Cluster, initial_cluster.cluster);
  FIELD(ClusterName, initial_cluster.cluster_name);
  LIST(Founders, initial_cluster.founders);
  FIELD(Settings, initial_cluster.settings);
}

void fields(auto io, Is<gossip::Vote> auto& vote) {
  STRUCT(Ballot, vote.ballot);
  STRUCT(InitialCluster, vote.initial_cluster);
}

void fields(auto io, Is<gossip::IdentityReply> auto& body) {
  CHOICE(Stage, body.stage, gossip::BootstrapStage::kInitialised, "stage");
  BITS(Cluster, body.cluster);
  OPTIONAL(InitialCluster, body.initial_cluster);
}

void fields(auto io, Is<gossip::Promise> auto& body) {
  STRUCT(Ballot, body.ballot);
  OPTIONAL(Accepted, body.accepted);
}

void fields(auto io, Is<gossip::Prepare> auto& body) {
  fields(io, body.ballot);
}

void fields(auto io, Is<gossip::Accept> auto& body) {
  fields(io, body.vote);
}

void fields(auto io, Is<gossip::Accepted> auto& body) {
  fields(io, body.ballot);
}

void fields(auto io, Is<gossip::BallotRejected> auto& body) {
  fields(io, body.promised);
}

void fields(auto io, Is<gossip::BootstrapMessage> auto& message) {
  STRUCT(From, message.from);
  FIELD(ClusterName, message.cluster_name);
  CASE(IdentityRequest, message.body, gossip::IdentityRequest);
  CASE(IdentityReply, message.body, gossip::IdentityReply);
  CASE(Prepare, message.body, gossip::Prepare);
  CASE(Promise, message.body, gossip::Promise);
  CASE(Accept, message.body, gossip::Accept);
  CASE(Accepted, message.body, gossip::Accepted);
  CASE(BallotRejected, message.body, gossip::BallotRejected);
  if (auto* refusal = PICK(Refusal, message.body, gossip::BootstrapRefusal)) {
    CHOICE(Refusal, refusal->reason, gossip::BootstrapObstacle::kVotedElsewhere, "obstacle");
    return;
  }
  unknown_case(io, "kind of founding message");
}

std::string encode(const gossip::BootstrapMessage& message) {
  return encode_root<schema::BootstrapMessage>(message);
}

std::string encode(const gossip::InitialCluster& initial_cluster) {
  return encode_root<schema::InitialCluster>(initial_cluster);
}

std::string encode(const gossip::Vote& vote) {
  return encode_root<schema::Vote>(vote);
}

std::string encode(const gossip::Ballot& ballot) {
  return encode_root<schema::Ballot>(ballot);
}

base::Result<gossip::BootstrapMessage> decode_bootstrap(std::string_view bytes) {
  if (is_packed(bytes)) {
    return base::Error{"not a plain message"};
  }
  return decode_root<schema::BootstrapMessage, gossip::BootstrapMessage>(bytes);
}

base::Result<gossip::InitialCluster> decode_initial_cluster(std::string_view bytes) {
  return decode_root<schema::InitialCluster, gossip::InitialCluster>(bytes);
}

base::Result<gossip::Vote> decode_vote(std::string_view bytes) {
  return decode_root<schema::Vote, gossip::Vote>(bytes);
}
base::Result<gossip::Ballot> decode_ballot(std::string_view bytes) {
  return decode_root<schema::Ballot, gossip::Ballot>(bytes);
}

}  // namespace brigade::wire
