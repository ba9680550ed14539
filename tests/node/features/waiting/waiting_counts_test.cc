// The room for waiting requests at one node (protocol 15.4).
#include "node/features/waiting/decide/waiting_counts.h"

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
  const WaitingCounts::Stay stay{.ledger = {.limit = limit, .key = {.high = 1, .low = key}},
                                 .bytes = 1000};
  std::size_t added = 0;
  for (; added <= WaitingCounts::kMost && counts.has_room(spec, stay); ++added) {
    counts.add(stay);
  }
  return added;
}

TEST_CASE("a key that floods its queue leaves as much room for the others as it takes") {
  WaitingCounts counts;
  CHECK(flood(counts, "calls", 1) == WaitingCounts::kMostOfKeys / 2);
  CHECK(flood(counts, "calls", 2) == WaitingCounts::kMostOfKeys / 4);
  CHECK(flood(counts, "tokens", 1) == WaitingCounts::kMostOfKeys / 2);
  counts.remove({.ledger = {.limit = "calls", .key = {.high = 1, .low = 2}}, .bytes = 1000});
  CHECK(flood(counts, "calls", 2) == 1);
}

TEST_CASE("waiting requests get a quarter of the memory, and no key or limit gets all of that") {
  WaitingCounts counts(3'600'000);
  CHECK(flood(counts, "calls", 1) == 300);
  CHECK(flood(counts, "calls", 2) == 100);
  std::size_t all = 400;
  for (int limit = 0; limit < 50; ++limit) {
    all += flood(counts, std::to_string(limit), 1);
  }
  CHECK(all == 900);
}

TEST_CASE("requests from other nodes get more room than max_waiting, but not all") {
  for (const bool per_key : {false, true}) {
    WaitingCounts counts;
    bucket::LimitSpec spec;
    spec.per_key = per_key;
    spec.queue.max_waiting = 2;
    const WaitingCounts::Stay moved{.ledger = {}, .rooms = 3};
    for (int added = 0; added < 6; ++added) {
      CHECK(counts.has_room(spec, moved));
      counts.add(moved);
    }
    CHECK_FALSE(counts.has_room(spec, moved));
  }
}

}  // namespace brigade::node::waiting_counts_test
