// The buckets of one limit: one for each key, all with the same rate and size.
//
// GCRA with a meter for all keys: the table counts what one bucket was minted since the start, and
// keeps for each key the reading at which its bucket is full again:
//     spent = full_at - meter        level = size - spent
// So a limit that changes keeps what was spent, and mints by the rate in force at each moment; no
// key is touched for it, except those that have spent more than a size that is lowered. Such a
// bucket is empty and fills up at once. What it spent beyond the new size it *owes*: a later raise
// brings that much less, and what is minted into the full bucket pays it (protocol 4.4).
//
// An absent key has spent what the *fresh* bucket has: nothing, except where an owner begins
// without knowing what was spent (protocol 6.8). A key is dropped only when its bucket equals
// the fresh one, so dropping neither adds nor takes a token.
//
// Threads: single-threaded (owner: whoever holds it). Time: any clock; a reading older than the
// latest counts as the latest. Rates are handed in derated. Limits: the keys that allow() says; one
// operation copies at most one part of the map when it grows. Memory: a slot of 32 bytes per key.
// Invariants: for every key and every interval without a change, taken < size + rate x length + put
// + one micro-token; and one more for each change.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/key_map.h"
#include "base/time.h"
#include "base/tokens.h"

namespace brigade::bucket {

using base::Duration;
using base::KeyHash;
using base::KeyMap;
using base::Rate;
using base::TimePoint;
using base::Tokens;

// What every bucket of a limit may do. rate: derated, >= 0. size: >= 0; zero: its limit ended or
// refuses everything, and what was spent drains.
struct BucketTerms {
  Rate rate;
  Tokens size;
  friend bool operator==(const BucketTerms&, const BucketTerms&) = default;
};

// Of one bucket: level = size - spent. Both >= 0; `spent` is above the size where it is overdrawn.
struct Spent {
  Tokens spent;
  Tokens owed;
  friend auto operator<=>(const Spent&, const Spent&) = default;
};

// What a table knows, for whoever goes on where it ends: any other key has spent what `fresh` says.
struct KeyListing {
  struct Key {
    KeyHash key;
    Spent spent;
  };
  Spent fresh;
  std::vector<Key> keys;
};

// Which keys a sweep drops, and a listing leaves out.
enum class Forget : std::uint8_t {
  kEqual,            // those that have what the fresh bucket has
  kEqualUnlessOwed,  // the same, but a sweep keeps a key whose stored balance owes something
  kAsFull            // also those that have more, and lose it; old logs are applied so
};

// What the log has as spent of a bucket and its owner has not spent yet, in 8 bytes (protocol 6.3).
class Prepaid {
 public:
  static constexpr int kChunksMax = 3;

  [[nodiscard]] Tokens left() const { return Tokens::micro(packed_ >> kShift); }
  void set_left(Tokens left) {
    const Tokens most = Tokens::micro(Tokens::kMaxMicro - 1);
    packed_ = std::clamp(left, -most, most).micro() * (1 << kShift) + (packed_ & kFlags);
  }
  // How many chunks it had, up to kChunksMax.
  [[nodiscard]] int chunks() const { return static_cast<int>(packed_ & kChunksMax); }
  void count_chunk() { packed_ += chunks() < kChunksMax ? 1 : 0; }
  // A chunk of it is asked for.
  [[nodiscard]] bool wanted() const { return (packed_ & kWanted) != 0; }
  void set_wanted(bool wanted) { packed_ = wanted ? packed_ | kWanted : packed_ & ~kWanted; }

 private:
  static constexpr int kShift = 3;
  static constexpr std::int64_t kWanted = 4;
  static constexpr std::int64_t kFlags = kWanted | kChunksMax;
  std::int64_t packed_ = 0;
};

class KeyBuckets {
 public:
  enum class Verdict : std::uint8_t { kTaken, kShort, kTooManyKeys };
  struct Outcome {
    Verdict verdict = Verdict::kShort;
    Tokens level;      // afterwards, >= 0
    Duration wait{0};  // kShort: until it could be taken by minting alone; max() if never
  };

