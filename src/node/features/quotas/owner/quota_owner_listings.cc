// What a leader tells of its quotas' use, for listings and backups (protocol 6.16, 11).
#include <algorithm>
#include <utility>

#include "node/features/quotas/owner/counter_reader.h"
#include "node/features/quotas/owner/quota_owner.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// The most keys that one request has a leader look at.
constexpr std::size_t kUsageLooksMax = 2048;

void end_page_at(BackupReply& reply, const std::string& limit, const KeyHash& key) {
  reply.more = true;
  reply.next.limit = limit;
  reply.next.key = key;
}

}  // namespace

bool QuotaOwner::awaits_counters(const bucket::LimitSpec& spec) const {
  return spec.has_windows() && store_.counters().counting(spec.name) == nullptr &&
         !store_.meta().restore.unfinished();
}

std::optional<UsageReply> QuotaOwner::read_usage(const UsageRequest& request, Instant now) {
  const ConfigRecord* const config = store_.limit(request.limit);
  const bool same_calendar = request.calendar == 0 || store_.meta().restore.unfinished() ||
                             (config != nullptr && calendar_id(config->spec) == request.calendar);
  const Table* const counted = store_.counters().counting(request.limit);
  const bool converts = counted != nullptr ? counted->is_converting()
                                           : config != nullptr && awaits_counters(config->spec);
  // The node that asks can move only the limit's own calendar on to its next window.
  const bool lags = counted != nullptr && !counted->head.of_keys.empty() &&
                    log_.windows().awaits_any(*counted, now);
  if (!same_calendar || converts || lags) {
    return std::nullopt;
  }
  UsageReply reply{.shard = store_.shard(),
                   .ticket = request.ticket,
                   .restoring = store_.meta().restore.unfinished(),
                   .restore = store_.meta().restore.number};
  const std::size_t room = std::clamp<std::size_t>(request.most, 1, kUsageLooksMax);
  if (counted != nullptr && !reply.restoring) {
    list(*counted, request, room, reply);
  }
  return reply;
}

void QuotaOwner::list(const Table& table, const UsageRequest& request, std::size_t room,
                      UsageReply& reply) const {
  const CounterReader reader(store_, *this, table, bug_ != Bug::kUseFromLog);
  reply.present = table.head.own.present;
  reply.previous = table.head.own.previous;
  reply.lost = table.head.own.age.lost;
  if (!table.head.per_key) {
    if (store_.is_home(request.limit)) {
      reply.rows.push_back(
          reader.row_of(reader.key_of(LoggedBuckets::whole_of(request.limit).key)));
    }
    return;
  }
  std::vector<KeyCounter> keys;
  const auto next = reader.read(request.from, room, keys);
  reply.more = next.has_value();
  reply.next = next.value_or(KeyHash{});
  for (KeyCounter& key : keys) {
    const bucket::Counter& counter = key.counter;
    if (counter.used >= request.at_least &&
        (counter.used + counter.previous > Tokens{} || counter.purse) &&
        !KeySpace::is_whole(key.key)) {
      reply.rows.push_back(reader.row_of(std::move(key)));
    }
  }
}

void QuotaOwner::save_counters(const BackupPosition& from, Page page) const {
  const CounterTables::Tables& all = store_.counters().all();
  auto& [reply, room, table_cost] = page;
  for (auto one = all.lower_bound(from.limit); one != all.end() && !reply.more; ++one) {
    const auto& [limit, table] = *one;
    const KeyHash first = limit == from.limit ? from.key : KeyHash{};
    if (room == 0) {
      return end_page_at(reply, limit, first);
    }
    SavedCounters& saved = reply.page.counters.emplace_back(SavedCounters{.table = table.head});
    const CounterReader reader(store_, *this, table, bug_ != Bug::kBackupFromLog);
    if (const auto next = reader.read(first, room, saved.keys)) {
      end_page_at(reply, limit, *next);
    }
    room -= std::min(room, table_cost);
  }
}

bool QuotaOwner::is_complete(const BackupReply& reply, Instant now) {
  const auto is_unconverted = [&](const bucket::LimitSpec& spec) { return awaits_counters(spec); };
  const auto lacks_window = [&](const SavedCounters& saved) {
    return bug_ != Bug::kBackupBeforeWindow &&
           log_.windows().awaits_any(*store_.counters().find(saved.table.limit), now);
  };
  // Tallies are not saved, so all quotas of the shard must have counters before those are read.
  const bool has_tallies = reply.next.part == BackupPosition::Part::kUsage &&
                           std::ranges::any_of(store_.limits(), [&](const auto& one) {
                             return awaits_counters(one.second.spec);
                           });
  return !has_tallies && std::ranges::none_of(reply.page.limits, is_unconverted) &&
         std::ranges::none_of(reply.page.counters, lacks_window);
}

}  // namespace brigade::node
