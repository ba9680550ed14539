#include "host/load.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <sched.h>
#include <unistd.h>

#include "host/kernel_files.h"

namespace brigade::host {

namespace {

// The kernel counts CPU time in ticks of 10 ms, and a few of them say nothing.
constexpr base::Duration kShortestSample = std::chrono::milliseconds(100);
constexpr base::Duration kLimitsEvery = std::chrono::seconds(10);  // of cgroups; they seldom change
constexpr double kLongestQuotaPeriod = 1;                          // seconds

// Stalls of 0.1 cut a server's traffic. A whole server does more than serve requests, so its stalls
// weigh less than a watched service's:
// * Waiting for a core does not count. A few busy threads on a small machine wait all the time, and
//   a full machine shows in its CPU use. Only the time in which a quota stops a group counts.
// * Reclaiming file cache is a wait for memory too, but takes a few percent. Thrashing takes tens.
// * On an idle machine, one task that waits for the disk is "all tasks". So only a standstill
//   counts, 80 % of the time. A node that syncs without a pause gets there, so each page that it
//   writes excuses a sync. A disk that hangs takes no more pages.
constexpr double kThrottledWeight = 0.5;
constexpr double kMemoryWaitWeight = 0.5;
constexpr double kDiskWaitWeight = 0.125;
constexpr double kSyncSeconds = 0.02;
constexpr double kNearlyFullMemory = 0.9;

double allowed_cores() {
  cpu_set_t set;
  CPU_ZERO(&set);
  if (sched_getaffinity(0, sizeof(set), &set) != 0) {
    return 1;
  }
  return std::max(1, CPU_COUNT(&set));
}

// Requests get the time of a niced job as soon as they want it. Beside a node that is niced itself,
// that time is probably the server's own.
double busy_part(const MachineTicks& before, const MachineTicks& after, bool is_niced) {
  const auto taken = [&](const MachineTicks& ticks) {
    return static_cast<double>(ticks.busy - (is_niced ? 0 : ticks.niced));
  };
  return part_of(taken(after) - taken(before),
                 static_cast<double>(after.total) - static_cast<double>(before.total));
}

// Finds the level that has least left. The fullest one may be another: the last twentieth of a
// large machine is more than a small container can use.
class Tightest {
 public:
  void add(double part, double size) {
    if (const double left = (1 - part) * size; left < left_) {
      left_ = left;
      part_ = part;
    }
  }
  [[nodiscard]] double part() const { return part_; }

