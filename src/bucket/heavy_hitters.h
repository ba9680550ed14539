// The most frequent of many names, in bounded memory: Space-Saving (Metwally, Agrawal, El Abbadi,
// Efficient Computation of Frequent and Top-k Elements in Data Streams, ICDT 2005).
//
// A count is never too low, and too high by at most `over`. Whatever was counted more often than
// all counts together / kMost is here.
//
// Threads: single-threaded. Limits: kMost names, kTextMax bytes of each; one that is longer is
// shown cut, with a mark that makes it longer than kTextMax, and counted by its hash all the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/key_hash.h"

namespace brigade::bucket {

class HeavyHitters {
 public:
  static constexpr std::size_t kMost = 64;
  static constexpr std::size_t kTextMax = 1024;  // the longest key that `brigade reset` takes

  struct One {
    base::KeyHash name;
    std::string text;
    std::uint64_t count = 0;
    std::uint64_t over = 0;
  };

  void add(const base::KeyHash& name, std::string_view text, std::uint64_t times = 1);
  // The most frequent one first, so it is also found first.
  [[nodiscard]] const std::vector<One>& all() const { return all_; }
  // So often at most was counted what is not here.
  [[nodiscard]] std::uint64_t most_missed() const;

 private:
  std::vector<One> all_;
};

}  // namespace brigade::bucket
