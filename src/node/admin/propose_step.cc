#include "node/admin/propose_step.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/decide/sessions.h"

namespace brigade::node {
namespace {

constexpr Duration kCommitTimeout = base::seconds(10);
// A change that was put off until the timeout waits so much longer for the answer to its last copy.
constexpr Duration kLastAnswer = base::seconds(2);
constexpr Duration kRetryUnanswered = base::milliseconds(300);
constexpr Duration kRetryRedirected = base::milliseconds(30);

}  // namespace

Refusal no_leader_commits(ShardId shard) {
  return Refusal::unavailable("shard " + std::to_string(shard.value()) +
                              " has no leader that commits; look at `brigade shards`");
}

void ProposeStep::propose(ShardId shard, Command command, Instant now) {
  waiting_[shard] = std::move(command);
  premature_.clear();
  timer_.start(kCommitTimeout, now);
}

void ProposeStep::on_reply(NodeId from, const ProposeReply& reply, Instant now) {
  const auto asked = std::find_if(asked_.begin(), asked_.end(),
                                  [&](const auto& one) { return one.second == reply.ticket; });
  if (asked == asked_.end()) {
    return;
  }
  const ShardId shard = asked->first;
  asked_.erase(asked);
  if (reply.elsewhere || reply.unknown) {
    repeated_ = repeated_ || reply.unknown || resent_;
    context_.node.outbox.leaders().redirected(shard, from, reply.leader);
    timer_.wake_by(now.slow + kRetryRedirected);
    return;
  }
  if (reply.outcome.is_premature()) {
    if (std::exchange(premature_, reply.outcome.reason).empty()) {
      timer_.deadline += kLastAnswer;
    }
    if (waiting_.size() == 1 && versions_.empty()) {
      repeated_ = resent_ =
          false;  // no earlier copy can follow this one into the log (protocol 4.13)
    }
    return;
  }
  waiting_.erase(shard);
  if (reply.outcome.applied == Applied::kRefused) {
    refused_ = Refusal::conflict(reply.outcome.reason.empty() ? "refused by the token store"
                                                              : reply.outcome.reason);
  } else if (reply.outcome.applied == Applied::kDuplicate && !repeated_) {
    no_effect_ = true;
  } else if (reply.outcome.applied == Applied::kNotYet) {
    unfinished_.insert(shard);
  } else if (!reply.outcome.reason.empty()) {
    omissions_.insert(reply.outcome.reason);
  }
  versions_[shard] = reply.outcome.version;
  done_.layers = reply.outcome.layers;
  done_.removed = reply.outcome.removed;
  done_.topped_up = reply.outcome.topped_up;
  if (waiting_.empty() && announces_) {
    announce(now);
  }
  if (waiting_.empty() || refused_) {
    timer_.wake_at = now.slow;
  }
}

void ProposeStep::announce(Instant now) {
  context_.sessions.hurry(now);
  for (const auto& [id, peer] : context_.node.members.peers()) {
    for (const auto& [shard, version] : versions_) {
      if (peer.live) {
        context_.node.outbox.send(id, ConfigHint{.shard = shard, .version = version});
      }
    }
  }
}

std::optional<AdminReply> ProposeStep::result(Instant now) {
  if (refused_) {
    return *refused_;
  }
  if (waiting_.empty()) {
    return done_;
  }
  if (!premature_.empty() && asked_.empty() && !repeated_ &&
      now.slow + kLastAnswer >= timer_.deadline) {
    return Refusal::conflict(premature_);
  }
  if (timer_.expired(now)) {
    Refusal timeout = no_leader_commits(waiting_.begin()->first);
    timeout.unconfirmed = true;
    return timeout;
  }
  for (const auto& [shard, command] : waiting_) {
    Ticket& asked = asked_[shard];
    const Ticket before = asked;
    context_.node.outbox.propose(shard, asked, command);
    if (before != 0) {
      // The copies of one ticket have one outcome, unless one is sent back (protocol 4.13).
      resent_ = true;
      repeated_ = repeated_ || asked != before || context_.node.outbox.leaders().term(shard) == 0;
    }
  }
  timer_.wake_at = now.slow + kRetryUnanswered;
  return std::nullopt;
}

}  // namespace brigade::node