 private:
  double left_ = std::numeric_limits<double>::infinity();
  double part_ = 0;
};

}  // namespace

LoadSampler::LoadSampler(Roots roots)
    : roots_(std::move(roots)), network_(roots_.net, roots_.bandwidth_bps) {
  if (roots_.cores <= 0) {
    roots_.cores = allowed_cores();
  }
  if (roots_.page_size == 0) {
    roots_.page_size = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  }
  for (const Cgroup& group : Cgroup::of_process(roots_.proc / "self", roots_.cgroup).levels()) {
    levels_.push_back({.group = group, .has_pressure = group.has_pressure()});
  }
}

LoadReading LoadSampler::sample(base::TimePoint now) {
  if (sampled_ && now - *sampled_ < kShortestSample) {
    return last_;
  }
  const double seconds = sampled_ ? std::chrono::duration<double>(now - *sampled_).count() : 0.0;
  LoadReading reading;
  const std::string meminfo = read_text(roots_.proc / "meminfo").value_or("");
  if (now >= limits_due_) {
    limits_due_ = now + kLimitsEvery;
    read_limits(parse_field(meminfo, "MemTotal").value_or(0) * 1024);
  }
  read_cpu(seconds, reading);
  read_memory(meminfo, reading);
  reading.server.stalls =
      std::max(read_throttling(seconds), read_waits(seconds, reading.server.memory));
  const auto interfaces = read_with(roots_.proc / "net" / "dev", parse_interfaces);
  const auto traffic = network_.measure(interfaces.value_or(InterfaceBytes()), seconds);
  reading.net_in_bps = static_cast<std::uint64_t>(traffic.in_bps);
  reading.net_out_bps = static_cast<std::uint64_t>(traffic.out_bps);
  reading.server.network = traffic.busiest;
  sampled_ = now;
  last_ = reading;
  return reading;
}

void LoadSampler::read_limits(std::uint64_t machine_bytes) {
  for (Level& level : levels_) {
    level.quota = level.group.own_quota_cores();
    const auto limit = level.group.own_memory_limit_bytes();
    level.memory_limit =
        limit && (machine_bytes == 0 || *limit < machine_bytes) ? limit : std::nullopt;
    level.is_server =
        (level.quota || level.memory_limit) && !level.group.holds_only_self(roots_.proc);
  }
}

// Only a group with a quota is measured by its own clock: without one, its neighbours on the
// machine slow this process down as much as its own work does.
void LoadSampler::read_cpu(double seconds, LoadReading& reading) {
  const std::string stat = read_text(roots_.proc / "stat").value_or("");
  const auto ticks = parse_machine_ticks(stat);
  auto own = parse_core_ticks(stat, read_text(roots_.proc / "self" / "status").value_or(""));
  const double cores = own ? static_cast<double>(own->cores.size()) : roots_.cores;
  const auto self = read_with(roots_.proc / "self" / "stat", parse_process_stat);
  const bool is_niced = self && self->is_niced;
  Tightest tightest;
  reading.cpu = ticks && ticks_ ? busy_part(*ticks_, *ticks, is_niced) : 0;
  const bool same_cores = own && core_ticks_ && own->cores == core_ticks_->cores;
  tightest.add(same_cores ? busy_part(core_ticks_->sum, own->sum, is_niced) : reading.cpu, cores);
  ticks_ = ticks;
  core_ticks_ = std::move(own);

  double lowest = std::numeric_limits<double>::infinity();
  for (Level& level : levels_) {
    const auto before =
        std::exchange(level.cpu_seconds, level.quota ? level.group.cpu_seconds() : std::nullopt);
    if (!before || !level.cpu_seconds) {
      continue;
    }
    const double used = *level.cpu_seconds - *before;
    // A quota is granted in periods, so a group that uses it up is above it in one sample and below
    // it in the next. The excess counts for the next sample.
    *level.cpu_seconds -=
        std::clamp(used - seconds * *level.quota, 0.0, kLongestQuotaPeriod * *level.quota);
    if (level.is_server) {
      tightest.add(part_of(used, seconds * *level.quota), *level.quota);
    }
    if (*level.quota <= lowest) {
      lowest = *level.quota;
      reading.cpu = part_of(used, seconds * std::min(lowest, cores));
    }
  }
  reading.server.cpu = tightest.part();
}

void LoadSampler::read_memory(std::string_view meminfo, LoadReading& reading) {
  const std::uint64_t machine = parse_field(meminfo, "MemTotal").value_or(0) * 1024;
  Tightest tightest;
  if (const auto available = parse_field(meminfo, "MemAvailable"); available && machine > 0) {
    const auto size = static_cast<double>(machine);
    const auto zfs = read_with(roots_.proc / "spl/kstat/zfs/arcstats", parse_zfs_spare_bytes);
    const auto left = static_cast<double>((1024 * *available) + zfs.value_or(0));
    tightest.add(part_of(size - left, size), size);
  }
  std::optional<std::uint64_t> lowest;
  for (const Level& level : levels_) {
    const auto limit = level.memory_limit;
    const auto used = limit ? level.group.memory_bytes() : std::nullopt;
    if (!used) {
      continue;
    }
    if (level.is_server) {
      const auto size = static_cast<double>(*limit);
      tightest.add(part_of(static_cast<double>(*used), size), size);
    }
    if (!lowest || *limit <= *lowest) {
      lowest = limit;
      reading.memory_bytes = *used;
    }
  }
  if (!lowest) {
    reading.memory_bytes =
        read_with(roots_.proc / "self" / "statm", parse_anonymous_pages).value_or(0) *
        roots_.page_size;
  }
  reading.memory_limit_bytes = lowest.value_or(machine);
  reading.server.memory = tightest.part();
}

double LoadSampler::read_throttling(double seconds) {
  double most = 0;
  for (Level& level : levels_) {
    if (!level.is_server || !level.quota || !level.has_pressure) {
      level.stopped_seconds.reset();
      continue;
    }
    const auto stopped =
        std::exchange(level.stopped_seconds, level.group.stalled_seconds("cpu", "full"));
    const auto periods = std::exchange(level.throttled_periods, level.group.throttled_periods());
    const bool kept_quota = periods && periods == level.throttled_periods;
    if (stopped && !kept_quota) {
      most = std::max(most, part_of(*level.stopped_seconds - *stopped, seconds));
    }
  }
  return kThrottledWeight * most;
}

// The waits are those of the server's innermost group. Further out, they include those of other
// containers at their own limits. A node in a container of its own has only the machine's, so it
// believes a wait for memory only if memory is short.
double LoadSampler::read_waits(double seconds, double memory_in_use) {
  const auto server = std::ranges::find_if(
      levels_, [](const Level& level) { return level.has_pressure && level.is_server; });
  const auto stalled = [&](const char* resource, const char* kind) {
    if (server != levels_.end()) {
      return server->group.stalled_seconds(resource, kind);
    }
    const std::string text = read_text(roots_.proc / "pressure" / resource).value_or("");
    return static_cast<double>(parse_stall_total(text, kind).value_or(0)) / 1e6;
  };
  const std::string io = read_text(roots_.proc / "self" / "io").value_or("");
  const std::uint64_t pages = parse_field(io, "write_bytes").value_or(0) / roots_.page_size;
  const Waits after{.level = static_cast<std::size_t>(server - levels_.begin()),
                    .memory = stalled("memory", "some"),
                    .disk = stalled("io", "full"),
                    .own_writes = kSyncSeconds * static_cast<double>(pages)};
  const Waits before = std::exchange(waits_, after);
  const double disks_busy = disks_.busy_seconds(roots_.proc, seconds);
  if (before.level != after.level) {
    return 0;
  }
  const bool is_sidecar =
      server == levels_.end() && std::ranges::any_of(levels_, [](const Level& level) {
        return !level.is_server && (level.quota || level.memory_limit);
      });
  const double memory =
      is_sidecar && memory_in_use < kNearlyFullMemory ? 0 : after.memory - before.memory;
  double disk = after.disk - before.disk;
  if (disk > disks_busy && (server == levels_.end() || !server->group.may_have_disk_limit())) {
    disk = disks_busy;
  }
  disk -= after.own_writes - before.own_writes;
  return std::max(kMemoryWaitWeight * part_of(memory, seconds),
                  kDiskWaitWeight * part_of(disk, seconds));
}

}  // namespace brigade::host
