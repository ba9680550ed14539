// A proxy's request that a draining node has a peer decide (protocol 6.31). These messages pass
// between gateways: to the peer's core, it is a request like any other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "node/types/decision.h"

namespace brigade::node {

// What a proxy can set of an AcquireRequest.
struct RelayedAcquire {
  std::string limit;
  std::string key;
  Tokens cost;
  std::string priority;
  std::string id;
  std::string slot_name;
  std::string call;
  std::uint64_t user = 0;
  bool peek = false;
  bool charge = false;
  bool repeatable = false;
};

// The same of a ThrottleRequest.
struct RelayedThrottle {
  std::string key;
  std::int64_t max_burst = 0;
  std::int64_t count = 1;
  std::int64_t period_s = 1;
  std::int64_t quantity = 1;
  bool peek = false;
  bool charge = false;
};

struct RelayRequest {
  std::uint64_t number = 0;
  bool of_envoy = false;
  bool several = false;  // for acquire_all()
  std::vector<RelayedAcquire> acquires = {};
  std::optional<RelayedThrottle> throttle = {};  // in place of those
};

struct RelayReply {
  std::uint64_t number = 0;
  Decision decision;  // only what a proxy is told of it
};

using RelayMessage = std::variant<RelayRequest, RelayReply>;

}  // namespace brigade::node
