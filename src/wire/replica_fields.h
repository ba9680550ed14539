// schema/peer.capnp, third part: replicas that end, and snapshots on their way.
#pragma once

#include "node/types/messages.h"
#include "wire/raft_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::ReplicaGone& message) {
  to.setShard(message.shard.value());
  to.setReplica(message.replica.value());
  to.setNodeRemoved(message.node_removed);
}
template <class Reader>
void get(Reader from, node::ReplicaGone& message, Checks&) {
  message.shard = base::ShardId(from.getShard());
  message.replica = raft::ReplicaId(from.getReplica());
  message.node_removed = from.getNodeRemoved();
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SnapshotPart& message) {
  to.setShard(message.shard.value());
  to.setFrom(message.from.value());
  to.setTo(message.to.value());
  to.setTerm(message.term.value());
  auto last = to.initLast();
  last.setTerm(message.last.term.value());
  last.setIndex(message.last.index.value());
  put(options, to.initConf(), message.conf);
  to.setNumber(message.number);
  to.setOffset(message.offset);
  to.setBytes(blob(message.bytes.view()));
  to.setEnds(message.ends);
}
template <class Reader>
void get(Reader from, node::SnapshotPart& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.from = raft::ReplicaId(from.getFrom());
  message.to = raft::ReplicaId(from.getTo());
  message.term = raft::Term(checks.ordinal(from.getTerm()));
  message.last = entry_id(from.getLast().getTerm(), from.getLast().getIndex(), checks);
  get(from.getConf(), message.conf, checks);
  message.number = from.getNumber();
  message.offset = from.getOffset();
  message.bytes = base::Bytes(to_blob(from.getBytes()));
  message.ends = from.getEnds();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::SnapshotHave& message) {
  to.setShard(message.shard.value());
  to.setFrom(message.from.value());
  to.setTo(message.to.value());
  to.setNumber(message.number);
  to.setHave(message.have);
}
template <class Reader>
void get(Reader from, node::SnapshotHave& message, Checks&) {
  message.shard = base::ShardId(from.getShard());
  message.from = raft::ReplicaId(from.getFrom());
  message.to = raft::ReplicaId(from.getTo());
  message.number = from.getNumber();
  message.have = from.getHave();
}

template <class Reader>
void get(Reader from, node::ClockQuery& message, Checks& checks) {
  message.asked = checks.span(from.getAsked());
}
template <class Builder>
void put(EncodeOptions, Builder to, const node::ClockReply& message) {
  to.setAsked(message.asked.count());
  to.setOwnMs(message.own_ms);
  to.setAgreedMs(message.agreed_ms);
}
template <class Reader>
void get(Reader from, node::ClockReply& message, Checks& checks) {
  message = {.asked = checks.span(from.getAsked()),
             .own_ms = from.getOwnMs(),
             .agreed_ms = from.getAgreedMs()};
}

}  // namespace brigade::wire
