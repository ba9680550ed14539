// The leader of slow keys: what it spends in memory, what waits for the log, what is lost with it.
#include "node/owner/prepaid_buckets.h"

#include <doctest/doctest.h>

#include "tests/node/owner/prepaid_leader.h"

namespace brigade::node::prepaid_buckets_test {

using prepaid::hourly;

// It opens no allowance, so that chunks pay for everything.
class Leader : public prepaid::Leader {
 public:
  explicit Leader(bucket::LimitSpec spec = hourly(), Bug bug = Bug::kNone)
      : prepaid::Leader(std::move(spec), bug) {
    elect();
  }
  void elect() {
    prepaid::Leader::elect();
    owner().allowances().set_changing(true);
  }
};

TEST_SUITE("node/ahead_desk") {
  TEST_CASE("the first take waits for a chunk, the next ones do not") {
    Leader leader;
    CHECK_FALSE(leader.take(1));
    CHECK(leader.total() == Tokens::whole(1000));
    leader.wait(1, 49);
    CHECK(leader.log() == 50);
    for (int i = 1; i <= 50; ++i) {
      const auto told = leader.take(1);
      REQUIRE(told);
      CHECK(told->verdict == Verdict::kAdmitted);
      CHECK(told->remaining == Tokens::whole(1000 - i));
    }
    CHECK_FALSE(leader.take(1));
  }

  TEST_CASE("before a term ends credits go back once, and the key keeps all that it has") {
    Leader leader;
    leader.taken_from_chunk(10);
    leader.owner().return_credits();
    auto command = leader.flush();
    REQUIRE(command);
    REQUIRE(command->spends.size() == 1);
    CHECK(command->spends[0].amount == -Tokens::whole(40));
    CHECK(leader.total() == Tokens::whole(990));
    CHECK_FALSE(leader.take(1));  // it waits, and is not refused
    leader.apply(*command);
    CHECK(leader.credit() == Tokens{});
    CHECK(leader.total() == Tokens::whole(990));
    leader.taken(1);
    leader.owner().return_credits();
    CHECK(leader.log() == -1);
    leader.owner().resume();
    leader.owner().return_credits();
    leader.wait(8, 60);  // who waits for more is not robbed of what is there
    CHECK(leader.log() > 0);
    CHECK(leader.credit() >= Tokens::whole(60));
    CHECK(leader.total() == Tokens::whole(989));
  }

  TEST_CASE("thousands of credits go back entry by entry, and a Handover has none left to take") {
    Leader leader;
    for (std::uint64_t i = 0; i < 3000; ++i) {
      leader.wait(i, 1, {.high = i + 2, .low = 0});
      if (i % 1000 == 999) {
        leader.log();
      }
    }
    leader.owner().return_credits();
    std::size_t returned = 0;
    while (const auto command = leader.flush()) {
      CHECK(command->spends.size() <= PrepaidBuckets::kSpendsMax);
      returned += command->spends.size();
      leader.apply(*command);
    }
    CHECK(returned == 3000);
    CHECK(leader.owner().give_up(leader.owner().limits(), 10'000, leader.now()).empty());
  }

  TEST_CASE("steady traffic has its next chunk before it needs it") {
    Leader leader;
    for (int i = 0; i < 52; ++i) {
      leader.taken(1);
      leader.log();
    }
    int waited = 0;
    for (int i = 0; i < 500; ++i) {
      waited += leader.take(1) ? 0 : 1;
      leader.log();
    }
    CHECK(waited == 0);
    CHECK(leader.credit() <= Tokens::whole(50));
    CHECK(leader.total() == Tokens::whole(1000 - 552));
  }

  TEST_CASE("a crash costs a light user at most half a percent through chunks") {
    bucket::LimitSpec monthly = hourly();
    monthly.rate = Rate::of(Tokens::whole(1000), base::seconds(30 * 86'400));
    for (std::int64_t requests = 1; requests < 40; ++requests) {
      Leader leader(monthly);
      for (std::int64_t i = 0; i < requests; ++i) {
        leader.taken(1);
        leader.log();
      }
      leader.elect();
      CHECK(leader.total() >= Tokens::whole(1000 - requests - 5));
    }
  }

  TEST_CASE("the credit of a key that falls idle goes back, so a later crash costs it nothing") {
    Leader leader;
    leader.taken_from_chunk(1);
    leader.pass(ChunkSizes::kIdleAfter);
    CHECK(leader.log() < -40);
    const Tokens total = leader.total();
    leader.elect();
    CHECK(leader.total() == total);
  }

  TEST_CASE("a cost above a chunk takes what it needs and nothing beyond") {
    Leader leader;
    CHECK(leader.taken(300).verdict == Verdict::kAdmitted);
    CHECK(leader.credit() == Tokens::whole(1));  // what a second mints
    CHECK(leader.total() == Tokens::whole(700));
  }

  TEST_CASE("who cannot have it is refused at once, with the time it takes") {
    Leader leader;
    leader.taken(990);
    const auto told = leader.take(15);
    REQUIRE(told);
    CHECK(told->verdict == Verdict::kRefused);
    CHECK(told->remaining == Tokens::whole(10));
    CHECK(told->retry_after == base::seconds(5));
    leader.pass(told->retry_after);
    CHECK(leader.taken(15).verdict == Verdict::kAdmitted);
    const auto never = leader.take(1001);
    REQUIRE(never);
    CHECK(never->retry_after == base::Duration::max());
  }

  TEST_CASE("credit counts as much as level where they together suffice") {
    Leader leader;
    leader.taken(949);
    leader.wait(7, 49);
    leader.log();
    leader.taken(1);
    CHECK(leader.credit() > Tokens::whole(40));
    CHECK(leader.total() == Tokens::whole(50));
    CHECK(leader.taken(50).verdict == Verdict::kAdmitted);
    CHECK(leader.total() == Tokens{});
  }

  TEST_CASE("a look shows level and credit, and takes neither") {
    Leader leader;
    leader.taken_from_chunk(1);
    CHECK(leader.credit() == Tokens::whole(49));
    const auto told = leader.take(900, true);
    REQUIRE(told);
    CHECK(told->verdict == Verdict::kAdmitted);
    CHECK(told->remaining == Tokens::whole(999));
    CHECK(leader.total() == Tokens::whole(999));
    CHECK(leader.take(0)->remaining == Tokens::whole(999));
  }

  TEST_CASE("a class leaves its reserve, of level and credit together") {
    bucket::LimitSpec spec = hourly();
    spec.priorities = {{.name = "batch", .reserved = 500}};
    Leader leader(spec);
    leader.taken(400);
    const auto told = leader.take(101, false, "batch");
    REQUIRE(told);
    CHECK(told->verdict == Verdict::kRefused);
    CHECK(told->retry_after == base::seconds(1));
    CHECK_FALSE(leader.take(100, false, "batch"));
    CHECK_FALSE(leader.take(600));
  }

  TEST_CASE("credit is cut as the bucket fills up") {
    Leader leader;
    leader.taken_from_chunk(1);
    CHECK(leader.credit() == Tokens::whole(49));
    leader.pass(base::seconds(40));  // level 990
    CHECK(leader.credit() == Tokens::whole(10));
    CHECK(leader.total() == Tokens::whole(1000));
    leader.pass(base::seconds(3600));
    CHECK(leader.credit() == Tokens{});
    CHECK(leader.total() == Tokens::whole(1000));
  }

  TEST_CASE("injected: credit that is not cut is more than the burst") {
    Leader leader(hourly(), Bug::kCreditUncut);
    leader.taken_from_chunk(1);
    leader.pass(base::seconds(3600));
    CHECK(leader.total() > Tokens::whole(1000));
  }

  TEST_CASE("a chunk that is applied late is cut to what still fits") {
    Leader leader;
    leader.wait(1, 49);
    const auto command = leader.flush();
    REQUIRE(command);
    leader.pass(base::seconds(30));
    leader.apply(*command);
    CHECK(leader.total() == Tokens::whole(1000));
    CHECK(leader.credit() == Tokens::whole(20));
  }

  TEST_CASE("a cost of the whole burst is admitted, however the bucket mints meanwhile") {
    bucket::LimitSpec tiny = hourly();
    tiny.burst = Tokens::whole(1);
    tiny.rate = Rate::of(Tokens::whole(1), base::seconds(60));
    Leader leader(tiny);
    leader.wait(1, 1);
    const auto command = leader.flush();
    REQUIRE(command);
    leader.pass(base::milliseconds(999));
    leader.apply(*command);
    const auto told = leader.take(1);
    REQUIRE(told);
    CHECK(told->verdict == Verdict::kAdmitted);
    CHECK(told->remaining == Tokens{});
    CHECK(leader.take(1)->verdict == Verdict::kRefused);
  }

  TEST_CASE("a new leader goes on from the log: at most a chunk is lost") {
    Leader leader;
    for (int i = 0; i < 300; ++i) {
      leader.taken(1);
      leader.log();
    }
    CHECK(leader.total() == Tokens::whole(700));
    leader.elect();
    CHECK(leader.total() <= Tokens::whole(700));
    CHECK(leader.total() >= Tokens::whole(650));
    CHECK(leader.credit() == Tokens{});
  }

  TEST_CASE("injected: what is spent before it is logged is there again under the next leader") {
    Leader leader(hourly(), Bug::kSpendBeforeLogged);
    CHECK(leader.take(1)->verdict == Verdict::kAdmitted);
    leader.wait(1, 49);
    CHECK(leader.log() == 50);
    CHECK(leader.take(300)->verdict == Verdict::kAdmitted);
    CHECK(leader.total() == Tokens::whole(700));
    leader.elect();
    CHECK(leader.total() > Tokens::whole(700));
  }

  TEST_CASE("a handover gives credits back, and whoever gave them spends them no more") {
    Leader leader;
    leader.taken_from_chunk(1);
    Handover handover;
    handover.credits = leader.owner().give_up({"hourly"}, 10, leader.now());
    CHECK(leader.credit() == Tokens{});
    leader.store().apply(50, handover);
    CHECK(leader.total() == Tokens::whole(999));
    leader.elect();
    CHECK(leader.total() == Tokens::whole(999));
  }

  TEST_CASE("a handover gives back a refund of a limit that this leader has decided nothing of") {
    Leader leader;
    leader.taken(100);
    leader.elect();
    leader.owner().refund(leader.id(), Tokens::whole(3), leader.now());
    const Tokens total = leader.total();
    Handover handover;
    handover.credits = leader.owner().give_up(leader.owner().limits(), 10, leader.now());
    leader.store().apply(50, handover);
    leader.elect();
    CHECK(leader.total() == total);
  }

  TEST_CASE("a handover without room loses credits, never doubles them") {
    Leader leader;
    leader.taken_from_chunk(1);
    Handover handover;
    handover.credits = leader.owner().give_up({"hourly"}, 0, leader.now());
    CHECK(handover.credits.empty());
    leader.store().apply(50, handover);
    CHECK(leader.total() == Tokens::whole(950));
  }

  TEST_CASE("several asks of one key share one chunk, and each counts once") {
    Leader leader;
    for (Ticket ticket = 1; ticket <= 3; ++ticket) {
      leader.wait(ticket, 40);
    }
    leader.wait(2, 40);  // repeated by its requester
    CHECK(leader.log() == 121);
    for (int i = 0; i < 3; ++i) {
      CHECK(leader.take(40));
    }
  }

  TEST_CASE("who asks while a chunk is on its way waits for the next one") {
    Leader leader;
    leader.wait(1, 1);
    const auto first = leader.flush();
    REQUIRE(first);
    leader.wait(2, 1);
    CHECK_FALSE(leader.flush());
    leader.apply(*first);
    CHECK(leader.take(1));
    CHECK(leader.take(1));  // of the same key: the chunk serves both
  }

  TEST_CASE("what is in no log credits nobody, and is asked for again") {
    Leader leader;
    leader.wait(1, 1);
    REQUIRE(leader.flush());
    leader.owner().failed();
    CHECK(leader.credit() == Tokens{});
    CHECK(leader.log() > 0);
  }

  TEST_CASE("a refund goes back into the bucket, and whoever needs it meanwhile waits for that") {
    Leader leader;
    leader.taken(900);
    leader.owner().refund(leader.id(), Tokens::whole(500), leader.now());
    CHECK(leader.total() == Tokens::whole(600));
    const auto command = leader.flush();
    REQUIRE(command);
    CHECK(command->spends.front().amount < Tokens{});
    CHECK(leader.total() == Tokens::whole(600));
    CHECK_FALSE(leader.take(590));
    leader.wait(3, 590);
    leader.apply(*command);
    CHECK(leader.total() == Tokens::whole(600));
    CHECK(leader.credit() <= Tokens::whole(50));
    CHECK(leader.taken(590).verdict == Verdict::kAdmitted);
    CHECK(leader.take(11)->verdict == Verdict::kRefused);
  }

  TEST_CASE("a limit that changes gives credits back") {
    Leader leader;
    leader.taken_from_chunk(1);
    bucket::LimitSpec raised = hourly();
    raised.burst = Tokens::whole(2000);
    leader.configure(raised);
    CHECK(leader.credit() == Tokens{});
    CHECK(leader.total() == Tokens::whole(1999));
  }

  TEST_CASE("a change that keeps rate and burst gives nothing to a key whose chunk overdrew it") {
    prepaid::Leader leader;
    leader.taken(1000);
    bucket::LimitSpec spec = hourly();
    spec.burst = Tokens::whole(900);  // the key owes 100
    leader.configure(spec);
    leader.pass(base::seconds(10));
    REQUIRE(leader.taken(10).verdict == Verdict::kAdmitted);
    REQUIRE(leader.credit() == Tokens::whole(1));
    REQUIRE(leader.total() == Tokens{});
    spec.max_keys = 77;
    leader.store().apply(50, Configure{.stamp = {}, .limits = {spec}});  // returns no credit
    leader.owner().follow();
    CHECK(leader.total() == Tokens{});
    CHECK(leader.take(1)->verdict == Verdict::kRefused);
  }

  TEST_CASE("a chunk that was on its way when the limit was deleted credits nobody") {
    Leader leader;
    leader.wait(1, 1);
    const auto command = leader.flush();
    REQUIRE(command);
    leader.store().apply(50, Configure{.stamp = {}, .dropped = {"hourly"}});
    leader.owner().follow();
    leader.apply(*command);
    CHECK(leader.credit() == Tokens{});
    CHECK(leader.take(1)->verdict == Verdict::kUnknownLimit);
  }

  TEST_CASE("new keys are refused where the node's memory has no room") {
    Leader leader;
    leader.memory() = MemoryBudget(1000);
    leader.memory().take(500);
    const auto told = leader.take(1);
    REQUIRE(told);
    CHECK(told->verdict == Verdict::kTooManyKeys);
    CHECK(told->remaining == Tokens::whole(1000));
    CHECK(leader.take(1, true)->verdict == Verdict::kTooManyKeys);
  }

  TEST_CASE("shard time is logged once a second while a key is not full, and then no more") {
    Leader leader;
    CHECK(leader.owner().next_deadline(leader.now()) == base::kNever);
    leader.taken(49);
    CHECK(leader.log() == -1);
    int stamps = 0;
    for (int second = 0; second < 60; ++second) {
      leader.pass(base::seconds(1));
      stamps += leader.log() == 0 ? 1 : 0;
    }
    CHECK(stamps == 50);
    CHECK(leader.owner().next_deadline(leader.now()) == base::kNever);
    CHECK(leader.store().buckets().keys() == 0);
  }

  TEST_CASE("time under a leader that logged nothing else is not lost with it") {
    Leader leader;
    leader.taken(1000);
    for (int second = 0; second < 100; ++second) {
      leader.pass(base::seconds(1));
      leader.log();
    }
    leader.elect();
    CHECK(leader.total() == Tokens::whole(99));  // a second was overdrawn
  }

  TEST_CASE("what a strict limit mints is not lost with its leader either") {
    bucket::LimitSpec spec = hourly();
    spec.mode = bucket::Mode::kStrict;
    Leader leader(spec);
    StrictBatch batch{.stamp = {}, .takes = {}};
    batch.takes.push_back(
        {.ledger = leader.id(), .id = {.high = 0, .low = 7}, .cost = Tokens::whole(1000)});
    leader.store().apply(100, batch);
    REQUIRE(leader.store().buckets().level(leader.id(), {}) == Tokens{});
    for (int second = 0; second < 100; ++second) {
      leader.pass(base::seconds(1));
      leader.log();
    }
    CHECK(leader.store().buckets().level(leader.id(), leader.store().meta().stamp) ==
          Tokens::whole(100));
  }
}

}  // namespace brigade::node::prepaid_buckets_test
