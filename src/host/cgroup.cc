#include "host/cgroup.h"

#include <algorithm>
#include <array>
#include <sstream>
#include <string>
#include <utility>

#include "host/kernel_files.h"
#include "host/proc_text.h"

namespace brigade::host {
namespace {

namespace fs = std::filesystem;

bool is_group(const fs::path& folder) {
  std::error_code error;
  return fs::exists(folder / "cgroup.procs", error);
}

// The folder and its parents, up to the root of its hierarchy.
std::vector<fs::path> with_parents(const fs::path& folder) {
  std::vector<fs::path> line{folder};
  while (line.back().has_relative_path() && is_group(line.back().parent_path())) {
    line.push_back(line.back().parent_path());
  }
  return line;
}

template <class Number>
void keep_lower(std::optional<Number>& lowest, std::optional<Number> other) {
  if (other && (!lowest || *other < *lowest)) {
    lowest = other;
  }
}

std::optional<double> quota_cores(const fs::path& folder) {
  if (const auto cores = read_with(folder / "cpu.max", parse_cpu_max)) {
    return cores;
  }
  const auto quota = read_with(folder / "cpu.cfs_quota_us", parse_count);  // -1: none
  const auto period = read_with(folder / "cpu.cfs_period_us", parse_count);
  if (!quota || !period || *quota == 0 || *period == 0) {
    return std::nullopt;
  }
  return static_cast<double>(*quota) / static_cast<double>(*period);
}

// Without a limit v2 writes "max", which is no count, and v1 a number above any machine's memory.
std::optional<std::uint64_t> memory_limit(const fs::path& folder) {
  std::optional<std::uint64_t> lowest;
  for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    keep_lower(lowest, read_with(folder / file, parse_count));
  }
  return lowest;
}

std::optional<std::uint64_t> first_process(const fs::path& folder) {
  return read_with(folder / "cgroup.procs", parse_count);
}

// The machine's root group of v2 has none of these files, and that of v1 has no limit in them.
bool may_have_limits(const fs::path& folder) {
  const auto has = [&](const char* file) {
    std::error_code error;
    return fs::exists(folder / file, error);
  };
  return has("memory.max") || has("cpu.max") || has("memory.limit_in_bytes") ||
         has("cpu.cfs_quota_us");
}

bool lists_process(const fs::path& folder, const fs::path& process) {
  const std::string pids = '\n' + read_text(folder / "cgroup.procs").value_or("");
  return pids.find('\n' + process.filename().string() + '\n') != std::string::npos;
}

// `below` is relative to the reader's cgroup namespace: empty in the same container, and "../x" in
// another. Without a namespace, a container has its own group mounted as the root.
fs::path group_of(const fs::path& process, const fs::path& mount, const char* hierarchy,
                  const fs::path& below) {
  fs::path root = mount / hierarchy;
  if (below.empty()) {
    return may_have_limits(root) ? root : fs::path();
  }
  if (is_group(root / below)) {
    return root / below;
  }
  if (process.filename() == "self" && is_group(root)) {
    return root;
  }
  for (const fs::path& folder : {root, process / "root/sys/fs/cgroup" / hierarchy}) {
    if (lists_process(folder, process)) {
      return folder;
    }
  }
  return {};
}

// A container's init, the shell that started this program, or this program as a health check.
bool accompanies_self(const fs::path& proc, const std::string& pid) {
  constexpr std::array<std::string_view, 6> kStarters{"tini\n",      "docker-init\n", "dumb-init\n",
                                                      "catatonit\n", "sh\n",          "bash\n"};
  const auto name = read_text(proc / pid / "comm");
  return name &&
         (std::ranges::count(kStarters, *name) > 0 || name == read_text(proc / "self/comm"));
}

// At most two of the groups right below.
std::vector<fs::path> first_children(const fs::path& folder) {
  std::vector<fs::path> children;
  std::error_code error;
  for (fs::directory_iterator entry(folder, error), end;
       children.size() < 2 && !error && entry != end; entry.increment(error)) {
    if (std::error_code ignored; entry->is_directory(ignored)) {
      children.push_back(entry->path());
    }
  }
  return children;
}

}  // namespace

Cgroup Cgroup::at(const fs::path& folder) {
  std::error_code error;
  const fs::path real = fs::canonical(folder, error);
  Cgroup group;
  if (error) {
    return group;
  }
  group.folders_.push_back(real);
  const fs::path root = with_parents(real).back();
  for (const char* hierarchy : {"cpu", "cpuacct", "cpuset", "memory", "unified"}) {
    const fs::path other = root.parent_path() / hierarchy / real.lexically_relative(root);
    if (is_group(other)) {
      group.folders_.push_back(fs::canonical(other, error));
    }
  }
  return group;
}

Cgroup Cgroup::of_process(const fs::path& process, const fs::path& mount) {
  const CgroupPaths paths = parse_cgroup_paths(read_text(process / "cgroup").value_or(""));
  const char* const unified = is_group(mount / "unified") ? "unified" : "";
  Cgroup group;
  for (const auto& [hierarchy, path] :
       {std::pair(unified, paths.unified), {"cpu", paths.cpu}, {"memory", paths.memory}}) {
    const fs::path below = fs::path(path).relative_path();
    const fs::path folder = path.empty() ? fs::path() : group_of(process, mount, hierarchy, below);
    if (!folder.empty()) {
      group.folders_.push_back(folder);
    } else if (!below.empty() && (hierarchy != unified || paths.memory.empty())) {
      group.is_hidden_ = true;  // beside v1, the unified hierarchy has no limits
    }
  }
  return group;
}

