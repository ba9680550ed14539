#include "node/shard/replica.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/shard/converted_entry.h"

namespace brigade::node {
namespace {

// The records of many small entries are written together (protocol 6.7). The bound on their size
// keeps that turn short.
constexpr base::Duration kStateWaits = base::milliseconds(250);
constexpr std::size_t kUnwrittenBytesMax = std::size_t{16} << 10U;

}  // namespace

Replica::Replica(ReplicaConfig config, const Codec& codec, base::Prng rng,
                 const ReplicaState& state, Instant now)
    : config_(std::move(config)),
      codec_(codec),
      core_(config_.raft, rng, state.raft, now.slow),
      store_(config_.shard, config_.shards, config_.rules.bug),
      pages_(state.pages, config_.rules.bug),
      snapshot_sender_(config_.shard, codec, config_.snapshot_part),
      snapshot_receiver_(store_, codec),
      placement_(core_, store_, check_) {
  BRIGADE_CHECK(state.records.empty() || store_.restore(state.records));
  recall_handover();
  if (core_.log().applied() != raft::Index()) {
    // Slow followers may need what was compacted away: the state as of now stands for it.
    mark_snapshot(now);
  }
}

void Replica::persisted(std::vector<raft::Persist> persists, Instant now) {
  stir();
  if (halted_) {
    return;
  }
  for (raft::Persist& persist : persists) {
    for (const raft::Message& message : persist.then) {
      if (message.to == core_.self()) {
        core_.step(message, now.slow);
      }
    }
    if (persist.acknowledge) {
      core_.step(*persist.acknowledge, now.slow);
      if (persist.acknowledge->snapshot != raft::Index()) {
        mark_snapshot(now);  // its bytes are needed no more
      }
    }
  }
}

void Replica::on(NodeId from, const ProposeRequest& submit, Instant now) {
  stir();
  if (too_new({.node = from, .ticket = submit.ticket}, submit.command)) {
    return;
  }
  const auto* found = std::get_if<StateChecked>(&submit.command);
  if (found == nullptr) {
    leader_->on(from, submit, now);
  } else if (node_of(found->replica) == from && check_.is_awaited(*found)) {
    leader_->propose(*found, now);
  }
}

void Replica::on(NodeId from, const DecisionRequest& request, Instant now) {
  stir();
  if (leader_) {
    leader_->on(from, request, now);
    return;
  }
  const std::pair who(from, request.ticket);
  awaiting_election_.erase(who);  // the same request waits once
  if (awaiting_election_.size() < WaitingRequests::kMost) {
    awaiting_election_.emplace(who, HeldRequest::of(request, now.slow));
  }
}

// ---- leadership ----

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
  if (leader_ || halted_ || wall_clock_.awaited || core_.role() != raft::Role::kLeader ||
      core_.log().applied() < core_.first_of_term()) {
    return;
  }
  if (store_.meta().version < kOldestVersion && config_.rules.bug != Bug::kServesBeforeRaise) {
    return raise_before_serving(now);
  }
  // It counts only directly before our own first entry: else its leader may have gone on since.
  const bool counts = handover_ && (handover_->index.next() == core_.first_of_term() ||
                                    config_.rules.bug == Bug::kStaleHandover);
  const Handover* handover = counts ? &handover_->command : nullptr;
  leader_.emplace(LeaderContext{.shard = config_.shard,
                                .term_length = config_.bms_term,
                                .rules = config_.rules,
                                .codec = codec_,
                                .core = core_,
                                .store = store_,
                                .successors = placement_,
                                .step_down = step_down_,
                                .totals = totals_,
                                .work = work_,
                                .memory = config_.memory},
                  handover, wall_clock_, std::exchange(awaiting_election_, {}), now);
}

