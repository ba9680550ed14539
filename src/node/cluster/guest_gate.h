// What a storage node takes from a guest (protocol 8.11): what decisions need, and nothing else.
#pragma once

#include "node/types/messages.h"
#include "node/types/relayed.h"

namespace brigade::node {

// False: the message must be dropped. Otherwise it has lost the parts that only hosts may send.
[[nodiscard]] bool admit_from_guest(PeerMessage& message);
[[nodiscard]] bool admit_from_guest(const RelayMessage& message);

}  // namespace brigade::node
