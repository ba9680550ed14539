// What a simulated cluster counted during a run.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/tokens.h"

namespace brigade::sim {

using base::Tokens;

struct Counted {
  Tokens offered;
  Tokens admitted;
  Tokens central;  // what one bucket without delay would have admitted
};
struct Totals {
  std::uint64_t events = 0;
  std::uint64_t settled = 0;  // reservations
  Tokens refunded;            // by that
  std::uint64_t requests = 0;
  std::uint64_t answers = 0;  // to requests of one limit that reserved nothing
  std::uint64_t admissions = 0;
  std::uint64_t late_admissions = 0;  // of these, after waiting
  std::uint64_t messages = 0;         // between nodes, without Raft's and gossip
  Tokens offered;
  Tokens admitted;
  Tokens central;  // what one bucket without delay would have admitted
  Tokens worst;    // the largest W - b seen; above zero: broken
  Tokens worst_class{Tokens::micro(-Tokens::kMaxMicro)};  // the same of classes with a reserve
  Tokens reserved_from;                                   // admitted in such classes
  Tokens lent;                                            // between nodes, sent
  Tokens in_advance;                                      // of keys, spent from leases
  Tokens worst_loss;                                      // of a slow key, with its leader
  std::uint64_t no_rights = 0;  // requests that a machine answered without deciding
  struct Place {
    Tokens offered;
    Tokens admitted;
    std::uint64_t bytes = 0;       // sent to other nodes, without Raft's and gossip
    std::uint64_t raft_bytes = 0;  // sent
  };
  std::vector<Place> places;  // by machine
  std::uint64_t hash = 0;
  std::uint64_t elections = 0;    // how often a shard got a new leader
  std::uint64_t assignments = 0;  // that proxies received
  Tokens by_proxies;              // admitted
  std::uint64_t resets = 0;       // of buckets, by hand
  std::uint64_t allowances = 0;   // that were opened
  std::uint64_t deductions = 0;   // of allowances, by a new leader
  std::uint64_t windows = 0;      // that began, of all limits and shards
  std::map<std::string, Counted> limits;
  std::map<std::string, Counted> classes;  // of requests for one limit that reserved nothing
};

}  // namespace brigade::sim
