#include "wire/gossip_codec.h"

#include "schema/gossip.capnp.h"
#include "wire/fields.h"

namespace brigade::wire {

// ---- news ----

// The kinds of news share one struct, in which `state` tells them apart.
template <class News>
void news_fields(auto io, Is<gossip::Update> auto& update, schema::MemberState state) {
  auto* const news = pick<News>(update, io.at.getState() == state);
  if (news == nullptr) {
    return;
  }
  FIELD(State, state);
  FIELD(Id, news->id);
  FIELD(Incarnation, news->incarnation);
  if constexpr (Is<News, gossip::Alive>) {
    FIELD(Name, news->name);
    FIELD(Address, news->address);
    FIELD_IF_ANY(Meta, news->meta);
  } else if constexpr (!Is<News, gossip::Left>) {
    FIELD(Accuser, news->accuser);
  }
}

void fields(auto io, Is<gossip::Update> auto& update) {
  if constexpr (io.kReads) {
    io.checks.choice(io.at.getState(), schema::MemberState::LEFT, "member state");
  }
  news_fields<gossip::Alive>(io, update, schema::MemberState::ALIVE);
  news_fields<gossip::Suspect>(io, update, schema::MemberState::SUSPECT);
  news_fields<gossip::Dead>(io, update, schema::MemberState::DEAD);
  news_fields<gossip::Left>(io, update, schema::MemberState::LEFT);
}

void fields(auto io, Is<gossip::Digest> auto& digest) {
  FIELD(Id, digest.id);
  FIELD(Incarnation, digest.incarnation);
  FIELD(Version, digest.version);
  FIELD(Content, digest.content);
}

// ---- datagrams ----

// A body lies flat in its datagram, and uses the fields for which it has members.
template <class Body>
void body_fields(auto io, Is<gossip::Datagram> auto& datagram, schema::Datagram::Kind kind) {
  auto* const body = pick<Body>(datagram.body, io.at.getKind() == kind);
  if (body == nullptr) {
    return;
  }
  FIELD(Kind, kind);
  if constexpr (requires { body->seq; }) {
    FIELD(Seq, body->seq);
  }
  if constexpr (requires { body->target; }) {
    FIELD(Target, body->target);
  }
  if constexpr (requires { body->address; }) {
    FIELD(Address, body->address);
  }
}

void fields(auto io, Is<gossip::Datagram> auto& datagram) {
  using Kind = schema::Datagram::Kind;
  BITS(Cluster, datagram.cluster);
  FIELD(From, datagram.from);
  FIELD(Incarnation, datagram.incarnation);
  if constexpr (io.kReads) {
    io.checks.choice(io.at.getKind(), Kind::NACK, "kind of datagram");
  }
  body_fields<gossip::Gossip>(io, datagram, Kind::GOSSIP);
  body_fields<gossip::Ping>(io, datagram, Kind::PING);
  body_fields<gossip::Ack>(io, datagram, Kind::ACK);
  body_fields<gossip::PingRequest>(io, datagram, Kind::PING_REQUEST);
  body_fields<gossip::Nack>(io, datagram, Kind::NACK);
  LIST_IF_ANY(Updates, datagram.updates);
  LIST_IF_ANY(Digests, datagram.digests);
  EXPECT(gossip::well_formed(datagram), "a malformed datagram");
}

// ---- streams ----

void fields(auto io, Is<gossip::Member> auto& member) {
  FIELD(Id, member.id);
  FIELD(Incarnation, member.incarnation);
  CHOICE(State, member.state, gossip::MemberState::kLeft, "member state");
  FIELD(Name, member.name);
  FIELD(Address, member.address);
  FIELD(Meta, member.meta);
  FIELD(GoneForS, member.gone_for_s);
}

void fields(auto io, Is<gossip::StreamPing> auto& body) {
  FIELD(Target, body.target);
}

void fields(auto io, Is<gossip::SyncRequest> auto& body) {
  FIELD(View, body.view);
  LIST(Members, body.members);
}

void fields(auto io, Is<gossip::SyncReply> auto& body) {
  FIELD(View, body.view);
  LIST(Members, body.members);
}

void exchange_fields(auto io, auto& body) {
  CASE(Ping, body, gossip::StreamPing);
  CASE(Ack, body, gossip::StreamAck);
  CASE(SyncRequest, body, gossip::SyncRequest);
  CASE(SyncReply, body, gossip::SyncReply);
  if (auto* refusal = PICK(Refusal, body, gossip::SyncRefusal)) {
    CHOICE(Refusal, refusal->reason, gossip::RefusalReason::kMalformed, "refusal");
    return;
  }
  unknown_case(io, "kind of exchange");
}

void fields(auto io, Is<gossip::StreamMessage> auto& message) {
  BITS(Cluster, message.cluster);
  FIELD(ClusterName, message.cluster_name);
  FIELD(From, message.from);
  exchange_fields(io, message.body);
  EXPECT(gossip::well_formed(message), "a malformed exchange");
}

std::string encode(const gossip::Datagram& datagram, Packing packing) {
  return encode_root<schema::Datagram>(datagram, packing);
}
std::string encode(const gossip::StreamMessage& message) {
  return encode_root<schema::StreamMessage>(message);
}

base::Result<gossip::Datagram> decode_datagram(std::string_view bytes) {
  return decode_root<schema::Datagram, gossip::Datagram>(bytes);
}
base::Result<gossip::StreamMessage> decode_stream(std::string_view bytes) {
  if (is_packed(bytes)) {
    return base::Error{"not a plain message"};
  }
  return decode_root<schema::StreamMessage, gossip::StreamMessage>(bytes);
}

}  // namespace brigade::wire
