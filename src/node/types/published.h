// What a node publishes of itself through gossip.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapt/watch_rule.h"
#include "bucket/lease_policy.h"
#include "node/types/rights.h"
#include "node/types/versions.h"

namespace brigade::node {

// Changes rarely; part of the member record.
struct MemberMeta {
  std::string redis;
  std::string http;
  std::string envoy;
  std::string region;
  std::string zone;
  std::string version;
  std::vector<std::uint32_t> keys;  // secure::KeyId, newest first; none: it speaks in the clear
  bool accepts_plain = false;       // talks in the clear with those who do
  ClusterVersion cluster_version = kOldestVersion;  // the newest that its program knows
  bool guest = false;
};
struct LeadReport {
  ShardId shard;
  std::uint64_t term = 0;
};
struct FreeReport {
  std::uint64_t limit = 0;  // PeerTable::hash_of the ledger
  bucket::BucketState own;
};
// What the load monitoring agent saw last.
struct LoadReport {
  double cpu = 0;  // 0..1 of the cores allowed
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_limit_bytes = 0;  // of the container, else of the machine; 0: unknown
  std::uint64_t net_in_bps = 0;
  std::uint64_t net_out_bps = 0;
  double request_ms_p99 = 0;  // of all client protocols, and of each
  double redis_ms_p99 = 0;
  double http_ms_p99 = 0;
  double queue_ms = 0;  // how long work waited for the loop, at worst
  double offered_per_s = 0;
  bool pressed = false;              // too busy to be given more
  double sync_ms = 0;                // how long a synced write waits for the disk, typically
  std::int64_t clock_offset_ms = 0;  // its wall clock is so far ahead of the agreed time
  bool overloaded = false;  // requests wait at its connections for long, or are turned away
  // It lags far behind the other voters, and so is given no leadership (protocol 8.8).
  bool slow_disk = false;
  bool slow_loop = false;
  adapt::ServiceLoad server = {};  // of the machine or container: what is tightest
  bool strained = false;           // a limit's ceiling finds its server in trouble
  bool slow_network = false;       // it has more bad links than another voter, and is slow too
  // Over 1 % of its latest requests got no decision, named an unknown limit, or had a wrong token.
  bool undecided = false;
  bool unknown_limits = false;
  bool wrong_tokens = false;
  std::uint32_t users = 0;  // a hash of its users and their tokens; 0: it has none, or does not say
  std::string unknown_limit = {};  // with `unknown_limits`: the latest such name, made harmless
  double server_request_ms = 0;    // the highest latency that a ceiling is told; 0: none is

  [[nodiscard]] bool lags() const { return slow_disk || slow_loop; }
  [[nodiscard]] bool is_slow() const { return lags() || slow_network; }
  [[nodiscard]] bool has_wrong_clock() const {
    return clock_offset_ms > 1000 || clock_offset_ms < -1000;
  }
};
// Changes all the time; an opaque digest to gossip.
struct NodeDigest {
  LoadReport load;
  bool draining = false;
  bool leaving = false;                 // for good: its replicas must go elsewhere
  bool takes_hash_slots = false;        // it has --redis-cluster, and is ready
  std::uint32_t replicas = 0;           // of shards, on this node
  std::uint32_t leading = 0;            // how many of them lead; `leads` may be shortened
  std::vector<LeadReport> leads;        // shards that this node leads
  std::vector<Version> configs;         // per shard: the configuration that this node serves
  std::vector<FreeReport> free;         // at most kMaxFreeReports, most free first
  std::vector<NodeId> late_peers = {};  // voters whose answers are often late or lost
  bool stopping = false;                // it drains because its process is to end
  static constexpr std::size_t kMaxFreeReports = 8;
  static constexpr std::size_t kMaxLatePeers = 8;
};

}  // namespace brigade::node
