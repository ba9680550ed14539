#include "app/watched_files.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <spdlog/spdlog.h>

#include "host/clock.h"
#include "secure/secret_file.h"

namespace brigade::app {
namespace {

// Twice within the 5 s that documents promise.
constexpr std::chrono::seconds kReadEvery(2);
constexpr std::size_t kMaxOpenBytes = std::size_t{16} << 20U;

}  // namespace

base::Result<WatchedFiles::Contents> WatchedFiles::read() {
  Contents contents;
  for (const File& file : files_) {
    auto one = secure::read_secret_file(file.path, file.name(),
                                        file.secret ? secure::kMaxSecretFileBytes : kMaxOpenBytes);
    if (!one) {
      return one.error();
    }
    if (file.secret && one->others_read) {
      return base::Error{file.name() +
                         " can be read by every user of this machine: chmod o-r, or in Kubernetes "
                         "mount it with defaultMode 0440 and an fsGroup"};
    }
    contents.texts.push_back(std::move(one->text));
    contents.written_at = std::max(contents.written_at, one->written_at);
  }
  return contents;
}

base::Status WatchedFiles::open() {
  auto contents = read();
  if (!contents) {
    return contents.error();
  }
  if (auto status = take_(contents->texts); !status) {
    return status;
  }
  in_force_ = std::move(contents->texts);
  written_at_ = contents->written_at;
  watch();
  return base::ok();
}

void WatchedFiles::watch() {
  timer_.expires_after(kReadEvery);
  timer_.async_wait([this](std::error_code stopped) {
    if (!stopped) {
      look(false);
      watch();
    }
  });
}

void WatchedFiles::look(bool at_once) {
  auto contents = read();
  if (!contents) {
    complain(contents.error().message);
    return;
  }
  if (contents->texts != in_force_) {
    if (!at_once && seen_ != contents->texts) {
      seen_ = std::move(contents->texts);
      return;
    }
    if (const auto status = take_(contents->texts); !status) {
      complain(status.error().message);
      return;
    }
    in_force_ = std::move(contents->texts);
  }
  written_at_ = contents->written_at;
  seen_.clear();
  complaint_.clear();
}

void WatchedFiles::complain(const std::string& problem) {
  if (problem != complaint_) {
    complaint_ = problem;
    spdlog::error("{}; the previous content stays in force", problem);
  }
}

std::vector<api::SampledFamily> sample(
    std::span<const std::pair<const char*, const WatchedFiles*>> files) {
  api::SampledFamily failed{.name = "brigade_secrets_reload_failed",
                            .help =
                                "1 while a file of --keys, --users or --tls-cert cannot be used as "
                                "it is now, and an older content of it is in force.",
                            .counter = false,
                            .samples = {}};
  api::SampledFamily age{.name = "brigade_secrets_age_seconds",
                         .help = "Time since the keys, users or certificate file was written.",
                         .counter = false,
                         .samples = {}};
  const std::int64_t now = host::Clock::wall_ms() / 1000;
  for (const auto& [name, file] : files) {
    if (file != nullptr) {
      failed.samples.push_back({.labels = {{"file", name}}, .value = file->failed() ? 1.0 : 0.0});
      age.samples.push_back(
          {.labels = {{"file", name}}, .value = static_cast<double>(now - file->written_at())});
    }
  }
  return {std::move(failed), std::move(age)};
}

}  // namespace brigade::app