void Replica::stop_leading() {
  core_.apply_before_durable(false);
  if (leader_) {
    leader_->stop();
    former_resizes_.add(leader_->shares().resizes());
    former_resizes_.forget_outdated(store_);
    leader_.reset();
  }
  for (const auto& [who, held] : std::exchange(awaiting_election_, {})) {
    DecisionReply reply{.ticket = who.second};
    reply.elsewhere = true;
    reply.leader = node_of(core_.leader());
    send_in_batch(work_.sends, who.first, reply);
  }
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

void Replica::begin_step_down(bool process_ends, Instant now) {
  stir();
  if (!std::exchange(step_down_.wanted, true)) {
    step_down_.since = now.slow;
    if (leader_) {
      leader_->rotation().begin_now(now);
    }
  }
  step_down_.process_ends = process_ends;
  core_.decline_offers(process_ends);
}

void Replica::cancel_step_down(Instant now) {
  stir();
  step_down_ = {};
  if (leader_) {
    leader_->rotation().plan_full_term(now);
  }
}

void Replica::follow_calendar(const WallClock& clock, Instant now) {
  stir();
  if (std::exchange(wall_clock_, clock).awaited) {
    start_leading(now);
  }
  if (leader_) {
    leader_->follow_calendar(clock, now);
  }
}

// ---- applying ----

void Replica::apply_one(const raft::Entry& entry, Instant now) {
  uncompacted_bytes_ += entry.data.size();
  unwritten_bytes_ += entry.data.size();
  // A leader that must first raise the version still needs the Handover afterwards.
  if (handover_ && handover_->index.next() < entry.id.index &&
      store_.meta().version >= kOldestVersion && config_.rules.bug != Bug::kStaleHandover) {
    handover_.reset();
  }
  const base::TimePoint due = std::exchange(state_due_, now.slow);
  const Proposal ours = leader_ ? leader_->take_proposal(entry.id) : Proposal{};
  if (entry.kind != raft::EntryKind::kCommand) {
    switch_conf(entry, now);
    return;
  }
  if (entry.data.empty()) {
    return store_.begin_term();  // a leader's first entry
  }
  Command command;
  if (!codec_.decode(entry.data.view(), command)) {
    if (leader_) {
      leader_->refuse(ours, true);
    }
    halt("entry " + std::to_string(entry.id.index.value()) +
         " was written by a newer program than this node's: this copy of the shard goes on from "
         "there once the node runs that program");
    return;
  }
  if (const auto* check = std::get_if<CheckState>(&command)) {
    return look_at_state(entry.id, *check, now);
  }
  if (const auto* found = std::get_if<StateChecked>(&command)) {
    compare_state(*found);
    return;
  }
  changed_ = true;
  if (is_routine(command) && unwritten_bytes_ < kUnwrittenBytesMax) {
    state_due_ = std::min(due, now.slow + kStateWaits);
  }
  if (config_.rules.bug == Bug::kChangeMissed && std::holds_alternative<Configure>(command) &&
      node_of(core_.self()) == NodeId(2)) {
    command = CancelHandover();
  }
  const std::size_t ledgers = store_.ledgers().size();
  Outcome outcome = store_.apply(entry.id.index.value(), command);
  if (leader_) {
    leader_->applied(entry.id.index, command, std::move(outcome), ours, ledgers, now);
  }
  if (auto* handover = std::get_if<Handover>(&command)) {
    handover_ = LastHandover{.index = entry.id.index, .command = std::move(*handover)};
  }
}

void Replica::apply(const std::vector<raft::Entry>& entries, Instant now, Actions& out) {
  if (entries.empty()) {
    return;
  }
  raft::Index last = core_.log().applied();
  for (const raft::Entry& entry : entries) {
    if (!is_converted_entry(entry.data.view())) {
      apply_one(entry, now);
    } else if (!apply_converted_entry(entry.data.view(), codec_, store_, write(out).records)) {
      halt("entry " + std::to_string(entry.id.index.value()) +
           ", converted from release b7c2029, does not fit this copy of the shard");
    }
    if (halted_) {
      break;
    }
    last = entry.id.index;
  }
  if (last == core_.log().applied()) {
    return;
  }
  core_.step(raft::Applied{.index = last}, now.slow);
  if (state_due_ <= now.slow || state_due_ == base::kNever) {  // never: after converted entries
    write_state(out);
  }
  if (std::exchange(conf_changed_, false)) {
    mark_snapshot(now);  // an older one would not name those who are new
  }
  start_leading(now);
}

void Replica::write_state(Actions& out) {
  GroupWrite& group = write(out);
  if (const auto hard = std::exchange(unwritten_commit_, std::nullopt)) {
    group.persists.push_back({.hard = hard});
  }
  pages_.take_writes(store_, codec_, group.records);
  unwritten_bytes_ = 0;
  group.applied = core_.log().applied().value();
  state_due_ = base::kNever;
}

GroupWrite& Replica::write(Actions& out) {
  const auto mine = std::find_if(out.writes.begin(), out.writes.end(),
                                 [&](const GroupWrite& one) { return one.shard == config_.shard; });
  return mine != out.writes.end()
             ? *mine
             : out.writes.emplace_back(GroupWrite{.shard = config_.shard, .replica = core_.self()});
}

// ---- turns ----

void Replica::hear_core(Instant now, Actions& out) {
  for (raft::Message& message : raft_.sends) {
    if (std::holds_alternative<raft::InstallSnapshot>(message.body)) {
      send_snapshot(message, now);
      continue;
    }
    const NodeId to = node_of(message.to);
    out.raft.push_back({.to = to, .shard = config_.shard, .message = std::move(message)});
  }
  if (leader_) {
    leader_->hear(raft_, now);
  }
  out.notes.insert(out.notes.end(), raft_.notes.begin(), raft_.notes.end());
  if (raft_.role) {
    on_role(*raft_.role, now);
  }
}

void Replica::keep(raft::Persist persist, Actions& out) {
  if (persist.hard) {
    unwritten_commit_.reset();
  }
  if (!persist.sync && persist.then.empty() && !persist.acknowledge) {
    unwritten_commit_ = persist.hard;  // nothing else has changed
    return;
  }
  GroupWrite& group = write(out);
  if (persist.snapshot) {
    COVERED("a replica starts over from a snapshot");
    SnapshotReceiver::State state = snapshot_receiver_.take();
    store_ = std::move(state.store);
    pages_ = RecordPages({}, config_.rules.bug);
    group.state = std::move(state.packed);
    group.records.clear();
    state_due_ = base::kNever;
    group.applied = persist.snapshot->last.index.value();
    group.compacted = {.last = persist.snapshot->last, .conf = persist.snapshot->conf};
  }
  group.persists.push_back(std::move(persist));
}

void Replica::flush_core(Instant now, Actions& out) {
  while (core_.pending() && !halted_) {
    raft_.clear();
    core_.flush(raft_);
    hear_core(now, out);
    if (raft_.persist) {
      keep(std::move(*raft_.persist), out);
    }
    const std::vector<raft::Entry> entries = std::move(raft_.apply);
    apply(entries, now, out);
  }
}

void Replica::settle(Instant now, Actions& out) {
  if (halted_) {
    return;
  }
  const auto due = core_.next_deadline();
  if (due && now.slow >= *due) {
    if (leader_ && !leader_->rotating() && !placement_.has_far_voter()) {
      leader_->begin_read(now);
    }
    core_.step(raft::Timeout{}, now.slow);
  }
  run_snapshots(now);
  // Bounded: each pass either hands consensus new input or ends.
  for (int pass = 0; pass < 8; ++pass) {
    flush_core(now, out);
    if (leader_) {
      leader_->run(now);
      check_state(now);
      leader_->rotate(now);
    }
    if (!core_.pending() || halted_) {
      break;
    }
  }
  if (!halted_) {
    compact(now, out);
    flush_core(now, out);
    if (state_due_ <= now.slow) {
      write_state(out);
    }
  }
  if (std::exchange(tells_problem_, false)) {
    out.problems.push_back({.shard = config_.shard, .what = problem_});
  }
  std::move(work_.sends.begin(), work_.sends.end(), std::back_inserter(out.sends));
  work_.sends.clear();
  stir();
  rests_until_ = next_deadline(now);
}

base::TimePoint Replica::next_deadline(Instant now) const {
  if (rests_until_ && !halted_) {
    return *rests_until_;
  }
  if (is_removed()) {
    return now.slow;  // its host ends it
  }
  if (halted_) {
    return base::kNever;
  }
  base::TimePoint next =
      std::min(core_.next_deadline().value_or(base::kNever), snapshot_sender_.next_deadline());
  if (leader_ && !leader_->rotating()) {
    next = std::min({next, next_check_, leader_->next_deadline(now)});
  }
  return next;
}

// ---- views ----

ReplicaReport Replica::report(Instant now) const {
  ReplicaReport view{.shard = config_.shard,
                     .term = core_.term().value(),
                     .leads = leader_.has_value(),
                     .commit = core_.log().committed().value(),
                     .applied = core_.log().applied().value()};
  view.version = store_.meta().version;
  view.problem = problem_;
  if (problem_.empty() && core_.lacks_acknowledged()) {
    view.problem = "it lacks entries that it had stored, as after a return to an older disk";
  }
  if (leader_ && problem_.empty() && store_.meta().restore.unfinished()) {
    view.problem = kUnfinishedRestore;
  }
  view.log_end = core_.log().last_id();
  if (leader_) {
    view.leader_for = now.slow - leader_since_;
  }
  const raft::JointQuorum& quorum = core_.membership().voters;
  for (const raft::ReplicaId id : quorum.incoming.voters()) {
    view.voters.push_back(node_of(id));
  }
  for (const raft::ReplicaId id : quorum.outgoing.voters()) {
    if (!quorum.incoming.voters().contains(id)) {
      view.outgoing.push_back(node_of(id));
    }
  }
  for (const raft::ReplicaId id : core_.membership().learners) {
    view.learners.push_back(node_of(id));
  }
  return view;
}

void Replica::add_slots(std::map<std::string, SlotsStatus>& by_limit, std::string_view only) const {
  for (const auto& [limit, totals] : all_or_only(totals_.slots, only)) {
    if (store_.limit(limit) != nullptr) {
      by_limit[limit].add({.totals = totals});
    }
  }
  if (leader_) {
    for (const auto& [key, pool] : leader_->slots().pools()) {
      if (only.empty() || pool.ledger().limit == only) {
        by_limit[pool.ledger().limit].add(pool.status());
      }
    }
    leader_->queues().add_waiting(by_limit);
    for (const auto& [subject, pin] : store_.overrides()) {
      if (const ConfigRecord* config = store_.limit(pin.limit);
          !pin.node && config != nullptr && config->spec.has_slots()) {
        by_limit[pin.limit].pinned = true;
      }
    }
  }
}

std::vector<ShareResize> Replica::resizes(const std::string& limit, Instant now) const {
  const Ledger* const ledger = store_.ledger({.limit = limit, .key = {}});
  if (ledger == nullptr) {
    return {};
  }
  std::vector<ShareResize> all = former_resizes_.last(limit, *ledger, now.slow);
  if (leader_) {
    const auto own = leader_->shares().resizes().last(limit, *ledger, now.slow);
    all.insert(all.end(), own.begin(), own.end());
  }
  return all;
}

void Replica::check_invariants() const {
  core_.check_invariants();
  store_.check_invariants();
  if (leader_) {
    leader_->owned().check_invariants();
    leader_->slots().check_invariants();
  }
}

}  // namespace brigade::node
