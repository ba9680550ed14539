#include "node/allocator/lender_index.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// All tokens together are worth less than this time of minting: there are none.
constexpr base::Duration kDry = base::milliseconds(5);
constexpr base::Duration kDryForServed = base::milliseconds(30);
// Who was sent away longer ago has asked again.
constexpr base::Duration kSentAway = base::milliseconds(200);
// What a node must have to spare so that others are told.
constexpr base::Duration kWorthTelling = base::milliseconds(2);

}  // namespace

void LenderIndex::granted(NodeId node, const GrowShare& grow, base::TimePoint now) {
  bucket::BucketState& state =
      known_.try_emplace(node, Known{.state = {}, .at = now}).first->second.state;
  state.rate += grow.more_rate;
  state.most += grow.more_size;
  state.level += grow.tokens;
}

void LenderIndex::answer(const Question& question, base::TimePoint now, LeaseReply& reply) {
  Tokens all;
  std::vector<std::pair<Tokens, NodeId>> rich;
  for (const auto& [id, known] : known_) {
    if (id == question.from) {
      continue;
    }
    const Tokens has =
        bucket::expected_level(known.state, now - known.at, question.load_moved, question.reserves);
    all += has;
    if (has >= std::max(question.unit, Tokens::micro(1))) {
      rich.emplace_back(-has, id);
    }
  }
  std::sort(rich.begin(), rich.end());
  rich.resize(std::min(rich.size(), kNamedMost));
  for (const auto& [less, id] : rich) {
    reply.others.push_back(bucket_of(id, now));
  }
  const base::Duration worth = question.served ? kDryForServed : kDry;
  reply.dry = all + reply.amount < question.rate.over(worth);
  if (reply.dry) {
    sent_away_[question.from] = now;
  }
}

std::vector<NodeId> LenderIndex::found_at(NodeId node, Rate rate, base::TimePoint now) {
  std::erase_if(sent_away_, [&](const auto& one) { return now - one.second > kSentAway; });
  const auto known = known_.find(node);
  if (known == known_.end() || sent_away_.empty()) {
    return {};
  }
  const bucket::BucketState& state = known->second.state;
  const Rate gains = std::max(Rate{}, state.rate - state.demand);
  if (state.level + gains.over(base::milliseconds(20)) < rate.over(kWorthTelling)) {
    return {};
  }
  // Who is asked for most comes first.
  std::vector<std::pair<Rate, NodeId>> waiting;
  for (const auto& [id, at] : sent_away_) {
    const auto their = known_.find(id);
    if (id != node && their != known_.end()) {
      waiting.emplace_back(-their->second.state.demand, id);
    }
  }
  std::sort(waiting.begin(), waiting.end());
  waiting.resize(std::min(waiting.size(), kToldMost));
  std::vector<NodeId> told;
  for (const auto& [demand, id] : waiting) {
    told.push_back(id);
    sent_away_.erase(id);
  }
  return told;
}

PeerBucket LenderIndex::bucket_of(NodeId node, base::TimePoint now) const {
  const Known& known = known_.at(node);
  return {.node = node, .state = known.state, .age = now - known.at};
}

void LenderIndex::forget(const std::function<bool(NodeId)>& gone) {
  std::erase_if(known_, [&](const auto& one) { return gone(one.first); });
  std::erase_if(sent_away_, [&](const auto& one) { return gone(one.first); });
}

}  // namespace brigade::node
