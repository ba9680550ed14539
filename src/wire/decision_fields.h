// schema/peer.capnp, second part: decisions taken elsewhere, the control plane.
#pragma once

#include <memory>
#include <utility>

#include "node/types/messages.h"
#include "wire/adapt_fields.h"
#include "wire/history_fields.h"
#include "wire/outcome_fields.h"
#include "wire/record_fields.h"
#include "wire/report_fields.h"

namespace brigade::wire {

// ---- decisions taken elsewhere ----
// The limit that CL.THROTTLE's name stands for, if any.
template <class Builder>
void put_implicit(EncodeOptions options, Builder to,
                  const std::shared_ptr<const bucket::LimitSpec>& implicit) {
  if (implicit) {
    put(options, to.initImplicit(), *implicit);
  }
}
template <class Reader>
std::shared_ptr<const bucket::LimitSpec> get_implicit(Reader from, Checks& checks) {
  if (!from.hasImplicit()) {
    return nullptr;
  }
  bucket::LimitSpec implicit;
  get(from.getImplicit(), implicit, checks);
  checks.expect(bucket::validate(implicit).has_value(), "an implicit limit is senseless");
  return std::make_shared<const bucket::LimitSpec>(std::move(implicit));
}

// Whose answer it is, and where to ask instead.
template <class Builder, class Message>
void put_redirection(Builder to, const Message& message) {
  to.setTicket(message.ticket);
  to.setElsewhere(message.elsewhere);
  to.setUnknown(message.unknown);
  to.setLeader(message.leader.value());
}
template <class Reader, class Message>
void get_redirection(Reader from, Message& message) {
  message.ticket = from.getTicket();
  message.elsewhere = from.getElsewhere();
  message.unknown = from.getUnknown();
  message.leader = base::NodeId(from.getLeader());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::DecisionReply& message) {
  put_redirection(to, message);
  to.setVerdict(static_cast<decltype(to.getVerdict())>(message.verdict));
  to.setReason(static_cast<decltype(to.getReason())>(message.reason));
  to.setRemaining(message.remaining.micro());
  to.setRetryAfter(message.retry_after.count());
  to.setBannedFor(message.banned_for.count());
  to.setWindowLeft(message.window_left.count());
  to.setAgain(message.again);
  to.setLogged(message.logged);
  to.setCall(message.call);
  to.setExempt(message.exempt);
  to.setDeclined(message.declined);
  to.setStrict(message.strict);
  to.setRound(message.round.number);
  to.setTerm(message.round.term);
  put_own(to, message);
  if (message.advance.amount > base::Tokens{}) {
    put(options, to.initAdvance(), message.advance);
  }
  if (message.slots.allowed > 0) {
    put(options, to.initSlots(), message.slots);
  }
}
template <class Reader>
void get(Reader from, node::DecisionReply& message, Checks& checks) {
  get_redirection(from, message);
  message.verdict = checks.choice(from.getVerdict(), node::Verdict::kTooManyWaiting, "verdict");
  message.reason = checks.choice(from.getReason(), node::Reason::kUnavailable, "reason");
  message.remaining = checks.tokens(from.getRemaining());
  message.retry_after = checks.wait(from.getRetryAfter());
  message.banned_for = checks.span(from.getBannedFor());
  message.window_left = checks.span(from.getWindowLeft());
  message.again = from.getAgain();
  message.logged = from.getLogged();
  message.call = from.getCall();
  message.exempt = from.getExempt();
  message.declined = from.getDeclined();
  message.strict = from.getStrict();
  message.round = {.number = from.getRound(), .term = from.getTerm()};
  get_own(from, message, checks);
  if (from.hasAdvance()) {
    get(from.getAdvance(), message.advance, checks);
  }
  if (from.hasSlots()) {
    get(from.getSlots(), message.slots, checks);
  }
}

template <class Builder>
void put_former_id(Builder to, const base::KeyHash& id) {
  if (id != base::KeyHash{}) {
    auto bits = to.initFormerId();
    bits.setHigh(id.high);
    bits.setLow(id.low);
  }
}
template <class Reader>
base::KeyHash get_former_id(Reader from) {
  return from.hasFormerId() ? base::KeyHash{.high = from.getFormerId().getHigh(),
                                            .low = from.getFormerId().getLow()}
                            : base::KeyHash{};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SettlementRequest& message) {
  to.setShard(message.shard.value());
  to.setTicket(message.ticket);
  put(options, to.initLedger(), message.ledger);
  put_hash(to, message.id);
  to.setActual(message.actual.micro());
  to.setHolder(message.holder);
  put_former_id(to, message.former_id);
  put_key_text(to, message.key_text);
  to.setCost(message.cost.micro());
  put_call(to, message.call);
  to.setSettler(message.settler);
  to.setForgets(message.forgets);
  to.setHasMelted(message.melted.has_value());
  to.setMelted(message.melted.value_or(base::Tokens{}).micro());
}
template <class Reader>
void get(Reader from, node::SettlementRequest& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.ticket = from.getTicket();
  get(from.getLedger(), message.ledger, checks);
  message.id = get_hash(from);
  message.actual = checks.held(from.getActual());
  message.holder = from.getHolder();
  message.former_id = get_former_id(from);
  message.key_text = to_blob(from.getKeyText());
  message.cost = checks.held(from.getCost());
  message.call = get_call(from);
  message.settler = from.getSettler();
  message.forgets = from.getForgets();
  if (from.getHasMelted()) {
    message.melted = checks.held(from.getMelted());
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SettlementReply& message) {
  put_redirection(to, message);
  put(options, to.initSettled(), message.settled);
}
template <class Reader>
void get(Reader from, node::SettlementReply& message, Checks& checks) {
  get_redirection(from, message);
  get(from.getSettled(), message.settled, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ForwardedSettleRequest& message) {
  to.setTicket(message.ticket);
  to.setNode(message.reservation.node);
  to.setBoot(message.reservation.boot);
  to.setSequence(message.reservation.sequence);
  to.setSecret(message.reservation.secret);
  to.setUser(message.reservation.user);
  to.setOutcome(static_cast<decltype(to.getOutcome())>(message.outcome));
  to.setActual(message.actual.micro());
}
template <class Reader>
void get(Reader from, node::ForwardedSettleRequest& message, Checks& checks) {
  message.ticket = from.getTicket();
  message.reservation = {.node = from.getNode(),
                         .boot = from.getBoot(),
                         .sequence = from.getSequence(),
                         .secret = from.getSecret(),
                         .user = from.getUser()};
  message.outcome = checks.choice(from.getOutcome(), bucket::Outcome::kLeft, "outcome");
  message.actual = checks.held(from.getActual());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ForwardedSettleReply& message) {
  to.setTicket(message.ticket);
  to.setVerdict(static_cast<decltype(to.getVerdict())>(message.reply.verdict));
  to.setRefunded(message.reply.refunded.micro());
  to.setOverdraft(message.reply.overdraft.micro());
}
template <class Reader>
void get(Reader from, node::ForwardedSettleReply& message, Checks& checks) {
  message.ticket = from.getTicket();
  message.reply = {
      .verdict = checks.choice(from.getVerdict(), node::SettleVerdict::kNoWay, "settle verdict"),
      .refunded = checks.held(from.getRefunded()),
      .overdraft = checks.held(from.getOverdraft())};
}

// ---- control plane ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::ProposeRequest& message) {
  to.setShard(message.shard.value());
  to.setTicket(message.ticket);
  to.setSender(message.sender);
  to.setTerm(message.term);
  put(options, to.initCommand(), message.command);
}
template <class Reader>
void get(Reader from, node::ProposeRequest& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.ticket = from.getTicket();
  message.sender = from.getSender();
  message.term = from.getTerm();
  get(from.getCommand(), message.command, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ProposeReply& message) {
  put_redirection(to, message);
  put(options, to.initOutcome(), message.outcome);
}
template <class Reader>
void get(Reader from, node::ProposeReply& message, Checks& checks) {
  get_redirection(from, message);
  get(from.getOutcome(), message.outcome, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::TransferRequest& message) {
  to.setTicket(message.ticket);
  to.setLimit(text(message.limit));
  to.setFrom(message.from.value());
  to.setAmount(message.amount.micro());
}
template <class Reader>
void get(Reader from, node::TransferRequest& message, Checks& checks) {
  message.ticket = from.getTicket();
  message.limit = to_text(from.getLimit());
  message.from = base::NodeId(from.getFrom());
  message.amount = checks.tokens(from.getAmount());
  checks.expect(message.amount >= base::Tokens{}, "an amount is negative");
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::TransferReply& message) {
  to.setTicket(message.ticket);
  to.setAmount(message.amount.micro());
  to.setReason(text(message.reason));
}
template <class Reader>
void get(Reader from, node::TransferReply& message, Checks& checks) {
  message.ticket = from.getTicket();
  message.amount = checks.tokens(from.getAmount());
  message.reason = to_text(from.getReason());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SurveyRequest& message) {
  to.setTicket(message.ticket);
  to.setKeys(message.keys);
  put(options, to.initOnly(), message.only);
  to.setRefused(text(message.refused));
  to.setPartial(message.partial);
  if (!message.limits.empty()) {
    put_texts(to.initLimits(size_of(message.limits)), message.limits);
  }
  to.setBusiest(message.busiest);
  to.setKeysPerShard(message.keys_per_shard);
  if (message.keys_from != node::LedgerId{}) {
    put(options, to.initKeysFrom(), message.keys_from);
  }
  to.setOnlyOverrides(message.only_overrides);
  if (message.bans.most > 0) {
    put(options, to.initBans(), message.bans);
  }
  if (message.notices.most > 0 || !message.notices.after.empty()) {
    put(options, to.initNotices(), message.notices);
  }
  to.setExplain(text(message.explain));
  to.setExplainKey(message.explain_key);
  to.setUsers(text(message.users));
  to.setUsersSinceMs(message.users_since_ms);
}
template <class Reader>
void get(Reader from, node::SurveyRequest& message, Checks& checks) {
  message.ticket = from.getTicket();
  message.keys = from.getKeys();
  get(from.getOnly(), message.only, checks);
  message.refused = to_text(from.getRefused());
  message.partial = from.getPartial();
  get_texts(from.getLimits(), message.limits, checks);
  message.busiest = from.getBusiest();
  message.keys_per_shard = from.getKeysPerShard();
  get(from.getKeysFrom(), message.keys_from, checks);
  message.only_overrides = from.getOnlyOverrides();
  get(from.getBans(), message.bans, checks);
  get(from.getNotices(), message.notices, checks);
  message.explain = to_text(from.getExplain());
  message.explain_key = from.getExplainKey();
  message.users = to_text(from.getUsers());
  message.users_since_ms = from.getUsersSinceMs();
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BucketReport& report) {
  put(options, to.initLedger(), report.ledger);
  to.setRate(report.rate.nano_per_second());
  to.setSize(report.size.micro());
  to.setLevel(report.level.micro());
  put_totals(to, report.totals);
  to.setOffered(report.offered.nano_per_second());
  to.setShadowed(report.shadowed.micro());
  if (report.requests != node::RequestCounts{}) {
    put(options, to.initRequests(), report.requests);
  }
  put_if_any(options, report.loans, [&](unsigned size) { return to.initLoans(size); });
}
template <class Reader>
void get(Reader from, node::BucketReport& report, Checks& checks) {
  get(from.getLedger(), report.ledger, checks);
  report.rate = checks.rate(from.getRate());
  report.size = checks.tokens(from.getSize());
  report.level = checks.tokens(from.getLevel());
  report.totals = get_totals(from);
  report.offered = checks.rate(from.getOffered());
  report.shadowed = checks.tokens(from.getShadowed());
  get(from.getRequests(), report.requests, checks);
  get_each(from.getLoans(), report.loans, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ReplicaReport& report) {
  to.setShard(report.shard.value());
  to.setTerm(report.term);
  to.setLeads(report.leads);
  to.setCommit(report.commit);
  to.setApplied(report.applied);
  to.setLeaderFor(report.leader_for.count());
  put_ids(to.initVoters(size_of(report.voters)), report.voters);
  put_ids(to.initOutgoing(size_of(report.outgoing)), report.outgoing);
  put_ids(to.initLearners(size_of(report.learners)), report.learners);
  to.setVersion(report.version);
  to.setProblem(text(report.problem));
  to.setLogTerm(report.log_end.term.value());
  to.setLogEnd(report.log_end.index.value());
}
template <class Reader>
void get(Reader from, node::ReplicaReport& report, Checks& checks) {
  report.shard = base::ShardId(from.getShard());
  report.term = from.getTerm();
  report.leads = from.getLeads();
  report.commit = from.getCommit();
  report.applied = from.getApplied();
  report.leader_for = checks.span(from.getLeaderFor());
  get_ids(from.getVoters(), report.voters, checks);
  get_ids(from.getOutgoing(), report.outgoing, checks);
  get_ids(from.getLearners(), report.learners, checks);
  report.version = from.getVersion();
  report.problem = to_text(from.getProblem());
  report.log_end = {.term = raft::Term(checks.ordinal(from.getLogTerm())),
                    .index = raft::Index(checks.ordinal(from.getLogEnd()))};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::PoolReport& report) {
  put(options, to.initLedger(), report.ledger);
  to.setRate(report.rate.nano_per_second());
  to.setSize(report.size.micro());
  to.setLevel(report.level.micro());
  to.setEffectiveRate(report.effective_rate.nano_per_second());
  to.setEffectiveBurst(report.effective_burst.micro());
  to.setJain(report.jain);
  to.setMaxMinGap(report.max_min_gap);
}
template <class Reader>
void get(Reader from, node::PoolReport& report, Checks& checks) {
  get(from.getLedger(), report.ledger, checks);
  report.rate = checks.rate(from.getRate());
  report.size = checks.tokens(from.getSize());
  report.level = checks.tokens(from.getLevel());
  report.effective_rate = checks.rate(from.getEffectiveRate());
  report.effective_burst = checks.tokens(from.getEffectiveBurst());
  report.jain = from.getJain();
  report.max_min_gap = from.getMaxMinGap();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ChangeEvent& event) {
  to.setAtMs(event.at_ms);
  to.setNode(text(event.node));
  to.setWho(text(event.who));
  to.setLimit(text(event.limit));
  to.setMember(text(event.member));
  to.setFrom(text(event.from));
  to.setTo(text(event.to));
  to.setKey(text(event.key));
}
template <class Reader>
void get(Reader from, node::ChangeEvent& event, Checks&) {
  event.at_ms = from.getAtMs();
  event.node = to_text(from.getNode());
  event.who = to_text(from.getWho());
  event.limit = to_text(from.getLimit());
  event.member = to_text(from.getMember());
  event.from = to_text(from.getFrom());
  event.to = to_text(from.getTo());
  event.key = to_text(from.getKey());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::RefusedKey& one) {
  to.setKey(text(one.key));
  to.setRefused(one.refused);
  to.setOver(one.over);
}
template <class Reader>
void get(Reader from, node::RefusedKey& one, Checks&) {
  one = {.key = to_text(from.getKey()), .refused = from.getRefused(), .over = from.getOver()};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SurveyReply& message) {
  to.setTicket(message.ticket);
  put_each(options, to.initBuckets(size_of(message.buckets)), message.buckets);
  put_each(options, to.initReplicas(size_of(message.replicas)), message.replicas);
  put_each(options, to.initPools(size_of(message.pools)), message.pools);
  put_each(options, to.initOverrides(size_of(message.overrides)), message.overrides);
  put_each(options, to.initChanges(size_of(message.changes)), message.changes);
  put_each(options, to.initKeys(size_of(message.keys)), message.keys);
  if (message.keys_end != node::LedgerId{}) {
    put(options, to.initKeysEnd(), message.keys_end);
  }
  put_each(options, to.initRefused(size_of(message.refused.keys)), message.refused.keys);
  to.setRefusedOthers(message.refused.others);
  if (message.explained.answered) {
    put(options, to.initExplained(), message.explained);
  }
  if (message.users.answered) {
    put(options, to.initUsers(), message.users);
  }
  to.setThrottleAdmitted(message.throttle.admitted.micro());
  to.setThrottleRefused(message.throttle.refused.micro());
  to.setThrottleOffered(message.throttle.offered.nano_per_second());
  if (message.throttle.requests != node::RequestCounts{}) {
    put(options, to.initThrottleRequests(), message.throttle.requests);
  }
  put_if_any(options, message.breakers, [&](unsigned size) { return to.initBreakers(size); });
  put_each(options, to.initSlots(size_of(message.slots)), message.slots);
  put_each(options, to.initWatches(size_of(message.watches)), message.watches);
  put_if_any(options, message.notices, [&](unsigned size) { return to.initNotices(size); });
  if (!message.bans.empty()) {
    put_each(options, to.initBans(size_of(message.bans)), message.bans);
  }
  if (!message.adapting.empty()) {
    put_each(options, to.initAdapting(size_of(message.adapting)), message.adapting);
  }
}
template <class Reader>
void get(Reader from, node::SurveyReply& message, Checks& checks) {
  message.ticket = from.getTicket();
  get_each(from.getBuckets(), message.buckets, checks);
  get_each(from.getReplicas(), message.replicas, checks);
  get_each(from.getPools(), message.pools, checks);
  get_each(from.getOverrides(), message.overrides, checks);
  get_each(from.getChanges(), message.changes, checks);
  get_each(from.getKeys(), message.keys, checks);
  get(from.getKeysEnd(), message.keys_end, checks);
  get_each(from.getRefused(), message.refused.keys, checks);
  message.refused.others = from.getRefusedOthers();
  if (from.hasExplained()) {
    get(from.getExplained(), message.explained, checks);
  }
  if (from.hasUsers()) {
    get(from.getUsers(), message.users, checks);
  }
  message.throttle = {.admitted = checks.tokens(from.getThrottleAdmitted()),
                      .refused = checks.tokens(from.getThrottleRefused()),
                      .offered = checks.rate(from.getThrottleOffered())};
  get(from.getThrottleRequests(), message.throttle.requests, checks);
  get_each(from.getBreakers(), message.breakers, checks);
  get_each(from.getSlots(), message.slots, checks);
  get_each(from.getWatches(), message.watches, checks);
  get_each(from.getAdapting(), message.adapting, checks);
  get_each(from.getBans(), message.bans, checks);
  get_each(from.getNotices(), message.notices, checks);
}

}  // namespace brigade::wire
