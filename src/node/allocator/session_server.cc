#include "node/allocator/session_server.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

void tell_override(const SetOverride& one, RenewReply& reply) {
  const OverrideRule& rule = one.rule;
  if (rule.no_lend) {
    reply.no_lend.push_back(one.limit);
  }
  if (rule.no_borrow) {
    reply.no_borrow.push_back(one.limit);
  }
  if (rule.pin || rule.min || rule.freeze) {
    const Tokens all = Tokens::micro(Tokens::kMaxMicro);
    reply.assured.push_back(
        {.limit = one.limit, .size = rule.pin.value_or(rule.min.value_or(all))});
  }
}

std::vector<ConfigRecord> copies_for(const RenewRequest& renew, const TokenStore& store) {
  std::vector<ConfigRecord> copies;
  for (const auto& [name, config] : store.limits()) {
    const ShardId home = ShardMap::home_of(name, store.shards());
    if (config.spec.per_key && std::ranges::find(renew.missing, home) != renew.missing.end()) {
      copies.push_back(config);
    }
  }
  return copies;
}

}  // namespace

SessionServer::SessionServer(NodeId self, const Rules& rules, const TokenStore& store,
                             const Handover* handover, base::TimePoint now)
    : rules_(rules),
      store_(store),
      won_(now),
      stamp_at_win_(store.meta().stamp),
      watch_(rules.bug == Bug::kReclaimEarly ? rules.tau / 2 : rules.tau, rules.drift),
      shares_(self, rules, store, now) {
  for (const auto& [account, session] : store.sessions()) {
    if (rules.bug == Bug::kTakeoverReclaims) {
      watch_.inherited(account, now);
    } else {
      renewed(account, now);
    }
  }
  if (handover == nullptr) {
    return;
  }
  for (const HandoverSession& session : handover->sessions) {
    const auto known = store.sessions().find(session.account);
    if (known != store.sessions().end()) {
      watch_.inherited(session.account, now + session.remaining);
    }
  }
}

void SessionServer::renewed(Account account, base::TimePoint now) {
  const bool injected = rules_.bug == Bug::kAssignmentsForgotten;
  watch_.renewed(account, now, injected ? base::Duration{0} : store_.linger_of(account));
}

ShardTime SessionServer::stamp(base::TimePoint now) const {
  return stamp_at_win_ + rules_.drift.derate(now - won_);
}

void SessionServer::on(NodeId from, const OpenSessionRequest& request, base::TimePoint,
                       SessionWork& work) {
  if (store_.removed(from)) {
    work.sends.push_back(
        {.to = from,
         .message = RenewReply{.shard = store_.shard(), .boot = request.boot, .removed = true}});
    return;
  }
  work.proposals.emplace_back(OpenSession{.node = from,
                                          .boot = request.boot,
                                          .start = request.start,
                                          .attempt = request.attempt,
                                          .linger = request.linger});
}

void SessionServer::on(NodeId from, const RenewRequest& renew, base::TimePoint now,
                       SessionWork& work) {
  for (const Confirmation& one : renew.confirmed) {
    shares_.confirmed(renew.account, one, now);
  }
  for (const DemandReport& one : renew.demands) {
    shares_.reported(from, renew.account, one, now, work.sends);
  }
  waiting_.push_back({.from = from, .renew = renew});
}

void SessionServer::end_round(std::uint64_t ticket, base::TimePoint now, SessionWork& work) {
  while (!asked_.empty() && asked_.begin()->first <= ticket) {
    const auto round = asked_.extract(asked_.begin());
    for (const Asked& asked : round.mapped()) {
      answer(asked, now, work);
    }
  }
}

void SessionServer::answer(const Asked& asked, base::TimePoint now, SessionWork& work) {
  const RenewRequest& renew = asked.renew;
  RenewReply reply{.shard = store_.shard(),
                   .account = renew.account,
                   .boot = renew.boot,
                   .sent = renew.sent,
                   .config_version = store_.meta().config_version,
                   .seed = store_.meta().seed};
  const auto session = store_.sessions().find(renew.account);
  if (store_.removed(asked.from)) {
    COVERED("a node that was removed learns it");
    reply.removed = true;
  } else if (renew.account && session == store_.sessions().end()) {
    reply.gone = true;
  } else if (renew.account && session->second.boot == renew.boot &&
             session->second.node == asked.from &&
             (watch_.may_renew(renew.account) || rules_.bug == Bug::kRenewAfterReclaim)) {
    reply.live = true;
    reply.tau = rules_.tau;
    renewed(renew.account, now);
  }
  if (renew.config_known < reply.config_version) {
    tell_limits(renew.config_known, reply);
  }
  if (!renew.missing.empty()) {
    reply.copies = copies_for(renew, store_);
    reply.answers_copies = true;
  }
  if (reply.live) {
    reply.rights = shares_.unconfirmed(renew.account);
    for (const auto& [name, one] : store_.overrides()) {
      if (one.node == asked.from) {
        tell_override(one, reply);
      }
    }
    reply.levels = shares_.levels(renew, now, stamp(now));
    reply.contended = shares_.contended();
    for (const Confirmation& one : renew.confirmed) {
      if (store_.ledger(one.ledger) == nullptr) {
        reply.closed.push_back(one.ledger);
      }
    }
  }
  work.sends.push_back({.to = asked.from, .message = std::move(reply)});
}

