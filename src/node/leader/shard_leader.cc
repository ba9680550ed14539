#include "node/leader/shard_leader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/leader/shard_backup.h"
#include "node/types/key_space.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

constexpr base::Duration kCountedAgain = base::milliseconds(1);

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
      repeated_(context_, owned_, stamp(now)),
      slots_(context_, owned_, handover, now),
      queues_(context_,
              {.buckets = owned_,
               .slots = slots_.owner(),
               .bans = bans_,
               .sessions = sessions_,
               .reported = reported_},
              handover, now),
      rotation_(context_, owned_, strict_, now),
      rounds_(now),
      path_(context_,
            {repeated_, bans_, advances_, queues_, slots_, owned_, strict_, memory_, rotation_,
             sessions_},
            std::move(held)) {
  if (handover == nullptr && context.core.first_of_term().value() > OwnerTerm::kFirstBegins) {
    path_.first_refill().expect(now.slow);
  }
  follow_calendar(clock, now);
  if (clock.known()) {
    expire_overrides(clock.ms_at(now), now);  // a short term may see no reading of the clock
  }
  path_.resume(Wait::kLog, now);
}

void ShardLeader::stop() {
  context_.work.proposals.clear();
  for (const Proposal& proposal : proposals_.take_all()) {
    answer_not_here(proposal, true);
  }
  for (const ChangeQueue::Change& change : changes_.all()) {
    answer_not_here({.submitted = change.origin}, false);
  }
  StrictBatches::Batch strict = strict_.clear();
  answer_not_here({.takes = std::move(strict.takes), .settles = std::move(strict.settles)}, false);
  answer_not_here({.takes = slots_.unanswered()}, true);
  for (const auto& one : owned_.quotas().take_withheld()) {
    send(one.to, rotation_.not_here<DecisionReply>(one.reply.ticket, true));
  }
  path_.send_back(
      {Wait::kLog, Wait::kChange, Wait::kRecall, Wait::kCounters, Wait::kQueue, Wait::kRefill});
  queues_.stop(rotation_.not_here<DecisionReply>(0, false).leader);
}

// ---- requests ----

bool ShardLeader::sends_back(NodeId from, const ProposeRequest& submit) {
  const std::uint64_t term = context_.core.term().value();
  if (submit.term == 0 || context_.rules.bug == Bug::kLateCommandApplied ||
      (submit.term >= term && accepted_.is_new(submit))) {
    return false;
  }
  if (const ProposeReply* before = accepted_.answer_to(submit.ticket)) {
    send(from, *before);
  } else if (!accepted_.is_under_way(submit.ticket)) {
    const NodeId self = node_of(context_.core.self());
    send(from, ProposeReply{.ticket = submit.ticket, .elsewhere = true, .leader = self});
    send(from, LeaderHint{.shard = context_.shard, .leader = self, .term = term});
  }
  return true;
}