  // What a bucket was minted so far, in micro-tokens and units of 1e-12 of one.
  struct Meter {
    std::int64_t whole = 0;     // below zero only after deduct()
    std::int64_t fraction = 0;  // in [0, 1e12)
    TimePoint at;
    friend bool operator==(const Meter&, const Meter&) = default;
  };
  // In micro-tokens. `owed` is what it was when the bucket was full at `full_at`. Below zero it
  // owes nothing, and is not dropped until so much more was minted (keep()).
  struct Balance {
    std::int64_t full_at = 0;
    std::int64_t owed = 0;
    friend bool operator==(const Balance&, const Balance&) = default;
  };
  // All of a table but its keys, as it is stored.
  struct Base {
    BucketTerms terms;
    Meter meter;
    Balance fresh;
    std::int64_t most_spent = 0;  // no key has spent more, except by what it is overdrawn
    friend bool operator==(const Base&, const Base&) = default;
  };

  KeyBuckets(const BucketTerms& terms, const Spent& fresh, TimePoint now);
  // The table that another one's listing describes.
  KeyBuckets(const BucketTerms& terms, const KeyListing& listing, std::size_t max_keys,
             TimePoint now);
  // From storage. Requires: consistent(base).
  explicit KeyBuckets(const Base& base) : base_(base) {}
  [[nodiscard]] static bool consistent(const Base& base);

  // Takes `cost` if the key's level stays >= `floor` (a cost of zero is always taken). A refused
  // take leaves no trace of the key. Requires: cost >= 0, floor >= 0.
  Outcome take(const KeyHash& key, Tokens cost, Tokens floor, TimePoint now);
  // What take() would answer; changes nothing. There must be room for a cost of zero, too: what is
  // charged afterwards would find none.
  [[nodiscard]] Outcome peek(const KeyHash& key, Tokens cost, Tokens floor, TimePoint now) const;
  // Spends it whatever the level is. False: there is no room for the key. Requires: amount >= 0.
  bool spend(const KeyHash& key, Tokens amount, TimePoint now);
  // Gives tokens back that were taken from this key (undo, refund), up to a full bucket. A key that
  // was dropped is full already, or lost them. Requires: amount >= 0.
  void put(const KeyHash& key, Tokens amount, TimePoint now);
  // Lowers a key's level to at most `ceiling` (below zero: zero), less a micro-token's rounding;
  // where there is no room for the key, the fresh bucket's. What is minted afterwards comes on top:
  // whoever holds a part of the key's size elsewhere cuts at every touch.
  void cut(const KeyHash& key, Tokens ceiling, TimePoint now);
  // The key has spent so much from now on; where there is no room for it, the fresh bucket has.
  void set(const KeyHash& key, const Spent& spent, TimePoint now);
  // The fresh bucket has spent and owes at least this much from now on.
  void raise_fresh(const Spent& spent, TimePoint now);

  // Mints a whole bucket for every key at once: what was spent is there again, less debt.
  void refill(TimePoint now) { mint(base_.terms.size, now); }
  // The same for any amount, up to twice the largest.
  void mint(Tokens amount, TimePoint now);
  // Takes `amount` from every key, absent ones too, but from none below zero. It turns the meter
  // back, so only keys that are full or run empty get another balance. Returns those.
  // Requires: 0 <= amount <= size.
  std::vector<KeyHash> deduct(Tokens amount, TimePoint now);
  // Forgets the key: it has what the fresh bucket has.
  void erase(const KeyHash& key);
  // Changes the terms for all keys: what was spent stays spent. A level may be `debt` below zero
  // afterwards. Returns the keys whose balance is another than before.
  std::vector<KeyHash> change(const BucketTerms& terms, TimePoint now, Tokens debt = {});
  // From now on at most this many keys; those that are more stay until they can be dropped.
  void allow(std::size_t max_keys) { max_keys_ = max_keys; }
  // Drops keys that need no bucket of their own. Looks at no more than `most` from `from` on, and
  // counts that down; `from` is where to go on, zero at the end. Returns the dropped.
  // It keeps each key of which `in_use` says so.
  std::vector<KeyHash> sweep(KeyHash& from, std::size_t& most, TimePoint now,
                             Forget forget = Forget::kEqual,
                             const std::function<bool(const KeyHash&)>& in_use = {});
  // How much must be minted before the key is full and may be dropped. Zero if it is absent.
  [[nodiscard]] Tokens kept_for(const KeyHash& key, TimePoint now) const;
  // No sweep drops this full key until `minted` more was minted, or its balance changes.
  void keep(const KeyHash& key, Tokens minted);

