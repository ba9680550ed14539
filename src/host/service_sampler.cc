#include "host/service_sampler.h"

#include <algorithm>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include "host/cgroup.h"
#include "host/kernel_files.h"

namespace brigade::host {
namespace {

// In a busy but healthy service, some thread waits for a CPU much of the time.
constexpr double kOwnQueueWeight = 0.2;

// Pid files may have blanks around the number, and more lines after it.
std::optional<std::uint64_t> parse_pid(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  return parse_count(text.substr(0, text.find_first_of(" \t\r\n")));
}

}  // namespace

double part_of(double used, double available) {
  return available > 0 ? std::clamp(used / available, 0.0, 1.0) : 0;
}

ServiceSampler::ServiceSampler(WatchedService service, Roots roots)
    : service_(std::move(service)), roots_(std::move(roots)) {
  if (roots_.cores <= 0) {
    roots_.cores = static_cast<double>(std::max(1L, sysconf(_SC_NPROCESSORS_ONLN)));
  }
}

base::Result<ServiceSampler::Sample> ServiceSampler::sample(base::TimePoint now) {
  const auto counters = read();
  if (!counters) {
    sampled_.reset();
    return counters.error();
  }
  Sample sample{.load = {},
                .restarted = last_ && last_->identity != counters->identity,
                .doubts = counters->doubts};
  double carried = 0;
  const double seconds = std::chrono::duration<double>(now - sampled_.value_or(now)).count();
  const double disks_busy = disks_.busy_seconds(roots_.proc, seconds);
  if (seconds > 0 && !sample.restarted) {
    sample.load = load_between(*last_, *counters, seconds, disks_busy);
    // A CPU quota is granted in periods, so a saturated service is above it in one sample and below
    // it in the next. The excess counts for the next sample.
    const double available = seconds * cores_of(*counters);
    carried =
        std::clamp(counters->cpu_seconds - last_->cpu_seconds - available, 0.0, available / 2);
  }
  last_ = *counters;
  last_->cpu_seconds -= carried;
  sampled_ = now;
  return sample;
}

ServiceLoad ServiceSampler::load_between(const Counters& before, const Counters& after,
                                         double seconds, double disks_busy) const {
  ServiceLoad load{
      .cpu = part_of(after.cpu_seconds - before.cpu_seconds, seconds * cores_of(after)),
      .memory = after.memory};
  if (before.net && after.net) {
    const double bytes =
        std::max(static_cast<double>(after.net->in) - static_cast<double>(before.net->in),
                 static_cast<double>(after.net->out) - static_cast<double>(before.net->out));
    load.network = part_of(8 * bytes, seconds * static_cast<double>(service_.bandwidth_bps));
  }
  for (std::size_t i = 0; i < after.stalls.size(); ++i) {
    const double waited = after.stalls[i].seconds - before.stalls[i].seconds;
    const double stalled = after.stalls[i].needs_busy_disk ? std::min(waited, disks_busy) : waited;
    load.stalls = std::max(load.stalls, part_of(stalled * after.stalls[i].weight, seconds));
  }
  return load;
}

base::Result<ServiceSampler::Counters> ServiceSampler::read() {
  std::error_code error;
  if (std::filesystem::is_regular_file(service_.path, error)) {
    return read_process();
  }
  const std::filesystem::path below = service_.path.relative_path();
  const std::array folders{service_.path, roots_.cgroup / below, roots_.cgroup / "cpuacct" / below,
                           roots_.cgroup / "memory" / below};
  // A cgroup's path, such as /, may also be an ordinary folder.
  if (const auto* const group = std::ranges::find_if(folders, Cgroup::is_at);
      group != folders.end()) {
    return read_cgroup(*group);
  }
  for (const auto& folder : folders) {
    if (std::filesystem::is_directory(folder, error)) {
      return read_cgroup(folder);
    }
  }
  return base::Error{"there is no cgroup or pid file " + service_.path.string()};
}

base::Result<ServiceSampler::Counters> ServiceSampler::read_cgroup(
    const std::filesystem::path& folder) const {
  const Cgroup group = Cgroup::at(folder);
  const auto cpu_seconds = group.cpu_seconds();
  const auto memory = group.memory_bytes();
  struct stat about{};
  if ((!cpu_seconds && !memory) || stat(folder.c_str(), &about) != 0) {
    return base::Error{folder.string() +
                       " is not a cgroup: it has no cpu.stat, cpuacct.usage or memory counters "
                       "that this node can read"};
  }
  const auto pid = group.some_process();
  if (!pid) {
    return base::Error{"the cgroup " + folder.string() + " has no process"};
  }
  const auto net = read_net(*pid);
  if (!net && service_.bandwidth_bps > 0) {
    return base::Error{"bandwidth= needs a process of " + folder.string() +
                       ", but this node cannot see them in /proc"};
  }
  std::vector<std::string> doubts;
  if (!cpu_seconds || !memory) {
    doubts.push_back("the cgroup " + folder.string() + " has no counter of its " +
                     (memory ? "CPU time" : "memory") +
                     ", so that load reads as 0: turn on its accounting, or name a pid file");
  }
  return Counters{
      .identity = {0, about.st_ino},
      .cpu_seconds = cpu_seconds.value_or(0),
      .cores = std::min(roots_.cores, group.cores().value_or(roots_.cores)),
      .memory = memory_part(memory.value_or(0), group.memory_limit_bytes()),
      .net = net,
      .stalls = {{{group.stalled_seconds("memory", "some")},
                  {group.stalled_seconds("io", "some"), 1, !group.may_have_disk_limit()},
                  {group.stalled_seconds("cpu", "full")},
                  {group.stalled_seconds("cpu", "some"), kOwnQueueWeight}}},
      .doubts = std::move(doubts)};
}

base::Result<ServiceSampler::Counters> ServiceSampler::read_process() {
  const auto text = read_text(service_.path);
  const auto pid = text ? parse_pid(*text) : std::nullopt;
  if (!pid) {
    return base::Error{"the pid file " + service_.path.string() +
                       (text ? " does not begin with a process id" : " cannot be read")};
  }
  if (!tree_ || tree_->root() != *pid) {
    tree_.emplace(roots_.proc, *pid);
  }
  const auto tree = tree_->read();
  if (!tree) {
    return base::Error{"process " + std::to_string(*pid) + " of the pid file " +
                       service_.path.string() + " is not running, or is hidden from this node"};
  }
  const std::filesystem::path process = roots_.proc / std::to_string(*pid);
  const Cgroup group = Cgroup::of_process(process, roots_.cgroup);
  const auto allowed = read_with(process / "status", parse_allowed_cpus);
  const double cpus =
      std::min(roots_.cores, allowed ? static_cast<double>(*allowed) : roots_.cores);
  const auto threads = static_cast<double>(std::max<std::uint64_t>(1, tree->threads));
  std::uint64_t memory = tree->memory.bytes;
  std::vector<std::string> doubts;
  if (!tree->memory.is_exact) {
    memory = std::min(memory, group.memory_bytes().value_or(memory));
    doubts.emplace_back(
        "this node cannot read the processes' smaps_rollup, so memory that they share may count "
        "several times: name the service's cgroup, or run the node as the service's user");
  }
  if (group.is_hidden() && (service_.cores <= 0 || service_.memory_bytes == 0)) {
    doubts.emplace_back(
        "this node cannot read the process's cgroup, so it does not know the limits of its "
        "container: set cores= and memory=");
  }
  return Counters{
      .identity = {*pid, tree->started},
      .cpu_seconds = static_cast<double>(tree->ticks) / static_cast<double>(sysconf(_SC_CLK_TCK)),
      .cores = std::min({cpus, threads, group.cores().value_or(cpus)}),
      .memory = memory_part(memory, group.memory_limit_bytes()),
      .net = read_net(*pid),
      .stalls = {{{group.stalled_seconds("memory", "some")},
                  {group.stalled_seconds("io", "some"), 1, !group.may_have_disk_limit()},
                  // If each thread can have a CPU, only other services make them wait.
                  {tree->waited_seconds, threads <= cpus ? 1 / threads : kOwnQueueWeight / cpus}}},
      .doubts = std::move(doubts)};
}

std::optional<NetBytes> ServiceSampler::read_net(std::uint64_t pid) const {
  if (service_.bandwidth_bps == 0) {
    return std::nullopt;
  }
  return read_with(roots_.proc / std::to_string(pid) / "net" / "dev", parse_net_dev);
}

double ServiceSampler::memory_part(std::uint64_t used, std::optional<std::uint64_t> limit) const {
  const std::uint64_t machine = machine_memory_bytes(roots_.proc);
  const std::uint64_t allowed = limit && (machine == 0 || *limit < machine) ? *limit : machine;
  return part_of(static_cast<double>(used),
                 static_cast<double>(service_.memory_bytes > 0 ? service_.memory_bytes : allowed));
}

}  // namespace brigade::host
