// schema/commands.capnp: how replicas compare what they keep.
#pragma once

#include <utility>

#include "node/types/commands.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CheckState& command) {
  const node::RecordPosition& from = command.from;
  to.setPart(static_cast<decltype(to.getPart())>(from.part));
  to.setKeyHigh(from.key.high);
  to.setKeyLow(from.key.low);
  put(options, to.initBucket(), node::LedgerId{.limit = from.bucket.limit, .key = from.bucket.key});
  to.setPerKey(from.bucket.per_key);
  to.setBegun(from.bucket.begun);
}
template <class Reader>
void get(Reader from, node::CheckState& command, Checks& checks) {
  node::LedgerId bucket;
  get(from.getBucket(), bucket, checks);
  command.from = {
      .part = checks.choice(from.getPart(), node::RecordPosition::Part::kNotices, "part"),
      .key = {.high = from.getKeyHigh(), .low = from.getKeyLow()},
      .bucket = {.limit = std::move(bucket.limit),
                 .per_key = from.getPerKey(),
                 .begun = from.getBegun(),
                 .key = bucket.key}};
}
template <class Builder>
void put(EncodeOptions, Builder to, const node::StateChecked& command) {
  to.setAt(command.at.value());
  to.setReplica(command.replica.value());
  to.setHash(command.hash);
}
template <class Reader>
void get(Reader from, node::StateChecked& command, Checks& checks) {
  command.at = raft::Index(checks.ordinal(from.getAt()));
  command.replica = raft::ReplicaId(from.getReplica());
  command.hash = from.getHash();
}

}  // namespace brigade::wire
