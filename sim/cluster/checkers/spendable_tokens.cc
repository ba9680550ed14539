#include "sim/cluster/checkers/spendable_tokens.h"

#include <algorithm>
#include <map>
#include <string>

#include "bucket/limit_kind.h"

namespace brigade::sim {
namespace {

// A counter refunds nothing of an earlier window. Advances count at their holders.
Tokens refundable_at(const node::OwnedBuckets& owned, const node::TokenStore& store,
                     const node::LedgerId& bucket) {
  const std::string_view limit = node::TableId(bucket.limit).limit();
  const auto* const table = store.counters().counting(limit);
  const node::Reservations& all = owned.reservations();
  const Tokens open = all.refundable(table != nullptr ? limit : bucket.limit, bucket.key);
  if (open == Tokens{} || (table == nullptr && !all.has_pinned())) {
    return open;
  }
  const bucket::Counter counter =
      table != nullptr ? owned.quotas().counter(*table, bucket.key) : bucket::Counter();
  Tokens sum;
  for (const auto& [id, one] : all.all()) {
    const bool refunds = table != nullptr ? counter.refunds(one.counted) : one.bucket == bucket;
    sum +=
        one.bucket.key == bucket.key && refunds && !all.is_pinned(one) ? one.refundable : Tokens{};
  }
  return sum;
}

}  // namespace

// What the log says that a node's shares are, of all its sessions.
Tokens SpendableTokens::room_of(const Watched& one, node::NodeId holder) {
  Tokens size;
  for (const auto& [account, share] : one.ledger->shares()) {
    const auto session = one.applied_ledgers->sessions.find(account);
    if (session != one.applied_ledgers->sessions.end() && session->second.node == holder) {
      size += share.size;
    }
  }
  return size;
}

Tokens SpendableTokens::at_nodes(const Watched& one) {
  Tokens sum = one.ledger == nullptr ? Tokens{} : one.ledger->pool().level;
  for (const Machine* machine : scene_.machines()) {
    const node::SharedLimit* limit = view_.share_at(*machine, one);
    if (limit == nullptr) {
      continue;
    }
    const node::ShareBucket& own = limit->share();
    const Instant now = scene_.clock(*machine);
    if (!own.valid(now)) {
      continue;
    }
    const ClusterView::AccountOnRecord& observed = view_.account_of(*machine, one);
    if (!observed.has_session) {
      scene_.fail(machine->name + " may spend of " + one.id.limit + " from account " +
                  std::to_string(own.account().value()) + ", which has ended");
    }
    sum += share_tokens(own, observed.share, now);
  }
  sum += scene_.proxies().empty() ? Tokens{} : at_proxies(one);
  std::map<node::NodeId, Tokens> lent;
  leases_.each_lease(one, [&](node::NodeId giver, Tokens left, bucket::Permille) {
    sum += left;
    lent[giver] += left;
  });
  for (const auto& [giver, tokens] : lent) {
    if (one.ledger != nullptr && tokens > room_of(one, giver)) {
      scene_.fail("leases of " + one.id.limit + " from node " + std::to_string(giver.value()) +
                  " take more room than it has: " + std::to_string(tokens.as_double()));
    }
  }
  return sum;
}

// Of one key: what leaders that are in authority could still spend of it.
Tokens SpendableTokens::at_owner(const Watched& one) const {
  Tokens sum;
  for (const Decider& decider : view_.deciders(one.home)) {
    const node::OwnedBuckets& owned = *decider.replica->owned();
    const node::LedgerId& id = one.at_home;
    if (owned.changing(id.limit, id.key)) {
      continue;  // nothing is decided until its leader has applied what others may have applied
    }
    if (limits_.is_implicit_prepaid(one.spec) &&
        decider.replica->store().buckets().find(id.limit, id.key) == nullptr) {
      sum += limits_.spec(one.spec).burst;
      continue;
    }
    const node::TokenStore& store = decider.replica->store();
    const std::string limit = store.bucket_of(id).limit;
    // The owner cuts what is refundable before it touches the key.
    const Tokens level = level_at(*decider.replica, id, decider.now);
    const Tokens room = limits_.spec(one.spec).burst - owned.lent(id.key) - level;
    // What may be in debt has a burst more that can be charged.
    const bool strict = bucket::kind_of(limits_.spec(one.spec)) == bucket::LimitKind::kStrict;
    const Tokens debt = strict ? Tokens{} : limits_.spec(one.spec).debt();
    const Tokens refundable = refundable_at(owned, store, {.limit = limit, .key = id.key});
    sum += std::max(level, -debt) + debt + std::min(refundable, std::max(Tokens{}, room));
  }
  return sum;
}

Tokens SpendableTokens::in_advances(const Watched& one) const {
  Tokens sum;
  for (const Machine* machine : scene_.machines()) {
    if (machine->node && !machine->node->advances().empty()) {
      sum += machine->node->advances().spendable(one.at_home.key, scene_.clock(*machine).fast);
    }
  }
  return sum;
}

Tokens SpendableTokens::share_tokens(const node::ShareBucket& own, const node::Share* share,
                                     Instant now) {
  Tokens sum = own.level_at(now) + own.refundable_at(now);
  if (share != nullptr) {
    sum += std::max(Tokens{}, share->granted - own.granted_seen());
    if (own.shrunk() && share->shrinking && share->epoch == own.shrunk()->epoch) {
      sum += own.shrunk()->surplus;
    }
  }
  return sum;
}

// In the nodes' shares for proxies, with proxies, and on the way there.
Tokens SpendableTokens::at_proxies(const Watched& one) {
  Tokens sum;
  for (const Machine* machine : scene_.machines()) {
    const Process& node = machine->node;
    const node::QuotaShare* quota = node ? node->quota(one.id.limit) : nullptr;
    if (quota == nullptr || !quota->share().valid(scene_.clock(*machine))) {
      continue;
    }
    const node::Account account = quota->share().account();
    const node::Share* share = nullptr;
    if (one.ledger != nullptr && one.ledger->shares().contains(account)) {
      share = &one.ledger->shares().at(account);
    }
    sum += share_tokens(quota->share(), share, scene_.clock(*machine));
  }
  for (const auto& proxy : scene_.proxies()) {
    if (proxy->limit != one.id.limit) {
      continue;
    }
    node::Assignment has = scene_.now() < proxy->ends ? proxy->has : node::Assignment{};
    Tokens level = proxy->level(scene_.now());
    sum += level;
    if (has.size > Tokens{} && !one.applied_ledgers->sessions.contains(proxy->account)) {
      scene_.fail("a proxy may spend of " + one.id.limit + " from account " +
                  std::to_string(proxy->account.value()) + ", which has ended");
    }
    for (const Proxy::AssignmentInFlight& coming : proxy->coming) {
      const Tokens next = coming.what == has ? level : Proxy::refitted(has, level, coming.what);
      sum += std::max(Tokens{}, next - level);
      level = next;
      has = coming.what;
    }
  }
  return sum;
}

}  // namespace brigade::sim
