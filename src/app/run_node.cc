#include "app/run_node.h"

#include <chrono>
#include <csignal>
#include <cstdio>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <spdlog/sinks/sink.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

#include "app/check_files.h"
#include "app/log_format.h"
#include "app/log_queue.h"
#include "app/runtime.h"
#include "base/printable.h"

namespace brigade::app {
namespace {

constexpr auto kPauseBetweenRuns = std::chrono::milliseconds(500);

void set_up_log(const NodeOptions& options) {
  auto logger = std::make_shared<spdlog::logger>("brigade", open_log_queue());
  logger->set_level(spdlog::level::from_str(options.log_level));
  const bool json = options.log_format == LogFormat::kJson;
  logger->set_formatter(json ? json_log() : text_log());
  spdlog::set_default_logger(std::move(logger));
}

void complain_at_start(const std::string& problem) {
  std::fprintf(stderr, "brigade node: %s\n", base::escaped_lines(problem).c_str());
}

int check_only(const NodeOptions& options) {
  const std::vector<std::string> problems = problems_in_files(options);
  for (const std::string& problem : problems) {
    complain_at_start(problem);
  }
  if (problems.empty()) {
    std::puts("the settings and their files are valid");
  }
  return problems.empty() ? 0 : 2;
}

void warn_of_settings(const SettingsReport& report) {
  // Also with --log-level error: the node may not do what its operator meant.
  const auto level =
      spdlog::should_log(spdlog::level::warn) ? spdlog::level::warn : spdlog::level::err;
  for (const std::string& warning : report.warnings) {
    spdlog::log(level, "{}", warning);
  }
}

// A guest that starts anew stays in its process: a sidecar that exits makes its pod unready.
int run_guest(const NodeOptions& options) {
  // It also hears a signal that comes between two runs, or too late for one.
  asio::io_context io{1};
  asio::signal_set stops(io, SIGTERM, SIGINT);
  bool is_stopped = false;
  stops.async_wait([&](std::error_code /*error*/, int /*signal*/) { is_stopped = true; });
  while (!is_stopped) {
    if (const int exit_code = Runtime(options).run(); exit_code != Runtime::kStartAnew) {
      return exit_code;
    }
    std::signal(SIGHUP, SIG_IGN);  // the Runtime has restored the default
    io.run_for(kPauseBetweenRuns);
  }
  return 0;
}

}  // namespace

int run_node(const NodeOptions& options) {
  if (auto status = check(options); !status) {
    complain_at_start(status.error().message);
    return 2;
  }
  // A log that nobody reads any more, and a file at its limit, are errors of one write each.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  std::signal(SIGHUP, SIG_IGN);  // Runtime says what it thinks of it
  ::umask(077);                  // nobody else reads what it keeps
  set_up_log(options);
  if (!options.check_only) {
    warn_of_settings(options.report);
  }
  const int exit_code = options.check_only ? check_only(options)
                        : options.guest    ? run_guest(options)
                                           : Runtime(options).run();
  await_log();
  return exit_code;
}

}  // namespace brigade::app
