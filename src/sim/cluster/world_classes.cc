// What is kept from priority classes: whoever may not spend the part f of every bucket gets at most
// (1 - f) x burst + rate x time of a shared limit in any time (protocol 6.14).
//
// The same potential as W, of the classes from which f or more is kept: V of what they were
// admitted, and Phi of what they could still spend. Room and tokens are looked at together: a part
// of the limit that holds x tokens in room for B has x - f x B for them. What is divided evenly and
// put together in any way has never more.
#include <algorithm>
#include <map>
#include <vector>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr bucket::Permille kOne = 1000;

}  // namespace

void World::spent_by(const std::string& priority, const Bucket& bucket, Tokens cost) {
  spent(bucket, cost);
  const bucket::LimitSpec* spec = spec_of(bucket.limit);
  if (spec == nullptr || spec->reserved(priority) == 0) {
    return;
  }
  for (const bucket::PrioritySpec& one : spec->priorities) {
    if (one.reserved > 0 && one.reserved <= spec->reserved(priority)) {
      kept_from_.try_emplace({bucket, one.name}).first->second.add(now_, cost);
      totals_.reserved_from += one.name == priority ? cost : Tokens{};
    }
  }
}

// The limit in parts: the pool, every bucket, and what goes from one to the other. What a bucket
// has lent to those from whom less is kept may come back into it.
Tokens World::free_for(const Watched& one, bucket::Permille reserved) const {
  Tokens sum;
  const auto add = [&](Tokens tokens, Tokens size) {
    sum += std::max(Tokens{}, tokens - std::max(Tokens{}, size).scaled(reserved, kOne));
  };
  std::map<node::NodeId, Tokens> lent;  // by giver
  each_lease(one, [&](node::NodeId giver, Tokens left, bucket::Permille reserve) {
    (reserve >= reserved ? sum : lent[giver]) += left;
  });
  if (one.ledger != nullptr) {
    add(one.ledger->pool().level, one.ledger->pool().size);
  }
  for (const auto& machine : machines_) {
    const node::SharedLimit* limit = machine->observations[one.number].limit;
    const Instant now = clock(*machine);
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

void World::check_classes(const Watched& one) {
  const bucket::LimitSpec& spec = specs_[one.spec];
  if (spec.per_key || spec.mode == bucket::Mode::kStrict) {
    return;
  }
  for (const bucket::PrioritySpec& priority : spec.priorities) {
    if (priority.reserved == 0) {
      continue;
    }
    const Tokens queue =
        kept_from_.try_emplace({one.bucket, priority.name}).first->second.level(now_, spec.rate);
    const Tokens most = spec.largest_cost(priority.name);
    const Tokens w = queue + free_for(one, priority.reserved);
    totals_.worst_class = std::max(totals_.worst_class, w - most);
    // A micro-token may be lost at each division and event, as in W.
    const Tokens slack = Tokens::micro(static_cast<std::int64_t>(totals_.events) + 16);
    if (w > most + slack) {
      fail("class " + priority.name + " of " + spec.name + " passes its part by " +
           std::to_string((w - most).as_double()) + " tokens (queue " +
           std::to_string(queue.as_double()) + ") at " +
           std::to_string((now_.time_since_epoch() - base::seconds(1000)).count() / 1000) + " us");
    }
  }
}

}  // namespace brigade::sim
