#include "sim/cluster/checkers/window_checker.h"

#include <algorithm>

namespace brigade::sim {

// What is spent of a window that has ended by its owner's clock comes on top of the next quota.
void WindowChecker::check_admission(const Bucket& bucket) {
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  if (spec == nullptr || !spec->has_windows()) {
    return;
  }
  const node::KeySpace keys(bucket.limit);
  const node::KeyHash key = keys.hash(bucket.key);
  for (const Machine* machine : scene_.machines()) {
    const Process& process = machine->node;
    if (!process || !machine->wall_clock.known()) {
      continue;
    }
    const Instant now = scene_.clock(*machine);
    const auto replica = process->replicas().find(keys.home(key, scene_.shards()));
    if (replica == process->replicas().end() || replica->second->owned() == nullptr ||
        !replica->second->owned()->in_authority(now)) {
      continue;
    }
    const auto* logged = replica->second->store().buckets().find(bucket.limit, key);
    const auto shown = spec->calendar().at(machine->wall_clock.ms_at(now));
    if (logged != nullptr && logged->window < shown.number) {
      scene_.fail(machine->name + " admitted of " + bucket.limit +
                  " in a window that it has not logged");
    }
  }
}

bool WindowChecker::begin(node::ShardId shard, const std::string& limit, std::int64_t window) {
  std::int64_t& last = windows_[{shard, limit}];
  const bool later = last != 0 && window > last;
  last = std::max(last, window);
  scene_.totals().windows += later ? 1 : 0;
  return later;
}

}  // namespace brigade::sim
