// schema/peer.capnp, second part: decisions taken elsewhere, the control plane.
#pragma once

#include <memory>

#include "node/types/messages.h"
#include "wire/adapt_fields.h"
#include "wire/history_fields.h"
#include "wire/outcome_fields.h"
#include "wire/record_fields.h"
#include "wire/report_fields.h"

namespace brigade::wire {

// ---- decisions taken elsewhere ----
// The limit that CL.THROTTLE's name stands for, if any.
void implicit_fields(auto io, Is<std::shared_ptr<const bucket::LimitSpec>> auto& implicit) {
  OPTIONAL(Implicit, implicit);
  EXPECT(!implicit || bucket::validate(*implicit).has_value(), "an implicit limit is senseless");
}

// Whose answer it is, and where to ask instead.
void redirection_fields(auto io, auto& message) {
  FIELD(Ticket, message.ticket);
  FIELD(Elsewhere, message.elsewhere);
  FIELD(Unknown, message.unknown);
  FIELD(Leader, message.leader);
}

void fields(auto io, Is<node::DecisionReply> auto& message) {
  redirection_fields(io, message);
  CHOICE(Verdict, message.verdict, node::Verdict::kTooManyWaiting, "verdict");
  CHOICE(Reason, message.reason, node::Reason::kPaused, "reason");
  FIELD(Remaining, message.remaining, tokens);
  FIELD(RetryAfter, message.retry_after, wait);
  FIELD(BannedFor, message.banned_for, span);
  FIELD(WindowLeft, message.window_left, span);
  FIELD(EmptyIn, message.empty_in, span);
  FIELD(Again, message.again);
  FIELD(Logged, message.logged);
  FIELD(Spared, message.spared);
  FIELD(HasPlace, message.has_place);
  FIELD(IsHeldUp, message.is_held_up);
  FIELD(Extra, message.extra, held);
  FIELD(Call, message.call);
  FIELD(Exempt, message.exempt);
  FIELD(Declined, message.declined);
  FIELD(Strict, message.strict);
  FIELD(Round, message.round.number);
  FIELD(Term, message.round.term);
  own_fields(io, message);
  STRUCT_IF(Advance, message.advance, message.advance.amount > base::Tokens{});
  STRUCT_IF(Slots, message.slots, message.slots.allowed > 0);
}

void fields(auto io, Is<node::SettlementRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Ticket, message.ticket);
  STRUCT(Ledger, message.ledger);
  BITS(Id, message.id);
  FIELD(Actual, message.actual, held);
  FIELD(Holder, message.holder);
  STRUCT_IF_ANY(FormerId, message.former_id);
  FIELD_IF_ANY(KeyText, message.key_text);
  FIELD(Cost, message.cost, held);
  STRUCT_IF_ANY(Call, message.call);
  FIELD(Settler, message.settler);
  FIELD(Forgets, message.forgets);
  FIELD(CallsOff, message.calls_off);
  FLAGGED(Melted, message.melted, held);
  STRUCT_IF_ANY(Step, message.step);
}

void fields(auto io, Is<node::SettlementReply> auto& message) {
  redirection_fields(io, message);
  STRUCT(Settled, message.settled);
}

void fields(auto io, Is<node::ForwardedSettleRequest> auto& message) {
  FIELD(Ticket, message.ticket);
  FIELD(Node, message.reservation.node);
  FIELD(Boot, message.reservation.boot);
  FIELD(Sequence, message.reservation.sequence);
  FIELD(Secret, message.reservation.secret);
  FIELD(User, message.reservation.user);
  CHOICE(Outcome, message.outcome, bucket::Outcome::kLeft, "outcome");
  FIELD(Actual, message.actual, held);
  STRUCT_IF_ANY(Step, message.step);
}

void fields(auto io, Is<node::ForwardedSettleReply> auto& message) {
  FIELD(Ticket, message.ticket);
  CHOICE(Verdict, message.reply.verdict, node::SettleVerdict::kNoWay, "settle verdict");
  FIELD(Refunded, message.reply.refunded, held);
  FIELD(Overdraft, message.reply.overdraft, held);
}

// ---- control plane ----
void fields(auto io, Is<node::ProposeRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Ticket, message.ticket);
  FIELD(Sender, message.sender);
  FIELD(Term, message.term);
  STRUCT(Command, message.command);
}

void fields(auto io, Is<node::ProposeReply> auto& message) {
  redirection_fields(io, message);
  STRUCT(Outcome, message.outcome);
}

void fields(auto io, Is<node::TransferRequest> auto& message) {
  FIELD(Ticket, message.ticket);
  FIELD(Limit, message.limit);
  FIELD(From, message.from);
  FIELD(Amount, message.amount, held);
}

void fields(auto io, Is<node::TransferReply> auto& message) {
  FIELD(Ticket, message.ticket);
  FIELD(Amount, message.amount, tokens);
  FIELD(Reason, message.reason);
}

