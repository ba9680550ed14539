// The work and the room that a shard's slots take (protocol 9.3).
#include "node/features/slots/owner/slot_owner.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "node/types/key_space.h"

namespace brigade::node::slot_owner_test {

constexpr Duration kHold = base::seconds(600);

bucket::LimitSpec jobs(const char* name) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.in_flight = 2;
  spec.hold = kHold;
  return spec;
}

// An owner whose marks are committed at once.
struct Shard {
  Shard() {
    store.apply(++index, RaiseVersion{.version = kNewestVersion});
    store.apply(++index, Configure{.limits = {jobs("a"), jobs("b")}});
  }

  // Returns false if there is no room for the key.
  bool take(const std::string& limit, std::uint64_t number) {
    const KeyHash key = KeySpace(limit).hash(std::to_string(number));
    SlotPool* pool = owner.pool_for({.limit = limit, .key = key}, now);
    if (pool != nullptr) {
      owner.take(*pool, {.id = key, .holder = {.node = NodeId(1), .boot = 1}}, now);
    }
    return pool != nullptr;
  }
  // Returns how often the owner had something to do.
  int run(SlotOwner& of, Duration time) {
    int turns = 0;
    for (const TimePoint end = now + time; now < end; ++turns) {
      of.run(now);
      while (of.has_marks_to_log()) {
        const MarkSlots marks = of.next_marks(now.time_since_epoch(), now);
        store.apply(++index, marks);
        of.applied(marks, now);
      }
      of.grant(now, [](const SlotPool&, const Slot&) {});
      now = std::clamp(of.next_deadline(), now + base::milliseconds(1), end);
    }
    return turns;
  }

  TokenStore store{ShardId(0), 1};
  SlotTotalsByLimit totals;
  SlotOwner owner{store, totals, Drift(), Bug::kNone};
  TimePoint now{base::seconds(1)};
  std::uint64_t index = 0;
};

TEST_CASE("slots: open ones need no work until they end, and then their marks go") {
  Shard shard;
  REQUIRE(shard.take("a", 1));
  REQUIRE(shard.take("a", 2));
  shard.run(shard.owner, base::seconds(11));
  CHECK(shard.run(shard.owner, kHold / 2) == 1);
  shard.owner.settle(KeySpace("a").hash("1"), bucket::Outcome::kOk, shard.now);
  shard.run(shard.owner, base::seconds(11));
  CHECK(shard.store.slot_marks().size() == 1);
  shard.run(shard.owner, kHold);
  CHECK(shard.store.slot_marks().empty());
  CHECK(shard.owner.pools().empty());
}

TEST_CASE("slots: unknown ones have their end logged once, and need no work until then") {
  Shard shard;
  REQUIRE(shard.take("a", 1));
  shard.run(shard.owner, base::seconds(1));
  SlotOwner next(shard.store, shard.totals, Drift(), Bug::kNone);
  next.take_over(nullptr, shard.now);
  shard.run(next, base::seconds(5));
  CHECK(next.awaits_end());
  CHECK(shard.run(next, kHold / 2) == 1);
  shard.run(next, kHold);
  CHECK(shard.store.slot_marks().empty());
  CHECK_FALSE(next.awaits_end());
}

TEST_CASE("slots: the keys of one limit leave room for those of another") {
  Shard shard;
  const auto fill = [&](const std::string& limit) {
    std::uint64_t keys = 0;
    while (shard.take(limit, keys)) {
      ++keys;
    }
    return keys;
  };
  CHECK(fill("a") == SlotOwner::kPoolsMax);
  CHECK(fill("b") == SlotOwner::kPoolsMax / 5 + 1);
  shard.owner.check_invariants();
}

}  // namespace brigade::node::slot_owner_test
