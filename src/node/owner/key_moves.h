// Collects the moves of one SpendAhead entry: keys that wait because their record is in the table
// of another group than the one that they match now (protocol 4.11).
//
// Threads: single-threaded (owner: PrepaidBuckets). Limits: kMovesMax keys in one entry.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/store/token_store.h"
#include "node/types/messages.h"

namespace brigade::node {

class KeyMoves {
 public:
  static constexpr std::size_t kMovesMax = 1024;

  struct Planned {
    KeyMove move;
    Tokens spent;  // in the table that the key leaves
  };

  explicit KeyMoves(const TokenStore& store) : store_(store) {}

  // No chunk is logged for `limits`, whose groups are changing, or for `keys`, whose terms are
  // changing. It would land in the table that its key has left.
  void set_changing(std::set<std::string, std::less<>> limits, std::set<KeyHash> keys = {}) {
    changing_ = std::move(limits);
    changing_keys_ = std::move(keys);
  }

  // Call at the start of each entry.
  void begin_entry();
  // Returns true if the request must get no chunk: its key moves first, or its group is not known.
  // `bucket` is that of the key's policy.
  bool holds_back(const DecisionRequest& request, const LedgerId& bucket, ShardTime now);
  // Some request was held back. It is decided again when the entry is applied, even an empty one.
  [[nodiscard]] bool needs_entry() const { return needs_entry_; }
  [[nodiscard]] bool is_planned(const KeyHash& key) const {
    return std::ranges::any_of(planned_, [&](const auto& one) { return one.first.key == key; });
  }
  // The moves of the latest entry, by the bucket that each leaves.
  [[nodiscard]] const std::map<LedgerId, Planned>& planned() const { return planned_; }

 private:
  const TokenStore& store_;
  std::set<std::string, std::less<>> changing_;
  std::set<KeyHash> changing_keys_;
  std::map<LedgerId, Planned> planned_;
  bool needs_entry_ = false;
};

}  // namespace brigade::node
