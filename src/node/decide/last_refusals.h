// The last refusal of each key, of all limits together. When the table is full, a new key replaces
// the one of its set of kWays that was refused longest ago.
//
// Threads: single-threaded (owner: DecisionHistory). Memory: it doubles as needed, up to 2 MiB.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "base/tokens.h"
#include "node/types/reason.h"

namespace brigade::node {

struct RefusalNote {
  base::TimePoint at = base::TimePoint::min();  // slow line
  base::Tokens cost;
  Reason reason = Reason::kNone;  // kNone: there was no refusal
  bool shadow = false;
  bool at_gate = false;
  std::uint8_t priority = 0;  // LimitSpec::class_of()
  // A hash of the limit that refused, if it was for another part of the request.
  std::uint32_t by = 0;
};

class LastRefusals {
 public:
  static constexpr std::size_t kKeysMax = 65'536;

  // `key`: a hash of the limit and the key.
  void put(std::uint64_t key, const RefusalNote& note);
  [[nodiscard]] RefusalNote find(std::uint64_t key) const;
  // A refusal of this key up to this time may have been replaced. Nullopt: none has been.
  [[nodiscard]] std::optional<base::TimePoint> forgotten_until(std::uint64_t key) const;

 private:
  static constexpr std::size_t kWays = 4;
  struct Entry {
    std::uint64_t key = 0;
    RefusalNote note;
  };
  using Set = std::array<Entry, kWays>;  // the latest first

  [[nodiscard]] std::size_t index_of(std::uint64_t key) const { return key & (sets_.size() - 1); }
  [[nodiscard]] bool can_grow() const { return sets_.size() * kWays < kKeysMax; }
  void grow();

  std::vector<Set> sets_ = std::vector<Set>(16);  // a power of two
};

}  // namespace brigade::node
