// Limits of few tokens: kept together at the owned buckets of their shard's leader, once no node
// has a part of them any more.
#include <doctest/doctest.h>

#include "node/owner/owned_buckets.h"
#include "node/types/key_space.h"

namespace brigade::node::few_tokens_test {

constexpr const char* kLimit = "mails";
const KeyHash kWhole = KeySpace(kLimit).hash({});
const LedgerId kParts{.limit = kLimit, .key = {}};

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const base::TimePoint time{base::seconds(1000) + base::milliseconds(ms)};
  return {.slow = time, .fast = time};
}
// At 20/s it is not slow, up to 200 tokens.
bucket::LimitSpec mails(std::int64_t burst, std::int64_t rate = 20) {
  bucket::LimitSpec spec;
  spec.name = kLimit;
  spec.rate = Rate::per_second(rate);
  spec.burst = whole(burst);
  return spec;
}

struct Leader {
  TokenStore store{ShardId(0), 1};
  std::uint64_t index = 2;
  Account account;
  std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>(1000);
  std::optional<OwnedBuckets> owner;
  Ticket ticket = 0;

  explicit Leader(std::int64_t burst) {
    store.apply(1, RaiseVersion{.version = kNewestVersion});
    account = apply(OpenSession{.node = NodeId(1), .boot = {1, 2}, .attempt = 1}, 0).account;
    owner.emplace(store, OwnerTerm{.begins = 2, .handover = nullptr, .drift = {}, .memory = memory},
                  at(0));
    configure(burst, 0);
  }
  Outcome apply(const Command& command, std::int64_t ms) {
    const Outcome outcome = store.apply(++index, command);
    store.check_invariants();
    if (owner) {
      owner->confirmed(at(ms), at(ms));
    }
    return outcome;
  }
  void configure(const bucket::LimitSpec& spec, std::int64_t ms) {
    Configure entry{.stamp = base::milliseconds(ms), .limits = {spec}, .dropped = {}};
    owner->begin_change(entry, at(ms));
    apply(entry, ms);
    owner->follow(at(ms));
    owner->end_change();
  }
  void configure(std::int64_t burst, std::int64_t ms) { configure(mails(burst), ms); }
  // The only node gets all of a ledger.
  void give_all(const LedgerId& id, std::int64_t ms) {
    const Ledger& ledger = *store.ledger(id);
    apply(ChangeShares{.stamp = base::milliseconds(ms),
                       .changes = {GrowShare{.ledger = id,
                                             .account = account,
                                             .more_rate = ledger.rate(),
                                             .more_size = ledger.burst(),
                                             .tokens = ledger.burst()}}},
          ms);
  }
  // It gives back what it has of a limit that is over.
  void take_back(const LedgerId& id, std::int64_t ms) {
    apply(ChangeShares{.stamp = base::milliseconds(ms),
                       .changes = {ShrinkShare{
                           .ledger = id, .account = account, .rate = {}, .size = {}}}},
          ms);
    apply(
        ChangeShares{
            .stamp = base::milliseconds(ms),
            .changes = {AckShrink{
                .ledger = id, .account = account, .epoch = Epoch(index), .surplus = whole(3)}}},
        ms);
    REQUIRE(store.ledger(id) == nullptr);
    owner->follow_shares(at(ms));
  }
  DecisionReply take(std::int64_t cost, std::int64_t ms, KeyHash key = kWhole) {
    owner->confirmed(at(ms), at(ms));
    const DecisionRequest ask{
        .ticket = ++ticket, .ledger = {.limit = kLimit, .key = key}, .cost = whole(cost)};
    const DecisionReply told = owner->decide(ask, at(ms)).value();
    owner->check_invariants();
    return told;
  }
};

TEST_CASE("few tokens are one bucket, whatever key a peer may name") {
  Leader leader(5);
  CHECK(leader.store.ledgers().empty());
  CHECK(leader.take(5, 0).verdict == Verdict::kAdmitted);
  CHECK(leader.take(1, 0).verdict == Verdict::kRefused);
  CHECK(leader.take(1, 0, {1, 2}).verdict == Verdict::kNoRights);
  CHECK(leader.take(1, 51).verdict == Verdict::kAdmitted);
  CHECK(leader.owner->in_memory().bytes() == MemoryUse::kBucketBytes);
}

TEST_CASE("few tokens are not lent") {
  Leader leader(15);
  const LeaseRequest request{.ledger = {.limit = kLimit, .key = kWhole},
                             .number = 1,
                             .wants = {.want = whole(4), .least = whole(1), .unit = whole(1)}};
  CHECK(leader.owner->lend(NodeId(2), request, at(0)).amount == Tokens{});
}

