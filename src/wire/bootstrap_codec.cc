#include "wire/bootstrap_codec.h"

#include <variant>

#include "schema/gossip.capnp.h"
#include "wire/common_fields.h"

namespace brigade::wire {

// Not in an unnamed namespace, because there the templates of envelope.h would not find these.

static void put(EncodeOptions, schema::Ballot::Builder to, const gossip::Ballot& ballot) {
  to.setRound(ballot.round);
  to.setProposer(ballot.proposer.value());
}
static void get(schema::Ballot::Reader from, gossip::Ballot& ballot, Checks&) {
  ballot = {.round = from.getRound(), .proposer = base::NodeId(from.getProposer())};
}

static void put(EncodeOptions, schema::Founder::Builder to, const gossip::Founder& founder) {
  to.setId(founder.id.value());
  to.setName(text(founder.name));
  to.setAddress(text(founder.address));
}
static void get(schema::Founder::Reader from, gossip::Founder& founder, Checks&) {
  founder = {.id = base::NodeId(from.getId()),
             .name = to_text(from.getName()),
             .address = to_text(from.getAddress())};
}

static void put(EncodeOptions options, schema::InitialCluster::Builder to,
                const gossip::InitialCluster& initial_cluster) {
  put_cluster(to, initial_cluster.cluster);
  to.setClusterName(text(initial_cluster.cluster_name));
  put_each(options, to.initFounders(size_of(initial_cluster.founders)), initial_cluster.founders);
  to.setSettings(blob(initial_cluster.settings.view()));
}
static void get(schema::InitialCluster::Reader from, gossip::InitialCluster& initial_cluster,
                Checks& checks) {
  initial_cluster.cluster = get_cluster(from);
  initial_cluster.cluster_name = to_text(from.getClusterName());
  get_each(from.getFounders(), initial_cluster.founders, checks);
  initial_cluster.settings = base::Bytes(to_blob(from.getSettings()));
}

static void put(EncodeOptions options, schema::Vote::Builder to, const gossip::Vote& vote) {
  put(options, to.initBallot(), vote.ballot);
  put(options, to.initInitialCluster(), vote.initial_cluster);
}
static void get(schema::Vote::Reader from, gossip::Vote& vote, Checks& checks) {
  get(from.getBallot(), vote.ballot, checks);
  get(from.getInitialCluster(), vote.initial_cluster, checks);
}

struct BootstrapBodyPut {
  EncodeOptions options;
  schema::BootstrapMessage::Builder to;
  void operator()(const gossip::IdentityRequest&) { to.setIdentityRequest(); }
  void operator()(const gossip::IdentityReply& body) {
    auto out = to.initIdentityReply();
    out.setStage(static_cast<schema::BootstrapMessage::Stage>(body.stage));
    put_cluster(out, body.cluster);
    if (body.initial_cluster) {
      put(options, out.initInitialCluster(), *body.initial_cluster);
    }
  }
  void operator()(const gossip::Prepare& body) { put(options, to.initPrepare(), body.ballot); }
  void operator()(const gossip::Promise& body) {
    auto out = to.initPromise();
    put(options, out.initBallot(), body.ballot);
    if (body.accepted) {
      put(options, out.initAccepted(), *body.accepted);
    }
  }
  void operator()(const gossip::Accept& body) { put(options, to.initAccept(), body.vote); }
  void operator()(const gossip::Accepted& body) { put(options, to.initAccepted(), body.ballot); }
  void operator()(const gossip::BallotRejected& body) {
    put(options, to.initBallotRejected(), body.promised);
  }
  void operator()(const gossip::BootstrapRefusal& body) {
    to.setRefusal(static_cast<schema::BootstrapMessage::Obstacle>(body.reason));
  }
};

static void put(EncodeOptions options, schema::BootstrapMessage::Builder to,
                const gossip::BootstrapMessage& message) {
  put(options, to.initFrom(), message.from);
  to.setClusterName(text(message.cluster_name));
  std::visit(BootstrapBodyPut{options, to}, message.body);
}

static gossip::IdentityReply get_i_am(schema::BootstrapMessage::IdentityReply::Reader from,
                                      Checks& checks) {
  gossip::IdentityReply body;
  body.stage = checks.choice(from.getStage(), gossip::BootstrapStage::kInitialised, "stage");
  body.cluster = get_cluster(from);
  if (from.hasInitialCluster()) {
    get(from.getInitialCluster(), body.initial_cluster.emplace(), checks);
  }
  return body;
}

static gossip::Promise get_promise(schema::BootstrapMessage::Promise::Reader from, Checks& checks) {
  gossip::Promise body;
  get(from.getBallot(), body.ballot, checks);
  if (from.hasAccepted()) {
    get(from.getAccepted(), body.accepted.emplace(), checks);
  }
  return body;
}

static void get_bootstrap_body(schema::BootstrapMessage::Reader from,
                               gossip::BootstrapMessage& message, Checks& checks) {
  using Schema = schema::BootstrapMessage;
  auto& body = message.body;
  switch (from.which()) {
    case Schema::IDENTITY_REQUEST:
      body = gossip::IdentityRequest();
      return;
    case Schema::IDENTITY_REPLY:
      body = get_i_am(from.getIdentityReply(), checks);
      return;
    case Schema::PREPARE:
      return get(from.getPrepare(), body.emplace<gossip::Prepare>().ballot, checks);
    case Schema::PROMISE:
      body = get_promise(from.getPromise(), checks);
      return;
    case Schema::ACCEPT:
      return get(from.getAccept(), body.emplace<gossip::Accept>().vote, checks);
    case Schema::ACCEPTED:
      return get(from.getAccepted(), body.emplace<gossip::Accepted>().ballot, checks);
    case Schema::BALLOT_REJECTED:
      return get(from.getBallotRejected(), body.emplace<gossip::BallotRejected>().promised, checks);
    case Schema::REFUSAL:
      body = gossip::BootstrapRefusal{
          .reason = checks.choice(from.getRefusal(), gossip::BootstrapObstacle::kVotedElsewhere,
                                  "obstacle")};
      return;
  }
  checks.refuse_unknown("kind of founding message", from.which());
}

static void get(schema::BootstrapMessage::Reader from, gossip::BootstrapMessage& message,
                Checks& checks) {
  get(from.getFrom(), message.from, checks);
  message.cluster_name = to_text(from.getClusterName());
  get_bootstrap_body(from, message, checks);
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
