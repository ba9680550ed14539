#include "node/leader/shard_leader.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/key_space.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

// A limit that nobody declared is one of CL.THROTTLE or an unknown one: the owners answer both.
// They also answer exempt keys, which need no log entry.
bucket::LimitKind kind_of(const ConfigRecord* config, bool only_counts = false) {
  return config != nullptr && (only_counts || !config->spec.exempt) ? bucket::kind_of(config->spec)
                                                                    : bucket::LimitKind::kInMemory;
}

bool changes_pin(const Command& command) {
  const auto* set = std::get_if<SetOverride>(&command);
  const auto* clear = std::get_if<ClearOverride>(&command);
  return (set != nullptr && !set->node) || (clear != nullptr && !clear->node);
}

}  // namespace

ShardLeader::ShardLeader(const LeaderContext& context, const Handover* handover,
                         const WallClock& clock, HeldRequests held, Instant now)
    : context_(context),
      sessions_(node_of(context.core.self()), context.rules, context.store, handover, now.slow),
      owned_(context.store,
             OwnerTerm{.begins = context.core.first_of_term().value(),
                       .handover = handover,
                       .drift = context.rules.drift,
                       .bug = context.rules.bug,
                       .memory = context.memory},
             now),
      advances_(context_, owned_, handover, now),
      bans_(context_, handover, now),
      slots_(context_, {.buckets = owned_, .bans = bans_, .closed = closed_}, handover, now),
      rotation_(context_, owned_, strict_, now),
      rounds_(now),
      began_(stamp(now)),
      held_(std::move(held)) {
  follow_calendar(clock, now);
  if (clock.known()) {
    expire_overrides(clock.ms_at(now), now);  // a short term may see no reading of the clock
  }
  answer_held(now);
}

void ShardLeader::stop() {
  context_.work.proposals.clear();
  for (const Proposal& proposal : proposals_.take_all()) {
    answer_not_here(proposal, true);
  }
  for (const auto& [origin, change] : changes_) {
    answer_not_here({.submitted = origin}, false);
  }
  StrictBatches::Batch strict = strict_.clear();
  answer_not_here({.takes = std::move(strict.takes), .settles = std::move(strict.settles)}, false);
  answer_not_here({.takes = slots_.unanswered()}, true);
  refuse_counted();
  refuse_held();
}

// ---- requests ----

void ShardLeader::on(NodeId from, const ProposeRequest& submit, Instant now) {
  if (sends_back(from, submit)) {
    return;
  }
  Command command = submit.command;
  const ShardTime stamp = sessions_.stamp(now.slow);
  const Requester origin{.node = from, .ticket = submit.ticket};
  if (auto* configure = std::get_if<Configure>(&command)) {
    if (changes_.size() < kHeldMax) {  // else it is asked again
      accepted_.accept(submit);
      advances_.expect(*configure, now);
      changes_.emplace_back(origin, std::move(*configure));
    }
    return;
  }
  if (auto* returned = std::get_if<ReturnSession>(&command)) {
    returned->stamp = stamp;
  } else if (auto* remove = std::get_if<RemoveNode>(&command)) {
    remove->stamp = stamp;
  } else if (auto* bans = std::get_if<ChangeBans>(&command)) {
    *bans = {.lifted = std::move(bans->lifted)};  // only a leader begins bans
    if (bans_.has_unlogged(bans->lifted)) {
      return;  // it is asked again, and then follows the ban's entry
    }
  } else if (!std::holds_alternative<SetOverride>(command) &&
             !std::holds_alternative<ClearOverride>(command)) {
    COVERED("a command that only a leader may issue is refused");
    send(from, ProposeReply{.ticket = submit.ticket, .outcome = {.applied = Applied::kRefused}});
    return;
  }
  accepted_.accept(submit);
  propose(std::move(command), {.submitted = origin}, now);
}

void ShardLeader::on(NodeId from, const LeaseRequest& request, Instant now) {
  if (!rotating() && owned_.in_authority(now) && decides_keys_of(request.seed_generation) &&
      !bans_.watches(request.ledger, request.implicit.get(), now)) {
    context_.work.sends.push_back(
        {.to = from, .message = owned_.lend(from, request, now), .expires = owned_.until()});
  }
}