  // Below zero where it is overdrawn.
  [[nodiscard]] Tokens level(const KeyHash& key, TimePoint now) const;
  [[nodiscard]] Spent spent(const KeyHash& key, TimePoint now) const;
  [[nodiscard]] Spent fresh(TimePoint now) const;
  // Nothing was spent that could still matter.
  [[nodiscard]] bool as_new(TimePoint now) const { return empty() && fresh(now) == Spent{}; }
  [[nodiscard]] bool owes(const KeyHash& key, TimePoint now) const {
    return (base_.fresh.owed > 0 || !owed_.empty()) && spent(key, now).owed > Tokens{};
  }
  // The most that any key owes.
  [[nodiscard]] Tokens most_owed(TimePoint now) const;
  // At most `most` keys: where more differ from the fresh bucket, a fresh one that is low enough
  // for the rest.
  [[nodiscard]] KeyListing listing(std::size_t most, TimePoint now,
                                   Forget forget = Forget::kEqual) const;
  // Null: the key has no bucket of its own. Valid until the next one is added or dropped.
  [[nodiscard]] Prepaid* prepaid(const KeyHash& key) const;
  void forget_prepaid() const;

  [[nodiscard]] std::size_t size() const { return buckets_.size(); }
  [[nodiscard]] bool empty() const { return buckets_.empty(); }
  [[nodiscard]] bool contains(const KeyHash& key) const { return buckets_.contains(key); }
  [[nodiscard]] const BucketTerms& terms() const { return base_.terms; }
  // Bytes that the table holds, the slots in reserve included.
  [[nodiscard]] std::size_t memory() const { return buckets_.memory() + owed_.memory(); }

  // ---- as it is stored ----
  [[nodiscard]] const Base& base() const { return base_; }
  [[nodiscard]] Balance balance(const KeyHash& key) const;
  // False: the key is there already, or the balance makes no sense.
  bool restore(const KeyHash& key, const Balance& balance);
  template <class Visit>
  void for_each(const Visit& visit) const {
    buckets_.for_each([&](const KeyHash& key, const Bucket&) { visit(key); });
  }
  // Visits the keys from `from` on, in order, until `visit(key)` returns false.
  template <class Visit>
  void walk(const KeyHash& from, const Visit& visit) const {
    buckets_.walk(from, [&](const KeyHash& key, const Bucket&) { return visit(key); });
  }
  // The meter started over since the last call: every key has another balance.
  [[nodiscard]] bool take_restarted() { return std::exchange(restarted_, false); }

  void check_invariants() const;

 private:
  struct Bucket {
    std::int64_t full_at = 0;
    mutable Prepaid prepaid;  // its owner's, and no part of the state
  };

  [[nodiscard]] Meter meter_at(TimePoint now) const;
  void advance(TimePoint now);
  void restart();
  [[nodiscard]] std::int64_t raw_level(std::int64_t full_at, const Meter& meter) const;
  [[nodiscard]] Outcome judge(std::int64_t raw, Tokens cost, Tokens floor) const;
  [[nodiscard]] static Balance settled(const Balance& balance, const Meter& meter);
  [[nodiscard]] static Spent spent(const Balance& balance, const Meter& meter);
  [[nodiscard]] Balance changed(const Balance& before, Tokens size_before, Tokens debt) const;
  void write(Bucket& bucket, const KeyHash& key, const Balance& balance);
  bool write(const KeyHash& key, const Balance& balance);
  void lower_fresh(const Balance& balance);

  Base base_;
  std::size_t max_keys_ = SIZE_MAX;
  KeyMap<Bucket> buckets_;
  KeyMap<std::int64_t> owed_;  // of keys that owe something, or are kept
  bool restarted_ = false;
};

}  // namespace brigade::bucket
