#include "node/admin/limit_copies.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/features/shedding/decide/server_ceilings.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// Longer than it takes the node that was asked for a change to do it.
constexpr Duration kCompareEvery = base::seconds(1);
// After an entry that had no room for all that is missing.
constexpr Duration kCompareSoon = base::milliseconds(100);

}  // namespace

void LimitCopies::run(Instant now) {
  if (now.slow < next_ || node_.config.shards == 1 ||
      node_.config.rules.bug == Bug::kCopiesForgotten) {
    return;
  }
  next_ = now.slow + kCompareEvery;
  serve_copies(now);
  Compared current;
  for (const SessionClient& session : sessions_.all()) {
    current.decided.push_back(session.config_known());
  }
  for (const auto& [shard, replica] : node_.replicas) {
    if (!replica->serves()) {
      continue;
    }
    current.term = replica->core().term();
    current.limits = replica->store().limits().size();
    if (const auto same = same_.find(shard); same != same_.end() && same->second == current) {
      continue;
    }
    auto [copy, is_whole] = missing(shard, replica->store(), *replica->stamp(now));
    if (copy.limits.empty() && copy.dropped.empty()) {
      same_[shard] = is_whole ? current : Compared();
      continue;
    }
    COVERED("a shard copies limits that nobody told it of");
    if (copy.limits.size() + copy.dropped.size() == kCopiedMax) {
      next_ = now.slow + kCompareSoon;
    }
    Ticket ticket = 0;
    node_.outbox.propose(shard, ticket, std::move(copy));
  }
}

void LimitCopies::serve_copies(Instant now) {
  std::vector<ShardId> lost;
  for (const SessionClient& session : sessions_.all()) {
    if (sessions_.is_missing(session.shard())) {
      lost.push_back(session.shard());
    }
  }
  if (lost.empty()) {
    return;
  }
  const auto led = std::ranges::find_if(
      node_.replicas, [](const auto& one) { return static_cast<bool>(one.second->leader()); });
  if (led != node_.replicas.end()) {
    for (const auto& [name, copy] : led->second->store().limits()) {
      serve_copy(copy, now);
    }
  } else if (!has_copies_ && node_.config.guest) {
    const SessionClient& latest =
        *std::ranges::max_element(sessions_.all(), {}, &SessionClient::answered_at);
    node_.outbox.send_to_leader(latest.shard(), RenewRequest{.shard = latest.shard(),
                                                             .boot = node_.config.boot,
                                                             .config_known = latest.config_known(),
                                                             .missing = std::move(lost)});
  }
}

void LimitCopies::on(const RenewReply& reply, Instant now) {
  if (reply.boot != node_.config.boot) {
    return;
  }
  has_copies_ = true;
  for (const ConfigRecord& copy : reply.copies) {
    serve_copy(copy, now);
  }
}

void LimitCopies::serve_copy(const ConfigRecord& copy, Instant now) {
  const std::string& name = copy.spec.name;
  if (copy.spec.per_key && sessions_.is_missing(ShardMap::home_of(name, node_.config.shards))) {
    COVERED("a node serves a limit whose home is lost from another shard's copy");
    limits_.serve(copy, now);
    if (copy.spec.has_ceilings() && !limits_.find(name)->ceiling) {
      ceilings_.follow({&copy, 1}, now);
    }
  }
}

// Both tables are in the order of the names: one walk compares them.
LimitCopies::Missing LimitCopies::missing(ShardId shard, const TokenStore& store,
                                          ShardTime now) const {
  Configure copy;
  bool is_whole = true;
  auto known = store.limits().begin();
  const auto end = store.limits().end();
  const auto pass_deleted = [&] {
    const ShardId home = ShardMap::home_of(known->first, node_.config.shards);
    if (home != shard && sessions_.of(home).config_known() >= known->second.version &&
        copy.dropped.size() < kCopiedMax) {
      copy.dropped.push_back(known->first);
    }
    ++known;
  };
  for (const auto& [name, decided] : limits_.configs()) {
    while (known != end && known->first < name) {
      pass_deleted();
    }
    bool older = true;
    if (known != end && known->first == name) {
      older = known->second.version < decided.version &&
              (known->second.spec != decided.spec || decided.spent_by_all);
      ++known;
    } else if (store.has_just_deleted(name, now)) {
      older = is_whole = false;
    }
    // What this node has only from a copy may have been deleted.
    older = older && !sessions_.is_missing(ShardMap::home_of(name, node_.config.shards));
    if (older && copy.limits.size() < kCopiedMax && !store.is_home(name)) {
      copy.limits.push_back(decided.spec);
      copy.versions.push_back(decided.version);
      if (decided.spent_by_all) {
        copy.buckets.push_back({.limit = name,
                                .per_key = true,
                                .buckets = {.fresh = {.spent = *decided.spent_by_all}}});
      }
    }
  }
  while (known != end) {
    pass_deleted();
  }
  if (!copy.dropped.empty()) {
    // These first: together there may be more limits than a shard takes.
    copy.limits.clear();
    copy.versions.clear();
    copy.buckets.clear();
  }
  return {.copy = std::move(copy), .is_whole = is_whole};
}

}  // namespace brigade::node
