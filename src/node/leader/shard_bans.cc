// Where a shard's leader consults its BanGate outside the flow of messages (protocol 12).
#include <utility>

#include "node/leader/shard_leader.h"

namespace brigade::node {

// A refusal that counts is left to a turn, which can propose the ban that it may begin.
[[gnu::noinline]] std::optional<DecisionReply> ShardLeader::decide_beside_bans(
    const KeyRequest& take, Instant now) {
  const ConfigRecord* policy = context_.store.policy_of(take.limit, take.key, take.text);
  const bool subject = !take.charge && (policy == nullptr || BanGate::applies_to(policy->spec));
  const Duration left = subject ? bans_.left_of(take.key, now) : Duration::zero();
  const bool banned = left > Duration::zero();
  KeyRequest screened = take;
  screened.peek = take.peek || banned;
  screened.reserve = take.reserve && !banned;
  auto reply = owned_.decide(screened, now);
  const bool counts =
      subject && !screened.peek && (take.implicit == nullptr || take.implicit->ban.enabled());
  if (!reply || (counts && reply->verdict == Verdict::kRefused)) {
    return std::nullopt;
  }
  if (banned) {
    BanGate::overrule(*reply, left);
  }
  return reply;
}

// An entry behind a reset that is under way would bring back the ban that the reset lifts.
void ShardLeader::flush_bans(Instant now) {
  if (auto entry = owned_.change_under_way() ? std::nullopt : bans_.next_entry(now)) {
    propose(*std::move(entry), {.bans = true}, now);
  }
}

}  // namespace brigade::node
