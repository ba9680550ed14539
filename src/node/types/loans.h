// What operators are told about loans between nodes (protocol 5.5).
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/circuit_breaker.h"
#include "node/types/rights.h"

namespace brigade::node {

// An operator's transfer lasts so many times as long as other leases.
constexpr int kByHand = 10;

// Why a node lent nothing for an operator's transfer. The numbers are sent between nodes.
enum class LoanRefusal : std::uint8_t {
  kUnstated,  // it lent, or the request was no transfer
  kOtherVersion,
  kDraining,
  kNoLend,
  kNoShare,
  kReserved,  // its level is within `lend.reserve`
  kSessionEnds,
  kNothingToSpare,
};

// What a node has lent to one peer of one limit, less what came back.
struct Loan {
  static constexpr std::size_t kListedMax = 16;  // of one bucket, the largest

  NodeId to;
  Tokens amount;
};

// A node's circuit breaker for one peer.
struct BreakerReport {
  NodeId peer;
  base::Breaker::State state = base::Breaker::State::kClosed;
  std::uint64_t opened = 0;  // how often it left the closed state
  Duration open_for{0};      // until the next probe; zero unless it is open and the peer lives
};

}  // namespace brigade::node
