// Every shard knows all limits, since each may own keys of them. The shard of a limit's name
// decides about it; here the leaders of the others see to it that they have the same, also when the
// node that was asked for a change has died over it (protocol 4.8).
//
// Threads: single-threaded (owner: node).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "node/decide/local_limits.h"

namespace brigade::node {

class ServerCeilings;
class TokenStore;

class LimitCopies {
 public:
  static constexpr std::size_t kCopiedMax = 256;  // in one entry

  // All must outlive this.
  LimitCopies(const NodeContext& node, const Sessions& sessions, LocalLimits& limits,
              ServerCeilings& ceilings)
      : node_(node), sessions_(sessions), limits_(limits), ceilings_(ceilings) {}

  // Once a second: what a shard that this node leads lacks is proposed to it.
  void run(Instant now);
  // Serves the copies that this node has asked for.
  void on(const RenewReply& reply, Instant now);

 private:
  // What a copy was last compared with.
  struct Compared {
    raft::Term term;
    std::size_t limits = 0;
    std::vector<Version> decided;  // by shard, as this node serves them
    friend bool operator==(const Compared&, const Compared&) = default;
  };
  struct Missing {
    Configure copy;
    bool is_whole = true;  // false: it leaves out a limit that the shard has just deleted
  };
  // What the shard lacks of what others have decided; kCopiedMax limits at most.
  [[nodiscard]] Missing missing(ShardId shard, const TokenStore& store, ShardTime now) const;
  // Serves the limits with keys whose home is missing from the copies of a replica here. Without
  // one, it asks another shard's leader for them.
  void serve_copies(Instant now);
  void serve_copy(const ConfigRecord& copy, Instant now);

  NodeContext node_;
  const Sessions& sessions_;
  LocalLimits& limits_;
  ServerCeilings& ceilings_;
  TimePoint next_{};
  bool has_copies_ = false;           // from a leader
  std::map<ShardId, Compared> same_;  // shards that lacked nothing then
};

}  // namespace brigade::node