void ShardLeader::on(NodeId from, const ProposeRequest& submit, Instant now) {
  if (sends_back(from, submit)) {
    return;
  }
  Command command = submit.command;
  const ShardTime stamp = sessions_.stamp(now.slow);
  const Requester origin{.node = from, .ticket = submit.ticket};
  if (auto* configure = std::get_if<Configure>(&command)) {
    if (changes_.add(origin, std::move(*configure), now)) {  // else it is asked again
      accepted_.accept(submit);
    }
    return;
  }
  const auto is_senders = [&](Account account) {
    const auto session = context_.store.sessions().find(account);
    return session == context_.store.sessions().end() || session->second.node == from;
  };
  if (auto* returned = std::get_if<ReturnSession>(&command);
      returned != nullptr && is_senders(returned->account)) {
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
  if (!rotating() && owned_.in_authority(now) && path_.decides_keys_of(request.seed_generation) &&
      !bans_.watches(request.ledger, request.implicit.get(), now) &&
      !queues_.has(request.ledger.key)) {
    context_.work.sends.push_back(
        {.to = from, .message = owned_.lend(from, request, now), .expires = owned_.until()});
  }
}

void ShardLeader::on(NodeId from, const LeaseReturn& back, Instant now) {
  if (!rotating() && owned_.in_authority(now)) {
    owned_.hear(from, back, now);
    queues_.wake(back.ledger.key);
  }
}

// Usage is unknown while a change or a Handover returns prepaid tokens to the log: neither memory
// nor the store has them.
bool ShardLeader::knows_use(Instant now) {
  owned_.want(now);
  return owned_.in_authority(now) && !rotating() && !owned_.change_under_way();
}

void ShardLeader::on(NodeId from, const UsageRequest& request, Instant now) {
  if (auto reply = knows_use(now) ? owned_.quotas().read_usage(request, now) : std::nullopt) {
    send(from, *std::move(reply));
  }
}

void ShardLeader::on(NodeId from, const BackupRequest& request, Instant now) {
  owned_.want(now);
  if (auto reply =
          owned_.in_authority(now) ? read_backup(context_, owned_, request, now) : std::nullopt) {
    send(from, *std::move(reply));
  }
}

// ---- the log ----

void ShardLeader::propose(Command command, Proposal proposal, Instant now) {
  if (rotating() && proposal.kind != Proposal::Kind::kRotation) {
    refuse(proposal, false);  // nothing may follow a Handover
    return;
  }
  if (auto* configure = std::get_if<Configure>(&command)) {
    owned_.begin_change(*configure, now);
    proposal.kind = Proposal::Kind::kChange;
  }
  const std::uint64_t ticket = context_.totals.next_ticket++;
  proposal.term = context_.core.term();
  proposals_.add(ticket, std::move(proposal));
  context_.core.step(raft::Propose{.data = base::Bytes(context_.codec.encode(command)),
                                   .ticket = ticket,
                                   .lazy = is_routine(command)},
                     now.slow);
}

void ShardLeader::hear(const raft::Actions& actions, Instant now) {
  for (const raft::Accepted& one : actions.accepted) {
    proposals_.accepted(one.ticket, one.id);
  }
  for (const raft::Refused& one : actions.refused) {
    if (const auto proposal = proposals_.take_refused(one.ticket)) {
      refuse(*proposal, false);
      if (proposal->kind == Proposal::Kind::kRotation) {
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
    StrictBatches::add_waits(*batch, room_waits(now), owned_.quotas(), outcome);
  }
  if (change != nullptr) {
    owned_.follow_keys(now);
    if (change->top_up && outcome.applied == Applied::kDone) {
      owned_.quotas().follow(*change->top_up, outcome);
    }
  }
  if (change != nullptr || changes_pin(command)) {
    slots_.follow_limits(now);
  }
  bans_.applied(command, ours.kind == Proposal::Kind::kBans);
  queues_.applied(command);
  answer(ours, outcome, now);
  if (ours.kind == Proposal::Kind::kRotation) {
    take_step(hands_over ? rotation_.handover_applied(now) : Rotation::Step::kResume, now);
  }
  if (ours.kind == Proposal::Kind::kAhead) {
    owned_.applied(std::get<SpendAhead>(command), outcome, now);
    settle_unpaid(now);
    path_.resume(Wait::kLog, now);
  }
  if (ours.kind == Proposal::Kind::kMarks) {
    slots_.applied(now);
  }
  if (ours.kind == Proposal::Kind::kCounters) {
    owned_.quotas().applied(now);
    next_counted_ = now.slow;
  }
  if (hands_over) {
    return;
  }
  sessions_.applied(index.value(), command, outcome, now.slow, context_.work);
  if (change != nullptr) {
    owned_.follow(*change, now);
    if (change->restore && !path_.restoring() && outcome.applied == Applied::kDone) {
      owned_.follow_restore(change->restore->age, now);
    }
  } else if (context_.store.ledgers().size() != ledgers) {
    owned_.follow_shares(now);
  }
  send_released(now);
  changes_.look_for_quotas(command, ledgers);
}

void ShardLeader::refuse(const Proposal& proposal, bool unknown) {
  answer_not_here(proposal, unknown);
  end(proposal);
  if (proposal.kind == Proposal::Kind::kBans) {
    bans_.refused();
  }
  if (proposal.kind == Proposal::Kind::kMarks) {
    slots_.refused();
  }
  if (proposal.kind == Proposal::Kind::kCounters) {
    owned_.quotas().failed();
  }
  if (proposal.kind == Proposal::Kind::kAhead) {
    owned_.ahead().failed();
    path_.send_back({Wait::kLog});
  }
}

void ShardLeader::answer(const Proposal& proposal, const Outcome& outcome, Instant now) {
  if (proposal.submitted) {
    ProposeReply reply{.ticket = proposal.submitted->ticket, .outcome = outcome};
    accepted_.answered(reply, now.slow);
    send(proposal.submitted->node, std::move(reply));
  }
  path_.decided_strictly(proposal.takes, outcome.answers, true, now);
  for (std::size_t i = 0; i < proposal.settles.size() && i < outcome.settled.size(); ++i) {
    const Requester& one = proposal.settles[i];
    send(one.node, SettlementReply{.ticket = one.ticket,
                                   .settled = one.told ? *one.told : outcome.settled[i]});
  }
  end(proposal);
}

void ShardLeader::answer_not_here(const Proposal& proposal, bool unknown) {
  if (const auto& requester = proposal.submitted) {
    accepted_.dropped(requester->ticket);
    send(requester->node, rotation_.not_here<ProposeReply>(requester->ticket, unknown));
  }
  for (const Requester& one : proposal.takes) {
    send(one.node, rotation_.not_here<DecisionReply>(one.ticket, unknown));
  }
  for (const Requester& one : proposal.settles) {
    send(one.node, rotation_.not_here<SettlementReply>(one.ticket, unknown));
  }
}

void ShardLeader::send_released(Instant now) {
  for (auto& [to, reply, since] : owned_.quotas().take_released()) {
    const bool is_slot = reply.slots.allowed > 0;
    reply.logged = true;
    reply.slots.hold -= std::min(reply.slots.hold, now.slow - since);
    send(to, reply, is_slot ? owned_.until() : base::kNever);
  }
}

void ShardLeader::end(const Proposal& proposal) {
  if (proposal.kind == Proposal::Kind::kChange) {
    owned_.end_change();
  }
  for (const Requester& one : proposal.takes) {
    repeated_.end_logging(one.ticket);
  }
  if (!proposal.takes.empty() || !proposal.settles.empty()) {
    strict_.ended();
  }
}

// ---- turns ----

void ShardLeader::run(Instant now) {
  if (now.slow >= senders_swept_at_ + context_.rules.senders_kept) {
    senders_swept_at_ = now.slow;
    accepted_.forget_silent();
    repeated_.forget_silent();
    advances_.forget_silent();
    reported_.forget_silent();
  }
  finish_read(now);
  if (path_.waiting().any(Wait::kChange) && !owned_.change_under_way()) {
    path_.resume(Wait::kChange, now);
  }
  if (!rotating()) {
    if (path_.waiting().any(Wait::kCounters) && now.slow >= next_counted_ &&
        owned_.in_authority(now)) {
      next_counted_ =
          now.slow + (owned_.quotas().is_paused(now) ? Rotation::kLookAgain : kCountedAgain);
      path_.resume(Wait::kCounters, now);
      changes_.hurry_expiries(stamp(now), now);
    }
    if (path_.first_refill().begin_round(now.slow)) {
      path_.resume(Wait::kRefill, now);
    }
    sessions_.tick(now.slow, context_.work);
    for (Command& command : std::exchange(context_.work.proposals, {})) {
      propose(std::move(command), now);
    }
    run_slots(now);
    if (owned_.wanted(now) || queues_.next_deadline() <= now.slow) {
      changes_.hurry_expiries(stamp(now), now);  // clients were told when a block ends
    }
    if (queues_.run(now)) {
      path_.resume(Wait::kQueue, now);
    }
    settle_lapsed(now);
    flush_strict(now);
    flush_bans(now);
    begin_read(now);
  }
  queues_.send_news();
  flush_counters(now);
  flush_changes(now);
  flush_ahead(now);
}

void ShardLeader::begin_read(Instant now) {
  const ReadRounds::Wanted due =
      rounds_.due({.owners = owned_.wanted(now) || path_.waiting().any(Wait::kLog),
                   .sessions = sessions_.wants_round()},
                  now);
  if (!due.owners && !due.sessions) {
    return;
  }
  if (due.owners) {
    owned_.sweep(now);
    advances_.sweep(now);
  }
  const std::uint64_t ticket = context_.totals.next_ticket++;
  sessions_.begin_round(ticket);
  rounds_.begin(due, ticket, context_.successors.has_far_voter(), now);
  context_.core.step(raft::ReadIndex{.ticket = ticket}, now.slow);
}

// No need to wait for committed entries to be applied: this leader proposed each of them, and
// already obeys it (protocol 3.4).
void ShardLeader::finish_read(Instant now) {
  const auto round = rounds_.finish();
  if (!round) {
    return;
  }
  const bool decided = owned_.in_authority(now);
  owned_.confirmed(round->started, now);
  if (!decided) {
    path_.first_refill().open(now.slow);
    path_.resume(Wait::kLog, now);
  }
  sessions_.end_round(round->ticket, now.slow, context_.work);
  queues_.follow_renewals(now);
}

void ShardLeader::thin_strict(Instant now) {
  // A key's plan may have ended since its request was queued, and the next window begun (Y3).
  std::function<bool(const LedgerId&)> awaits_plan;
  if (const std::int64_t wall_ms = owned_.quotas().wall_ms(now);
      context_.store.key_limits().has_ended(wall_ms)) {
    awaits_plan = [&store = context_.store, wall_ms](const LedgerId& id) {
      return store.awaits_plan(id.limit, id.key, wall_ms);
    };
  }
  for (const Requester& one : strict_.take_overdue(now.slow, awaits_plan)) {
    COVERED("a strict request has waited too long for the log");
    send(one.node, rotation_.not_here<DecisionReply>(one.ticket, false));
    repeated_.end_logging(one.ticket);
  }
  Outcome outcome;
  StrictBatches::Batch unlogged = strict_.take_unchanging([&](std::span<const StrictTake> takes) {
    if (!context_.store.preview(takes, stamp(now), outcome.answers)) {
      return false;
    }
    owned_.want(now);
    const bool may_answer = owned_.in_authority(now) && !owned_.change_under_way();
    outcome.answers.resize(outcome.answers.size() - (may_answer ? 0 : takes.size()));
    return may_answer;
  });
  unlogged.command.stamp = stamp(now);
  StrictBatches::add_waits(unlogged.command, room_waits(now), owned_.quotas(), outcome);
  path_.decided_strictly(unlogged.takes, outcome.answers, false, now);
  for (const Requester& one : unlogged.takes) {
    repeated_.end_logging(one.ticket);
  }
}

void ShardLeader::flush_strict(Instant now) {
  // Behind a change that ends `strict`, a refund would reach the log and not the bucket's owner.
  const auto is_late = [&](const LedgerId& id) {
    return owned_.changing(TableId(id).limit()) || !is_strict(id.limit);
  };
  if (!strict_.empty()) {
    answer_not_here({.settles = strict_.take_settles(is_late)}, true);
    thin_strict(now);
  }
  if (auto batch = strict_.next(sessions_.stamp(now.slow))) {
    const bool counts = !context_.store.counters().all().empty();
    batch->command.wall_ms = counts ? owned_.quotas().wall_ms(now) : 0;
    propose(std::move(batch->command),
            {.takes = std::move(batch->takes), .settles = std::move(batch->settles)}, now);
  }
}

void ShardLeader::run_slots(Instant now) {
  slots_.run(now);
  if (auto marks = slots_.next_marks(stamp(now), now)) {
    propose(*std::move(marks), {.kind = Proposal::Kind::kMarks}, now);
  }
}

// An entry behind a reset that is under way would bring back the ban that the reset lifts.
void ShardLeader::flush_bans(Instant now) {
  if (auto entry = owned_.change_under_way() ? std::nullopt : bans_.next_entry(now)) {
    propose(*std::move(entry), {.kind = Proposal::Kind::kBans}, now);
  }
}

// A change may reset a key, so no counter from before it may follow it in the log.
bool ShardLeader::may_log_counters() const {
  return !rotating() && !owned_.change_under_way() && !context_.store.meta().restore.unfinished();
}

void ShardLeader::flush_counters(Instant now) {
  if (!may_log_counters()) {
    return;
  }
  if (auto entry = owned_.quotas().next_entry(stamp(now), now)) {
    propose(*std::move(entry), {.kind = Proposal::Kind::kCounters}, now);
  }
  changes_.convert_quotas();
}

void ShardLeader::flush_changes(Instant now) {
  while (auto change = changes_.next(stamp(now), now)) {
    if (change->mistake) {
      answer({.submitted = change->origin},
             {.applied = Applied::kRefused, .reason = *change->mistake}, now);
    } else {
      propose(std::move(change->command), {.submitted = change->origin}, now);
    }
  }
}

void ShardLeader::flush_ahead(Instant now) {
  // What is under way when leadership moves on could not be given back any more.
  if (rotating() || now.slow >= rotation_.due()) {
    return;
  }
  if (now.slow >= rotation_.due() - context_.term_length / 12 && rotation_.next_leader(false)) {
    owned_.ahead().return_credits();  // Keys that overflow the Handover would lose their chunks.
  }
  // Without authority nothing is decided, whatever is logged for it.
  static const HeldRequests kNobody;
  if (auto command = owned_.ahead().flush(
          owned_.in_authority(now) ? path_.waiting().of(Wait::kLog) : kNobody, now)) {
    propose(std::move(*command), {.kind = Proposal::Kind::kAhead}, now);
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
      queues_.hand_over(handover);
      propose(std::move(handover), {.kind = Proposal::Kind::kRotation}, now);
      break;
    }
    case Rotation::Step::kCancel:
      propose(CancelHandover{}, {.kind = Proposal::Kind::kRotation}, now);
      break;
    case Rotation::Step::kResume:
      rotation_.resume(now);
      sessions_.shares().resume();
      owned_.resume(now);
      path_.resume(Wait::kLog, now);
      break;
  }
}

void ShardLeader::free_memory(Instant now) {
  if (rotating()) {
    return;
  }
  owned_.free_memory(now);
  const TokenStore& store = context_.store;
  StrictBatch trim{
      .stamp = stamp(now),
      .ids_kept = context_.memory->ids_kept(store.request_ids().count()),
      .reservations_kept = context_.memory->reservations_kept(store.reservations().count())};
  if (trim.ids_kept > 0 || trim.reservations_kept > 0) {
    propose(std::move(trim), now);
  }
}

base::TimePoint ShardLeader::counters_deadline(Instant now) const {
  return std::min(may_log_counters() ? owned_.quotas().next_deadline(now) : base::kNever,
                  path_.waiting().any(Wait::kCounters) && owned_.in_authority(now) ? next_counted_
                                                                                   : base::kNever);
}

base::TimePoint ShardLeader::next_deadline(Instant now) const {
  if (rotating()) {
    return base::kNever;
  }
  base::TimePoint next = std::min(
      {sessions_.next_deadline(), counters_deadline(now), slots_.next_deadline(now),
       queues_.next_deadline(), owned_.change_under_way() ? base::kNever : bans_.next_deadline(),
       path_.first_refill().next_round(),
       owned_.has_entries_under_way() ? base::kNever : rotation_.due(),
       rounds_.next_deadline({.owners = owned_.wanted(now), .sessions = sessions_.wants_round()})});
  if (now.slow < rotation_.due()) {
    // Else they wait for the Handover, and that for what is on its way to the log.
    const PrepaidBuckets& ahead = owned_.ahead();
    const bool asked =
        path_.waiting().any(Wait::kLog) && owned_.in_authority(now) && !ahead.in_flight();
    next = std::min({next, asked ? now.slow : ahead.next_deadline(now), changes_.next_deadline()});
  }
  return next;
}

// ---- state ----

std::vector<PoolReport> ShardLeader::pools(Instant now) const {
  std::vector<PoolReport> pools;
  for (const auto& [id, ledger] : context_.store.ledgers()) {
    const FairnessMeter::Figures fairness = sessions_.shares().fairness(id);
    pools.push_back({.ledger = id,
                     .rate = ledger.pool().rate,
                     .size = ledger.pool().size,
                     .level = ledger.level_at(sessions_.stamp(now.slow)),
                     .effective_rate = ledger.effective_rate(),
                     .effective_burst = ledger.effective_burst(),
                     .jain = fairness.jain,
                     .max_min_gap = fairness.max_min_gap});
  }
  for (const auto& [name, config] : context_.store.limits()) {
    const bucket::LimitSpec& spec = config.spec;
    if (bucket::is_owned(bucket::kind_of(spec)) && !spec.per_key && !spec.has_only_slots() &&
        context_.store.is_home(name) && !context_.store.shares_outstanding(name)) {
      const LedgerId all{.limit = name, .key = KeySpace::whole(base::HashedName(name))};
      const Tokens level = owned_.level(all, now);
      pools.push_back({.ledger = {.limit = name, .key = {}},
                       .rate = spec.rate,
                       .size = spec.burst,
                       .level = spec.may_owe() ? level : std::max(Tokens{}, level),
                       .effective_rate = spec.rate,
                       .effective_burst = spec.burst});
    }
  }
  return pools;
}

std::vector<AdaptStatus> ShardLeader::adapting(Instant now, std::string_view only) const {
  std::vector<AdaptStatus> all = reported_.rates(now.slow);
  std::ranges::move(slots().controllers().statuses(now.slow, only), std::back_inserter(all));
  return all;
}

}  // namespace brigade::node
