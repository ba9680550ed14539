#include "sim/cluster/checkers/loss_checker.h"

#include <algorithm>
#include <string>

#include "bucket/limit_kind.h"

namespace brigade::sim {
namespace {

// A chunk is overdrawn by what a second mints.
constexpr Duration kOverdrawn = base::seconds(1);

}  // namespace

// What entries after this one took of a slow key; nothing when they are compacted away.
std::optional<Tokens> LossChecker::logged_since(const node::Replica& replica, raft::Index index,
                                                const node::LedgerId& id) const {
  const raft::Log& log = replica.core().log();
  if (index.next() < log.first()) {
    return std::nullopt;
  }
  Tokens sum;
  for_each_applied(replica, index, scene_.codec(), [&](const node::Command& command) {
    if (const auto* ahead = std::get_if<node::SpendAhead>(&command)) {
      for (const node::AheadSpend& spend : ahead->spends) {
        sum += spend.ledger == id ? std::max(Tokens{}, spend.amount) : Tokens{};
      }
    }
  });
  return sum;
}

// A new leader has what the last one had, but for its credit, which is a chunk or two; what was on
// its way to the log for whoever waited; and what was minted in time that the new one does not know
// of: the shard's goes on from the last stamp in its log.
void LossChecker::check(const Watched& one) {
  for (const Decider& decider : view_.deciders(one.home)) {
    const node::Replica& replica = *decider.replica;
    const auto* config = replica.store().policy_of(one.id.limit, one.at_home.key);
    if (config == nullptr || bucket::kind_of(config->spec) != bucket::LimitKind::kPrepaid) {
      continue;
    }
    const Tokens left = replica.owned()->level(one.at_home, decider.now);
    LastLeaderView& last = last_leaders_[one.bucket];
    const Tokens chunk = std::max(Tokens::whole(1), config->spec.burst.scaled(5, 100));
    const node::ShardTime stamp = replica.stamp(decider.now).value_or(node::ShardTime{});
    if (last.version == config->version && last.term != replica.core().term()) {
      scene_.totals().worst_loss = std::max(scene_.totals().worst_loss, last.left - left);
      const Duration unknown = std::max(Duration::zero(), Duration(last.stamp - stamp));
      const auto logged =
          logged_since(replica, last.applied, replica.store().bucket_of(one.at_home));
      const Tokens may_lose = chunk + chunk + logged.value_or(config->spec.burst) +
                              config->spec.rate.over(kOverdrawn + unknown);
      if (last.left - left > may_lose) {
        scene_.fail("a new leader lost " + std::to_string((last.left - left).as_double()) +
                    " tokens of " + one.id.limit + " " + one.bucket.key);
      }
    }
    last = {.term = replica.core().term(),
            .version = config->version,
            .stamp = stamp,
            .applied = replica.core().log().applied(),
            .left = left};
  }
}

}  // namespace brigade::sim
