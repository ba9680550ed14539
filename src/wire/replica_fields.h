// schema/peer.capnp, third part: replicas that end, and snapshots on their way.
#pragma once

#include "node/types/messages.h"
#include "wire/raft_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::ReplicaGone> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Replica, message.replica);
  FIELD(NodeRemoved, message.node_removed);
}

void fields(auto io, Is<node::SnapshotPart> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(From, message.from);
  FIELD(To, message.to);
  FIELD(Term, message.term, ordinal);
  STRUCT(Last, message.last);
  STRUCT(Conf, message.conf);
  FIELD(Number, message.number);
  FIELD(Offset, message.offset);
  FIELD(Bytes, message.bytes);
  FIELD(Ends, message.ends);
}

void fields(auto io, Is<node::SnapshotHave> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(From, message.from);
  FIELD(To, message.to);
  FIELD(Number, message.number);
  FIELD(Have, message.have);
}

void fields(auto io, Is<node::ClockQuery> auto& message) {
  FIELD(Asked, message.asked, span);
}

void fields(auto io, Is<node::ClockReply> auto& message) {
  FIELD(Asked, message.asked, span);
  FIELD(OwnMs, message.own_ms);
  FIELD(AgreedMs, message.agreed_ms);
  LIST_IF_ANY(Unanimous, message.unanimous);
}

}  // namespace brigade::wire
