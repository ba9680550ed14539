// What a replica does as a leader: starting and stopping, the owner's authority, rotation.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/coverage.h"
#include "node/shard/replica.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr base::Duration kHomeRoundEvery = base::milliseconds(100);
// Renewals that come within this time share a round: hundreds of nodes need no more than a few.
constexpr base::Duration kSessionRoundEvery = base::milliseconds(20);
// A rotation that must wait is tried again this often.
constexpr base::Duration kLeaveAgain = base::milliseconds(200);
constexpr base::Duration kDiskStalls = base::milliseconds(500);
// A request that has waited longer for a change is dropped, and its node asks again. Kept, it could
// be charged when nobody waits for it any more.
constexpr base::Duration kHeldForChange = base::milliseconds(100);
// Whether leases of keys have ended is looked at this often.
constexpr base::Duration kLeasesAgain = base::milliseconds(10);
// Where all voters of a shard stop at once, its leader takes back what the others hold for so long.
constexpr base::Duration kReturnsWithin = base::seconds(1);

}  // namespace

void Replica::on_role(const raft::RoleChange& role, Instant now) {
  if (role.role != raft::Role::kLeader || role.term != term_) {
    stop_leading();
  }
  term_ = role.term;
  if (role.role == raft::Role::kLeader) {
    leader_since_ = now.slow;
    start_leading(now);
  }
}

void Replica::start_leading(Instant now) {
  if (session_server_ || halted_ || core_.role() != raft::Role::kLeader ||
      core_.log().applied() < core_.first_of_term()) {
    return;
  }
  // It counts only directly before our own first entry: else its leader may have gone on since.
  const bool counts = handover_ && (handover_->index.next() == core_.first_of_term() ||
                                    config_.rules.bug == Bug::kStaleHandover);
  const Handover* handover = counts ? &handover_->command : nullptr;
  session_server_.emplace(node_of(core_.self()), config_.rules, store_, handover, now.slow);
  owned_.emplace(store_,
                 OwnerTerm{.begins = core_.first_of_term().value(),
                           .handover = handover,
                           .drift = config_.rules.drift,
                           .bug = config_.rules.bug},
                 now);
  follow_calendar(wall_clock_, now);
  next_home_round_ = now.slow;
  // Not at once: it was handed over by one that had not heard yet that this node drains.
  next_rotation_ = leaving_ ? now.slow + kLeaveAgain : term_end(now);
  answer_held(now);
}

// Half a term to one and a half, so that each shard has its own part of the minute: all nodes work
// for a change of leaders, and shards that were founded together would change theirs at once.
base::TimePoint Replica::term_end(Instant now) const {
  const base::Duration term = config_.bms_term;
  if (term <= base::Duration::zero()) {
    return base::kNever;
  }
  constexpr std::uint32_t kGoldenRatio = 2654435769;  // spreads any number of shards (Knuth, 6.4)
  const base::Duration part = term / 64 * ((config_.shard.value() * kGoldenRatio) >> 26U);
  return base::grid_before(now.slow + term + term / 2 - part, term) + part;
}

NodeId Replica::hint() const {
  return node_of(core_.leader() ? core_.leader() : successor_);
}

void Replica::stop_leading() {
  session_server_.reset();
  owned_.reset();
  work_.proposals.clear();
  next_rotation_ = base::kNever;
  rotation_ = Rotation::kNone;
  auto proposed = std::exchange(proposed_, {});
  auto accepted = std::exchange(accepted_, {});
  for (const auto& [ticket, proposal] : proposed) {
    refuse(proposal, true);
  }
  for (const auto& [index, proposal] : accepted) {
    refuse(proposal, true);
  }
  for (const auto& [origin, change] : std::exchange(changes_, {})) {
    refuse({.submitted = origin}, false);
  }
  StrictBatches::Batch strict = strict_.clear();
  refuse({.takes = std::move(strict.takes), .settles = std::move(strict.settles)}, false);
  refuse_held();
  held_for_change_.clear();
  round_.reset();
  successor_ = raft::ReplicaId();
}

// ---- the owner's authority ----

void Replica::begin_read(Instant now) {
  const bool home = (owned_->wanted(now) || !held_.empty()) && now.slow >= next_home_round_;
  const bool sessions = session_server_->wants_round() && now.slow >= next_session_round_;
  if (round_ || !(home || sessions)) {
    return;
  }
  if (home) {
    next_home_round_ = now.slow + kHomeRoundEvery;
    owned_->sweep(now);
  }
  next_session_round_ = now.slow + kSessionRoundEvery;
  session_server_->begin_round();
  round_ = Round{.ticket = next_ticket_++, .started = now};
  core_.step(raft::ReadIndex{.ticket = round_->ticket}, now.slow);
}

