// Which node gets which request of a trace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "base/result.h"
#include "base/time.h"

namespace brigade::replay {

struct AssignmentSpec {
  enum class Kind : std::uint8_t {
    kRoundRobin,  // each node in turn
    kSkew,        // Zipf: node i, counted from 1, gets a share of i^-zipf
    kHash,        // by key
    kOne,         // everything to one node
    kMoving,      // everything to one node, to the next one after each period
  };
  Kind kind = Kind::kRoundRobin;
  double zipf = 0;           // kSkew only; 0..10
  std::string node;          // kOne only; empty: the first
  base::Duration period{0};  // kMoving only; above 0
};

// "round-robin", "skew:1.2", "hash", "one", "one:NODE", "moving:5s".
base::Result<AssignmentSpec> parse_assignment(std::string_view text);

// Deals requests to nodes 0..n-1. The same seed and calls give the same nodes.
class Assignment {
 public:
  // Errors: kOne names a node that is not in `names`. Requires: names is not empty.
  static base::Result<Assignment> make(const AssignmentSpec& spec,
                                       const std::vector<std::string>& names, std::uint64_t seed);

  // `due`: when the replay sends it.
  std::size_t next(std::string_view key, base::Duration due);

 private:
  Assignment(AssignmentSpec::Kind kind, std::uint64_t seed)
      : kind_(kind), seed_(seed), rng_(seed) {}

  AssignmentSpec::Kind kind_;
  std::uint64_t seed_;
  base::Prng rng_;
  std::size_t nodes_ = 1;
  std::size_t turn_ = 0;                   // kRoundRobin: the next node; kOne: the node
  base::Duration period_{0};               // kMoving
  std::vector<std::uint64_t> cumulative_;  // kSkew: weights up to and with each node
};

}  // namespace brigade::replay
