#include "node/decide/quota_limits.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

// A share that no proxy has used for so long goes back.
constexpr base::Duration kUnusedFor = base::seconds(60);

}  // namespace

QuotaLimits::QuotaLimits(const NodeContext& node, const LocalLimits& limits)
    : node_(node), limits_(limits) {}

// ---- proxies ----

// As another process has its sessions: no account of one is ever taken for one of the other.
QuotaLimits::Session& QuotaLimits::session_of(ShardId shard, Instant now) {
  const auto found = sessions_.find(shard);
  if (found != sessions_.end()) {
    return found->second;
  }
  const Rules& rules = node_.config.rules;
  const Boot boot{node_.rng.next(), node_.rng.next()};
  return sessions_
      .emplace(shard, Session{.client = SessionClient(shard, boot, node_.config.start, rules,
                                                      rules.assignment + rules.assignment_way),
                              .shares = {},
                              .used_at = now.slow})
      .first->second;
}

QuotaShare& QuotaLimits::share_of(std::string_view limit, Instant now) {
  Session& session = session_of(ShardMap::home_of(limit, node_.config.shards), now);
  session.used_at = now.slow;
  if (const auto found = session.shares.find(limit); found != session.shares.end()) {
    return *found->second;
  }
  const LedgerId ledger{.limit = std::string(limit), .key = {}};
  auto share = std::make_unique<QuotaShare>(ledger, node_.config.rules);
  session.client.attach(ledger, share->share(), now);
  return *session.shares.emplace(ledger.limit, std::move(share)).first->second;
}

AssignmentReply QuotaLimits::assign(const AssignmentRequest& request, Instant now) {
  using Kind = AssignmentReply::Kind;
  const auto& configs = limits_.configs();
  const auto config = configs.find(std::string(request.limit));
  if (limits_.draining()) {
    return {.kind = Kind::kElsewhere};
  }
  if (config == configs.end()) {
    return {.kind = Kind::kUnknown};
  }
  if (!bucket::has_shares(bucket::kind_of(config->second.spec)) ||
      bucket::reserves(config->second.spec)) {
    return {.kind = Kind::kNotOffered};
  }
  QuotaShare& share = share_of(request.limit, now);
  share.set_ceiling(limits_.ceiling_of(request.limit));
  share.set_predicts(config->second.spec.sizing.predict);
  if (const auto factor = factors_.find(request.limit); factor != factors_.end()) {
    share.set_factor(factor->second);
  }
  if (request.usage) {
    const Rate before = share.lacking(now);
    if (!share.report(request.proxy, *request.usage, config->second.spec.rate, now)) {
      return {.kind = Kind::kElsewhere};
    }
    const Rate after = share.lacking(now);
    if (after > before.scaled(5, 4) || after < before.scaled(3, 4)) {
      session_of(ShardMap::home_of(request.limit, node_.config.shards), now).client.hurry(now);
    }
  }
  const auto assignment = share.assign(request.proxy, request.usage.has_value(), now);
  return assignment ? AssignmentReply{.kind = Kind::kAssigned,
                                      .assignment = *assignment,
                                      .valid_until = share.share().valid_until(),
                                      .lasts = node_.config.rules.assignment}
                    : AssignmentReply{};
}

void QuotaLimits::leave(std::string_view limit, ProxyId proxy, Instant now) {
  if (QuotaShare* const share = find(limit)) {
    share->leave(proxy, now);
  }
}

void QuotaLimits::set_factor(const std::string& limit, double factor) {
  if (factor < 1) {
    factors_[limit] = factor;
  } else {
    factors_.erase(limit);
  }
  if (QuotaShare* const share = find(limit)) {
    share->set_factor(factor);
  }
}

// ---- messages ----

void QuotaLimits::on(const OpenSessionReply& reply, Instant now) {
  if (const auto session = sessions_.find(reply.shard); session != sessions_.end()) {
    session->second.client.on(reply, now);
  }
}

void QuotaLimits::on(NodeId from, const RenewReply& reply, Instant now) {
  const auto found = sessions_.find(reply.shard);
  if (found == sessions_.end() || !found->second.client.on(reply, now).answered) {
    return;
  }
  Session& session = found->second;
  for (const LedgerId& id : reply.closed) {
    const auto share = session.shares.find(id.limit);
    if (share != session.shares.end() && share->second->share().bucket().size() == Tokens{}) {
      COVERED("the ledger of a limit that proxies have used is closed");
      session.client.detach(id, now);
      session.shares.erase(share);
    }
  }
  if (auto notice = session.client.adopt(reply, now)) {
    node_.outbox.send(from, std::move(*notice));
  }
}

void QuotaLimits::on(NodeId from, const RightsNotice& notice, Instant now) {
  const auto found = sessions_.find(notice.shard);
  if (found == sessions_.end()) {
    return;
  }
  if (auto shrunk = found->second.client.on(notice, now)) {
    node_.outbox.send(from, std::move(*shrunk));
  }
}

// ---- turns ----

std::vector<DemandReport> QuotaLimits::demands(Session& session, Instant now) {
  std::vector<DemandReport> reports;
  for (const auto& [limit, share] : session.shares) {
    share->set_ceiling(limits_.ceiling_of(limit));
    reports.push_back(share->demand_report(now));
    session.used_at = share->empty() ? session.used_at : now.slow;
  }
  return reports;
}

// A session that nobody needs is not renewed any more: it runs out with the last assignment.
void QuotaLimits::run(Instant now) {
  std::erase_if(sessions_, [&](const auto& one) {
    return limits_.draining() || now.slow - one.second.used_at > kUnusedFor;
  });
  for (auto& [shard, session] : sessions_) {
    session.client.expire(now);
    if (auto message = session.client.due(now, [&] { return demands(session, now); })) {
      node_.outbox.send_to_leader(shard, std::move(*message));
    }
  }
}

TimePoint QuotaLimits::next_deadline() const {
  TimePoint next = base::kNever;
  for (const auto& [shard, session] : sessions_) {
    next = std::min(next, session.client.next_deadline());
  }
  return next;
}

QuotaShare* QuotaLimits::find(std::string_view limit) const {
  const auto session = sessions_.find(ShardMap::home_of(limit, node_.config.shards));
  if (session == sessions_.end()) {
    return nullptr;
  }
  const auto share = session->second.shares.find(limit);
  return share == session->second.shares.end() ? nullptr : share->second.get();
}

void QuotaLimits::check_invariants() const {
  for (const auto& [shard, session] : sessions_) {
    session.client.check_invariants();
  }
}

}  // namespace brigade::node