// Who missed a deletion is told all that there are.
void SessionServer::tell_limits(Version known, RenewReply& reply) const {
  reply.all_limits = known < store_.meta().last_deletion;
  for (const auto& [name, config] : store_.limits()) {
    if ((reply.all_limits || config.version > known) && store_.is_home(name)) {
      reply.limits.push_back(config);
    }
  }
}

void SessionServer::on(NodeId from, const ShrunkNotice& notice, base::TimePoint now, SessionWork&) {
  const auto session = store_.sessions().find(notice.account);
  if (session == store_.sessions().end() || session->second.node != from) {
    return;
  }
  for (const Confirmation& one : notice.grown) {
    shares_.confirmed(notice.account, one, now);
  }
  for (AckShrink one : notice.shrunk) {
    one.account = notice.account;
    shares_.shrunk(one, now);
  }
}

void SessionServer::on(NodeId from, const LoadNotice& notice, base::TimePoint now,
                       SessionWork& work) {
  shares_.reported(from, notice.account, notice.report, now, work.sends);
}

void SessionServer::applied(std::uint64_t, const Command& command, const Outcome& outcome,
                            base::TimePoint now, SessionWork& work) {
  if (const auto* open = std::get_if<OpenSession>(&command)) {
    if (outcome.account) {
      renewed(outcome.account, now);
    }
    work.sends.push_back({.to = open->node,
                          .message = OpenSessionReply{.shard = store_.shard(),
                                                      .boot = open->boot,
                                                      .attempt = open->attempt,
                                                      .account = outcome.account}});
  } else if (const auto* change = std::get_if<ChangeShares>(&command)) {
    shares_.applied(*change, outcome, now, work.sends);
  }
  follow(command, now);
  if (const auto* reclaim = std::get_if<ReclaimSession>(&command)) {
    watch_.gone(reclaim->account);
  }
}

void SessionServer::follow(const Command& command, base::TimePoint now) {
  if (const auto* change = std::get_if<Configure>(&command); change != nullptr && !change->prune) {
    for (const bucket::LimitSpec& limit : change->limits) {
      shares_.look_again(limit.name, now);
    }
    for (const std::string& name : change->dropped) {
      shares_.look_again(name, now);
    }
  } else if (const auto* set = std::get_if<SetOverride>(&command)) {
    shares_.look_again(set->limit, now);
  } else if (const auto* clear = std::get_if<ClearOverride>(&command)) {
    shares_.look_again(clear->limit, now);
  } else if (!std::holds_alternative<ChangeShares>(command) &&
             !std::holds_alternative<StrictBatch>(command) &&
             !std::holds_alternative<SpendAhead>(command)) {
    shares_.look_again();
  }
}

void SessionServer::reclaim_expired(base::TimePoint now, SessionWork& work) {
  for (const Account account : watch_.expired(now)) {
    if (!store_.sessions().contains(account)) {
      watch_.gone(account);
      continue;
    }
    COVERED("a lapsed session is reclaimed");
    watch_.reclaiming(account);
    work.proposals.emplace_back(ReclaimSession{.stamp = stamp(now), .account = account});
  }
}

void SessionServer::tick(base::TimePoint now, SessionWork& work) {
  reclaim_expired(now, work);
  auto changes = shares_.tick(now, stamp(now), watch_, work.sends);
  if (!changes.empty()) {
    work.proposals.emplace_back(ChangeShares{.stamp = stamp(now), .changes = std::move(changes)});
  }
}

base::TimePoint SessionServer::next_deadline() const {
  const base::TimePoint expiry = watch_.next_expiry();
  return std::min(shares_.next_deadline(),
                  expiry == base::kNever ? expiry : expiry + base::Duration(1));
}

Handover SessionServer::hand_over(base::TimePoint now) {
  asked_.clear();
  waiting_.clear();
  Handover handover{.stamp = stamp(now)};
  for (const auto& [account, session] : store_.sessions()) {
    if (const auto left = watch_.remaining(account, now); left > base::Duration::zero()) {
      handover.sessions.push_back({.account = account, .remaining = left});
    }
  }
  return handover;
}

}  // namespace brigade::node
