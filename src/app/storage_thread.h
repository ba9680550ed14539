// The one thread that waits for the disk: turns queue up, everything that waits goes into one
// synced write, and completions return to the loop in order.
//
// Threads: submit() on the loop's; completions run there too. Limits: bounded by what the node has
// in flight. A failed write is final (storage/disk.h): `failed` is called once, on the loop.
// So is `hung`, just before the process ends for a write that hangs.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <asio/io_context.hpp>

#include "app/disk_watchdog.h"
#include "base/time.h"
#include "storage/disk.h"

namespace brigade::app {

class StorageThread {
 public:
  // Without a `disk`, as in a guest, every turn succeeds and nothing is kept.
  StorageThread(asio::io_context& io, std::unique_ptr<storage::Disk> disk,
                std::function<void(const base::Error&)> failed, std::function<void()> hung);
  // Writes what was submitted, then ends; completions that are not delivered yet are dropped.
  ~StorageThread();
  StorageThread(const StorageThread&) = delete;
  StorageThread& operator=(const StorageThread&) = delete;

  void submit(storage::CommitBatch turn, std::function<void()> done);
  // The median of what synced writes have waited for the disk since the last call, or the last such
  // figure. If the write that is under way has taken a second and longer than that, its time so
  // far.
  [[nodiscard]] base::Duration take_sync_time();

 private:
  struct Job {
    storage::CommitBatch turn;
    std::function<void()> done;
  };
  void run();

  asio::io_context& io_;
  DiskWatchdog watchdog_;  // outlives the disk
  std::unique_ptr<storage::Disk> disk_;
  std::function<void(const base::Error&)> failed_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // the loop's thread only
  std::mutex mutex_;
  std::condition_variable work_;
  std::vector<Job> queue_;
  std::vector<base::Duration> syncs_;
  base::Duration sync_time_{0};
  std::optional<std::chrono::steady_clock::time_point> writing_since_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace brigade::app
