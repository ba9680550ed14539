// The allowance (protocol 6.15): what is decided without the log, and what a successor has.
#include "node/features/allowance/owner/allowances.h"

#include <doctest/doctest.h>

#include "tests/node/owner/prepaid_leader.h"

namespace brigade::node::allowances_test {

using prepaid::hourly;
using prepaid::kAlice;
using prepaid::Leader;

// 1000 in 1000 days: an allowance of 5, and next to nothing is minted during a test.
bucket::LimitSpec quota() {
  bucket::LimitSpec spec = hourly();
  spec.rate = Rate::of(Tokens::whole(1), base::seconds(86'400));
  return spec;
}

KeyHash other(std::uint64_t number) {
  return {.high = 100 + number, .low = 0};
}

// Has enough other keys wait, and returns the entry that opens the allowance.
SpendAhead opening(Leader& leader) {
  for (std::uint64_t i = 0; i < Allowances::kBusy; ++i) {
    leader.wait(i, 1, other(i));
  }
  SpendAhead command = leader.flush().value_or(SpendAhead{});
  REQUIRE(command.allowances.size() == 1);
  return command;
}

void open(Leader& leader) {
  leader.apply(opening(leader));
}

// Returns the number of keys whose spends were logged.
std::size_t close(Leader& leader) {
  std::size_t logged = 0;
  while (!leader.owner().allowances().close_all(leader.now())) {
    const SpendAhead command = leader.flush().value_or(SpendAhead{});
    for (const LimitCredits& spent : command.spent) {
      logged += spent.keys.size();
    }
    REQUIRE(command.spent.size() + command.allowances.size() > 0);
    leader.apply(command);
  }
  return logged;
}

std::optional<DecisionReply> take(Leader& leader, const KeyHash& key, std::int64_t cost = 1,
                                  bool charge = false) {
  return leader.decide({.limit = base::HashedName(leader.spec().name),
                        .key = key,
                        .cost = Tokens::whole(cost),
                        .charge = charge});
}

bool admitted(const std::optional<DecisionReply>& reply) {
  return reply && reply->verdict == Verdict::kAdmitted;
}

// Returns how many entries the owner logs in this time.
int entries_in(Leader& leader, int seconds) {
  int entries = 0;
  for (int second = 0; second < seconds; ++second) {
    leader.pass(base::seconds(1));
    entries += leader.log() >= 0 ? 1 : 0;
  }
  return entries;
}

// What Alice has under the next leader.
std::int64_t after_crash(Leader& leader) {
  leader.elect();
  leader.log();
  return leader.total().floor();
}

TEST_SUITE("node/allowances") {
  TEST_CASE("an allowance is ten seconds of the rate, between 0.5 % and 5 % of the burst") {
    const auto amount = [](std::int64_t tokens, std::int64_t seconds) {
      return Allowance::amount_for({.rate = Rate::of(Tokens::whole(tokens), base::seconds(seconds)),
                                    .size = Tokens::whole(tokens)});
    };
    CHECK(amount(100, 60) == Tokens::whole(5));
    CHECK(amount(1000, 3600) == Tokens::whole(5));
    CHECK(amount(10'000, 86'400) == Tokens::whole(50));
    CHECK(amount(10, 60) == Tokens::whole(1));
    CHECK(amount(100, 86'400) < Tokens::whole(1));
    CHECK(amount(1, 10) < Tokens::whole(1));  // or a crash would take every key's only token
  }

  TEST_CASE("it is used once it is applied, and only up to its amount") {
    Leader leader(quota());
    const SpendAhead command = opening(leader);
    CHECK_FALSE(leader.take(1));
    leader.apply(command);
    for (int i = 0; i < 5; ++i) {
      CHECK(admitted(leader.take(1)));
    }
    CHECK_FALSE(leader.take(1));
    CHECK(leader.taken(1).remaining == Tokens::whole(994));
  }

  TEST_CASE("a successor decides nothing until it has deducted it, also from unseen keys") {
    Leader leader(quota());
    open(leader);
    REQUIRE(admitted(leader.take(5)));
    leader.elect();
    CHECK_FALSE(leader.take(1, true));
    CHECK(leader.total() == Tokens::whole(995));
    leader.log();
    CHECK(leader.total() == Tokens::whole(995));
    CHECK(take(leader, other(99), 0).value_or(DecisionReply{}).remaining == Tokens::whole(995));
    CHECK(after_crash(leader) == 995);
  }

  TEST_CASE("a key's whole burst is admitted exactly once across batches") {
    Leader leader(quota());
    open(leader);
    int count = 0;
    while (leader.taken(1).verdict == Verdict::kAdmitted) {
      ++count;
      leader.pass(base::milliseconds(30));
      // Spends go on while an entry is on its way.
      if (const auto command = leader.flush()) {
        count += admitted(leader.take(1)) ? 1 : 0;
        leader.apply(*command);
      }
    }
    CHECK(count == 1000);
    CHECK(after_crash(leader) == 0);
  }

  TEST_CASE("a planned close loses nothing, and writes only the keys that were used") {
    Leader leader(quota());
    open(leader);
    for (std::uint64_t i = 0; i < 3000; ++i) {
      REQUIRE(admitted(take(leader, other(100 + i))));
    }
    REQUIRE(admitted(leader.take(2)));
    CHECK(close(leader) == 3001);
    CHECK_FALSE(leader.take(1));
    CHECK(after_crash(leader) == 998);
  }

  TEST_CASE("a spend that is soon minted again is never written") {
    Leader leader;
    open(leader);
    for (int second = 0; second < 20; ++second) {
      REQUIRE(admitted(leader.take(1)));
      CHECK(leader.flush().value_or(SpendAhead{}).spent.empty());
      leader.apply({});
      leader.pass(base::seconds(1));
    }
    CHECK(leader.total() == Tokens::whole(1000));
  }

  TEST_CASE("one that refills within 20 s opens at the first wait, and no other does") {
    for (const auto& [per_hour, opens] : {std::pair(900, true), std::pair(899, false)}) {
      bucket::LimitSpec spec = hourly();
      spec.rate = Rate::of(Tokens::whole(per_hour), base::seconds(3600));
      Leader leader(spec);
      leader.taken(1);
      CHECK(admitted(take(leader, other(1))) == opens);
    }
  }

  TEST_CASE("a kept one stays open without use, and writes nothing") {
    Leader leader;
    leader.taken(1);
    entries_in(leader, 20);
    CHECK(entries_in(leader, 600) == 0);
    CHECK(admitted(leader.take(1)));
    CHECK(entries_in(leader, 20) == 0);
  }

  TEST_CASE("crashes far apart do not add up, though nothing is asked in between") {
    Leader leader;
    for (std::uint64_t crash = 0; crash < 5; ++crash) {
      leader.wait(1, 1, other(crash));
      leader.log();
      entries_in(leader, 60);
      CHECK(after_crash(leader) == 990);
    }
  }

  TEST_CASE("the next leader opens a kept one without a wait") {
    Leader leader;
    leader.taken(1);
    for (int term = 0; term < 3; ++term) {
      close(leader);
      Handover handover;
      leader.owner().allowances().hand_over(handover);
      leader.elect();
      leader.owner().allowances().inherit(handover);
      leader.log();
    }
    CHECK(admitted(take(leader, other(1), 10)));
  }

  TEST_CASE("a limit that nobody declared and nobody uses any more is dropped") {
    Leader leader;
    bucket::LimitSpec implicit = hourly();
    implicit.name = "throttle";
    HeldRequest held{
        .request = {.ledger = {.limit = implicit.name, .key = kAlice}, .cost = Tokens::whole(1)}};
    held.request.implicit = std::make_shared<const bucket::LimitSpec>(implicit);
    leader.apply(*leader.owner().flush({{{NodeId(1), 1}, held}}, leader.now()));
    REQUIRE(leader.owner().allowances().find(implicit.name) != nullptr);
    entries_in(leader, 70);
    leader.apply({.stamp = leader.owner().stamp(leader.now()) + base::seconds(1), .spends = {}});
    CHECK(leader.store().buckets().find(implicit.name, kAlice) == nullptr);
  }

  TEST_CASE("one that refills slowly closes when its limit is quiet, so a crash costs nothing") {
    Leader leader(quota());
    open(leader);
    REQUIRE(admitted(leader.take(1)));
    for (int second = 0; second < 32; ++second) {
      leader.pass(base::seconds(1));
      leader.log();
    }
    CHECK(after_crash(leader) == 999);
  }

  TEST_CASE("a batch that is in no log is logged again") {
    Leader leader(quota());
    open(leader);
    REQUIRE(admitted(leader.take(5)));
    leader.pass(Allowances::kPassEvery);
    REQUIRE(leader.flush().value_or(SpendAhead{}).spent.size() == 1);
    CHECK_FALSE(leader.take(1));
    leader.owner().failed();
    CHECK(close(leader) == 1);
    CHECK(after_crash(leader) == 995);
  }

  TEST_CASE("a refund of an unlogged spend comes back once, also while that is being logged") {
    Leader leader(quota());
    open(leader);
    REQUIRE(admitted(leader.take(5)));
    leader.pass(Allowances::kPassEvery);
    const SpendAhead command = leader.flush().value_or(SpendAhead{});
    leader.owner().refund(leader.id(), Tokens::whole(3), leader.now());
    CHECK(leader.total().floor() == 998);
    leader.apply(command);
    CHECK(leader.total().floor() == 998);
  }

  TEST_CASE("debt is logged before the answer") {
    bucket::LimitSpec spec = quota();
    spec.charges = true;
    Leader leader(spec);
    leader.taken(998);
    open(leader);
    CHECK(take(leader, kAlice, 1, true));
    CHECK_FALSE(take(leader, kAlice, 3, true));
  }

  TEST_CASE("a key that owes tokens waits for the log") {
    Leader leader;
    leader.taken(900);
    bucket::LimitSpec lowered = hourly();
    lowered.burst = Tokens::whole(100);
    leader.configure(lowered);
    leader.pass(base::seconds(200));
    open(leader);
    CHECK(admitted(take(leader, other(99))));
    CHECK_FALSE(leader.take(1));
  }

  TEST_CASE("max_keys counts the keys that are not logged yet") {
    bucket::LimitSpec spec = quota();
    spec.max_keys = 20;
    Leader leader(spec);
    open(leader);
    std::size_t count = Allowances::kBusy;
    for (std::uint64_t i = 50; i < 100; ++i) {
      auto reply = take(leader, other(i));
      for (int tries = 0; !reply && tries < 3; ++tries) {
        leader.wait(1, 1, other(i));
        leader.log();
        reply = take(leader, other(i));
      }
      REQUIRE(reply);
      count += admitted(reply) ? 1U : 0U;
    }
    CHECK(count == 20);
    CHECK(leader.store().buckets().keys() == 20);
  }
}

}  // namespace brigade::node::allowances_test
