// Samples the load of another service on this machine, named by its cgroup or its pid file, for
// `--watch` (docs/reference/node.md). The service may be absent, and may restart at any time.
//
// Single-threaded. A sample opens some dozens of the kernel's files, and more for a large tree of
// processes: keep it off the event loop.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "host/disk_meter.h"
#include "host/proc_text.h"
#include "host/process_tree.h"

namespace brigade::host {

struct WatchedService {
  std::string name;
  std::filesystem::path path;  // a cgroup's folder, its path below /sys/fs/cgroup, or a pid file
  // What the service may use. 0: what the kernel allows it.
  double cores = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t bandwidth_bps = 0;  // bits per second in each direction; 0: not watched
};

// The part of each resource that was in use since the sample before, from 0 to 1.
struct ServiceLoad {
  double cpu = 0;
  double memory = 0;  // without the file cache
  double network = 0;
  // The part of the time in which the service waited for memory, for the disk, or for a CPU that
  // others had. Time in which only some of its threads waited for a CPU counts a fifth. A whole
  // server has other weights (load.cc).
  double stalls = 0;
};

// From 0 to 1, and 0 if nothing is available.
double part_of(double used, double available);

class ServiceSampler {
 public:
  // Where the kernel's file systems are mounted; a test gives a folder of its own.
  struct Roots {
    std::filesystem::path proc = "/proc";
    std::filesystem::path cgroup = "/sys/fs/cgroup";
    double cores = 0;  // of the machine; 0: ask the kernel
  };
  struct Sample {
    std::optional<ServiceLoad> load;       // nothing on the first sample of a process or a cgroup
    bool restarted = false;                // it is not the process or cgroup that was found last
    std::vector<std::string> doubts = {};  // what cannot be measured, and what to do about it
  };

  explicit ServiceSampler(WatchedService service) : ServiceSampler(std::move(service), Roots{}) {}
  ServiceSampler(WatchedService service, Roots roots);

  // The error says why the service was not found. `now` must not go back.
  base::Result<Sample> sample(base::TimePoint now);
  [[nodiscard]] const WatchedService& service() const { return service_; }

 private:
  struct Stall {
    double seconds = 0;
    double weight = 1;
    bool needs_busy_disk = false;
  };
  // The kernel's totals and limits at one moment.
  struct Counters {
    std::array<std::uint64_t, 2> identity{};  // differs after a restart
    double cpu_seconds = 0;
    double cores = 1;
    double memory = 0;
    std::optional<NetBytes> net = {};
    std::array<Stall, 4> stalls{};  // the one that grows most counts
    std::vector<std::string> doubts = {};
  };

  base::Result<Counters> read();
  [[nodiscard]] base::Result<Counters> read_cgroup(const std::filesystem::path& folder) const;
  base::Result<Counters> read_process();
  [[nodiscard]] std::optional<NetBytes> read_net(std::uint64_t pid) const;
  [[nodiscard]] double memory_part(std::uint64_t used, std::optional<std::uint64_t> limit) const;
  [[nodiscard]] double cores_of(const Counters& counters) const {
    return service_.cores > 0 ? service_.cores : counters.cores;
  }
  [[nodiscard]] ServiceLoad load_between(const Counters& before, const Counters& after,
                                         double seconds, double disks_busy) const;

  WatchedService service_;
  Roots roots_;
  std::optional<ProcessTree> tree_;
  DiskMeter disks_;
  std::optional<Counters> last_;
  std::optional<base::TimePoint> sampled_;  // nothing: the last sample found no service
};

}  // namespace brigade::host