// What is committed and not applied yet, as while this machine's disk stalls, is its own: it is
// heeded from its proposal on (protocol 3.4).
void Replica::finish_read(Instant now) {
  if (!session_server_ || !round_ || !round_->confirmed) {
    return;
  }
  const Instant started = std::exchange(round_, std::nullopt)->started;
  const bool decided = owned_->in_authority(now);
  owned_->confirmed(started, now);
  if (!decided) {
    answer_held(now);
  }
  session_server_->end_round(now.slow, work_);
}

void Replica::answer_held(Instant now) {
  for (auto& [who, held] : std::exchange(held_, {})) {
    if (now.slow - held.since < kHeldFor) {
      decide_or_hold(who.first, std::move(held), now);
    }
  }
}

void Replica::answer_after_change(Instant now) {
  if (held_for_change_.empty() || owned_->change_under_way()) {
    return;
  }
  for (auto& [who, held] : std::exchange(held_for_change_, {})) {
    if (now.slow - held.since < kHeldForChange) {
      decide_or_hold(who.first, std::move(held), now);
    }
  }
}

// ---- what is logged before it is spent ----

void Replica::flush_ahead(Instant now) {
  // What is under way when leadership moves on could not be given back any more.
  if (rotation_ != Rotation::kNone || now.slow >= next_rotation_) {
    return;
  }
  if (now.slow >= next_rotation_ - config_.bms_term / 12 && placement_.successor()) {
    owned_->ahead().return_credits();
  }
  // Without authority nothing is decided, whatever is logged for it.
  static const HeldRequests kNobody;
  if (auto command = owned_->ahead().flush(owned_->in_authority(now) ? held_ : kNobody, now)) {
    propose(std::move(*command), {.ahead = true}, now);
  }
}

// ---- calendar windows ----

void Replica::follow_calendar(const WallClock& clock, Instant now) {
  wall_clock_ = clock;
  if (owned_) {
    owned_->ahead().windows().follow(clock, now);
  }
}

void Replica::add_window_waits(const Command& command, Outcome& outcome, Instant now) {
  const auto* batch = owned_ ? std::get_if<StrictBatch>(&command) : nullptr;
  for (std::size_t i = 0; batch != nullptr && i < batch->takes.size(); ++i) {
    const StrictTake& take = batch->takes[i];
    StrictAnswer& one = outcome.answers[i];
    const ConfigRecord* config = one.retry_after == base::Duration::max()
                                     ? store_.policy_of(take.ledger.limit, take.ledger.key)
                                     : nullptr;
    if (config == nullptr || !config->spec.has_windows() || config->spec.blocked()) {
      continue;
    }
    const bucket::LimitSpec& spec = config->spec;
    const Tokens needed = spec.needed(take.charge ? Tokens{} : take.cost) + take.floor;
    if (needed <= spec.burst) {
      one.retry_after = owned_->ahead().windows().wait_for(spec, needed - one.remaining, now);
    }
  }
}

// ---- planned rotation ----

void Replica::begin_step_down(bool process_ends, Instant now) {
  if (!leaving_) {
    returns_until_ = now.slow + kReturnsWithin;
  }
  if (session_server_ && !leaving_) {
    next_rotation_ = now.slow;
  }
  leaving_ = true;
  process_ends_ = process_ends;
}

bool Replica::returns_are_due(Instant now) const {
  // What proxies have parts of is never returned.
  const auto stops = [&](const auto& one) {
    return one.second.linger == base::Duration::zero() && placement_.ineligible(one.second.node);
  };
  return now.slow < returns_until_ &&
         std::any_of(store_.sessions().begin(), store_.sessions().end(), stops);
}

// The last word of whoever led before this process began is not applied again.
void Replica::recall_handover() {
  const raft::Log& log = core_.log();
  const raft::Index last = log.applied();
  if (last < log.first() || log.at(last).kind != raft::EntryKind::kCommand) {
    return;
  }
  Command command;
  if (codec_.decode(log.at(last).data.view(), command) &&
      std::holds_alternative<Handover>(command)) {
    handover_ = LastHandover{.index = last, .command = std::get<Handover>(std::move(command))};
  }
}

void Replica::cancel_step_down(Instant now) {
  leaving_ = process_ends_ = false;
  if (session_server_) {
    next_rotation_ = term_end(now);
  }
}

// One after the other, since each says what is in memory here. What is under way of limits comes
// first: chunks and windows on their way to the log, and leases of keys, beside which the log's
// buckets would mint. A Handover that is due goes before them: changes without end would put it off
// for ever.
void Replica::flush_changes(Instant now) {
  while (!changes_.empty() && !owned_->change_under_way()) {
    if (rotation_ == Rotation::kNone) {
      if (now.slow >= next_rotation_) {
        next_change_ = now.slow;
        return;
      }
      next_change_ = owned_->stop_lending(now) ? base::kNever : now.slow + kLeasesAgain;
      if (next_change_ != base::kNever || owned_->ahead().in_flight() ||
          owned_->ahead().windows().has_due()) {
        return;
      }
    }
    auto [origin, change] = std::move(changes_.front());
    changes_.pop_front();
    if (auto mistake = store_.mistake_in(change)) {
      answer({.submitted = origin}, {.applied = Applied::kRefused, .reason = *std::move(mistake)});
      continue;
    }
    change.stamp = session_server_->stamp(now.slow);
    propose(std::move(change), {.submitted = origin}, now);
  }
}

