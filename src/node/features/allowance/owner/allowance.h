// One limit's allowance at the leader that opened it (protocol 6.15): the levels of the keys that
// have spent tokens which the log does not know of yet.
//
// A key is listed here from its first unlogged spend until the log has as little as the key has,
// because the spend was logged or minted again. While a key is listed, its level here is the true
// one and it has no credit.
//
// Threads: single-threaded (owner: Allowances). Time: shard time.
// Invariant (A2): for every listed key, level in the log - level here <= amount().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_set>
#include <utility>
#include <vector>

#include "bucket/key_buckets.h"
#include "node/types/commands.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

class Allowance {
 public:
  enum class Phase : std::uint8_t {
    kOpening,  // its entry is not applied yet
    kOpen,
    kDraining,  // still in use, while one pass logs most of what is unlogged
    kStopped,   // out of use, while passes log the rest
    kClosing    // the entry that closes it is not applied yet
  };
  // What one log entry still has room for.
  struct Budget {
    std::size_t looks = 0;
    std::size_t spends = 0;
  };

  // The size of the allowance for buckets with these terms.
  [[nodiscard]] static Tokens amount_for(const BucketTerms& terms);

  // `logged` describes the limit's table in the log; both tables then mint in step.
  Allowance(AllowanceChange opening, const bucket::KeyBuckets::Base& logged, Bug bug);

  // ---- decisions ----

  // Returns nothing if the key is not listed.
  [[nodiscard]] std::optional<Tokens> level(const KeyHash& key, ShardTime now) const;
  // Whether spend() would succeed.
  [[nodiscard]] bool covers(Tokens logged, Tokens after) const;
  // Lowers the key's level to `after`. Returns false, and changes nothing, if that must be logged
  // first. `listed` is what level() returns, and `logged` the key's level in the log.
  bool spend(const KeyHash& key, std::optional<Tokens> listed, Tokens logged, Tokens after,
             ShardTime now);
  // Returns false if the key is not listed.
  bool refund(const KeyHash& key, Tokens amount, ShardTime now);

  // ---- the log; `log` is the limit's table there ----

  // Returns what the next entry must log of this key. A pass then leaves the key out.
  Tokens take_unlogged(const KeyHash& key, const bucket::KeyBuckets& log, ShardTime now);
  // Goes on with a pass from `from`, and adds to `out` what is worth logging. Returns false if the
  // budget ran out. Requires: no entry is on its way.
  bool pass(KeyHash& from, Budget& budget, const bucket::KeyBuckets& log, ShardTime now,
            std::vector<KeyCredit>& out);
  // Removes the key if nothing of it is unlogged; what it has beyond the log becomes its credit.
  // Returns whether the key was listed.
  bool settle(const KeyHash& key, const bucket::KeyBuckets& log, ShardTime now);
  // The entry was applied or refused.
  void entry_ended() { in_entry_.clear(); }

  // ---- state ----

  [[nodiscard]] Phase phase() const { return phase_; }
  void set_phase(Phase phase) { phase_ = phase; }
  [[nodiscard]] const AllowanceChange& opening() const { return opening_; }
  [[nodiscard]] Tokens amount() const { return opening_.amount; }
  [[nodiscard]] const bucket::KeyBuckets& levels() const { return levels_; }
  [[nodiscard]] std::size_t keys() const { return levels_.size(); }
  // Counts the requests that it has saved a wait since the last call.
  [[nodiscard]] std::size_t take_uses() { return std::exchange(uses_, 0); }

 private:
  [[nodiscard]] bool in_use() const;

  AllowanceChange opening_;
  Bug bug_;
  Phase phase_ = Phase::kOpening;
  bucket::KeyBuckets levels_;
  std::unordered_set<KeyHash, base::KeyHashed> in_entry_;  // by take_unlogged()
  std::size_t uses_ = 0;
};

}  // namespace brigade::node
