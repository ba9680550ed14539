#include "host/disk_meter.h"

#include <algorithm>
#include <utility>

#include "host/kernel_files.h"

namespace brigade::host {

double DiskMeter::busy_seconds(const std::filesystem::path& proc, double seconds) {
  const Disks before =
      std::exchange(last_, parse_disks(read_text(proc / "diskstats").value_or("")));
  double most = last_.empty() ? seconds : 0;
  for (const auto& [name, disk] : last_) {
    const auto earlier = before.find(name);
    if (earlier == before.end()) {
      continue;
    }
    // Some kernels add to the busy time only when a request starts or ends.
    if (disk.in_flight > 0 && earlier->second.in_flight > 0) {
      return seconds;
    }
    const std::uint64_t ms = disk.busy_ms - std::min(disk.busy_ms, earlier->second.busy_ms);
    most = std::max(most, static_cast<double>(ms) / 1e3);
  }
  return most;
}

}  // namespace brigade::host
