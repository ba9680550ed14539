#include "node/leader/usage_page.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// The most keys that one request has a leader look at.
constexpr std::size_t kUsageLooksMax = 2048;

}  // namespace

bool awaits_counters(const TokenStore& store, const bucket::LimitSpec& spec) {
  return spec.has_windows() && store.meta().version >= kCountersVersion &&
         store.counters().counting(spec.name) == nullptr && !store.meta().restore.unfinished();
}

std::optional<UsageReply> read_usage(const LeaderContext& context, OwnedBuckets& owned,
                                     const UsageRequest& request, Instant now) {
  const TokenStore& store = context.store;
  const ConfigRecord* const config = store.limit(request.limit);
  const bool same_calendar = request.calendar == 0 || store.meta().restore.unfinished() ||
                             (config != nullptr && calendar_id(config->spec) == request.calendar);
  const CounterTables::Table* const counted = store.counters().counting(request.limit);
  const bool converts = counted != nullptr
                            ? counted->is_converting()
                            : config != nullptr && awaits_counters(store, config->spec);
  // The node that asks can move only the limit's own calendar on to its next window.
  const bool lags = counted != nullptr && !counted->head.of_keys.empty() &&
                    owned.quotas().awaits_window(*counted, now);
  if (!same_calendar || converts || lags) {
    return std::nullopt;
  }
  UsageReply reply{.shard = store.shard(),
                   .ticket = request.ticket,
                   .counts = store.meta().version >= kCustomersVersion,
                   .restoring = store.meta().restore.unfinished(),
                   .restore = store.meta().restore.number};
  const UsageTables::Table* usage = store.buckets().usage().find(request.limit);
  std::size_t room = std::clamp<std::size_t>(request.most, 1, kUsageLooksMax);
  if (counted != nullptr && !reply.restoring) {
    owned.quotas().list(*counted, request, room, reply);
  } else if (usage != nullptr && !reply.restoring) {
    owned.ahead().old_quotas().list(*usage, request, room, now, reply);
  }
  return reply;
}

}  // namespace brigade::node
