#include "node/admin/survey_step.h"

#include <algorithm>
#include <string>

#include "node/admin/survey_responder.h"

namespace brigade::node {
namespace {

constexpr Duration kLeadersTimeout = base::seconds(2);

}  // namespace

Refusal no_leader_answers(ShardId shard) {
  return Refusal::unavailable("shard " + std::to_string(shard.value()) +
                              " has no leader that answers: what is set for its keys and limits is "
                              "not known now; look at `brigade shards`");
}

void SurveyStep::start(SurveyRequest request, Instant now) {
  const NodeContext& node = context_.node;
  request_ = std::move(request);
  timer_.start(kRoundTimeout, now);
  give_up_at_ = std::min(give_up_at_, now.slow + kLeadersTimeout);
  silent_.clear();
  replies_.clear();
  for (const auto& [id, peer] : node.members.peers()) {
    if (peer.live) {
      silent_.insert(id);
      node.outbox.send(id, request_);
    }
  }
  replies_[node.members.self().id] = context_.responder.answer(request_, now);
}

void SurveyStep::on_reply(NodeId from, const SurveyReply& reply) {
  if (reply.ticket == request_.ticket && silent_.erase(from) > 0) {
    replies_[from] = reply;
    timer_.wake_at = TimePoint{};
  }
}

std::optional<ShardId> SurveyStep::missing_leader(
    const std::function<bool(ShardId)>& needed) const {
  std::set<ShardId> told;
  for (const auto& [id, survey] : replies_) {
    for (const ReplicaReport& replica : survey.replicas) {
      if (replica.leads) {
        told.insert(replica.shard);
      }
    }
  }
  for (std::uint32_t i = 0; i < context_.shards(); ++i) {
    if (needed(ShardId(i)) && !told.contains(ShardId(i))) {
      return ShardId(i);
    }
  }
  return std::nullopt;
}

std::optional<Refusal> SurveyStep::await_leader(ShardId shard, Instant now) {
  if (now.slow >= give_up_at_) {
    return no_leader_answers(shard);
  }
  if (timer_.expired(now)) {
    start(request_, now);
  }
  timer_.poll(now);
  return std::nullopt;
}

std::optional<AdminReply> SurveyingCommand::result(Instant now) {
  timer_.poll(now);
  if (!survey_.round_over(now)) {
    return std::nullopt;
  }
  if (const auto shard =
          survey_.missing_leader([this](ShardId one) { return needs_leader(one); })) {
    return survey_.await_leader(*shard, now);
  }
  return surveyed(now);
}

}  // namespace brigade::node
