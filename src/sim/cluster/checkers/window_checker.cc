#include "sim/cluster/checkers/window_checker.h"

#include <algorithm>

namespace brigade::sim {
namespace {

// Windows whose numbers are only hours apart are the same one, by two tz databases.
bool is_later_date(std::int64_t window, std::int64_t than) {
  return window - than > bucket::kMsPerDay * 2 / 3;
}

// The window that the store has of this key; nothing if it has no table.
std::optional<std::int64_t> logged_in(const node::TokenStore& store, const std::string& limit,
                                      const node::KeyHash& key) {
  if (const auto* counted = store.counters().counting(limit)) {
    return counted->head.own.present.number;
  }
  const auto* buckets = store.buckets().find(limit, key);
  return buckets != nullptr ? std::optional(buckets->window) : std::nullopt;
}

}  // namespace

// What is spent of a window that has ended by its owner's clock comes on top of the next quota.
void WindowChecker::check_admission(const Bucket& bucket, TimePoint asked) {
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  if (spec == nullptr || !spec->has_windows()) {
    return;
  }
  const node::KeySpace keys(bucket.limit);
  const node::KeyHash key = keys.hash(bucket.key);
  for (const Machine* machine : scene_.machines()) {
    const Process& process = machine->node;
    if (!process || !machine->agreed.known()) {
      continue;
    }
    const Instant now = scene_.clock(*machine);
    const auto replica = process->replicas().find(keys.home(key, scene_.shards()));
    if (replica == process->replicas().end() || replica->second->owned() == nullptr ||
        !replica->second->owned()->in_authority(now)) {
      continue;
    }
    // The leader's own copy of the limit has the zone's rules that this machine knows.
    const node::TokenStore& store = replica->second->store();
    const node::ConfigRecord* config = store.limit(bucket.limit);
    const auto logged = logged_in(store, bucket.limit, key);
    if (config == nullptr || !logged || (*logged == 0 && store.has_counters(bucket.limit))) {
      continue;
    }
    // A counter's answer may wait for the log, so only the time of the request says what it knew.
    const Duration waited = store.has_counters(bucket.limit) ? scene_.now() - asked : Duration{0};
    if (now.slow - waited < machine->agreed_since) {
      continue;
    }
    const auto shown = config->spec.calendar().at(
        machine->agreed.ms_at({.slow = now.slow - waited, .fast = now.fast}));
    if (is_later_date(shown.number, *logged)) {
      scene_.fail(machine->name + " admitted of " + bucket.limit +
                  " in a window that it has not logged");
    }
  }
}

void WindowChecker::configure(node::ShardId shard, const node::Configure& change) {
  for (std::size_t i = 0; i < change.limits.size(); ++i) {
    const bucket::LimitSpec& spec = change.limits[i];
    Logged& logged = windows_[{shard, spec.name}];
    if (!change.versions.empty()) {
      if (change.versions[i] <= logged.copied) {
        continue;
      }
      logged.copied = change.versions[i];
    }
    if (logged.window != spec.window || logged.start != spec.window_start) {
      logged = {.window = spec.window, .start = spec.window_start, .copied = logged.copied};
    }
  }
}

bool WindowChecker::begin(node::ShardId shard, const std::string& limit, std::int64_t window) {
  std::int64_t& last = windows_[{shard, limit}].latest;
  const bool later = last != 0 && is_later_date(window, last);
  last = std::max(last, window);
  scene_.totals().windows += later ? 1 : 0;
  return later;
}

}  // namespace brigade::sim
