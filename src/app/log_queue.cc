#include "app/log_queue.h"

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <mutex>
#include <string_view>

#include <poll.h>
#include <spdlog/async.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

namespace brigade::app {
namespace {

constexpr std::size_t kQueuedLinesMax = 4096;
constexpr int kAwaitLogMs = 2000;

// A signal handler reads these.
std::atomic<std::uint64_t> lines_queued{0};
std::atomic<std::uint64_t> lines_overrun{0};
std::atomic<std::uint64_t> lines_written{0};
std::atomic<std::uint64_t> lines_failed{0};

bool write_to_standard_error(std::string_view rest) {
  while (!rest.empty()) {
    const ssize_t written = ::write(STDERR_FILENO, rest.data(), rest.size());
    if (written >= 0) {
      rest.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd file{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
      ::poll(&file, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

// The far end of the queue. Its messages are finished lines.
class LineWriter final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& line) override {
    const bool written = write_to_standard_error({line.payload.data(), line.payload.size()});
    ++(written ? lines_written : lines_failed);
  }
  void flush_() override {}
};

class LineQueue {
 public:
  // It is never destroyed: that would wait for a thread that may be blocked for good.
  static LineQueue& instance() {
    static auto* const kQueue = new LineQueue;
    return *kQueue;
  }

  void add(const char* line, std::size_t size) {
    const std::lock_guard lock(mutex_);
    ++lines_queued;
    logger_->log(spdlog::level::info, spdlog::string_view_t(line, size));
    lines_overrun = pool_->overrun_counter();
  }

 private:
  std::mutex mutex_;
  std::shared_ptr<spdlog::details::thread_pool> pool_ =
      std::make_shared<spdlog::details::thread_pool>(kQueuedLinesMax, 1);
  std::shared_ptr<spdlog::logger> logger_ = std::make_shared<spdlog::async_logger>(
      "", std::make_shared<LineWriter>(), pool_, spdlog::async_overflow_policy::overrun_oldest);
};

class QueueSink final : public spdlog::sinks::base_sink<std::mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    LineQueue::instance().add(line.data(), line.size());
  }
  void flush_() override {}
};

// Failed checks and the C++ runtime print there. Their lines must neither block nor overtake the
// log. Only glibc lets a program replace the stream.
void queue_stderr() {
#ifdef __GLIBC__
  cookie_io_functions_t calls{};
  calls.write = [](void*, const char* bytes, std::size_t size) {
    LineQueue::instance().add(bytes, size);
    return static_cast<ssize_t>(size);
  };
  if (std::FILE* const stream = ::fopencookie(nullptr, "w", calls)) {
    std::setvbuf(stream, nullptr, _IOLBF, BUFSIZ);
    stderr = stream;
  }
#endif
}

}  // namespace

std::shared_ptr<spdlog::sinks::sink> open_log_queue() {
  LineQueue::instance();
  queue_stderr();
  struct sigaction at_abort{};
  at_abort.sa_handler = [](int signal) {
    await_log();
    std::signal(signal, SIG_DFL);
    std::raise(signal);
  };
  ::sigaction(SIGABRT, &at_abort, nullptr);
  return std::make_shared<QueueSink>();
}

void await_log() {
  for (int ms = 0; ms < kAwaitLogMs && lines_written + dropped_log_lines() < lines_queued; ++ms) {
    ::poll(nullptr, 0, 1);  // a sleep that a signal handler may call
  }
}

std::uint64_t dropped_log_lines() {
  return lines_overrun + lines_failed;
}

}  // namespace brigade::app
