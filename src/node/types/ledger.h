// The replicated record of all rights of one limit or key: the pool (R0, B0, level) and one share
// (R, B) per account.
//
// Invariants (protocol 3.1): the pool's and the shares' rates sum to the configured rate, their
// sizes to the configured burst; only the pool may be negative, while the limit is being lowered;
// the pool's level stays within [0, max(B0, 0)]. Time: shard time; refill happens only inside
// applied commands, so every replica agrees.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "node/types/commands.h"
#include "node/types/rights.h"

namespace brigade::node {

struct Shrinking {
  Rate rate;
  Tokens size;
  friend bool operator==(const Shrinking&, const Shrinking&) = default;
};

struct Share {
  Rate rate;  // in force: what the holder may still use
  Tokens size;
  Tokens granted;  // C
  Epoch epoch;     // G of the latest change
  std::optional<Shrinking> shrinking;
  friend bool operator==(const Share&, const Share&) = default;

  // What its holder is told: the target while it shrinks.
  [[nodiscard]] Rights rights(const LedgerId& ledger) const;
};

struct Pool {
  Rate rate;    // R0
  Tokens size;  // B0
  Tokens level;
  ShardTime refilled{0};
  // What was spent of a larger burst and is above the present one: a raise brings that much less
  // (protocol 4.4).
  Tokens owed;
  friend bool operator==(const Pool&, const Pool&) = default;
};

class Ledger {
 public:
  using Shares = std::map<Account, Share>;

  Ledger() = default;
  // A new ledger: everything in the pool, less what was spent of the limit before.
  Ledger(Rate rate, Tokens burst, const bucket::Spent& spent, ShardTime now);
  // From a record; the caller has checked it with consistent().
  Ledger(Rate rate, Tokens burst, Pool pool, Shares shares);

  // Commands. Each returns false, and changes nothing, when it would break an invariant.
  bool shrink(const ShrinkShare& change, Epoch epoch);
  bool acknowledge(const AckShrink& change, ShardTime now);
  // What tokens go with the room: as many as the change says, or, where a part of every room is
  // kept from a class, as many as lie in it when all lie evenly in the pool.
  enum class Filling : std::uint8_t { kAsSaid, kEvenly };
  bool grow(const GrowShare& change, Epoch epoch, ShardTime now,
            Filling filling = Filling::kAsSaid);
  // Gives an account's rights back, with `tokens` of what it held (zero for a reclaim).
  bool release(Account account, Tokens tokens, ShardTime now);
  // Changes the limit. What was spent stays spent: a raise brings as many tokens as room, less what
  // is owed. Lowering leaves the pool negative until shares have shrunk.
  void configure(Rate rate, Tokens burst, ShardTime now);

  [[nodiscard]] const Pool& pool() const { return pool_; }
  [[nodiscard]] const Shares& shares() const { return shares_; }
  [[nodiscard]] Rate rate() const { return rate_; }
  [[nodiscard]] Tokens burst() const { return burst_; }
  // What is in force while a lowering is under way: all shares plus a pool that is not negative.
  [[nodiscard]] Rate effective_rate() const;
  [[nodiscard]] Tokens effective_burst() const;
  // The pool's level if it were refilled up to `now`.
  [[nodiscard]] Tokens level_at(ShardTime now) const;
  [[nodiscard]] bool consistent() const;
  friend bool operator==(const Ledger&, const Ledger&) = default;

 private:
  void refill(ShardTime now);
  void credit(Tokens tokens);

  Rate rate_;
  Tokens burst_;
  Pool pool_;
  Shares shares_;
};

}  // namespace brigade::node
