// Counts the recent refusals of keys, and says which refusal begins a ban (protocol 12.1).
//
// The window slides: a refusal counts for `within`. If `after` is above kRuns, the refusals in each
// 1/kRuns of `within` share the time of the first, so some stop counting that much too early. No
// key is ever banned for fewer than `after` refusals in `within`.
//
// Threads: single-threaded. Limits: `most_keys` keys. A new key then replaces the one with the
// fewest refusals, so a flood of new keys does not erase the count of a persistent one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/key_hash.h"
#include "base/time.h"
#include "bucket/ban_spec.h"

namespace brigade::bucket {

// Refusals of one key that stop counting together, as one counter passes them to another.
struct CountedRefusals {
  base::KeyHash key;
  std::uint32_t count = 0;
  base::Duration left{0};   // until they stop counting
  std::uint64_t limit = 0;  // as given to count(); 0: unknown
  friend bool operator==(const CountedRefusals&, const CountedRefusals&) = default;
};

class RefusalCounter {
 public:
  static constexpr std::uint32_t kRuns = 32;

  // Requires: most_keys > 0.
  explicit RefusalCounter(std::size_t most_keys) : most_keys_(most_keys) {}

  // Counts one refusal. Returns true if it begins a ban of `ban.lasts`; the key's count is then
  // zero again. Do not count refusals during a ban. `limit` names the key's limit for
  // forget_limit(). Requires: ban.enabled().
  bool count(const base::KeyHash& key, const BanSpec& ban, base::TimePoint now,
             std::uint64_t limit = 0);
  void forget(const base::KeyHash& key);
  void forget_limit(std::uint64_t limit);
  [[nodiscard]] std::size_t keys() const { return keys_.size(); }

  // At most `most` entries, of the keys with the most refusals.
  [[nodiscard]] std::vector<CountedRefusals> list(std::size_t most, base::TimePoint now) const;
  void load(const std::vector<CountedRefusals>& listed, base::TimePoint now);

 private:
  struct Run {
    base::TimePoint ends;
    std::uint32_t count = 0;
  };
  struct Key {
    std::vector<Run> runs;  // in the order in which they began
    std::uint64_t total = 0;
    std::uint64_t limit = 0;
  };

  // Removes the key from all three containers. The result is empty if it was not there.
  Key take(const base::KeyHash& key);
  // Requires: the key is not there, and `counted` has a run.
  void put(const base::KeyHash& key, Key counted, base::TimePoint now);

  std::size_t most_keys_;
  std::unordered_map<base::KeyHash, Key, base::KeyHashed> keys_;
  // The time in both is the end of the key's newest run.
  std::set<std::pair<base::TimePoint, base::KeyHash>> by_end_;
  std::set<std::tuple<std::uint64_t, base::TimePoint, base::KeyHash>> by_total_;
};

}  // namespace brigade::bucket
