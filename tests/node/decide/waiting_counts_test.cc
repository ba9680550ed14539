// The room for waiting requests at one node (protocol 15.4).
#include "node/decide/waiting_counts.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

namespace brigade::node::waiting_counts_test {

// Returns how many requests of this key found room.
std::size_t flood(WaitingCounts& counts, const std::string& limit, std::uint64_t key) {
  bucket::LimitSpec spec;
  spec.name = limit;
  spec.per_key = true;
  const LedgerId ledger{.limit = limit, .key = {.high = 1, .low = key}};
  std::size_t added = 0;
  for (; added <= WaitingCounts::kMost && counts.has_room(spec, ledger.key); ++added) {
    counts.add(ledger, {});
  }
  return added;
}

TEST_CASE("a key that floods its queue leaves as much room for the others as it takes") {
  WaitingCounts counts;
  CHECK(flood(counts, "calls", 1) == WaitingCounts::kMostOfKeys / 2);
  CHECK(flood(counts, "calls", 2) == WaitingCounts::kMostOfKeys / 4);
  CHECK(flood(counts, "tokens", 1) == WaitingCounts::kMostOfKeys / 2);
  counts.remove({.limit = "calls", .key = {.high = 1, .low = 2}}, {});
  CHECK(flood(counts, "calls", 2) == 1);
}

}  // namespace brigade::node::waiting_counts_test
