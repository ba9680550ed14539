#include "node/admin/limits_gate.h"

#include <cstdint>
#include <string>
#include <variant>

#include "base/one_of.h"
#include "base/overloaded.h"
#include "node/decide/sessions.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// The limit that a command depends on. Empty: all of them. Nullopt: none.
using Need = std::optional<std::string>;

Need only_if_named(const std::string& limit) {
  return limit.empty() ? Need() : limit;
}

// Every type of command is named here, so a new one does not compile until it is.
Need need_of(const AdminRequest& request) {
  const base::Overloaded need{
      // The state of the cluster must be shown also while shards are lost.
      [](const GetStatus& one) {
        return one.buckets || one.is_of_cluster ? only_if_named(one.limit) : one.limit;
      },
      [](const PutLimits& one) { return one.prune || !one.dropped.empty() ? Need("") : Need(); },
      [](const DeleteLimit& one) { return only_if_named(one.name); },
      [](const PutOverride& one) { return only_if_named(one.override_.limit); },
      [](const ListBans& one) { return only_if_named(one.query.limit); },
      [](const base::OneOf<DeleteOverride, Transfer, ResetBucket, ListRefused, ListUsage, Explain,
                           AddCredit, ListNotices> auto& one) { return only_if_named(one.limit); },
      [](const base::OneOf<ListOverrides, ListPlans> auto& one) { return Need(one.limit); },
      [](const base::OneOf<SetPlans, ForgetKey> auto&) { return Need(""); },
      [](const base::OneOf<Drain, Leave, Remove, RecoverShard, ReadBackup, RestoreBackup> auto&) {
        return Need();
      }};
  return std::visit(need, request);
}

}  // namespace

std::optional<ShardId> unknown_shard(const AdminContext& context, const AdminRequest& request) {
  const Need need = need_of(request);
  if (!need || *need == bucket::kThrottleName || context.node.config.rules.bug == Bug::kGateOpen) {
    return std::nullopt;
  }
  if (context.declared(*need) != nullptr && context.sessions.is_missing(context.home_of(*need))) {
    return std::nullopt;  // it is served from a copy
  }
  for (std::uint32_t i = 0; i < context.shards(); ++i) {
    const ShardId shard(i);
    if ((need->empty() || context.home_of(*need) == shard) &&
        !context.sessions.knows_limits_of(shard)) {
      return shard;
    }
  }
  return std::nullopt;
}

}  // namespace brigade::node