void ShardLeader::on(NodeId from, const LeaseReturn& back, Instant now) {
  if (!rotating() && owned_.in_authority(now)) {
    owned_.hear(from, back, now);
  }
}

void ShardLeader::decide_or_hold(NodeId from, HeldRequest held, Instant now) {
  const DecisionRequest& request = held.request;
  const std::pair who(from, request.ticket);
  held_.erase(who);  // the same request waits once
  held_for_change_.erase(who);
  held_for_recall_.erase(who);
  held_for_counters_.erase(who);
  if (!decides_keys_of(request.seed_generation) ||
      (request.only_counts && !context_.store.has_counters(request.ledger.limit)) ||
      (request.advance &&
       kind_of(context_.store.limit(request.ledger.limit)) == bucket::LimitKind::kStrict)) {
    DecisionReply reply{.ticket = request.ticket, .verdict = Verdict::kNoRights};
    closed_.note(request, reply);
    return send(from, reply);
  }
  bool taken = false;
  if (!rotating()) {
    const ConfigRecord* config =
        context_.store.policy_of(request.ledger.limit, request.ledger.key, request.key_text);
    if (sends_back(from, request, config, now)) {
      return;
    }
    if (!request.only_counts) {
      bans_.screen(held.request, config, now);
    }
    switch (kind_of(config, request.only_counts)) {
      case bucket::LimitKind::kStrict:
        taken = owned_.has_charged(request.ticket)  // the log may have forgotten it
                    ? decide_owned(from, held, config, now)
                    : decide_strict(from, request, config->spec, now);
        break;
      case bucket::LimitKind::kInMemory:
      case bucket::LimitKind::kPrepaid:
      case bucket::LimitKind::kOnlySlots:
      case bucket::LimitKind::kSpread:  // it has just become that: the owners say so
        taken = decide_owned(from, held, config, now);
        break;
    }
  }
  HeldRequests& waiting =
      !taken && context_.store.has_counters(request.ledger.limit) ? held_for_counters_ : held_;
  if (!taken && waiting.size() < kHeldMax) {
    waiting.emplace(who, std::move(held));
  }
}

bool ShardLeader::decide_strict(NodeId from, const DecisionRequest& request,
                                const bucket::LimitSpec& spec, Instant now) {
  if (spec.has_windows() && !has_logged_window(spec, request.ledger.key, now)) {
    owned_.want(now);
    return false;
  }
  if (!closed_.begin_logging(request)) {
    return true;  // it is asked again
  }
  strict_.decide(from, request, spec.kept_from(request.priority, spec.burst), context_.store,
                 context_.memory->is_limited() && !claim_strict_key(request, spec));
  return true;
}

bool ShardLeader::decide_owned(NodeId from, HeldRequest& held, const ConfigRecord* policy,
                               Instant now) {
  const DecisionRequest& request = held.request;
  owned_.want(now);
  if (!owned_.in_authority(now)) {
    return false;
  }
  if (owned_.changing(request.ledger.limit, request.ledger.key)) {
    if (held_for_change_.size() < kHeldMax) {
      const std::pair who(from, request.ticket);
      held_for_change_.insert_or_assign(who, std::move(held));
    }
    return true;
  }
  if (!request.advance && advances_.holds_back(request, policy, now)) {
    if (held_for_recall_.size() < kHeldMax) {
      const std::pair who(from, request.ticket);
      held_for_recall_.insert_or_assign(who, std::move(held));
    }
    return true;
  }
  if (SlotServer::decides(request, policy)) {
    return (context_.memory->is_limited() &&
            refuses_slot_for_memory(from, request, policy->spec, now)) ||
           slots_.decide(from, request, policy->spec, now);
  }
  auto reply = request.advance ? advances_.give(from, held.request, policy, now)
                               : owned_.decide(request, now);
  if (reply) {
    // A ban that began after another copy was charged does not take that admission back.
    if (!request.advance && (!reply->again || reply->verdict != Verdict::kAdmitted)) {
      bans_.review(request, *reply, now);
    }
    advances_.review(request, policy, *reply, now);
    reply->again = reply->again && !is_clients(request.id);  // no other request has paid for it
    closed_.note(request, *reply);
    context_.counters.decided += request.advance ? 0 : 1;
    if (!owned_.counters().log().replies().withhold(from, *reply, now.slow)) {
      send(from, *reply, owned_.until());
    }
  }
  return reply.has_value();
}

