#include "sim/raft/campaign.h"

#include <array>

namespace brigade::sim {
namespace {

constexpr Duration kConvergeWithin = base::seconds(30);

constexpr std::array<std::pair<std::string_view, raft::Bug>, 12> kBugs{{
    {"none", raft::Bug::kNone},
    {"commit-prior-term-by-count", raft::Bug::kCommitPriorTermByCount},
    {"ack-before-durable", raft::Bug::kAckBeforeDurable},
    {"forget-vote", raft::Bug::kForgetVote},
    {"read-before-own-commit", raft::Bug::kReadBeforeOwnCommit},
    {"read-without-round", raft::Bug::kReadWithoutRound},
    {"pre-vote-counts-as-vote", raft::Bug::kPreVoteCountsAsVote},
    {"truncate-on-any-append", raft::Bug::kTruncateOnAnyAppend},
    {"commit-beyond-verified", raft::Bug::kCommitBeyondVerified},
    {"campaign-with-pending-conf", raft::Bug::kCampaignWithPendingConf},
    {"joint-by-half", raft::Bug::kJointByHalf},
    {"read-by-earlier-round", raft::Bug::kReadByEarlierRound},
}};

// Zero with an even chance, else between a tenth of and all of `most`, small values as likely.
std::uint32_t weight(Prng& rng, std::uint32_t most) {
  if (rng.below(2) == 0) {
    return 0;
  }
  return most >> rng.below(5);
}
Duration mean(Prng& rng, Duration shortest) {
  return rng.below(2) == 0 ? Duration::zero()
                           : shortest * static_cast<std::int64_t>(1U << rng.below(4));
}

// Swarm testing: a random half of what can go wrong, with wild weights.
RaftSetup draw(const RaftSeedRun& seed_run) {
  Prng rng(seed_run.seed ^ 0x72616674U);
  RaftSetup setup{.seed = seed_run.seed};
  setup.raft.bug = seed_run.bug;
  setup.raft.spares_voters = seed_run.seed % 3 != 0;
  if (seed_run.calm) {
    return setup;
  }
  setup.replicas = 3 + rng.below(5);
  setup.faults = {.loss_permille = weight(rng, 200),
                  .double_permille = weight(rng, 200),
                  .slow_permille = weight(rng, 100),
                  .delay_max = base::milliseconds(1 << rng.below(7)),
                  .disk_max = base::milliseconds(1 << rng.below(7)),
                  .apply_lag_max = base::milliseconds(weight(rng, 1000)),
                  .crash_every = mean(rng, base::seconds(1)),
                  .partition_every = mean(rng, base::seconds(1)),
                  .pause_every = mean(rng, base::seconds(1)),
                  .disk_stall_every = mean(rng, base::seconds(1))};
  setup.propose_every = base::milliseconds(2 << rng.below(6));
  setup.read_every = base::milliseconds(10 << rng.below(4));
  setup.reconfigure_every = mean(rng, base::milliseconds(500));
  setup.transfer_every = mean(rng, base::seconds(1));
  setup.snapshot_every = rng.below(2) == 0 ? 5 + rng.below(20) : 100 + rng.below(400);
  setup.restart_from_applied = rng.below(2) == 0;
  setup.report_snapshots = rng.below(2) == 0;
  setup.raft.snapshot_timeout = setup.report_snapshots ? Duration::zero() : base::seconds(5);
  if (rng.below(2) == 0) {  // tight bounds bring rare branches out
    setup.raft.inflight_max = 1 + rng.below(3);
    setup.raft.append_bytes_max = 1 + rng.below(100);
    setup.raft.apply_bytes_max = 1 + rng.below(100);
    setup.raft.uncommitted_bytes_max = 200 + rng.below(1000);
  }
  return setup;
}

}  // namespace

RaftVerdict try_raft(const RaftSeedRun& seed_run) {
  RaftWorld world(draw(seed_run));
  const bool held = world.run_for(seed_run.lasts);
  const bool agreed = held && world.converge(kConvergeWithin);
  RaftVerdict verdict{.outcome = RaftOutcome::kHeld, .why = {}, .totals = world.totals()};
  if (!world.broken().empty()) {
    verdict.outcome = RaftOutcome::kBroken;
    verdict.why = world.broken();
  } else if (!agreed) {
    verdict.outcome = RaftOutcome::kStuck;
    verdict.why = "no agreement long after the faults ended:\n" + world.describe();
  }
  return verdict;
}

std::span<const std::pair<std::string_view, raft::Bug>> raft_bugs() {
  return kBugs;
}

}  // namespace brigade::sim
