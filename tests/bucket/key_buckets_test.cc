#include "bucket/key_buckets.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "base/int128.h"
#include "base/prng.h"

namespace brigade::key_buckets_test {

using namespace brigade::bucket;
using brigade::base::milliseconds;
using brigade::base::Prng;
using brigade::base::seconds;
using brigade::base::Wide;
using Verdict = KeyBuckets::Verdict;

namespace {

constexpr TimePoint kStart{};

KeyHash key(std::uint64_t n) {
  return KeyHash{n * 0x9e3779b97f4a7c15U, n * 0xbf58476d1ce4e5b9U};
}

KeyBuckets table_of(Rate rate, std::int64_t size, std::int64_t spent = 0) {
  return {{rate, Tokens::whole(size)}, Spent{.spent = Tokens::whole(spent), .owed = {}}, kStart};
}

bool take(KeyBuckets& table, std::uint64_t n, std::int64_t cost, TimePoint now) {
  return table.take(key(n), Tokens::whole(cost), Tokens{}, now).verdict == Verdict::kTaken;
}

std::size_t sweep(KeyBuckets& table, std::size_t most, TimePoint now, KeyHash from = {}) {
  return table.sweep(from, most, now).size();
}

constexpr Wide kMicro = 1'000'000'000'000;

// One bucket in exact arithmetic: units of 1e-12 micro-tokens, minted at every step.
struct ExactBucket {
  Wide spent = 0;
  Wide owed = 0;
  TimePoint until = kStart;

  static Wide units(Tokens tokens) { return static_cast<Wide>(tokens.micro()) * 1'000'000'000'000; }
  void mint(Rate rate, TimePoint now) {
    const Wide minted = static_cast<Wide>(rate.nano_per_second()) * (now - until).count();
    const Wide back = std::min(minted, spent);
    spent -= back;
    owed -= std::min(owed, minted - back);
    until = now;
  }
  void change(Wide size, Wide before) {
    if (size == 0) {
      spent += std::exchange(owed, 0);
      return;
    }
    const Wide paid = std::min(owed, std::max<Wide>(0, size - before));
    spent += paid;
    const Wide over = std::max<Wide>(0, spent - size);
    spent -= over;
    owed += over - paid;
  }
};

// Exact buckets for keys 0..kKeys-1.
class ExactTable {
 public:
  static constexpr std::uint64_t kKeys = 20;

  ExactTable(const BucketTerms& terms, Tokens spent) : terms_(terms), buckets_(kKeys) {
    for (ExactBucket& bucket : buckets_) {
      bucket.spent = ExactBucket::units(spent);
    }
  }
  ExactBucket& at(std::uint64_t n, TimePoint now) {
    buckets_[n].mint(terms_.rate, now);
    return buckets_[n];
  }
  Wide level(std::uint64_t n, TimePoint now) {
    return ExactBucket::units(terms_.size) - at(n, now).spent;
  }
  void change(const BucketTerms& terms, TimePoint now) {
    for (std::uint64_t n = 0; n < kKeys; ++n) {
      at(n, now).change(ExactBucket::units(terms.size), ExactBucket::units(terms_.size));
    }
    terms_ = terms;
  }
  const BucketTerms& terms() const { return terms_; }

