#include "node/shard/replica.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"

namespace brigade::node {

Replica::Replica(ReplicaConfig config, const Codec& codec, base::Prng rng,
                 const ReplicaState& state, Instant now)
    : config_(config),
      codec_(codec),
      core_(config_.raft, rng, state.raft, now.slow),
      store_(config_.shard, config_.shards, config_.rules.bug),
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

void Replica::add_lender_hints(NodeId from, const LeaseRequest& request, LeaseReply& reply,
                               Instant now) {
  session_server_->shares().asked(from, request, now.slow, reply);
}

void Replica::expire_overrides(std::int64_t wall_ms) {
  if (!session_server_ || rotation_ != Rotation::kNone) {
    return;
  }
  for (const auto& [name, one] : store_.overrides()) {
    const std::int64_t expires_ms = one.rule.expires_ms;
    if (expires_ms > 0 && expires_ms <= wall_ms) {
      work_.proposals.emplace_back(
          ClearOverride{.limit = one.limit, .node = one.node, .expires_ms = expires_ms});
    }
  }
  Configure change{.keys = store_.key_limits().ended(wall_ms)};
  if (!change.keys.empty() && changes_.empty() && !owned_->change_under_way()) {
    changes_.emplace_back(std::nullopt, std::move(change));
  }
}

void Replica::on(NodeId from, const ProposeRequest& submit, Instant now) {
  Command command = submit.command;
  const ShardTime stamp = session_server_->stamp(now.slow);
  const Requester origin{.node = from, .ticket = submit.ticket};
  if (too_new(origin, command)) {
    return;
  }
  if (auto* configure = std::get_if<Configure>(&command)) {
    if (changes_.size() < kHeldMax) {  // else it is asked again
      changes_.emplace_back(origin, std::move(*configure));
    }
    return;
  }
  if (auto* returned = std::get_if<ReturnSession>(&command)) {
    returned->stamp = stamp;
  } else if (auto* remove = std::get_if<RemoveNode>(&command)) {
    remove->stamp = stamp;
  } else if (const auto* found = std::get_if<StateChecked>(&command)) {
    if (node_of(found->replica) == from && check_.is_awaited(*found)) {
      propose(std::move(command), {}, now);
    }
    return;
  } else if (!std::holds_alternative<SetOverride>(command) &&
             !std::holds_alternative<ClearOverride>(command)) {
    COVERED("a command that only a leader may issue is refused");
    send(from, ProposeReply{.ticket = submit.ticket, .outcome = {.applied = Applied::kRefused}});
    return;
  }
  propose(std::move(command), {.submitted = origin}, now);
}

void Replica::on(NodeId from, const DecisionRequest& request, Instant now) {
  decide_or_hold(from, {.request = request, .since = now.slow}, now);
}

void Replica::on(NodeId from, const LeaseRequest& request, Instant now) {
  if (rotation_ == Rotation::kNone && owned_->in_authority(now)) {
    work_.sends.push_back(
        {.to = from, .message = owned_->lend(from, request, now), .expires = owned_->until()});
  }
}

void Replica::on(NodeId from, const LeaseReturn& back, Instant now) {
  if (rotation_ == Rotation::kNone && owned_->in_authority(now)) {
    owned_->hear(from, back, now);
  }
}

void Replica::decide_or_hold(NodeId from, HeldRequest held, Instant now) {
  const DecisionRequest& request = held.request;
  held_.erase({from, request.ticket});  // the same request waits once
  if (serves() && rotation_ == Rotation::kNone) {
    const ConfigRecord* config = store_.policy_of(request.ledger.limit, request.ledger.key);
    const bool strict = config != nullptr && config->spec.mode == bucket::Mode::kStrict;
    if (strict &&
        (!config->spec.has_windows() || owned_->ahead().windows().is_logged(config->spec, now))) {
      strict_.add(from, request, config->spec.kept_from(request.priority, config->spec.burst));
      return;
    }
    owned_->want(now);
    if (!strict && owned_->in_authority(now)) {
      if (owned_->changing(request.ledger.limit, request.ledger.key)) {
        if (held_for_change_.size() < kHeldMax) {
          const std::pair who(from, request.ticket);
          held_for_change_.insert_or_assign(who, std::move(held));
        }
        return;
      }
      if (const auto reply = owned_->decide(request, now)) {
        ++decided_;
        send(from, *reply, owned_->until());
        return;
      }
    }
  }
  if (held_.size() < kHeldMax) {
    const std::pair who(from, request.ticket);
    held_.emplace(who, std::move(held));
  }
}

void Replica::on(NodeId from, const SettlementRequest& request, Instant now) {
  const ConfigRecord* config = store_.limit(request.ledger.limit);
  const bool strict = config != nullptr && config->spec.mode == bucket::Mode::kStrict;
  if (!strict) {
    owned_->want(now);
  }
  const bool ready = strict ? !strict_.full()
                            : owned_->in_authority(now) &&
                                  !owned_->changing(request.ledger.limit, request.ledger.key);
  if (rotation_ != Rotation::kNone || !ready) {
    send(from, SettlementReply{
                   .ticket = request.ticket, .unknown = true, .leader = node_of(core_.self())});
    return;
  }
  if (strict) {
    strict_.add(from, request);
    return;
  }
  send(from, owned_->settle(request, now));
}

// ---- proposals ----

void Replica::propose(Command command, Proposal proposal, Instant now) {
  if (rotation_ != Rotation::kNone && !proposal.rotation) {
    refuse(proposal, false);  // nothing may follow a Handover
    return;
  }
  if (auto* configure = std::get_if<Configure>(&command)) {
    owned_->begin_change(*configure, now);
    proposal.change = true;
  }
  const std::uint64_t ticket = next_ticket_++;
  proposal.term = core_.term();
  proposed_.emplace(ticket, std::move(proposal));
  core_.step(raft::Propose{.data = base::Bytes(codec_.encode(command)), .ticket = ticket},
             now.slow);
}

template <class Reply>
Reply Replica::not_here(Ticket ticket, bool unknown) const {
  Reply reply;
  reply.ticket = ticket;
  reply.elsewhere = !unknown;
  reply.unknown = unknown;
  reply.leader = hint();
  return reply;
}

void Replica::refuse(const Proposal& proposal, bool unknown) {
  if (const auto& requester = proposal.submitted) {
    send(requester->node, not_here<ProposeReply>(requester->ticket, unknown));
  }
  for (const Requester& one : proposal.takes) {
    send(one.node, not_here<DecisionReply>(one.ticket, unknown));
  }
  for (const Requester& one : proposal.settles) {
    send(one.node, not_here<SettlementReply>(one.ticket, unknown));
  }
  end(proposal);
  if (proposal.ahead && owned_) {
    owned_->ahead().failed();
    refuse_held();
  }
}

void Replica::refuse_held() {
  for (const auto& [who, held] : std::exchange(held_, {})) {
    send(who.first, not_here<DecisionReply>(who.second, false));
  }
}

void Replica::answer(const Proposal& proposal, const Outcome& outcome) {
  if (proposal.submitted) {
    send(proposal.submitted->node,
         ProposeReply{.ticket = proposal.submitted->ticket, .outcome = outcome});
  }
  for (std::size_t i = 0; i < proposal.takes.size() && i < outcome.answers.size(); ++i) {
    const StrictAnswer& one = outcome.answers[i];
    if (one.applied == Applied::kNotStrict) {
      send(proposal.takes[i].node, not_here<DecisionReply>(proposal.takes[i].ticket, false));
      continue;
    }
    DecisionReply reply{.ticket = proposal.takes[i].ticket,
                        .verdict = one.admitted ? Verdict::kAdmitted : Verdict::kRefused,
                        .remaining = one.remaining,
                        .retry_after = one.retry_after,
                        .again = one.applied == Applied::kDuplicate,
                        .own = one.own,
                        .overdraft = one.overdraft};
    if (one.applied == Applied::kRefused) {
      reply.verdict = Verdict::kUnknownLimit;
    } else if (one.applied == Applied::kNoRoom) {
      reply.verdict = Verdict::kTooManyKeys;
    } else if (one.applied == Applied::kNotYet) {
      reply.verdict = Verdict::kNoRights;
    }
    send(proposal.takes[i].node, reply);
    ++decided_;
  }
  for (std::size_t i = 0; i < proposal.settles.size() && i < outcome.settled.size(); ++i) {
    send(proposal.settles[i].node,
         SettlementReply{.ticket = proposal.settles[i].ticket, .settled = outcome.settled[i]});
  }
  end(proposal);
}

void Replica::end(const Proposal& proposal) {
  if (proposal.change && owned_) {
    owned_->end_change();
  }
  if (!proposal.takes.empty() || !proposal.settles.empty()) {
    strict_.ended();
  }
}

void Replica::flush_strict(Instant now) {
  if (auto batch = strict_.next(session_server_->stamp(now.slow))) {
    propose(std::move(batch->command),
            {.takes = std::move(batch->takes), .settles = std::move(batch->settles)}, now);
  }
}

// ---- applying ----

void Replica::apply_one(const raft::Entry& entry, Instant now) {
  uncompacted_bytes_ += entry.data.size();
  if (handover_ && handover_->index.next() < entry.id.index &&
      config_.rules.bug != Bug::kStaleHandover) {
    handover_.reset();
  }
  Proposal ours;
  if (const auto mine = accepted_.find(entry.id.index); mine != accepted_.end()) {
    ours = std::move(mine->second);
    accepted_.erase(mine);
    if (ours.term != entry.id.term) {
      COVERED("another leader's entry took our proposal's place");
      refuse(ours, false);
      ours = Proposal{};
    }
  }
  if (entry.kind != raft::EntryKind::kCommand) {
    switch_conf(entry, now);
    return;
  }
  if (entry.data.empty()) {
    return;  // a leader's first entry
  }
  Command command;
  if (!codec_.decode(entry.data.view(), command)) {
    refuse(ours, true);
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
  if (config_.rules.bug == Bug::kChangeMissed && std::holds_alternative<Configure>(command) &&
      node_of(core_.self()) == NodeId(2)) {
    command = CancelHandover();
  }
  const std::size_t ledgers = store_.ledgers().size();
  Outcome outcome = store_.apply(entry.id.index.value(), command);
  add_window_waits(command, outcome, now);
  if (owned_ && std::holds_alternative<Configure>(command)) {
    owned_->follow_keys(now);
  }
  answer(ours, outcome);
  if (ours.rotation) {
    rotation_applied(command, now);
  }
  if (ours.ahead && owned_) {
    owned_->ahead().applied(std::get<SpendAhead>(command), outcome, now);
    answer_held(now);
  }
  if (auto* handover = std::get_if<Handover>(&command)) {
    handover_ = LastHandover{.index = entry.id.index, .command = std::move(*handover)};
    return;
  }
  if (session_server_) {
    session_server_->applied(entry.id.index.value(), command, outcome, now.slow, work_);
  }
  if (owned_ && std::holds_alternative<Configure>(command)) {
    owned_->follow(std::get<Configure>(command), now);
  } else if (owned_ && store_.ledgers().size() != ledgers) {
    owned_->follow_shares(now);
  }
}

void Replica::apply(const std::vector<raft::Entry>& entries, Instant now, Actions& out) {
  if (entries.empty()) {
    return;
  }
  raft::Index last = core_.log().applied();
  for (const raft::Entry& entry : entries) {
    apply_one(entry, now);
    if (halted_) {
      break;
    }
    last = entry.id.index;
  }
  if (last == core_.log().applied()) {
    return;
  }
  core_.step(raft::Applied{.index = last}, now.slow);
  GroupWrite& group = write(out);
  auto records = store_.take_writes(codec_);
  group.records.insert(group.records.end(), std::make_move_iterator(records.begin()),
                       std::make_move_iterator(records.end()));
  group.applied = last.value();
  if (std::exchange(conf_changed_, false)) {
    mark_snapshot(now);  // an older one would not name those who are new
  }
  start_leading(now);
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
  for (const raft::Accepted& one : raft_.accepted) {
    if (auto node = proposed_.extract(one.ticket)) {
      node.mapped().term = one.id.term;
      accepted_.insert_or_assign(one.id.index, std::move(node.mapped()));
    }
  }
  for (const raft::Refused& one : raft_.refused) {
    if (auto node = proposed_.extract(one.ticket)) {
      refuse(node.mapped(), false);
      if (node.mapped().rotation) {
        rotation_refused(now);
      }
    }
  }
  for (const raft::ReadReady& one : raft_.reads) {
    if (round_ && round_->ticket == one.ticket) {
      round_->confirmed = true;
    }
  }
  if (!raft_.reads_refused.empty()) {
    round_.reset();
  }
  out.notes.insert(out.notes.end(), raft_.notes.begin(), raft_.notes.end());
  if (raft_.role) {
    on_role(*raft_.role, now);
  }
}

void Replica::keep(raft::Persist persist, Actions& out) {
  GroupWrite& group = write(out);
  if (persist.snapshot) {
    COVERED("a replica starts over from a snapshot");
    SnapshotReceiver::State state = snapshot_receiver_.take();
    store_ = std::move(state.store);
    group.state = std::move(state.packed);
    group.records.clear();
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
    core_.step(raft::Timeout{}, now.slow);
  }
  run_snapshots(now);
  // Bounded: each pass either hands consensus new input or ends.
  for (int pass = 0; pass < 8; ++pass) {
    flush_core(now, out);
    finish_read(now);
    answer_after_change(now);
    if (session_server_ && rotation_ == Rotation::kNone) {
      session_server_->tick(now.slow, work_);
      for (Command& command : std::exchange(work_.proposals, {})) {
        propose(std::move(command), {}, now);
      }
      flush_strict(now);
      begin_read(now);
    }
    if (session_server_) {
      flush_changes(now);
      flush_ahead(now);
      check_state(now);
      rotate(now);
    }
    if (!core_.pending() || halted_) {
      break;
    }
  }
  if (!halted_) {
    compact(now, out);
    flush_core(now, out);
  }
  if (std::exchange(tells_problem_, false)) {
    out.problems.push_back({.shard = config_.shard, .what = problem_});
  }
  std::move(work_.sends.begin(), work_.sends.end(), std::back_inserter(out.sends));
  work_.sends.clear();
}

base::TimePoint Replica::next_deadline(Instant now) const {
  if (halted_) {
    return base::kNever;
  }
  base::TimePoint next =
      std::min(core_.next_deadline().value_or(base::kNever), snapshot_sender_.next_deadline());
  if (session_server_ && rotation_ == Rotation::kNone) {
    next = std::min({next, session_server_->next_deadline(), next_check_,
                     owned_->has_entries_under_way() ? base::kNever : next_rotation_});
    if (now.slow < next_rotation_) {
      // Else they wait for the Handover, and that for what is on its way to the log.
      const PrepaidBuckets& ahead = owned_->ahead();
      const bool asked = !held_.empty() && owned_->in_authority(now) && !ahead.in_flight();
      const bool changes = !changes_.empty() && !owned_->change_under_way();
      next = std::min({next, asked ? now.slow : ahead.next_deadline(now),
                       changes ? next_change_ : base::kNever});
    }
    if (owned_->wanted(now) && !round_) {
      next = std::min(next, next_home_round_);
    }
    if (session_server_->wants_round() && !round_) {
      next = std::min(next, next_session_round_);
    }
  }
  return next;
}

// ---- views ----

ReplicaReport Replica::report(Instant now) const {
  ReplicaReport view{.shard = config_.shard,
                     .term = core_.term().value(),
                     .leads = session_server_.has_value(),
                     .commit = core_.log().committed().value(),
                     .applied = core_.log().applied().value()};
  view.version = store_.meta().version;
  view.problem = problem_;
  view.log_end = core_.log().last_id();
  if (session_server_) {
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

void Replica::check_invariants() const {
  core_.check_invariants();
  store_.check_invariants();
  if (owned_) {
    owned_->check_invariants();
  }
}

}  // namespace brigade::node
