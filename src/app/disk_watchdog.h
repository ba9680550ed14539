// Ends the process when a write hangs. Such a node can store nothing, yet it would stay a member:
// nobody would replace its replicas, and what it has to write would fill its memory.
//
// Threads: it has one of its own, since the loop may be waiting for the disk too. Any may call it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

namespace brigade::app {

class DiskWatchdog {
 public:
  // `farewell` is called on the watchdog's thread, a moment before it ends the process.
  explicit DiskWatchdog(std::function<void()> farewell);
  ~DiskWatchdog();
  DiskWatchdog(const DiskWatchdog&) = delete;
  DiskWatchdog& operator=(const DiskWatchdog&) = delete;

  // One write at a time.
  void begin_write() { under_way_ = ++writes_; }
  void end_write() { under_way_ = 0; }
  // The process is about to end, and its supervisor will not wait long.
  void hurry() { hurries_ = true; }

 private:
  void watch();

  std::function<void()> farewell_;
  std::atomic<std::uint64_t> writes_{0};
  std::atomic<std::uint64_t> under_way_{0};  // the write's number; 0: none
  std::atomic<bool> hurries_{false};
  std::mutex mutex_;
  std::condition_variable ending_;
  bool ends_ = false;
  std::thread thread_;
};

}  // namespace brigade::app