 private:
  BucketTerms terms_;
  std::vector<ExactBucket> buckets_;
};

BucketTerms random_terms(Prng& prng) {
  // From one token in three years to a million per second.
  const auto rate = static_cast<std::int64_t>(prng.next() >> (10 + prng.below(48)));
  return {Rate::nano_per_second(std::min<std::int64_t>(rate, 1'000'000'000'000'000)),
          prng.chance(1, 10) ? Tokens{} : Tokens::micro(prng.between(0, 50'000'000))};
}

// The table that goes on where this one ends, told at most `most` keys.
KeyBuckets heir(const KeyBuckets& table, std::size_t most, TimePoint now) {
  const KeyListing listing = table.listing(most, now);
  REQUIRE(listing.keys.size() <= most);
  return {table.terms(), listing, 1000, now};
}

// The one that storage gives back.
KeyBuckets restored(const KeyBuckets& table) {
  KeyBuckets next(table.base());
  table.for_each([&](const KeyHash& key) { REQUIRE(next.restore(key, table.balance(key))); });
  return next;
}

// The table never has a micro-token more than the exact model, or one for each change, and falls
// short of it by no more than that for each operation. `may_lag`: also where it may lose (drops,
// sweeps, short listings).
void run_against_exact_model(std::uint64_t seed, bool may_lag) {
  Prng prng(seed);
  const BucketTerms first = random_terms(prng);
  const Tokens spent = prng.chance(1, 2) ? first.size : Tokens{};
  ExactTable model(first, spent);
  KeyBuckets table(first, Spent{.spent = spent, .owed = {}}, kStart);
  TimePoint now = kStart;
  std::int64_t operations = 0;
  std::int64_t changes = 0;
  for (int i = 0; i < 1500; ++i) {
    now += Duration(static_cast<std::int64_t>(prng.next() >> (30 + prng.below(34))));
    const std::uint64_t n = prng.below(ExactTable::kKeys);
    const Wide level = model.level(n, now);
    ExactBucket& exact = model.at(n, now);
    const Tokens had = table.level(key(n), now);
    REQUIRE(ExactBucket::units(had) < level + kMicro * (1 + changes));
    if (!may_lag) {
      REQUIRE(ExactBucket::units(had + Tokens::micro(operations + 2)) > level);
    }
    ++operations;
    const Tokens amount = Tokens::micro(prng.between(0, 20'000'000));
    switch (prng.below(may_lag ? 14U : 10U)) {
      case 0: {
        const BucketTerms terms = random_terms(prng);
        table.change(terms, now);
        model.change(terms, now);
        ++changes;
        break;
      }
      case 1:
        table = restored(table);
        break;
      case 2:
        table.cut(key(n), amount, now);
        exact.spent = std::max(exact.spent,
                               ExactBucket::units(model.terms().size) - ExactBucket::units(amount));
        REQUIRE(table.level(key(n), now) <= amount);
        break;
      case 10:
        table.put(key(n), amount, now);
        exact.spent -= std::min(exact.spent, ExactBucket::units(amount));
        break;
      case 11:
        sweep(table, prng.below(10), now, key(prng.next()));
        break;
      case 12:
        if (prng.chance(1, 20)) {
          table = heir(table, prng.below(30), now);
        }
        break;
      default:
        if (table.take(key(n), amount, Tokens{}, now).verdict == Verdict::kTaken) {
          exact.spent += ExactBucket::units(amount);
          REQUIRE(exact.spent < ExactBucket::units(model.terms().size) + kMicro * (1 + changes));
        }
    }
  }
  table.check_invariants();
}

}  // namespace

TEST_SUITE("bucket/key_buckets") {
  TEST_CASE("keys are independent and minted at the limit's rate") {
    KeyBuckets table = table_of(Rate::per_second(2), 3);
    CHECK(take(table, 1, 3, kStart));
    CHECK_FALSE(take(table, 1, 1, kStart));
    CHECK(take(table, 2, 3, kStart));
    CHECK_FALSE(take(table, 1, 1, kStart + milliseconds(499)));
    CHECK(take(table, 1, 1, kStart + milliseconds(500)));
    CHECK(table.size() == 2);
  }

  TEST_CASE("never more than an exact bucket, and less only by roundings") {
    for (std::uint64_t seed = 0; seed < 60; ++seed) {
      CAPTURE(seed);
      run_against_exact_model(seed, false);
    }
  }

  TEST_CASE("refunds, sweeps and whoever goes on never add a token") {
    for (std::uint64_t seed = 1000; seed < 1060; ++seed) {
      CAPTURE(seed);
      run_against_exact_model(seed, true);
    }
  }

  TEST_CASE("touching a key often at a low rate loses nothing") {
    // One token per hour, touched every 10 ms: 2.8 micro-tokens per touch.
    KeyBuckets table = table_of(Rate::of(Tokens::whole(1), seconds(3600)), 5, 5);
    TimePoint now = kStart;
    std::int64_t taken = 0;
    for (int i = 0; i < 360'000 * 2; ++i) {
      now += milliseconds(10);
      taken += take(table, 7, 1, now) ? 1 : 0;
    }
    CHECK(taken == 1);  // the second token lacks what the rate rounded away
    CHECK(table.level(key(7), now) == Tokens::micro(999'999));
  }

  TEST_CASE("saturating load gets at least 99.9 percent of rate times time, and never more") {
    Prng prng(5);
    const Rate rate = Rate::nano_per_second(333'333'333'333);
    KeyBuckets table = table_of(rate, 10);
    TimePoint now = kStart;
    Tokens taken;
    for (int i = 0; i < 100'000; ++i) {
      now += prng.between(Duration(1), milliseconds(2));
      const Tokens cost = Tokens::micro(prng.between(1, 2'000'000));
      if (table.take(key(1), cost, Tokens{}, now).verdict == Verdict::kTaken) {
        taken += cost;
      }
      REQUIRE(taken <= Tokens::whole(10) + rate.over(now - kStart));
    }
    CHECK(taken >= (rate.over(now - kStart)).scaled(999, 1000));
  }

  TEST_CASE("a full bucket can be emptied at any moment, in one take or in several") {
    Prng prng(6);
    KeyBuckets table = table_of(Rate::nano_per_second(1'234'567'891), 5);
    TimePoint now = kStart;
    for (int i = 0; i < 1000; ++i) {
      REQUIRE(take(table, 1, 5, now));
      REQUIRE(take(table, 2, 2, now));
      REQUIRE(take(table, 2, 3, now));
      REQUIRE(table.level(key(1), now) == Tokens{});
      now += seconds(5) + prng.between(Duration(0), seconds(1));
    }
  }

  TEST_CASE("after the promised wait the take succeeds, and not a millisecond earlier") {
    Prng prng(8);
    for (int i = 0; i < 2000; ++i) {
      const Rate rate = Rate::nano_per_second(prng.between(1'000, 1'000'000'000'000));
      KeyBuckets table = table_of(rate, 10);
      TimePoint now = kStart + prng.between(Duration(0), seconds(3));
      table.take(key(1), Tokens::micro(prng.between(0, 10'000'000)), Tokens{}, now);
      const Tokens cost = Tokens::micro(prng.between(1, 6'000'000));
      const Tokens floor = Tokens::whole(prng.between(0, 4));
      const auto outcome = table.peek(key(1), cost, floor, now);
      REQUIRE((outcome.verdict == Verdict::kTaken) == (outcome.wait == Duration::zero()));
      if (outcome.wait > milliseconds(1)) {
        const TimePoint early = now + outcome.wait - milliseconds(1);
        if (rate.over(milliseconds(1)) > Tokens{}) {
          REQUIRE(table.peek(key(1), cost, floor, early).verdict == Verdict::kShort);
        }
      }
      REQUIRE(table.take(key(1), cost, floor, now + outcome.wait).verdict == Verdict::kTaken);
    }
    CHECK(table_of(Rate::per_second(1), 5).peek(key(1), Tokens::whole(6), {}, kStart).wait ==
          Duration::max());
  }

  TEST_CASE("an absent key has what the fresh bucket has") {
    KeyBuckets table = table_of(Rate::per_second(1), 10, 10);
    CHECK_FALSE(take(table, 1, 1, kStart));
    CHECK(table.size() == 0);
    CHECK(table.level(key(1), kStart + seconds(4)) == Tokens::whole(4));
    CHECK(take(table, 1, 4, kStart + seconds(4)));
    CHECK_FALSE(take(table, 1, 1, kStart + seconds(4)));
    CHECK(table.fresh(kStart + seconds(40)) == Spent{});
  }

  TEST_CASE("a table goes on where another one ended, key by key") {
    KeyBuckets table = table_of(Rate::per_second(1), 10, 10);
    const TimePoint later = kStart + seconds(8);
    CHECK(take(table, 1, 3, later));
    CHECK(take(table, 2, 8, later));
    KeyBuckets next = heir(table, 10, later);
    CHECK(next.level(key(1), later) == Tokens::whole(5));
    CHECK(next.level(key(2), later) == Tokens{});
    CHECK(next.level(key(3), later) == Tokens::whole(8));
    CHECK(next.level(key(3), later + seconds(1)) == Tokens::whole(9));
  }

  TEST_CASE("a table told too few keys has a fresh bucket low enough for the others") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    for (std::uint64_t n = 1; n <= 9; ++n) {
      CHECK(take(table, n, static_cast<std::int64_t>(n), kStart));
    }
    KeyBuckets next = heir(table, 4, kStart);
    CHECK(next.size() == 4);
    CHECK(next.level(key(9), kStart) == Tokens::whole(1));
    CHECK(next.level(key(6), kStart) == Tokens::whole(4));
    CHECK(next.level(key(5), kStart) == Tokens::whole(5));
    CHECK(next.level(key(1), kStart) == Tokens::whole(5));
    CHECK(next.level(key(77), kStart) == Tokens::whole(5));
  }

  TEST_CASE("where there is no room for a key that is set, the fresh bucket falls to its level") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    table.allow(1);
    table.set(key(1), {.spent = Tokens::whole(8), .owed = {}}, kStart);
    table.set(key(2), {.spent = Tokens::whole(7), .owed = Tokens::whole(2)}, kStart);
    CHECK(table.size() == 1);
    CHECK(table.level(key(2), kStart) == Tokens::whole(3));
    CHECK(table.fresh(kStart) == Spent{.spent = Tokens::whole(7), .owed = Tokens::whole(2)});
  }

  TEST_CASE("a cut lowers one key to the ceiling and never raises it") {
    KeyBuckets table = table_of(Rate::per_second(2), 10);
    table.cut(key(1), Tokens::whole(4), kStart);
    CHECK(table.size() == 1);
    CHECK(table.level(key(1), kStart) == Tokens::whole(4));
    CHECK(table.level(key(2), kStart) == Tokens::whole(10));
    table.cut(key(1), Tokens::whole(6), kStart);
    CHECK(table.level(key(1), kStart) == Tokens::whole(4));
    CHECK(table.level(key(1), kStart + seconds(1)) == Tokens::whole(6));  // minted on top
    table.cut(key(1), Tokens::whole(3), kStart + seconds(1));
    CHECK(table.level(key(1), kStart + seconds(1)) == Tokens::whole(3));
    table.cut(key(1), Tokens::whole(-2), kStart + seconds(1));
    CHECK(table.level(key(1), kStart + seconds(1)) == Tokens{});
  }

  TEST_CASE("a cut above the level leaves no trace of an absent key") {
    KeyBuckets table = table_of(Rate::per_second(2), 10, 10);
    table.cut(key(1), Tokens::whole(4), kStart + seconds(2));
    CHECK(table.size() == 0);
    CHECK(table.level(key(1), kStart + seconds(2)) == Tokens::whole(4));
  }

  TEST_CASE("where there is no room for a key that is cut, the fresh bucket falls with it") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    table.allow(1);
    table.cut(key(1), Tokens::whole(2), kStart);
    table.cut(key(2), Tokens::whole(3), kStart);
    CHECK(table.size() == 1);
    CHECK(table.level(key(2), kStart) == Tokens::whole(3));
    CHECK(table.fresh(kStart).spent == Tokens::whole(7));
  }

  TEST_CASE("a cut between two micro-tokens keeps no fraction on top") {
    // One micro-token in 1000 ns.
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    const TimePoint between = kStart + Duration(500);
    table.cut(key(1), Tokens::whole(4), between);
    CHECK(table.level(key(1), between) <= Tokens::whole(4));
    CHECK(table.level(key(1), between + Duration(999)) <= Tokens::whole(4));
    CHECK(table.level(key(1), between + Duration(1500)) == Tokens::whole(4) + Tokens::micro(1));
  }

  TEST_CASE("only keys that have what the fresh bucket has are dropped") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    for (std::uint64_t n = 1; n <= 100; ++n) {
      CHECK(take(table, n, n <= 50 ? 1 : 5, kStart));
    }
    CHECK(sweep(table, 1000, kStart + milliseconds(999)) == 0);
    CHECK(sweep(table, 1000, kStart + seconds(1)) == 50);
    CHECK(table.size() == 50);
    std::size_t dropped = 0;
    KeyHash from;
    for (int i = 0; i < 60; ++i) {
      std::size_t most = 1;
      dropped += table.sweep(from, most, kStart + seconds(5)).size();
    }
    CHECK(dropped == 50);
    table.check_invariants();
  }

  TEST_CASE("a key that is fuller than the fresh bucket is kept and listed") {
    KeyBuckets table = table_of(Rate::per_second(1), 10, 6);
    table.set(key(1), {.spent = Tokens::whole(2), .owed = {}}, kStart);
    table.set(key(2), {.spent = Tokens::whole(6), .owed = {}}, kStart);
    CHECK(heir(table, 10, kStart).level(key(1), kStart) == Tokens::whole(8));
    CHECK(table.listing(10, kStart, Forget::kAsFull).keys.empty());
    CHECK(sweep(table, 10, kStart + seconds(5)) == 1);
    CHECK(table.level(key(1), kStart + seconds(5)) == Tokens::whole(10));
    CHECK(sweep(table, 10, kStart + seconds(6)) == 1);
  }

  TEST_CASE("a full key that is kept owes nothing, and goes when its time is over") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    table.set(key(1), {}, kStart);
    table.keep(key(1), Tokens::whole(7));
    table.change({Rate::per_second(1), Tokens::whole(5)}, kStart);
    table = restored(table);
    table.check_invariants();
    CHECK(table.spent(key(1), kStart) == Spent{});
    CHECK(table.kept_for(key(1), kStart + seconds(3)) == Tokens::whole(4));
    CHECK(sweep(table, 10, kStart + seconds(6)) == 0);
    CHECK(sweep(table, 10, kStart + seconds(7)) == 1);
  }

  TEST_CASE("no new keys come where no more are allowed, and old ones stay") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    for (std::uint64_t n = 1; n <= 3; ++n) {
      CHECK(take(table, n, 2, kStart));
    }
    table.allow(1);
    CHECK(table.size() == 3);
    CHECK(take(table, 1, 1, kStart));
    CHECK(table.take(key(4), Tokens::whole(1), {}, kStart).verdict == Verdict::kTooManyKeys);
    CHECK(sweep(table, 10, kStart + seconds(3)) == 3);
    CHECK(take(table, 4, 1, kStart + seconds(3)));
  }

  TEST_CASE("a raised limit brings as many tokens as room: what was spent stays spent") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    CHECK(take(table, 1, 4, kStart));
    table.change({Rate::per_second(2), Tokens::whole(100)}, kStart + seconds(3));
    CHECK(table.level(key(1), kStart + seconds(3)) == Tokens::whole(99));
    CHECK(table.level(key(2), kStart + seconds(3)) == Tokens::whole(100));
    CHECK(table.level(key(1), kStart + seconds(4)) == Tokens::whole(100));
  }

  TEST_CASE("lowered and raised again, a bucket has what it would have had") {
    KeyBuckets table = table_of(Rate::per_second(1), 100);
    CHECK(take(table, 1, 1, kStart));
    CHECK(take(table, 2, 60, kStart));
    table.change({Rate::per_second(1), Tokens::whole(5)}, kStart);
    CHECK(table.level(key(1), kStart) == Tokens::whole(4));
    CHECK(table.spent(key(2), kStart) ==
          Spent{.spent = Tokens::whole(5), .owed = Tokens::whole(55)});
    CHECK(table.most_owed(kStart) == Tokens::whole(55));
    // Five are minted into the bucket, five more pay what is owed.
    const TimePoint later = kStart + seconds(10);
    CHECK(table.spent(key(2), later) == Spent{.spent = {}, .owed = Tokens::whole(50)});
    CHECK(sweep(table, 10, later) == 1);
    table.change({Rate::per_second(1), Tokens::whole(100)}, later);
    CHECK(table.level(key(1), later) == Tokens::whole(100));
    CHECK(table.level(key(2), later) == Tokens::whole(50));
    CHECK(table.most_owed(later) == Tokens{});
  }

  TEST_CASE("debt stays when a limit changes, as far as the new one permits it") {
    KeyBuckets table = table_of(Rate::per_second(1), 100);
    CHECK(table.spend(key(1), Tokens::whole(130), kStart));
    const Tokens half = Tokens::whole(50);
    table.change({Rate::per_second(1), half}, kStart, half);
    CHECK(table.spent(key(1), kStart) ==
          Spent{.spent = Tokens::whole(100), .owed = Tokens::whole(30)});
    table.change({Rate::per_second(1), Tokens::whole(100)}, kStart, Tokens::whole(100));
    CHECK(table.level(key(1), kStart) == Tokens::whole(-30));
    CHECK(sweep(table, 10, kStart + seconds(129)) == 0);
    CHECK(sweep(table, 10, kStart + seconds(130)) == 1);
  }

  TEST_CASE("what was spent of a limit that ended drains at its rate") {
    KeyBuckets table = table_of(Rate::per_second(1), 100);
    CHECK(take(table, 1, 60, kStart));
    table.change({Rate::per_second(1), Tokens{}}, kStart);
    CHECK(table.take(key(1), Tokens::whole(1), {}, kStart).verdict == Verdict::kShort);
    CHECK(table.take(key(2), Tokens::whole(1), {}, kStart).wait == Duration::max());
    CHECK_FALSE(table.as_new(kStart + seconds(59)));
    table.change({Rate::per_second(1), Tokens::whole(100)}, kStart + seconds(20));
    CHECK(table.level(key(1), kStart + seconds(20)) == Tokens::whole(60));
    CHECK(sweep(table, 10, kStart + seconds(60)) == 1);
    CHECK(table.as_new(kStart + seconds(60)));
  }

  TEST_CASE("an overdrawn bucket is below zero until that is minted") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    CHECK(table.spend(key(1), Tokens::whole(12), kStart));
    CHECK(table.level(key(1), kStart) == Tokens::whole(-2));
    CHECK(table.level(key(1), kStart + seconds(3)) == Tokens::whole(1));
  }

  TEST_CASE("records that make no sense are refused") {
    const KeyBuckets table = table_of(Rate::per_second(1), 10);
    KeyBuckets::Base base = table.base();
    CHECK(KeyBuckets::consistent(base));
    base.terms.rate = Rate::per_second(-1);
    CHECK_FALSE(KeyBuckets::consistent(base));
    base = table.base();
    base.meter.fraction = -1;
    CHECK_FALSE(KeyBuckets::consistent(base));
    base = table.base();
    base.fresh.full_at = INT64_MAX;
    CHECK_FALSE(KeyBuckets::consistent(base));
    KeyBuckets next(table.base());
    CHECK_FALSE(next.restore(key(1), {.full_at = INT64_MIN, .owed = 0}));
    CHECK_FALSE(next.restore(key(1), {.full_at = INT64_MAX, .owed = 0}));
    CHECK_FALSE(next.restore(key(1), {.full_at = 0, .owed = INT64_MIN}));
    CHECK(next.restore(key(1), {.full_at = 1, .owed = 1}));
    CHECK_FALSE(next.restore(key(1), {.full_at = 1, .owed = 1}));
  }

  TEST_CASE("what its owner prepaid lies in the bucket and no longer") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    CHECK(table.prepaid(key(1)) == nullptr);
    CHECK(take(table, 1, 1, kStart));
    table.prepaid(key(1))->set_left(Tokens::micro(-7));
    CHECK(table.prepaid(key(1))->left() == Tokens::micro(-7));
    table.forget_prepaid();
    CHECK(table.prepaid(key(1))->left() == Tokens{});
  }

