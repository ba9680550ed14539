#include "app/disk_watchdog.h"

#include <chrono>
#include <cstdlib>
#include <utility>

#include <spdlog/spdlog.h>

#include "app/log_queue.h"

namespace brigade::app {
namespace {

constexpr int kHungAfterS = 20;
// With the 5.5 s that a stop may take before, this fits into the 15 s of the unit.
constexpr int kHungAtStopAfterS = 8;
constexpr std::chrono::seconds kFarewellTakes(1);  // several rounds of gossip
constexpr int kExitMayWorkLater = 3;

}  // namespace

DiskWatchdog::DiskWatchdog(std::function<void()> farewell)
    : farewell_(std::move(farewell)), thread_([this] { watch(); }) {}

DiskWatchdog::~DiskWatchdog() {
  {
    const std::lock_guard lock(mutex_);
    ends_ = true;
  }
  ending_.notify_one();
  thread_.join();
}

// It counts its own looks and reads no clock, so a pause of the whole process is no hung write.
void DiskWatchdog::watch() {
  std::uint64_t seen = 0;
  int seconds = 0;
  std::unique_lock lock(mutex_);
  while (!ending_.wait_for(lock, std::chrono::seconds(1), [this] { return ends_; })) {
    const std::uint64_t write = under_way_;
    seconds = write != 0 && write == seen ? seconds + 1 : 0;
    seen = write;
    if (seconds >= (hurries_ ? kHungAtStopAfterS : kHungAfterS)) {
      spdlog::critical(
          "--data: a write has hung for {} s, so this node ends. Nothing that it acknowledged is "
          "lost: repair the disk, and start the node again",
          seconds);
      if (!hurries_) {
        farewell_();
        std::this_thread::sleep_for(kFarewellTakes);
      }
      await_log();
      std::_Exit(kExitMayWorkLater);  // destructors would wait for that write
    }
  }
}

}  // namespace brigade::app
