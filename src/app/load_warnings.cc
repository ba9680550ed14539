#include "app/load_warnings.h"

#include <cmath>
#include <utility>

#include <spdlog/spdlog.h>

namespace brigade::app {

bool LoadWarnings::Warning::is_due(bool troubled, const char* ended, base::TimePoint now) {
  if (!troubled && std::exchange(told, false)) {
    spdlog::info("{}", ended);
  }
  if (!troubled || now < again) {
    return false;
  }
  *this = {.again = now + base::seconds(60), .told = true};
  return true;
}

void LoadWarnings::follow(const node::LoadReport& load, base::TimePoint now) {
  if (overload_.is_due(load.overloaded, "the overload has ended", now)) {
    spdlog::warn(
        "overloaded: requests wait at the connections that send most, and may be turned away");
  }
  slow_syncs_ = load.sync_ms >= 50 ? slow_syncs_ + 1 : 0;
  if (disk_.is_due(load.slow_disk || slow_syncs_ >= 10, "the disk is well again", now)) {
    spdlog::warn("slow disk: a sync takes {:.0f} ms{}", load.sync_ms,
                 load.slow_disk
                     ? ", far longer than at the other voters, so this node hands its shards over"
                     : "");
  }
  if (loop_.is_due(load.slow_loop, "the event loop is well again", now)) {
    spdlog::warn(
        "slow event loop: work waits for up to {:.0f} ms, far longer than at the other voters, so "
        "this node hands its shards over",
        load.queue_ms);
  }
  if (clock_.is_due(load.has_wrong_clock(), "the wall clock is right again", now)) {
    spdlog::warn(
        "wrong clock: this machine's is {:.1f} s {} the cluster's time, which the node uses "
        "instead",
        std::abs(static_cast<double>(load.clock_offset_ms)) / 1000,
        load.clock_offset_ms > 0 ? "ahead of" : "behind");
  }
}

}  // namespace brigade::app