TEST_CASE("a key keeps its place at max_keys while tokens of it are lent") {
  Leader leader(15);
  bucket::LimitSpec spec = mails(1000, 1000);
  spec.per_key = true;
  spec.max_keys = 2;
  leader.configure(spec, 0);
  const KeyHash busy = KeySpace(kLimit).hash("busy");
  const LeaseRequest request{.ledger = {.limit = kLimit, .key = busy},
                             .number = 1,
                             .wants = {.want = whole(20), .least = whole(1), .unit = whole(1)}};
  REQUIRE(leader.take(1000, 1000, KeySpace(kLimit).hash("drained")).verdict == Verdict::kAdmitted);
  REQUIRE(leader.take(1, 1000, busy).verdict == Verdict::kAdmitted);
  spec.max_keys = 1;
  leader.configure(spec, 1000);
  REQUIRE(leader.owner->lend(NodeId(2), request, at(1000)).amount == whole(20));
  leader.owner->sweep(at(1050));
  const DecisionReply other = leader.take(1, 1050, KeySpace(kLimit).hash("new"));
  CHECK(other.verdict == Verdict::kTooManyKeys);
  CHECK(other.remaining == whole(1000));
  CHECK(leader.take(1, 1050, busy).verdict == Verdict::kAdmitted);
}

TEST_CASE("few tokens have their place, however many keys there are") {
  Leader fast(5);
  fast.memory->take(1000);
  CHECK(fast.take(1, 0).verdict == Verdict::kAdmitted);
  Leader slow(100);
  slow.configure(mails(15, 1), 10);
  slow.memory->take(1000);
  slow.owner->confirmed(at(3000), at(3000));
  const DecisionRequest ask{.ledger = {.limit = kLimit, .key = kWhole}, .cost = whole(1)};
  CHECK_FALSE(slow.owner->decide(ask, at(3000)));  // it waits for the log
}

TEST_CASE("a limit that is not spread any more begins when its shares are back") {
  Leader leader(100);
  REQUIRE(leader.store.ledger(kParts) != nullptr);
  CHECK(leader.take(1, 0).verdict == Verdict::kNoRights);
  leader.give_all(kParts, 1);
  leader.configure(10, 10);
  CHECK(leader.take(1, 2000).verdict == Verdict::kNoRights);
  leader.take_back(kParts, 2001);
  CHECK(leader.take(1, 2001).verdict == Verdict::kRefused);
  CHECK(leader.take(1, 2052).verdict == Verdict::kAdmitted);
  CHECK(leader.take(1, 2053).verdict == Verdict::kRefused);
}

TEST_CASE("a slow limit begins when its shares are back") {
  Leader leader(100);
  leader.give_all(kParts, 1);
  leader.configure(mails(12, 1), 10);
  leader.configure(mails(13, 1), 20);
  CHECK(leader.store.shares_outstanding(kLimit));
  leader.take_back(kParts, 9000);
  const auto begins = leader.store.ahead(kLimit, kWhole, {}, base::seconds(11));
  REQUIRE(begins);
  CHECK(begins->level == whole(2));  // 97 of 100 were spent; minted since
  CHECK(begins->terms.size == whole(13));
}

TEST_CASE("parts that come back just before a handover leave nothing to the next leader") {
  Leader leader(100);
  leader.give_all(kParts, 1);
  leader.configure(10, 10);
  Handover handover{.stamp = base::seconds(5)};
  leader.owner->hand_over(handover, at(5000));
  leader.take_back(kParts, 5001);  // it was in the log already
  leader.store.apply(++leader.index, handover);
  leader.owner.emplace(leader.store,
                       OwnerTerm{.begins = ++leader.index, .handover = &handover, .drift = {}},
                       at(5010));
  CHECK(leader.take(1, 5010).verdict == Verdict::kRefused);
  CHECK(leader.take(1, 5061).verdict == Verdict::kAdmitted);
}

TEST_CASE("a limit that becomes a spread one is no business of its owner any more") {
  Leader leader(10);
  CHECK(leader.take(10, 0).verdict == Verdict::kAdmitted);
  leader.configure(100, 10);
  CHECK(leader.take(1, 20).verdict == Verdict::kNoRights);
  const Ledger* parts = leader.store.ledger(kParts);
  REQUIRE(parts != nullptr);
  CHECK(parts->level_at(base::milliseconds(10)).floor() == 90);
}

}  // namespace brigade::node::few_tokens_test
