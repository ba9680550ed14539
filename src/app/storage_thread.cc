#include "app/storage_thread.h"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <utility>

#include <asio/post.hpp>

namespace brigade::app {
namespace {

// Runs only while this thread waits, so that a large batch does not look like a slow disk.
base::Duration time_off_cpu() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::steady_clock::now().time_since_epoch() - base::seconds(used.tv_sec) -
         base::Duration(used.tv_nsec);
}

}  // namespace

StorageThread::StorageThread(asio::io_context& io, std::unique_ptr<storage::Disk> disk,
                             std::function<void(const base::Error&)> failed,
                             std::function<void()> hung)
    : io_(io),
      watchdog_([&io, hung = std::move(hung)] { asio::post(io, hung); }),
      disk_(std::move(disk)),
      failed_(std::move(failed)),
      thread_([this] { run(); }) {}

StorageThread::~StorageThread() {
  *alive_ = false;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_.notify_one();
  watchdog_.hurry();
  thread_.join();
  watchdog_.begin_write();  // closing the disk
}

void StorageThread::submit(storage::CommitBatch turn, std::function<void()> done) {
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back({.turn = std::move(turn), .done = std::move(done)});
  }
  work_.notify_one();
}

base::Duration StorageThread::take_sync_time() {
  const std::lock_guard lock(mutex_);
  if (!syncs_.empty()) {
    std::ranges::sort(syncs_);
    // A long sync is one of few, but holds up the writes of all its time. This is their mean wait.
    base::Duration waits{0};
    for (const base::Duration one : syncs_) {
      waits += std::min<base::Duration>(one, base::seconds(1)) / base::milliseconds(1) * one / 2000;
    }
    sync_time_ = std::max(syncs_[(syncs_.size() - 1) / 2], waits);
    syncs_.clear();
  } else if (sync_time_ >= base::milliseconds(10) && !writing_since_) {
    // An idle node would never learn that its disk is well again. This erases nothing, with a sync.
    queue_.push_back({.turn = {.identity = {{.name = "probe", .value = {}}}}, .done = [] {}});
    work_.notify_one();
  }
  const base::Duration so_far =
      writing_since_ ? std::chrono::steady_clock::now() - *writing_since_ : base::Duration::zero();
  return so_far >= base::seconds(1) ? std::max(so_far, sync_time_) : sync_time_;
}

void StorageThread::run() {
  for (;;) {
    std::vector<Job> jobs;
    {
      std::unique_lock lock(mutex_);
      work_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
      if (queue_.empty()) {
        return;
      }
      jobs.swap(queue_);
      writing_since_ = std::chrono::steady_clock::now();
    }
    storage::CommitBatch all;
    for (Job& job : jobs) {
      all.version = std::max(all.version, job.turn.version);
      std::move(job.turn.identity.begin(), job.turn.identity.end(),
                std::back_inserter(all.identity));
      std::move(job.turn.groups.begin(), job.turn.groups.end(), std::back_inserter(all.groups));
    }
    const bool syncs = disk_ && storage::must_last(all);
    const base::Duration before = syncs ? time_off_cpu() : base::Duration::zero();
    watchdog_.begin_write();
    const base::Status status = disk_ ? disk_->commit(all) : base::ok();
    watchdog_.end_write();
    {
      const std::lock_guard lock(mutex_);
      writing_since_.reset();
      if (syncs) {
        syncs_.push_back(std::max(base::Duration::zero(), time_off_cpu() - before));
      }
    }
    asio::post(io_, [this, alive = alive_, status, jobs = std::move(jobs)] {
      if (!*alive) {
        return;
      }
      if (!status) {
        failed_(status.error());
        return;
      }
      for (const Job& job : jobs) {
        job.done();
      }
    });
    if (!status) {
      return;
    }
  }
}

}  // namespace brigade::app
