// How nodes ask each other for their clocks (protocol 8.9).
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"
#include "node/types/rights.h"

namespace brigade::node {

struct ClockQuery {
  base::Duration asked{0};  // on its sender's slow line
};
struct ClockReply {
  base::Duration asked{0};  // of the query
  std::int64_t own_ms = 0;
  std::int64_t agreed_ms = 0;           // 0: the sender has none yet
  std::vector<ShardId> unanimous = {};  // until then: shards whose voters all show `own_ms`
};

}  // namespace brigade::node