void ShardLeader::on(NodeId from, const SettlementRequest& request, Instant now) {
  switch (kind_of(request.melted ? nullptr : context_.store.limit(request.ledger.limit))) {
    case bucket::LimitKind::kStrict:
      if (!rotating() && !strict_.full()) {
        strict_.settle(from, request, context_.store);
        return;
      }
      break;
    case bucket::LimitKind::kInMemory:
    case bucket::LimitKind::kPrepaid:
    case bucket::LimitKind::kOnlySlots:
    case bucket::LimitKind::kSpread:
      // A client may repeat its own id, so that reservation is settled and kept.
      if (request.ticket == SettlementRequest::kClose && !is_clients(request.id)) {
        owned_.close(request.id);
        return;
      }
      owned_.want(now);
      if (!rotating() && owned_.in_authority(now) &&
          !owned_.holds_refunds(request.ledger.limit, request.ledger.key, now)) {
        if (request.melted) {
          send(from, advances_.settle(request, now));
          return answer_after_recall(request.ledger.key, now);
        }
        send(from, owned_.settle(request, now));
        slots_.call_off(request, now);
        wake_waiters(now);
        return;
      }
      break;
  }
  send(from,
       SettlementReply{
           .ticket = request.ticket, .unknown = true, .leader = node_of(context_.core.self())});
}

// ---- the log ----

void ShardLeader::propose(Command command, Proposal proposal, Instant now) {
  if (rotating() && !proposal.rotation) {
    refuse(proposal, false);  // nothing may follow a Handover
    return;
  }
  if (auto* configure = std::get_if<Configure>(&command)) {
    owned_.begin_change(*configure, now);
    proposal.change = true;
  }
  const std::uint64_t ticket = context_.counters.next_ticket++;
  proposal.term = context_.core.term();
  proposals_.add(ticket, std::move(proposal));
  context_.core.step(
      raft::Propose{.data = base::Bytes(context_.codec.encode(command)), .ticket = ticket},
      now.slow);
}

void ShardLeader::hear(const raft::Actions& actions, Instant now) {
  for (const raft::Accepted& one : actions.accepted) {
    proposals_.accepted(one.ticket, one.id);
  }
  for (const raft::Refused& one : actions.refused) {
    if (const auto proposal = proposals_.take_refused(one.ticket)) {
      refuse(*proposal, false);
      if (proposal->rotation) {
        take_step(rotation_.refused(), now);
      }
    }
  }
  for (const raft::ReadReady& one : actions.reads) {
    rounds_.confirmed(one.ticket);
  }
  if (!actions.reads_refused.empty()) {
    rounds_.refused();
  }
}

Proposal ShardLeader::take_proposal(const raft::EntryId& entry) {
  auto ours = proposals_.take_at(entry.index);
  if (ours && ours->term != entry.term) {
    COVERED("another leader's entry took our proposal's place");
    refuse(*ours, false);
    ours.reset();
  }
  return std::move(ours).value_or(Proposal{});
}

