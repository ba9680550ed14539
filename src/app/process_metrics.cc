#include "app/process_metrics.h"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>

#include <unistd.h>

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

}  // namespace

std::vector<api::SampledFamily> sample_process() {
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
          gauge("process_resident_memory_bytes", "Memory in use.", resident_bytes())};
}

}  // namespace brigade::app
