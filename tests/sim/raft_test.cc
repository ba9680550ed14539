#include <cstdint>

#include <doctest/doctest.h>

#include "sim/raft/campaign.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::raft_test {

constexpr Duration kShort = base::seconds(10);

bool caught(raft::Bug bug) {
  const auto breaks = [&](std::uint64_t seed) {
    return try_raft({.seed = seed, .bug = bug, .lasts = kShort}).outcome == RaftOutcome::kBroken;
  };
  return some_seed(breaks, 3000);
}

TEST_CASE("injected bugs of the consensus core are caught") {
  CHECK(caught(raft::Bug::kAckBeforeDurable));
  CHECK(caught(raft::Bug::kForgetVote));
  CHECK(caught(raft::Bug::kReadBeforeOwnCommit));
  CHECK(caught(raft::Bug::kReadWithoutRound));
  CHECK(caught(raft::Bug::kJointByHalf));
  CHECK(caught(raft::Bug::kPreVoteCountsAsVote));
  CHECK(caught(raft::Bug::kCampaignWithPendingConf));
  CHECK(caught(raft::Bug::kTruncateOnAnyAppend));
}

TEST_CASE("a calm group acknowledges everything under its first leader") {
  const auto verdict = try_raft({.seed = 1, .lasts = kShort, .calm = true});
  CHECK_MESSAGE(verdict.outcome == RaftOutcome::kHeld, verdict.why);
  CHECK(verdict.totals.elections == 1);
  // What was asked in the last moment may still be on its way.
  CHECK(verdict.totals.acknowledged + 5 >= verdict.totals.proposed);
  CHECK(verdict.totals.reads > 0);
}

TEST_CASE("the same seed gives the same run of a group, another seed another") {
  const auto hash = [](std::uint64_t seed) {
    return try_raft({.seed = seed, .lasts = kShort}).totals.hash;
  };
  CHECK(hash(3) == hash(3));
  CHECK(hash(3) != hash(4));
}

TEST_CASE("every property of a group holds under faults, and it agrees when they end") {
  RaftTotals sum;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const auto verdict = try_raft({.seed = seed, .lasts = kShort});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.outcome == RaftOutcome::kHeld, verdict.why);
    sum.elections += verdict.totals.elections;
    sum.conf_changes += verdict.totals.conf_changes;
    sum.snapshots += verdict.totals.snapshots;
    sum.reads += verdict.totals.reads;
  }
  // The worlds are not empty of what they are there for.
  CHECK(sum.elections > 120);
  CHECK(sum.conf_changes > 300);
  CHECK(sum.snapshots > 100);
  CHECK(sum.reads > 5000);
}

}  // namespace brigade::sim::raft_test