void ShardLeader::applied(raft::Index index, const Command& command, Outcome outcome,
                          const Proposal& ours, std::size_t ledgers, Instant now) {
  const auto* change = std::get_if<Configure>(&command);
  const bool hands_over = std::holds_alternative<Handover>(command);
  if (const auto* batch = std::get_if<StrictBatch>(&command)) {
    StrictBatches::add_waits(*batch, room_waits(now), owned_.counters(), outcome);
  }
  if (change != nullptr) {
    owned_.follow_keys(now);
  }
  if (change != nullptr || changes_pin(command)) {
    slots_.follow_limits(now);
  }
  bans_.applied(command, ours.bans);
  answer(ours, outcome, now);
  if (ours.rotation) {
    take_step(hands_over ? rotation_.handover_applied(now) : Rotation::Step::kResume, now);
  }
  if (ours.ahead) {
    owned_.applied(std::get<SpendAhead>(command), outcome, now);
    answer_held(now);
  }
  if (ours.marks) {
    slots_.applied(now);
  }
  if (ours.counters) {
    owned_.counters().log().applied(now);
    next_counted_ = now.slow;
  }
  if (hands_over) {
    return;
  }
  sessions_.applied(index.value(), command, outcome, now.slow, context_.work);
  if (change != nullptr) {
    owned_.follow(*change, now);
    if (change->top_up && outcome.applied == Applied::kDone) {
      owned_.counters().follow(*change->top_up);
    }
    if (change->restore && !restoring() && outcome.applied == Applied::kDone) {
      owned_.follow_restore(change->restore->age, now);
    }
  } else if (context_.store.ledgers().size() != ledgers) {
    owned_.follow_shares(now);
  }
  send_released(now);
  look_for_quotas(command, ledgers);
}

void ShardLeader::refuse(const Proposal& proposal, bool unknown) {
  answer_not_here(proposal, unknown);
  end(proposal);
  if (proposal.bans) {
    bans_.refused();
  }
  if (proposal.marks) {
    slots_.refused();
  }
  if (proposal.counters) {
    owned_.counters().log().failed();
  }
  if (proposal.ahead) {
    owned_.ahead().failed();
    refuse_held();
  }
}

void ShardLeader::answer(const Proposal& proposal, const Outcome& outcome, Instant now) {
  if (proposal.submitted) {
    ProposeReply reply{.ticket = proposal.submitted->ticket, .outcome = outcome};
    accepted_.answered(reply, now.slow);
    send(proposal.submitted->node, std::move(reply));
  }
  for (std::size_t i = 0; i < proposal.takes.size() && i < outcome.answers.size(); ++i) {
    const StrictAnswer& one = outcome.answers[i];
    const DecisionRequest* const watched = proposal.takes[i].watched.get();
    if (one.applied == Applied::kNotStrict || (watched && bans_.was_screened_early(*watched))) {
      send(proposal.takes[i].node, not_here<DecisionReply>(proposal.takes[i].ticket, false));
      continue;
    }
    DecisionReply reply = StrictBatches::reply_to(proposal.takes[i].ticket, one);
    if (watched) {
      // A ban that began behind the Handover would reach no other leader.
      bans_.review(*watched, reply, now, rotating());
    }
    if (const auto attempt = closed_.note_logged(reply); attempt && !reply.again) {
      owned_.note_charge(reply, *attempt, now);
    }
    send(proposal.takes[i].node, reply);
    ++context_.counters.decided;
  }
  for (std::size_t i = 0; i < proposal.settles.size() && i < outcome.settled.size(); ++i) {
    send(proposal.settles[i].node,
         SettlementReply{.ticket = proposal.settles[i].ticket, .settled = outcome.settled[i]});
  }
  end(proposal);
}

void ShardLeader::end(const Proposal& proposal) {
  if (proposal.change) {
    owned_.end_change();
  }
  for (const Requester& one : proposal.takes) {
    closed_.end_logging(one.ticket);
  }
  if (!proposal.takes.empty() || !proposal.settles.empty()) {
    strict_.ended();
  }
}

// ---- turns ----

void ShardLeader::run(Instant now) {
  finish_read(now);
  answer_after_change(now);
  if (!rotating()) {
    answer_counted(now);
    sessions_.tick(now.slow, context_.work);
    for (Command& command : std::exchange(context_.work.proposals, {})) {
      propose(std::move(command), now);
    }
    flush_strict(now);
    run_slots(now);
    flush_bans(now);
    begin_read(now);
  }
  flush_counters(now);
  convert_quotas();
  flush_changes(now);
  flush_ahead(now);
}

