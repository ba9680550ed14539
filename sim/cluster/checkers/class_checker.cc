#include "sim/cluster/checkers/class_checker.h"

#include <algorithm>

#include "bucket/limit_kind.h"

namespace brigade::sim {

void ClassChecker::spent_by(const std::string& priority, const Bucket& bucket, Tokens cost) {
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  if (spec == nullptr || spec->reserved(priority) == 0) {
    return;
  }
  for (const bucket::PrioritySpec& one : spec->priorities) {
    if (one.reserved > 0 && one.reserved <= spec->reserved(priority)) {
      kept_from_.try_emplace({bucket, one.name}).first->second.add(scene_.now(), cost);
      scene_.totals().reserved_from += one.name == priority ? cost : Tokens{};
    }
  }
}

// The limit in parts: the pool, every bucket, and what goes from one to the other. What a bucket
// has lent to those from whom less is kept may come back into it.
Tokens ClassChecker::free_for(const Watched& one, bucket::Permille reserved) const {
  Tokens sum;
  const auto add = [&](Tokens tokens, Tokens size) {
    sum += std::max(Tokens{}, tokens - std::max(Tokens{}, size).scaled(reserved, bucket::kOne));
  };
  std::map<node::NodeId, Tokens> lent;  // by giver
  leases_.each_lease(one, [&](node::NodeId giver, Tokens left, bucket::Permille reserve) {
    (reserve >= reserved ? sum : lent[giver]) += left;
  });
  if (one.ledger != nullptr) {
    add(one.ledger->pool().level, one.ledger->pool().size);
  }
  for (const Machine* machine : scene_.machines()) {
    const node::SharedLimit* limit = view_.share_at(*machine, one);
    const Instant now = scene_.clock(*machine);
    if (limit == nullptr || !limit->share().valid(now)) {
      continue;
    }
    const node::ShareBucket& own = limit->share();
    const Tokens size = own.bucket().size();
    add(own.level_at(now) + own.refundable_at(now) + lent[machine->id], size);
    const auto share = one.ledger == nullptr ? node::Ledger::Shares::const_iterator{}
                                             : one.ledger->shares().find(own.account());
    if (one.ledger == nullptr || share == one.ledger->shares().end()) {
      continue;
    }
    const node::Share& held = share->second;
    if (own.shrunk() && held.shrinking && held.epoch == own.shrunk()->epoch) {
      add(own.shrunk()->surplus, held.size - own.shrunk()->size);
    } else {
      add(held.granted - own.granted_seen(), held.size - size);
    }
  }
  return sum;
}

void ClassChecker::check(const Watched& one) {
  const bucket::LimitSpec& spec = limits_.spec(one.spec);
  if (spec.priorities.empty() || spec.per_key ||
      bucket::kind_of(spec) == bucket::LimitKind::kStrict) {
    return;
  }
  for (const bucket::PrioritySpec& priority : spec.priorities) {
    if (priority.reserved == 0) {
      continue;
    }
    const Tokens queue = kept_from_.try_emplace({one.bucket, priority.name})
                             .first->second.level(scene_.now(), spec.rate);
    const Tokens most = spec.largest_cost(priority.name);
    const Tokens w = queue + free_for(one, priority.reserved);
    scene_.totals().worst_class = std::max(scene_.totals().worst_class, w - most);
    // A micro-token may be lost at each division and event, as in W.
    const Tokens slack = scene_.rounding();
    if (w > most + slack) {
      scene_.fail("class " + priority.name + " of " + spec.name + " passes its part by " +
                  std::to_string((w - most).as_double()) + " tokens (queue " +
                  std::to_string(queue.as_double()) + ") at " +
                  std::to_string(scene_.elapsed_us()) + " us");
    }
  }
}

}  // namespace brigade::sim
