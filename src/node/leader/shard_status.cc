// What a shard's leader reports in a status.
#include <algorithm>
#include <iterator>

#include "bucket/limit_kind.h"
#include "node/leader/shard_leader.h"
#include "node/types/key_space.h"

namespace brigade::node {

std::vector<PoolReport> ShardLeader::pools(Instant now) const {
  std::vector<PoolReport> pools;
  for (const auto& [id, ledger] : context_.store.ledgers()) {
    const FairnessMeter::Figures fairness = sessions_.shares().fairness(id);
    pools.push_back({.ledger = id,
                     .rate = ledger.pool().rate,
                     .size = ledger.pool().size,
                     .level = ledger.level_at(sessions_.stamp(now.slow)),
                     .effective_rate = ledger.effective_rate(),
                     .effective_burst = ledger.effective_burst(),
                     .jain = fairness.jain,
                     .max_min_gap = fairness.max_min_gap});
  }
  for (const auto& [name, config] : context_.store.limits()) {
    const bucket::LimitSpec& spec = config.spec;
    if (bucket::is_owned(bucket::kind_of(spec)) && !spec.per_key && !spec.has_only_slots() &&
        context_.store.is_home(name) && !context_.store.shares_outstanding(name)) {
      const LedgerId all{.limit = name, .key = KeySpace::whole(base::HashedName(name))};
      const Tokens level = owned_.level(all, now);
      pools.push_back({.ledger = {.limit = name, .key = {}},
                       .rate = spec.rate,
                       .size = spec.burst,
                       .level = spec.charges ? level : std::max(Tokens{}, level),
                       .effective_rate = spec.rate,
                       .effective_burst = spec.burst});
    }
  }
  return pools;
}

std::vector<AdaptStatus> ShardLeader::adapting(Instant now) const {
  std::vector<AdaptStatus> all = reported_.rates(now.slow);
  std::ranges::move(slots().controllers().statuses(now.slow), std::back_inserter(all));
  return all;
}

}  // namespace brigade::node