void Replica::rotate(Instant now) {
  if (rotation_ == Rotation::kTransferring && !core_.transferring()) {
    COVERED("a transfer of leadership failed");
    cancel_rotation(now);
  }
  if (rotation_ != Rotation::kNone || now.slow < next_rotation_) {
    return;
  }
  if (core_.storage_stalls_for(kDiskStalls)) {
    // This machine's disk stalls: a Handover could not be applied here, and nothing is decided
    // until then.
    next_rotation_ = now.slow + kLeaveAgain;
    return;
  }
  const bool last = process_ends_ && !placement_.has_successor();
  const bool possible = (last || placement_.successor()) && !core_.changing_conf();
  if (possible && (!owned_->stop_lending(now) || (last && returns_are_due(now)))) {
    // The next leader would know nothing of the leases that are out; decisions go on meanwhile.
    next_rotation_ = now.slow + kLeasesAgain;
    return;
  }
  if (owned_->has_entries_under_way()) {
    return;
  }
  if (last && !strict_.empty()) {
    next_rotation_ = now.slow + kLeasesAgain;  // nobody else would answer them
    return;
  }
  // No other entry may follow a Handover: a change of configuration goes first.
  const bool soon = leaving_ || core_.changing_conf();
  next_rotation_ = soon ? now.slow + kLeaveAgain : term_end(now);
  if (possible) {
    begin_rotation(now);
  }
}

void Replica::begin_rotation(Instant now) {
  Handover handover = session_server_->hand_over(now.slow);
  owned_->hand_over(handover, now);
  rotation_ = Rotation::kHandingOver;
  propose(std::move(handover), {.rotation = true}, now);
}

void Replica::rotation_applied(const Command& command, Instant now) {
  if (std::holds_alternative<CancelHandover>(command)) {
    rotation_ = Rotation::kNone;
    successor_ = raft::ReplicaId();
    session_server_->shares().resume();
    owned_->resume(now);
    next_rotation_ = leaving_ ? now.slow + kLeaveAgain : term_end(now);
    answer_held(now);
    return;
  }
  auto next = placement_.successor();
  if (!next) {
    next = placement_.successor(true);
  }
  if (!next && process_ends_ && !placement_.has_successor()) {
    COVERED("a leader stops and nobody is there to lead next");
    rotation_ = Rotation::kOver;
    return;
  }
  if (!next) {
    cancel_rotation(now);
    return;
  }
  rotation_ = Rotation::kTransferring;
  successor_ = *next;
  core_.step(raft::TransferTo{.replica = *next}, now.slow);
}

void Replica::cancel_rotation(Instant now) {
  rotation_ = Rotation::kCancelling;
  if (config_.rules.bug == Bug::kResumeUncancelled) {
    rotation_applied(CancelHandover{}, now);
    return;
  }
  propose(CancelHandover{}, {.rotation = true}, now);
}

void Replica::rotation_refused(Instant now) {
  if (rotation_ == Rotation::kCancelling) {
    rotation_ = Rotation::kTransferring;  // tried again in the next turn
  } else if (rotation_ == Rotation::kHandingOver) {
    // It is in no log: nobody can ever believe it.
    rotation_applied(CancelHandover{}, now);
  }
}

// ---- what is told of it ----

std::vector<PoolReport> Replica::pools(Instant now) const {
  std::vector<PoolReport> pools;
  if (!session_server_) {
    return pools;
  }
  for (const auto& [id, ledger] : store_.ledgers()) {
    const FairnessMeter::Figures fairness = session_server_->shares().fairness(id);
    pools.push_back({.ledger = id,
                     .rate = ledger.pool().rate,
                     .size = ledger.pool().size,
                     .level = ledger.level_at(session_server_->stamp(now.slow)),
                     .effective_rate = ledger.effective_rate(),
                     .effective_burst = ledger.effective_burst(),
                     .jain = fairness.jain,
                     .max_min_gap = fairness.max_min_gap});
  }
  for (const auto& [name, config] : store_.limits()) {
    const bucket::LimitSpec& spec = config.spec;
    if (spec.is_owned() && !spec.per_key && store_.is_home(name) &&
        !store_.shares_outstanding(name)) {
      const LedgerId all{.limit = name, .key = KeySpace::whole(base::HashedName(name))};
      const Tokens level = owned_->level(all, now);
      pools.push_back({.ledger = {.limit = name, .key = {}},
                       .rate = spec.rate,
                       .size = spec.burst,
                       .level = spec.charges ? level : std::max(Tokens{}, level),
                       .effective_rate = spec.rate,
                       .effective_burst = spec.burst});
    }
  }
  return pools;
}

}  // namespace brigade::node