void fields(auto io, Is<node::SurveyRequest> auto& message) {
  FIELD(Ticket, message.ticket);
  FIELD(Keys, message.keys);
  STRUCT(Only, message.only);
  FIELD(Refused, message.refused);
  FIELD(Partial, message.partial);
  LIST_IF_ANY(Limits, message.limits);
  FIELD(Busiest, message.busiest);
  FIELD(KeysPerShard, message.keys_per_shard);
  STRUCT_IF_ANY(KeysFrom, message.keys_from);
  FIELD(OnlyOverrides, message.only_overrides);
  CHOICE(Filter, message.filter, node::KeyFilter::kUneven, "filter");
  STRUCT_IF(Bans, message.bans, message.bans.most > 0);
  STRUCT_IF(Notices, message.notices, message.notices.most > 0 || !message.notices.after.empty());
  FIELD(Explain, message.explain);
  FIELD(ExplainKey, message.explain_key);
  FIELD(Users, message.users);
  FIELD(UsersSinceMs, message.users_since_ms);
}

void fields(auto io, Is<adapt::GateStatus> auto& gate) {
  FIELD(Name, gate.name);
  FIELD(Entered, gate.entered);
  FIELD(Refused, gate.refused);
  FIELD(Wait, gate.wait, span);
  FIELD(RefusedRate, gate.refused_rate, measured);
  FIELD(IsFull, gate.is_full);
}

void fields(auto io, Is<node::CeilingReport> auto& report) {
  FLAGGED(Rate, report.status.rate, measured);
  CHOICE(Cause, report.status.cause, adapt::kLastReason, "cause");
  FIELD(Since, report.status.since, span);
  FIELD(MostInFlight, report.status.most_in_flight);
  FIELD(InFlight, report.status.in_flight);
  FIELD(Latency, report.status.latency, span);
  FIELD(UsualLatency, report.status.usual_latency, span);
  FIELD(AllowedLatency, report.status.allowed_latency, span);
  STRUCT(Load, report.status.load);
  FIELD(Refused, report.refused);
  FIELD(Problem, report.problem);
  LIST_IF_ANY(Gates, report.status.gates);
}

void fields(auto io, Is<node::BucketReport> auto& report) {
  STRUCT(Ledger, report.ledger);
  FIELD(Rate, report.rate, rate);
  FIELD(Size, report.size, tokens);
  FIELD(Level, report.level, tokens);
  fields(io, report.totals);
  FIELD(Offered, report.offered, rate);
  FIELD(Shadowed, report.shadowed, tokens);
  STRUCT_IF_ANY(Requests, report.requests);
  LIST_IF_ANY(Loans, report.loans);
  OPTIONAL(Ceiling, report.ceiling);
  STRUCT_IF_ANY(Waits, report.waits);
}

void fields(auto io, Is<node::ReplicaReport> auto& report) {
  FIELD(Shard, report.shard);
  FIELD(Term, report.term);
  FIELD(Leads, report.leads);
  FIELD(Commit, report.commit);
  FIELD(Applied, report.applied);
  FIELD(LeaderFor, report.leader_for, span);
  LIST(Voters, report.voters);
  LIST(Outgoing, report.outgoing);
  LIST(Learners, report.learners);
  FIELD(Version, report.version);
  FIELD(Problem, report.problem);
  FIELD(LogTerm, report.log_end.term, ordinal);
  FIELD(LogEnd, report.log_end.index, ordinal);
}

void fields(auto io, Is<node::PoolReport> auto& report) {
  STRUCT(Ledger, report.ledger);
  FIELD(Rate, report.rate, rate);
  FIELD(Size, report.size, tokens);
  FIELD(Level, report.level, tokens);
  FIELD(EffectiveRate, report.effective_rate, rate);
  FIELD(EffectiveBurst, report.effective_burst, tokens);
  FIELD(Jain, report.jain);
  FIELD(MaxMinGap, report.max_min_gap);
}

void fields(auto io, Is<node::ChangeEvent> auto& event) {
  FIELD(AtMs, event.at_ms);
  FIELD(Node, event.node);
  FIELD(Who, event.who);
  FIELD(Limit, event.limit);
  FIELD(Member, event.member);
  FIELD(From, event.from);
  FIELD(To, event.to);
  FIELD(Key, event.key);
  FIELD(Forgotten, event.forgotten);
}

void fields(auto io, Is<node::RefusedKey> auto& one) {
  FIELD(Key, one.key);
  FIELD(Refused, one.refused);
  FIELD(Over, one.over);
}

void fields(auto io, Is<node::SurveyReply> auto& message) {
  FIELD(Ticket, message.ticket);
  LIST(Buckets, message.buckets);
  LIST(Replicas, message.replicas);
  LIST(Pools, message.pools);
  LIST(Overrides, message.overrides);
  LIST(Changes, message.changes);
  LIST(Keys, message.keys);
  STRUCT_IF_ANY(KeysEnd, message.keys_end);
  LIST(Refused, message.refused.keys);
  FIELD(RefusedOthers, message.refused.others);
  STRUCT_IF(Explained, message.explained, message.explained.answered);
  STRUCT_IF(Users, message.users, message.users.answered);
  FIELD(ThrottleAdmitted, message.throttle.admitted, tokens);
  FIELD(ThrottleRefused, message.throttle.refused, tokens);
  FIELD(ThrottleOffered, message.throttle.offered, rate);
  STRUCT_IF_ANY(ThrottleRequests, message.throttle.requests);
  LIST_IF_ANY(Breakers, message.breakers);
  LIST(Slots, message.slots);
  LIST(Watches, message.watches);
  LIST_IF_ANY(Notices, message.notices);
  LIST_IF_ANY(Bans, message.bans);
  LIST_IF_ANY(Adapting, message.adapting);
}

}  // namespace brigade::wire