void ShardLeader::begin_read(Instant now) {
  const ReadRounds::Wanted due = rounds_.due(
      {.owners = owned_.wanted(now) || !held_.empty(), .sessions = sessions_.wants_round()}, now);
  if (!due.owners && !due.sessions) {
    return;
  }
  if (due.owners) {
    owned_.sweep(now);
    advances_.sweep(now);
  }
  const std::uint64_t ticket = context_.counters.next_ticket++;
  sessions_.begin_round(ticket);
  rounds_.begin(due, ticket, context_.successors.has_far_voter(), now);
  context_.core.step(raft::ReadIndex{.ticket = ticket}, now.slow);
}

// What is committed and not applied yet, as while this machine's disk stalls, is its own: it is
// heeded from its proposal on (protocol 3.4).
void ShardLeader::finish_read(Instant now) {
  const auto round = rounds_.finish();
  if (!round) {
    return;
  }
  const bool decided = owned_.in_authority(now);
  owned_.confirmed(round->started, now);
  if (!decided) {
    answer_held(now);
  }
  sessions_.end_round(round->ticket, now.slow, context_.work);
}

void ShardLeader::flush_strict(Instant now) {
  // Behind a change that ends `strict`, a refund would reach the log and not the bucket's owner.
  const auto is_late = [&](const LedgerId& id) {
    return owned_.changing(id.limit) ||
           kind_of(context_.store.limit(id.limit)) != bucket::LimitKind::kStrict;
  };
  if (!strict_.empty()) {
    answer_not_here({.settles = strict_.take_settles(is_late)}, true);
  }
  if (auto batch = strict_.next(sessions_.stamp(now.slow))) {
    const bool counts = !context_.store.counters().all().empty();
    batch->command.wall_ms = counts ? owned_.counters().log().windows().wall_ms(now) : 0;
    propose(std::move(batch->command),
            {.takes = std::move(batch->takes), .settles = std::move(batch->settles)}, now);
  }
}

void ShardLeader::flush_ahead(Instant now) {
  // What is under way when leadership moves on could not be given back any more.
  if (rotating() || now.slow >= rotation_.due()) {
    return;
  }
  if (now.slow >= rotation_.due() - context_.term_length / 12 && rotation_.next_leader(false)) {
    owned_.ahead().return_credits();
  }
  // Without authority nothing is decided, whatever is logged for it.
  static const HeldRequests kNobody;
  if (auto command = owned_.ahead().flush(owned_.in_authority(now) ? held_ : kNobody, now)) {
    propose(std::move(*command), {.ahead = true}, now);
  }
}

void ShardLeader::take_step(Rotation::Step step, Instant now) {
  switch (step) {
    case Rotation::Step::kNone:
      break;
    case Rotation::Step::kHandOver: {
      Handover handover = sessions_.hand_over(now.slow);
      owned_.hand_over(handover, now);
      advances_.hand_over(handover, now);
      slots_.hand_over(handover, now);
      bans_.hand_over(handover, now);
      propose(std::move(handover), {.rotation = true}, now);
      break;
    }
    case Rotation::Step::kCancel:
      propose(CancelHandover{}, {.rotation = true}, now);
      break;
    case Rotation::Step::kResume:
      rotation_.resume(now);
      sessions_.shares().resume();
      owned_.resume(now);
      answer_held(now);
      break;
  }
}

base::TimePoint ShardLeader::next_deadline(Instant now) const {
  if (rotating()) {
    return base::kNever;
  }
  base::TimePoint next = std::min(
      {sessions_.next_deadline(), counters_deadline(now), slots_.next_deadline(now),
       owned_.change_under_way() ? base::kNever : bans_.next_deadline(),
       owned_.has_entries_under_way() ? base::kNever : rotation_.due(),
       rounds_.next_deadline({.owners = owned_.wanted(now), .sessions = sessions_.wants_round()})});
  if (now.slow < rotation_.due()) {
    // Else they wait for the Handover, and that for what is on its way to the log.
    const PrepaidBuckets& ahead = owned_.ahead();
    const bool asked = !held_.empty() && owned_.in_authority(now) && !ahead.in_flight();
    const bool changes = !changes_.empty() && !owned_.change_under_way();
    next = std::min(
        {next, asked ? now.slow : ahead.next_deadline(now), changes ? next_change_ : base::kNever});
  }
  return next;
}

}  // namespace brigade::node
