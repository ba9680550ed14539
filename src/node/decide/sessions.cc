#include "node/decide/sessions.h"

#include <algorithm>

#include "node/types/injected_bugs.h"

namespace brigade::node {

namespace {

// Longer than it takes to elect a leader and to hear from it.
constexpr Duration kLeaderlessAfter = base::seconds(5);

}  // namespace

Sessions::Sessions(const NodeContext& node) : node_(node), asked_(node.config.shards) {
  for (std::uint32_t shard = 0; shard < node_.config.shards; ++shard) {
    sessions_.emplace_back(ShardId(shard), node_.config.boot, node_.config.start,
                           node_.config.rules);
  }
}

void Sessions::hurry(Instant now) {
  for (SessionClient& session : sessions_) {
    session.hurry(now);
  }
}

void Sessions::met_peer(Instant now) {
  for (SessionClient& session : sessions_) {
    if (session.answered_at() == TimePoint::min()) {
      session.hurry(now);
    }
  }
}

void Sessions::on(NodeId from, const ConfigHint& hint, Instant now) {
  if (has(hint.shard)) {
    awaited_[{hint.shard, from}] = hint.version;
    tell_served(hint.shard);
    of(hint.shard).hurry(now);
  }
}

void Sessions::tell_served(ShardId shard) {
  const Version known = of(shard).config_known();
  for (auto it = awaited_.lower_bound({shard, NodeId()});
       it != awaited_.end() && it->first.first == shard;) {
    if (it->second > known) {
      ++it;
      continue;
    }
    node_.outbox.send(it->first.second,
                      ConfigHint{.shard = shard, .version = known, .served = true});
    it = awaited_.erase(it);
  }
}

void Sessions::run(Instant now, const std::function<std::vector<DemandReport>(ShardId)>& demands) {
  ran_at_ = now.slow;
  if (answered_ < std::ssize(sessions_)) {
    const auto answered = std::ranges::count_if(
        sessions_, [](const SessionClient& one) { return one.answered_at() != TimePoint::min(); });
    last_found_at_ = std::exchange(answered_, answered) < answered ? now.slow : last_found_at_;
  }
  for (std::uint32_t i = 0; i < sessions_.size(); ++i) {
    const ShardId shard(i);
    sessions_[i].expire(now);
    auto message = sessions_[i].due(now, [&] { return demands(shard); });
    if (message) {
      // Only who was asked: whom somebody else has named since may be the right one.
      LeaderCache& leaders = node_.outbox.leaders();
      if (sessions_[i].unanswered() > 2 && asked_[i]) {
        leaders.doubt(shard, asked_[i]);
      }
      asked_[i] = leaders.leader(shard);
      node_.outbox.send_to_leader(shard, std::move(*message));
      hand_back(shard);
    }
  }
}

void Sessions::hand_back(ShardId shard) {
  for (const ReturnSession& command : of(shard).owed()) {
    node_.outbox.propose(shard, returns_[{shard, command.account}], command);
  }
}

void Sessions::on(NodeId from, const ProposeReply& reply, Instant now) {
  const auto found = std::find_if(returns_.begin(), returns_.end(),
                                  [&](const auto& one) { return one.second == reply.ticket; });
  if (found == returns_.end()) {
    return;
  }
  const auto [shard, account] = found->first;
  const bool refused = reply.elsewhere || reply.unknown;
  if (refused && node_.config.rules.bug != Bug::kReturnedOnce) {
    node_.outbox.leaders().redirected(shard, from, reply.leader);
    of(shard).follow_hint(now);
    return;
  }
  of(shard).returned(account);
  returns_.erase(found);
}

TimePoint Sessions::next_deadline() const {
  TimePoint next = base::kNever;
  for (const SessionClient& session : sessions_) {
    next = std::min(next, session.next_deadline());
  }
  return next;
}

// A change of limits waits longer than this for a member, before it is confirmed without it.
bool Sessions::is_fresh(const SessionClient& session) const {
  return session.answered_at() >= ran_at_ - node_.config.rules.tau * 2 / 3;
}

bool Sessions::knows_limits_of(ShardId shard) const {
  const SessionClient& session = of(shard);
  if (is_fresh(session) || session.answered_at() == TimePoint::min()) {
    return is_fresh(session);
  }
  // A shard without a leader changes nothing. If it has one, other members have heard of a change.
  const auto knows_more = [&](const auto& peer) {
    const NodeDigest* const digest = node_.members.digest(peer.first);
    return digest != nullptr && shard.value() < digest->configs.size() &&
           digest->configs[shard.value()] > session.config_known();
  };
  return std::ranges::any_of(sessions_, [&](const SessionClient& one) { return is_fresh(one); }) &&
         std::ranges::none_of(node_.members.peers(), knows_more);
}

bool Sessions::is_missing(ShardId shard) const {
  return of(shard).answered_at() == TimePoint::min() && last_found_at_ < ran_at_ - kLeaderlessAfter;
}

bool Sessions::is_leaderless(ShardId shard) const {
  const TimePoint answered = of(shard).answered_at();
  return answered == TimePoint::min() ? is_missing(shard) : answered < ran_at_ - kLeaderlessAfter;
}

std::string Sessions::not_ready_because(Instant now) const {
  TimePoint last = TimePoint::min();
  std::size_t leaderless = 0;
  for (std::uint32_t i = 0; i < sessions_.size(); ++i) {
    if (sessions_[i].answered_at() == TimePoint::min() && !is_missing(ShardId(i))) {
      return "shard " + std::to_string(i) + " has no leader that answers";
    }
    last = std::max(last, sessions_[i].answered_at());
    leaderless += sessions_[i].answered_at() < now.slow - kLeaderlessAfter ? 1 : 0;
  }
  if (now.slow - last > node_.config.rules.tau) {
    return "no shard has a leader that answers";
  }
  // All nodes miss the same shards: to take them away for a few would lose the decisions of the
  // rest.
  if (2 * leaderless > sessions_.size()) {
    return std::to_string(leaderless) + " of " + std::to_string(sessions_.size()) +
           " shards have no leader that answers";
  }
  return {};
}

void Sessions::check_invariants() const {
  for (const SessionClient& session : sessions_) {
    session.check_invariants();
  }
}

}  // namespace brigade::node
