// schema/commands.capnp: how replicas compare what they keep.
#pragma once

#include "node/types/commands.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::CheckState> auto& command) {
  CHOICE(Part, command.from.part, node::RecordPosition::Part::kRefunds, "part");
  BITS(Key, command.from.key);
  STRUCT_BY(Bucket, command.from.bucket, ledger_fields);
  FIELD(PerKey, command.from.bucket.per_key);
  FIELD(Begun, command.from.bucket.begun);
}

void fields(auto io, Is<node::StateChecked> auto& command) {
  FIELD(At, command.at, ordinal);
  FIELD(Replica, command.replica);
  FIELD(Hash, command.hash);
}

}  // namespace brigade::wire
