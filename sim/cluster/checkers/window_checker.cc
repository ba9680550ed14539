#include "sim/cluster/checkers/window_checker.h"

#include <algorithm>

namespace brigade::sim {
namespace {

// Windows whose numbers are only hours apart are the same one, by two tz databases.
bool is_later_date(std::int64_t window, std::int64_t than) {
  return window - than > bucket::kMsPerDay * 2 / 3;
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
    const auto* const table = store.counters().counting(bucket.limit);
    const std::int64_t logged = table != nullptr ? table->head.own.present.number : 0;
    if (config == nullptr || logged == 0) {
      continue;
    }
    // A counter's answer may wait for the log, so only the time of the request says what it knew.
    const Duration waited = scene_.now() - asked;
    if (now.slow - waited < machine->agreed_since) {
      continue;
    }
    const auto shown = config->spec.calendar().at(
        machine->agreed.ms_at({.slow = now.slow - waited, .fast = now.fast}));
    if (is_later_date(shown.number, logged)) {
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
