// Checks calendar windows under wall clocks that jump: a leader admits nothing in a window that it
// has not logged (protocol 6.13).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "sim/cluster/checkers/known_limits.h"
#include "sim/cluster/checkers/scene.h"

namespace brigade::sim {

class WindowChecker {
 public:
  WindowChecker(Scene& scene, const KnownLimits& limits) : scene_(scene), limits_(limits) {}

  // Checks an admission of this moment.
  void check_admission(const Bucket& bucket, TimePoint asked);
  // Notes that a shard applied this entry. After a change of calendar the next window grants
  // nothing.
  void configure(node::ShardId shard, const node::Configure& change);
  // Notes that a shard logged this window. Returns whether a later window than the last one has
  // begun: only that grants another burst.
  bool begin(node::ShardId shard, const std::string& limit, std::int64_t window);
  // Notes that a shard has undone a skip. That grants nothing, but the windows after this one will.
  void return_to(node::ShardId shard, const std::string& limit, std::int64_t window) {
    windows_[{shard, limit}].latest = window;
  }

 private:
  // What one shard has of one limit.
  struct Logged {
    bucket::Window window = bucket::Window::kNone;
    bucket::WindowStart start;
    node::Version copied;     // the newest copy from the limit's home shard
    std::int64_t latest = 0;  // the number of the latest window; 0: none of this calendar
  };

  Scene& scene_;
  const KnownLimits& limits_;
  std::map<std::pair<node::ShardId, std::string>, Logged> windows_;
};

}  // namespace brigade::sim
