// One control group's counters and limits, in cgroup v2, v1 or the hybrid of both.
//
// In v1 a group has a folder in each hierarchy. Given one of them, this finds the others. A limit
// of a parent group counts as the group's own.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

namespace brigade::host {

class Cgroup {
 public:
  // `folder`: the group in any one hierarchy.
  static Cgroup at(const std::filesystem::path& folder);
  // The group of a process. `process`: its /proc/PID, or /proc/self. `mount`: /sys/fs/cgroup.
  static Cgroup of_process(const std::filesystem::path& process,
                           const std::filesystem::path& mount);
  static bool is_at(const std::filesystem::path& folder);

  // Whether the process is in a group that this one cannot read, such as another container's.
  [[nodiscard]] bool is_hidden() const { return is_hidden_; }

  // The group and its parents in each hierarchy, from the inside out.
  [[nodiscard]] std::vector<Cgroup> levels() const;
  // The limits that are set on the very folder that at() was given.
  [[nodiscard]] std::optional<double> own_quota_cores() const;
  [[nodiscard]] std::optional<std::uint64_t> own_memory_limit_bytes() const;
  // Whether that folder, which must hold this process, holds no other program. `proc`: /proc.
  [[nodiscard]] bool holds_only_self(const std::filesystem::path& proc) const;

  [[nodiscard]] std::optional<double> cpu_seconds() const;
  // In how many periods it has used up its own quota.
  [[nodiscard]] std::optional<std::uint64_t> throttled_periods() const;
  // The lowest of its quotas and its cpuset; nothing if it has neither.
  [[nodiscard]] std::optional<double> cores() const;
  // Without the file cache.
  [[nodiscard]] std::optional<std::uint64_t> memory_bytes() const;
  [[nodiscard]] std::optional<std::uint64_t> memory_limit_bytes() const;
  [[nodiscard]] bool has_pressure() const { return !folder_with("memory.pressure").empty(); }
  // If so, it can wait for a disk that is idle.
  [[nodiscard]] bool may_have_disk_limit() const;
  // `resource`: cpu, memory or io. `kind`: see parse_stall_total(). 0 without pressure files.
  [[nodiscard]] double stalled_seconds(std::string_view resource, std::string_view kind) const;
  // Some process of the group or of a group below it; 0 if it is in another pid namespace.
  // Nothing: there is no process.
  [[nodiscard]] std::optional<std::uint64_t> some_process() const;

 private:
  // The first folder that has this file, or an empty path.
  [[nodiscard]] std::filesystem::path folder_with(std::string_view file) const;

  std::vector<std::filesystem::path> folders_;
  bool is_hidden_ = false;
};

}  // namespace brigade::host