  TEST_CASE("the floor of a class stays out of its reach") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    const Tokens floor = Tokens::whole(4);
    CHECK(table.take(key(1), Tokens::whole(6), floor, kStart).verdict == Verdict::kTaken);
    CHECK(table.take(key(1), Tokens::whole(1), floor, kStart).verdict == Verdict::kShort);
    CHECK(table.take(key(1), Tokens::whole(4), Tokens{}, kStart).verdict == Verdict::kTaken);
  }

  TEST_CASE("years at the largest rate neither overflow nor add a token") {
    const Rate rate = Rate::nano_per_second(Rate::kMaxNano);
    const Tokens size = Tokens::micro(Tokens::kMaxMicro);
    KeyBuckets table({rate, size}, Spent{}, kStart);
    TimePoint now = kStart;
    for (int i = 0; i < 2000; ++i) {
      REQUIRE(table.take(key(1), size, {}, now).verdict == Verdict::kTaken);
      REQUIRE(table.take(key(1), size, {}, now).verdict == Verdict::kShort);
      REQUIRE(table.level(key(1), now + seconds(1)) <= rate.over(seconds(1)) + Tokens::micro(1));
      now += i % 10 == 9 ? seconds(3'000'000) : seconds(300);
    }
    CHECK(table.fresh(now) == Spent{});
  }

