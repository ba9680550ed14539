// Sizes each slow key's chunks by its own recent demand (protocol 6.3). A leader that crashes loses
// the unspent part of a chunk, so a key that is used little gets little or nothing in advance.
//
// Threads: single-threaded (owner: PrepaidBuckets). Memory: one entry for each key that needed the
// log within kIdleAfter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/key_hash.h"
#include "base/time.h"
#include "node/types/rights.h"

namespace brigade::node {

// The most that a crash costs a key with a bucket of this size, allowance and chunk together.
[[nodiscard]] inline Tokens largest_loss(Tokens size) {
  return std::max(Tokens::whole(1), size.scaled(5, 100));
}
// What a crash costs a light user through the allowance, and at most again through a chunk.
[[nodiscard]] inline Tokens small_loss(Tokens size) {
  return size.scaled(5, 1000);
}

class ChunkSizes {
 public:
  // A chunk covers about this much of the key's demand.
  static constexpr base::Duration kCovers = base::seconds(2);
  static constexpr base::Duration kIdleAfter = base::seconds(4);

  // A key at the moment when an entry is made for it.
  struct Use {
    Tokens size;      // of its bucket
    Tokens most;      // the largest chunk
    Tokens credit;    // what is left of the last one
    Tokens unlogged;  // spent from the allowance
    Tokens waiting;   // the cost of the requests that wait
  };

  // Returns the credit that the key should have once the waiting requests are served.
  Tokens next(const LedgerId& id, const Use& use, base::TimePoint now);
  // The key got credit in another way, which take_idle() will have returned.
  void note_credit(const LedgerId& id, base::TimePoint now);
  // The key's latest chunk; zero if it had none lately.
  [[nodiscard]] Tokens last(const KeyHash& key) const;
  // Adds the keys of this limit that had a chunk lately to `out`.
  void list(std::string_view limit, std::vector<LedgerId>& out) const;
  // Visits the LedgerId of every key that had a chunk lately.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [key, recent] : recent_) {
      visit(recent.id);
    }
  }
  // Forgets the keys that have not needed the log for kIdleAfter, and adds them to `out`.
  void take_idle(base::TimePoint now, std::vector<LedgerId>& out);

 private:
  struct Recent {
    LedgerId id;
    Tokens chunk;
    Tokens used;  // since the key was last idle
    base::TimePoint at;
  };

  std::unordered_map<KeyHash, Recent, base::KeyHashed> recent_;
  base::TimePoint next_scan_{};
};

}  // namespace brigade::node