bool Cgroup::is_at(const fs::path& folder) {
  return is_group(folder);
}

fs::path Cgroup::folder_with(std::string_view file) const {
  const auto found = std::find_if(folders_.begin(), folders_.end(), [&](const fs::path& folder) {
    std::error_code error;
    return fs::exists(folder / file, error);
  });
  return found == folders_.end() ? fs::path() : *found;
}

std::vector<Cgroup> Cgroup::levels() const {
  std::vector<Cgroup> levels;
  for (const fs::path& folder : folders_) {
    for (const fs::path& level : with_parents(folder)) {
      levels.push_back(at(level));
    }
  }
  return levels;
}

std::optional<double> Cgroup::own_quota_cores() const {
  return folders_.empty() ? std::nullopt : quota_cores(folders_.front());
}

std::optional<std::uint64_t> Cgroup::own_memory_limit_bytes() const {
  return folders_.empty() ? std::nullopt : memory_limit(folders_.front());
}

bool Cgroup::holds_only_self(const fs::path& proc) const {
  if (folders_.empty()) {
    return false;
  }
  // A second group counts even if it looks empty: v1 lists no processes of other containers.
  fs::path folder = folders_.front();
  for (auto below = first_children(folder); !below.empty(); below = first_children(folder)) {
    if (below.size() > 1 || first_process(folder)) {
      return false;
    }
    folder = below.front();
  }
  std::istringstream listed(read_text(folder / "cgroup.procs").value_or(""));
  std::vector<std::string> pids;
  for (std::string pid; listed >> pid;) {
    pids.push_back(pid);
  }
  const auto accompanies = [&](const std::string& pid) { return accompanies_self(proc, pid); };
  return pids.size() == 1 || (!pids.empty() && std::ranges::all_of(pids, accompanies));
}

std::optional<std::uint64_t> Cgroup::throttled_periods() const {
  return folders_.empty()
             ? std::nullopt
             : parse_field(read_text(folders_.front() / "cpu.stat").value_or(""), "nr_throttled");
}

std::optional<double> Cgroup::cpu_seconds() const {
  for (const fs::path& folder : folders_) {
    const std::string stat = read_text(folder / "cpu.stat").value_or("");
    if (const auto micro = parse_field(stat, "usage_usec")) {
      return static_cast<double>(*micro) / 1e6;
    }
    if (const auto nano = read_with(folder / "cpuacct.usage", parse_count)) {
      return static_cast<double>(*nano) / 1e9;
    }
  }
  return std::nullopt;
}

std::optional<double> Cgroup::cores() const {
  std::optional<double> lowest;
  for (const fs::path& folder : folders_) {
    for (const fs::path& level : with_parents(folder)) {
      keep_lower(lowest, quota_cores(level));
    }
    for (const char* file : {"cpuset.cpus.effective", "cpuset.effective_cpus"}) {
      if (const auto cpus = read_with(folder / file, parse_cpu_list)) {
        keep_lower(lowest, std::optional(static_cast<double>(*cpus)));
      }
    }
  }
  return lowest;
}

std::optional<std::uint64_t> Cgroup::memory_bytes() const {
  for (const fs::path& folder : folders_) {
    for (const bool v2 : {true, false}) {
      const char* const file = v2 ? "memory.current" : "memory.usage_in_bytes";
      if (const auto used = read_with(folder / file, parse_count)) {
        return *used - std::min(*used, file_cache_bytes(folder, v2));
      }
    }
  }
  return std::nullopt;
}

std::optional<std::uint64_t> Cgroup::memory_limit_bytes() const {
  std::optional<std::uint64_t> lowest;
  for (const fs::path& folder : folders_) {
    for (const fs::path& level : with_parents(folder)) {
      keep_lower(lowest, memory_limit(level));
    }
  }
  return lowest;
}

// Without v2's controller for I/O, a limit may be set in v1.
bool Cgroup::may_have_disk_limit() const {
  const fs::path folder = folder_with("io.pressure");
  if (folder.empty()) {
    return true;
  }
  const std::vector<fs::path> line = with_parents(folder);
  const auto has_limit = [](const fs::path& level) {
    return !read_text(level / "io.max").value_or("").empty();
  };
  std::error_code error;
  return !fs::exists(line.back() / "io.stat", error) || std::ranges::any_of(line, has_limit);
}

double Cgroup::stalled_seconds(std::string_view resource, std::string_view kind) const {
  const std::string file = std::string(resource) + ".pressure";
  const fs::path folder = folder_with(file);
  const std::string text = folder.empty() ? "" : read_text(folder / file).value_or("");
  return static_cast<double>(parse_stall_total(text, kind).value_or(0)) / 1e6;
}

std::optional<std::uint64_t> Cgroup::some_process() const {
  const fs::path folder = folder_with("cgroup.procs");
  if (folder.empty()) {
    return 0;  // the counters are there without the list, so assume that somebody runs
  }
  std::optional<std::uint64_t> pid = first_process(folder);
  std::error_code error;
  for (fs::recursive_directory_iterator below(folder, error), end; !pid && !error && below != end;
       below.increment(error)) {
    if (std::error_code ignored; below->is_directory(ignored)) {
      pid = first_process(below->path());
    }
  }
  return pid;
}

}  // namespace brigade::host