  TEST_CASE(
      "a deduction takes from every key, stops at zero, and rewrites only full and low keys") {
    KeyBuckets table = table_of(Rate::per_second(1), 100);
    const TimePoint now = kStart + seconds(2);
    table.spend(key(1), Tokens::whole(1), kStart);  // full again by now
    table.spend(key(2), Tokens::whole(50), now);
    table.spend(key(3), Tokens::whole(97), now);
    table.spend(key(4), Tokens::whole(110), now);
    CHECK(table.deduct(Tokens::whole(5), now).size() == 3);
    for (const KeyBuckets& one : {table, restored(table)}) {
      CHECK(one.level(key(1), now) == Tokens::whole(95));
      CHECK(one.level(key(2), now) == Tokens::whole(45));
      CHECK(one.level(key(3), now) == Tokens{});
      CHECK(one.level(key(4), now) == Tokens::whole(-10));
      CHECK(one.level(key(5), now) == Tokens::whole(95));
      CHECK(one.level(key(5), now + seconds(9)) == Tokens::whole(100));
    }
  }

  TEST_CASE("deductions of the largest size without end leave a table that can be stored") {
    const Tokens size = Tokens::micro(Tokens::kMaxMicro);
    KeyBuckets table({Rate{}, size}, Spent{}, kStart);
    table.spend(key(1), Tokens::whole(1), kStart);
    for (int i = 0; i < 50; ++i) {
      table.deduct(size, kStart);
      table.check_invariants();
      CHECK(restored(table).level(key(1), kStart) == Tokens{});
    }
  }

  TEST_CASE("an idle key costs less than 50 bytes") {
    KeyBuckets table = table_of(Rate::per_second(1), 10);
    Prng prng(9);
    for (int i = 0; i < 200'000; ++i) {
      table.take(KeyHash{prng.next(), prng.next()}, Tokens::whole(1), {}, kStart);
    }
    CHECK(table.size() == 200'000);
    CHECK(table.memory() < 200'000U * 50);
  }
}

}  // namespace brigade::key_buckets_test
