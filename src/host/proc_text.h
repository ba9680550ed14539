// Parsers of the kernel's text files: pure functions from a file's content to numbers, nullopt when
// the text is not what the kernel writes. Formats: proc(5), cgroups(7), the kernel's
// Documentation/admin-guide/cgroup-v2.rst and accounting/psi.rst.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"

namespace brigade::host {

// A whole number that is the file's only content (a trailing newline aside).
std::optional<std::uint64_t> parse_count(std::string_view text);
// The value of `key` in a file of "key value" lines; the key may end in ':' (/proc/meminfo).
std::optional<std::uint64_t> parse_field(std::string_view text, std::string_view key);

// The line "cpu " of /proc/stat, in clock ticks summed over all cores.
struct MachineTicks {
  std::uint64_t busy = 0;   // everything but idle, iowait and the guests counted twice
  std::uint64_t total = 0;  // busy + idle + iowait
  std::uint64_t niced = 0;  // the part of `busy` in which programs ran with a lowered priority
};
std::optional<MachineTicks> parse_machine_ticks(std::string_view proc_stat);

// The lines of /proc/stat for the cores that a process may run on. `status`: its /proc/PID/status.
struct CoreTicks {
  std::vector<std::uint32_t> cores;
  MachineTicks sum;
};
std::optional<CoreTicks> parse_core_ticks(std::string_view proc_stat, std::string_view status);

// cpu.max of cgroup v2 ("50000 100000" or "max 100000"): cores allowed; nullopt: no limit or bad.
std::optional<double> parse_cpu_max(std::string_view cpu_max);

// /proc/self/statm: resident pages that no file backs.
std::optional<std::uint64_t> parse_anonymous_pages(std::string_view statm);

// Bytes over all interfaces of /proc/net/dev but loopback.
struct NetBytes {
  std::uint64_t in = 0;
  std::uint64_t out = 0;
};
std::optional<NetBytes> parse_net_dev(std::string_view net_dev);

// The same for each interface, by its name.
using InterfaceBytes = std::vector<std::pair<std::string, NetBytes>>;
std::optional<InterfaceBytes> parse_interfaces(std::string_view net_dev);

// /proc/diskstats, by the name of the device.
struct DiskWork {
  std::uint64_t in_flight = 0;
  std::uint64_t busy_ms = 0;
};
using Disks = std::map<std::string, DiskWork>;
Disks parse_disks(std::string_view diskstats);

// /proc/spl/kstat/zfs/arcstats: the bytes by which ZFS's cache is above its minimum.
std::optional<std::uint64_t> parse_zfs_spare_bytes(std::string_view arcstats);

// A /proc/pressure file: the microseconds in which tasks have stalled so far. `kind` is "some" (at
// least one task) or "full" (all that had work).
std::optional<std::uint64_t> parse_stall_total(std::string_view pressure, std::string_view kind);

// /proc/PID/stat.
struct ProcessStat {
  bool ended = false;  // a zombie
  bool is_niced = false;
  std::uint64_t parent = 0;
  std::uint64_t ticks = 0;  // of CPU time, with that of the children that it has waited for
  std::uint64_t threads = 0;
  std::uint64_t started = 0;  // in ticks since the boot
};
std::optional<ProcessStat> parse_process_stat(std::string_view stat);

// /proc/PID/task/TID/schedstat: the nanoseconds that the thread has waited for a CPU.
std::optional<std::uint64_t> parse_run_delay(std::string_view schedstat);

// How many CPUs a list such as "0-3,8" names.
std::optional<std::uint64_t> parse_cpu_list(std::string_view list);
// /proc/PID/status: how many CPUs the process may run on.
std::optional<std::uint64_t> parse_allowed_cpus(std::string_view status);

// /proc/self/cgroup: where this process sits.
struct CgroupPaths {
  std::string unified;  // v2 path, empty when there is none
  std::string cpu;      // v1 hierarchies
  std::string cpuacct;
  std::string memory;
};
CgroupPaths parse_cgroup_paths(std::string_view self_cgroup);

}  // namespace brigade::host
