// What travels in one frame between two nodes: a message of a node, a Raft replica or a relay.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "base/ids.h"
#include "base/result.h"
#include "node/types/messages.h"
#include "node/types/relayed.h"
#include "raft/messages.h"
#include "wire/packing.h"

namespace brigade::wire {

struct ShardMessage {
  base::ShardId shard;
  raft::Message message;
};

using PeerFrame = std::variant<node::PeerMessage, ShardMessage, node::RelayMessage>;

std::string encode(const node::PeerMessage& message, Packing packing = Packing::kPlain);
// Requires: an InstallSnapshot has its snapshot.
std::string encode(const ShardMessage& message, Packing packing = Packing::kPlain);
std::string encode(const node::RelayMessage& message, Packing packing = Packing::kPlain);
// An error names what is malformed, out of range or of an unknown kind; whoever receives it counts
// it and drops the frame. Bytes at 8-byte boundaries are read in place.
base::Result<PeerFrame> decode_frame(std::string_view bytes);

}  // namespace brigade::wire
