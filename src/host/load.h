// The load monitoring agent's eyes: what this machine, or the container around this process, is
// busy with. Reads the kernel's files when asked and keeps only the last counters for differences.
//
// Single-threaded. Each sample reads some dozens of small files (some 100 us).
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "host/cgroup.h"
#include "host/disk_meter.h"
#include "host/network_meter.h"
#include "host/proc_text.h"
#include "host/service_sampler.h"

namespace brigade::host {

struct LoadReading {
  // 0..1 of the lowest quota, else of the machine, since the sample before; 0 on the first.
  double cpu = 0;
  // Of the cgroup with the lowest limit, else of this process; without the file cache.
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_limit_bytes = 0;  // of that cgroup, else of the machine; 0: unknown
  std::uint64_t net_in_bps = 0;          // bits per second, loopback not counted
  std::uint64_t net_out_bps = 0;
  // CPU and memory are those of the level that has least left: the machine, or a cgroup around this
  // process that holds other programs too. Stalls are weighed so that a healthy server stays below
  // 0.1.
  ServiceLoad server = {};
};

class LoadSampler {
 public:
  // Where the kernel's file systems are mounted; a test gives a folder of its own.
  struct Roots {
    std::filesystem::path proc = "/proc";
    std::filesystem::path cgroup = "/sys/fs/cgroup";
    std::filesystem::path net = "/sys/class/net";
    double cores = 0;                 // 0: ask the kernel which this process may run on
    std::uint64_t page_size = 0;      // bytes; 0: ask the kernel
    std::uint64_t bandwidth_bps = 0;  // bits per second in each direction; 0: ask the kernel
  };

  LoadSampler() : LoadSampler(Roots{}) {}
  explicit LoadSampler(Roots roots);

  // What happened since the sample before. `now` must not go back. Files that are missing leave
  // their fields at zero. Within 100 ms of a sample, that one is returned again.
  LoadReading sample(base::TimePoint now);

 private:
  // This process's cgroup or a parent. The totals are the last sample's, if it had a quota then.
  struct Level {
    Cgroup group;
    bool has_pressure = false;
    bool is_server = false;            // it has a limit, and holds more than the node
    std::optional<double> quota = {};  // cores
    std::optional<std::uint64_t> memory_limit = {};
    std::optional<double> cpu_seconds = {};
    std::optional<double> stopped_seconds = {};
    std::optional<std::uint64_t> throttled_periods = {};
  };
  // Totals in seconds.
  struct Waits {
    std::size_t level = 0;  // whose they are; past the last level: the machine's
    double memory = 0;
    double disk = 0;
    double own_writes = 0;  // how much of `disk` this process's writes can explain
  };

  void read_limits(std::uint64_t machine_bytes);
  void read_cpu(double seconds, LoadReading& reading);
  void read_memory(std::string_view meminfo, LoadReading& reading);
  double read_throttling(double seconds);
  double read_waits(double seconds, double memory_in_use);

  Roots roots_;
  std::vector<Level> levels_;  // from the inside out
  NetworkMeter network_;
  DiskMeter disks_;

  std::optional<base::TimePoint> sampled_;
  base::TimePoint limits_due_ = base::TimePoint::min();
  LoadReading last_;
  std::optional<MachineTicks> ticks_;
  std::optional<CoreTicks> core_ticks_;
  Waits waits_;
};

}  // namespace brigade::host
