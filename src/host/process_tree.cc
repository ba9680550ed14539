#include "host/process_tree.h"

#include <algorithm>
#include <string>
#include <vector>

#include <unistd.h>

#include "host/kernel_files.h"

namespace brigade::host {
namespace {

// The waits of further threads are not read, so that a reading stays within some milliseconds.
constexpr std::size_t kThreadsMax = 1024;
// For smaps_rollup the kernel visits every page, so a large tree is not measured in each reading.
constexpr std::uint64_t kWalkedKibPerReading = std::uint64_t{512} << 10U;
constexpr std::uint64_t kMemoryRestsMax = 120;

// The entries of a folder whose names are numbers.
std::vector<std::uint64_t> numbered_entries(const std::filesystem::path& folder) {
  std::vector<std::uint64_t> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    if (const auto pid = parse_count(entry->path().filename().native())) {
      numbers.push_back(*pid);
    }
  }
  return numbers;
}

}  // namespace

std::optional<ProcessTree::Reading> ProcessTree::read() {
  const auto root = read_with(proc_ / std::to_string(root_) / "stat", parse_process_stat);
  if (!root || root->ended) {
    return std::nullopt;
  }
  const Members members = find_members(*root);
  add_waits(members);
  if (memory_rests_ > 0 && members.size() > 1) {
    --memory_rests_;
  } else {
    measure_memory(members);
  }
  Reading reading{.started = root->started, .memory = memory_, .waited_seconds = waited_seconds_};
  for (const auto& [pid, stat] : members) {
    reading.ticks += stat.ticks;
    reading.threads += stat.threads;
  }
  return reading;
}

// Only smaps_rollup divides a shared page among its processes. It needs the right to trace them.
void ProcessTree::measure_memory(const Members& members) {
  const auto page = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  std::uint64_t walked_kib = 0;
  std::uint64_t segments_kib = 0;  // shared memory, which each process usually maps alike
  memory_ = {};
  for (const auto& [pid, stat] : members) {
    const std::filesystem::path process = proc_ / std::to_string(pid);
    const std::string shares =
        members.size() > 1 ? read_text(process / "smaps_rollup").value_or("") : "";
    walked_kib += parse_field(shares, "Rss").value_or(0);
    if (const auto anonymous_kib = parse_field(shares, "Pss_Anon")) {
      memory_.bytes += 1024 * (*anonymous_kib + parse_field(shares, "Pss_Shmem").value_or(0));
      continue;
    }
    const std::uint64_t pages = read_with(process / "statm", parse_anonymous_pages).value_or(0);
    const std::string status = read_text(process / "status").value_or("");
    segments_kib = std::max(segments_kib, parse_field(status, "RssShmem").value_or(0));
    memory_.bytes += pages * page;
    memory_.is_exact = memory_.is_exact && (members.size() == 1 || pages == 0);
  }
  memory_.bytes += 1024 * segments_kib;
  memory_rests_ = std::min(walked_kib / kWalkedKibPerReading, kMemoryRestsMax);
}

ProcessTree::Members ProcessTree::find_members(const ProcessStat& root) {
  std::set<std::uint64_t> outsiders;
  Members unsorted;
  for (const std::uint64_t pid : numbered_entries(proc_)) {
    if (outsiders_.contains(pid)) {
      outsiders.insert(pid);
    } else if (const auto stat =
                   read_with(proc_ / std::to_string(pid) / "stat", parse_process_stat);
               stat && pid != root_) {
      unsorted.emplace(pid, *stat);
    }
  }
  Members members{{root_, root}};
  const auto adopt = [&](const Members::value_type& one) {
    return members.contains(one.second.parent) && members.insert(one).second;
  };
  while (std::erase_if(unsorted, adopt) > 0) {
  }
  for (const auto& [pid, stat] : unsorted) {
    outsiders.insert(pid);
  }
  outsiders_ = std::move(outsiders);
  return members;
}

// A thread counts from its second reading on: the total must not jump when threads come and go.
void ProcessTree::add_waits(const Members& members) {
  std::map<std::uint64_t, std::uint64_t> delays;
  for (const auto& [pid, stat] : members) {
    const std::filesystem::path tasks = proc_ / std::to_string(pid) / "task";
    for (const std::uint64_t thread : numbered_entries(tasks)) {
      if (delays.size() >= kThreadsMax) {
        break;
      }
      const std::uint64_t delay =
          read_with(tasks / std::to_string(thread) / "schedstat", parse_run_delay).value_or(0);
      delays.emplace(thread, delay);
      if (const auto before = delays_.find(thread); before != delays_.end()) {
        waited_seconds_ += static_cast<double>(delay - std::min(delay, before->second)) / 1e9;
      }
    }
  }
  delays_ = std::move(delays);
}

}  // namespace brigade::host
