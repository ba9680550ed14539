// How long it takes until a bucket that this leader decides has some amount, by refill alone
// (protocol 15.2). It takes nothing.
//
// Threads: single-threaded (owner: QueueServer).
#pragma once

#include <optional>
#include <string_view>

#include "node/features/bans/leader/ban_gate.h"
#include "node/leader/leader_context.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

class TokenSupply {
 public:
  struct Need {
    const LedgerId& ledger;
    std::string_view key_text;
    const bucket::LimitSpec& policy;
    std::string_view priority;
    Tokens cost;
    Tokens ahead;  // what others take first
  };

  // All must outlive this.
  TokenSupply(const LeaderContext& context, OwnedBuckets& buckets, const BanGate& bans,
              const SessionServer& sessions)
      : context_(context), buckets_(buckets), bans_(bans), sessions_(sessions) {}

  void follow_clock(const WallClock& clock) { clock_ = clock; }
  // The least that the request must wait. Duration::max(): no wait helps. Nothing: the leader
  // cannot tell now.
  [[nodiscard]] std::optional<Duration> wait_for(const Need& need, Instant now);
  // Until the block of this blocked key ends. Zero: it has no end.
  [[nodiscard]] Duration block_left(std::string_view limit, const KeyHash& hash, Instant now) const;

 private:
  [[nodiscard]] std::optional<DecisionReply> peek(const Need& need, Tokens amount, Instant now);
  // The wait for more than the bucket holds at once.
  [[nodiscard]] Duration beyond_burst(const Need& need, Tokens missing, Instant now) const;

  const LeaderContext& context_;
  OwnedBuckets& buckets_;
  const BanGate& bans_;
  const SessionServer& sessions_;
  WallClock clock_;
};

}  // namespace brigade::node
