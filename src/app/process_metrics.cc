#include "app/process_metrics.h"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>

#include <unistd.h>

#include "app/log_queue.h"
#include "host/clock.h"
#include "zones/database.h"

namespace brigade::app {
namespace {

const auto kProcessStarted = std::chrono::system_clock::now();

double resident_bytes() {
  std::ifstream file("/proc/self/statm");
  long long size = 0;
  long long resident = 0;  // pages
  file >> size >> resident;
  return static_cast<double>(resident) * static_cast<double>(sysconf(_SC_PAGESIZE));
}

double open_files() {
  std::error_code error;
  std::filesystem::directory_iterator file("/proc/self/fd", error);
  double count = 0;
  for (; !error && file != std::filesystem::directory_iterator(); file.increment(error)) {
    ++count;
  }
  return count;
}

api::SampledFamily volume_of(const std::string& directory) {
  api::SampledFamily family{
      .name = "brigade_volume_bytes",
      .help = "The file system of the data directory: its size, and what is free.",
      .counter = false,
      .samples = {}};
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (!error) {
    family.samples = {
        {.labels = {{"kind", "size"}}, .value = static_cast<double>(space.capacity)},
        {.labels = {{"kind", "free"}}, .value = static_cast<double>(space.available)}};
  }
  return family;
}

}  // namespace

std::vector<api::SampledFamily> sample_process(const std::string& data_directory) {
  const auto gauge = [](const char* name, const char* help, double value) {
    return api::SampledFamily{
        .name = name, .help = help, .counter = false, .samples = {{.labels = {}, .value = value}}};
  };
  api::SampledFamily build = gauge("brigade_build_info", "1, with the version of this node.", 1);
  build.samples.front().labels = {{"version", BRIGADE_VERSION}};
  api::SampledFamily tzdata =
      gauge("brigade_tzdata_info", "1, with the release of the tz database in this program.", 1);
  tzdata.samples.front().labels = {{"version", std::string(zones::version())}};
  const double started = std::chrono::duration<double>(kProcessStarted.time_since_epoch()).count();
  return {std::move(build),
          std::move(tzdata),
          gauge("brigade_tzdata_age_seconds", "Time since the release of that tz database.",
                static_cast<double>(zones::age_ms(host::Clock::wall_ms())) / 1000),
          gauge("process_start_time_seconds", "When this process started, since 1970.", started),
          gauge("process_open_fds", "Files and connections that are open.", open_files()),
          gauge("process_resident_memory_bytes", "Memory in use.", resident_bytes()),
          volume_of(data_directory),
          {.name = "brigade_log_lines_dropped_total",
           .help = "Lines of the log that were lost, because standard error did not take them.",
           .counter = true,
           .samples = {{.labels = {}, .value = static_cast<double>(dropped_log_lines())}}}};
}

}  // namespace brigade::app
