// Requests that a shard's leader sends back without a decision (protocol 4.11 and 6.1).
#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/leader/shard_leader.h"
#include "node/types/replica_id.h"

namespace brigade::node {

bool ShardLeader::sends_back(NodeId from, const DecisionRequest& request,
                             const ConfigRecord* policy) {
  if (lacks_text(policy, request.key_text) && context_.rules.bug != Bug::kMatchedWithoutText) {
    COVERED("a node is asked for the text of a key");
    send(from,
         DecisionReply{
             .ticket = request.ticket, .elsewhere = true, .leader = node_of(context_.core.self())});
    return true;
  }
  // Unknown limits and exempt keys are charged by neither the log nor an owner.
  const bool strict = policy == nullptr || policy->spec.exempt
                          ? request.strict
                          : bucket::kind_of(policy->spec) == bucket::LimitKind::kStrict;
  if (!owned_.is_in_doubt(request, strict)) {
    return false;
  }
  send(from, DecisionReply{.ticket = request.ticket,
                           .verdict = Verdict::kNoRights,
                           .declined = true,
                           .strict = strict});
  return true;
}

}  // namespace brigade::node
