#include "node/leader/rotation.h"

#include <algorithm>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// A rotation that must wait is tried again this often.
constexpr base::Duration kLeaveAgain = base::milliseconds(200);
constexpr base::Duration kDiskStalls = base::milliseconds(500);
// Where all voters of a shard stop at once, its leader takes back what the others hold for so long.
constexpr base::Duration kReturnsWithin = base::seconds(1);

}  // namespace

Rotation::Rotation(const LeaderContext& context, OwnedBuckets& owned, const StrictBatches& strict,
                   Instant now)
    : context_(context), owned_(owned), strict_(strict) {
  resume(now);
}

void Rotation::resume(Instant now) {
  phase_ = Phase::kNone;
  ordered_ = false;
  successor_ = raft::ReplicaId();
  // Not at once: the last leader may not have heard yet that this node drains.
  due_ = context_.step_down.wanted ? now.slow + kLeaveAgain : term_end(now);
}

// Half a term to one and a half, so that each shard has its own part of the minute: all nodes work
// for a change of leaders, and shards that were founded together would change theirs at once.
base::TimePoint Rotation::term_end(Instant now) const {
  const base::Duration term = context_.term_length;
  if (term <= base::Duration::zero()) {
    return base::kNever;
  }
  constexpr std::uint32_t kGoldenRatio = 2654435769;  // spreads any number of shards (Knuth, 6.4)
  const base::Duration part = term / 64 * ((context_.shard.value() * kGoldenRatio) >> 26U);
  return base::grid_before(now.slow + term + term / 2 - part, term) + part;
}

bool Rotation::returns_are_due(Instant now) const {
  // What proxies have parts of is never returned.
  const auto stops = [&](const auto& one) {
    return one.second.linger == base::Duration::zero() &&
           context_.successors.ineligible(one.second.node);
  };
  return now.slow < context_.step_down.since + kReturnsWithin &&
         std::any_of(context_.store.sessions().begin(), context_.store.sessions().end(), stops);
}

Rotation::Step Rotation::run(Instant now) {
  if (phase_ == Phase::kTransferring && !context_.core.transferring()) {
    COVERED("a transfer of leadership failed");
    return cancel();
  }
  if (phase_ != Phase::kNone || now.slow < due_) {
    return Step::kNone;
  }
  if (context_.core.storage_stalls_for(kDiskStalls) && !context_.successors.is_outrun()) {
    // This machine's disk stalls: a Handover could not be applied here, and nothing is decided
    // until then.
    due_ = now.slow + kLeaveAgain;
    return Step::kNone;
  }
  const bool last = context_.step_down.process_ends && !context_.successors.has_successor();
  const bool possible = (last || next_leader(false)) && !context_.core.changing_conf();
  if (possible && (!owned_.wind_down_for_handover(now) || (last && returns_are_due(now)))) {
    // The next leader would know nothing of leases, and would deduct allowances. Decisions go on
    // meanwhile.
    due_ = now.slow + kLookAgain;
    return Step::kNone;
  }
  if (owned_.has_entries_under_way()) {
    return Step::kNone;
  }
  if (last && !strict_.empty()) {
    due_ = now.slow + kLookAgain;  // nobody else would answer them
    return Step::kNone;
  }
  // No other entry may follow a Handover: a change of configuration goes first.
  const bool soon = context_.step_down.wanted || context_.core.changing_conf();
  due_ = soon ? now.slow + kLeaveAgain : term_end(now);
  if (!possible) {
    ordered_ = ordered_ && soon;
    return Step::kNone;
  }
  phase_ = Phase::kHandingOver;
  return Step::kHandOver;
}

Rotation::Step Rotation::handover_applied(Instant now) {
  // The farthest voter never has the Handover yet. If it were skipped for that, balancing would
  // pass the shard back and forth between the other two.
  const bool balances = ordered_ && !context_.step_down.wanted;
  auto next = next_leader(balances && context_.successors.has_far_voter());
  if (!next) {
    next = next_leader(true);
  }
  if (!next && context_.step_down.process_ends && !context_.successors.has_successor()) {
    COVERED("a leader stops and nobody is there to lead next");
    phase_ = Phase::kOver;
    return Step::kNone;
  }
  if (!next) {
    return cancel();
  }
  phase_ = Phase::kTransferring;
  successor_ = *next;
  context_.core.step(raft::TransferTo{.replica = *next}, now.slow);
  return Step::kNone;
}

Rotation::Step Rotation::cancel() {
  phase_ = Phase::kCancelling;
  return context_.rules.bug == Bug::kResumeUncancelled ? Step::kResume : Step::kCancel;
}

Rotation::Step Rotation::refused() {
  if (phase_ == Phase::kCancelling) {
    phase_ = Phase::kTransferring;  // tried again in the next turn
  }
  // A Handover that is in no log can never be believed.
  return phase_ == Phase::kHandingOver ? Step::kResume : Step::kNone;
}

}  // namespace brigade::node
