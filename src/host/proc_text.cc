#include "host/proc_text.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace brigade::host {

namespace {

constexpr std::string_view kBlank = " \t";

// Takes the text up to the next newline off `rest`.
std::string_view take_line(std::string_view& rest) {
  const std::size_t end = rest.find('\n');
  const std::string_view line = rest.substr(0, end);
  rest = end == std::string_view::npos ? std::string_view() : rest.substr(end + 1);
  return line;
}

// Takes the next blank-separated word off `rest`; empty at the end.
std::string_view take_word(std::string_view& rest) {
  const std::size_t begin = rest.find_first_not_of(kBlank);
  if (begin == std::string_view::npos) {
    rest = {};
    return {};
  }
  const std::size_t end = rest.find_first_of(kBlank, begin);
  const std::string_view word = rest.substr(begin, end - begin);
  rest = end == std::string_view::npos ? std::string_view() : rest.substr(end);
  return word;
}

template <std::size_t Count>
std::array<std::string_view, Count> first_words(std::string_view line) {
  std::array<std::string_view, Count> words{};
  std::ranges::generate(words, [&] { return take_word(line); });
  return words;
}

template <class Number>
std::optional<Number> number(std::string_view word) {
  Number value{};
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (error != std::errc() || end != word.data() + word.size()) {
    return std::nullopt;
  }
  return value;
}

// user nice system idle iowait irq softirq steal; guest times are inside user and nice.
bool add_ticks(std::string_view line, MachineTicks& sum) {
  for (int i = 0; i < 8; ++i) {
    const auto ticks = number<std::uint64_t>(take_word(line));
    if (!ticks) {
      return false;
    }
    sum.total += *ticks;
    sum.busy += i == 3 || i == 4 ? 0 : *ticks;
    sum.niced += i == 1 ? *ticks : 0;
  }
  return true;
}

// The first and last CPU of each range of a list. Empty if the list is damaged.
std::vector<std::pair<std::uint32_t, std::uint32_t>> cpu_ranges(std::string_view list) {
  std::string_view line = take_line(list);
  line = take_word(line);
  std::vector<std::pair<std::uint32_t, std::uint32_t>> ranges;
  while (!line.empty()) {
    const std::string_view range = line.substr(0, line.find(','));
    line.remove_prefix(std::min(line.size(), range.size() + 1));
    const std::size_t dash = range.find('-');
    const auto first = number<std::uint32_t>(range.substr(0, dash));
    const auto last =
        dash == std::string_view::npos ? first : number<std::uint32_t>(range.substr(dash + 1));
    if (!first || !last || *last < *first) {
      return {};
    }
    ranges.emplace_back(*first, *last);
  }
  return ranges;
}

std::string_view allowed_cpu_list(std::string_view status) {
  constexpr std::string_view kKey = "\nCpus_allowed_list:";
  const std::size_t key = status.find(kKey);
  return key == std::string_view::npos ? std::string_view() : status.substr(key + kKey.size());
}

}  // namespace

std::optional<std::uint64_t> parse_count(std::string_view text) {
  return number<std::uint64_t>(take_line(text));
}

std::optional<std::uint64_t> parse_field(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    std::string_view line = take_line(text);
    std::string_view word = take_word(line);
    if (word.ends_with(':')) {
      word.remove_suffix(1);
    }
    if (word == key) {
      return number<std::uint64_t>(take_word(line));
    }
  }
  return std::nullopt;
}

std::optional<MachineTicks> parse_machine_ticks(std::string_view proc_stat) {
  while (!proc_stat.empty()) {
    std::string_view line = take_line(proc_stat);
    if (take_word(line) != "cpu") {
      continue;
    }
    MachineTicks sum;
    return add_ticks(line, sum) ? std::optional(sum) : std::nullopt;
  }
  return std::nullopt;
}

std::optional<CoreTicks> parse_core_ticks(std::string_view proc_stat, std::string_view status) {
  const auto allowed = cpu_ranges(allowed_cpu_list(status));
  CoreTicks ticks;
  while (proc_stat.starts_with("cpu")) {
    std::string_view line = take_line(proc_stat);
    const auto core = number<std::uint32_t>(take_word(line).substr(3));
    const auto has_core = [&](auto range) { return range.first <= *core && *core <= range.second; };
    if (core && std::ranges::any_of(allowed, has_core) && add_ticks(line, ticks.sum)) {
      ticks.cores.push_back(*core);
    }
  }
  return ticks.cores.empty() ? std::nullopt : std::optional(std::move(ticks));
}

std::optional<double> parse_cpu_max(std::string_view cpu_max) {
  std::string_view line = take_line(cpu_max);
  const auto quota = number<std::uint64_t>(take_word(line));
  const auto period = number<std::uint64_t>(take_word(line));
  if (!quota || !period || *period == 0 || *quota == 0) {
    return std::nullopt;
  }
  return static_cast<double>(*quota) / static_cast<double>(*period);
}

std::optional<std::uint64_t> parse_anonymous_pages(std::string_view statm) {
  std::string_view line = take_line(statm);
  take_word(line);
  const auto resident = number<std::uint64_t>(take_word(line));
  const auto of_files = number<std::uint64_t>(take_word(line));
  if (!resident || !of_files || *of_files > *resident) {
    return std::nullopt;
  }
  return *resident - *of_files;
}

std::optional<InterfaceBytes> parse_interfaces(std::string_view net_dev) {
  take_line(net_dev);  // two lines of headings
  if (net_dev.empty()) {
    return std::nullopt;
  }
  take_line(net_dev);
  InterfaceBytes interfaces;
  while (!net_dev.empty()) {
    std::string_view line = take_line(net_dev);
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) {
      return std::nullopt;
    }
    std::string_view name = line.substr(0, colon);
    name = take_word(name);
    line.remove_prefix(colon + 1);
    const auto in = number<std::uint64_t>(take_word(line));
    for (int i = 0; i < 7; ++i) {  // packets errs drop fifo frame compressed multicast
      take_word(line);
    }
    const auto out = number<std::uint64_t>(take_word(line));
    if (!in || !out) {
      return std::nullopt;
    }
    if (name != "lo") {
      interfaces.emplace_back(name, NetBytes{.in = *in, .out = *out});
    }
  }
  return interfaces;
}

std::optional<NetBytes> parse_net_dev(std::string_view net_dev) {
  const auto interfaces = parse_interfaces(net_dev);
  if (!interfaces) {
    return std::nullopt;
  }
  NetBytes sum;
  for (const auto& [name, bytes] : *interfaces) {
    sum.in += bytes.in;
    sum.out += bytes.out;
  }
  return sum;
}

Disks parse_disks(std::string_view diskstats) {
  Disks disks;
  while (!diskstats.empty()) {
    // major, minor, name, four figures of reads, four of writes, in flight, busy time
    const auto words = first_words<13>(take_line(diskstats));
    const auto in_flight = number<std::uint64_t>(words[11]);
    const auto busy_ms = number<std::uint64_t>(words[12]);
    if (in_flight && busy_ms) {
      disks.emplace(words[2], DiskWork{.in_flight = *in_flight, .busy_ms = *busy_ms});
    }
  }
  return disks;
}

std::optional<std::uint64_t> parse_zfs_spare_bytes(std::string_view arcstats) {
  std::optional<std::uint64_t> size;
  std::optional<std::uint64_t> minimum;
  while (!arcstats.empty()) {
    const auto [name, type, value] = first_words<3>(take_line(arcstats));
    if (name == "size") {
      size = number<std::uint64_t>(value);
    } else if (name == "c_min") {
      minimum = number<std::uint64_t>(value);
    }
  }
  return size && minimum ? std::optional(*size - std::min(*size, *minimum)) : std::nullopt;
}

std::optional<std::uint64_t> parse_stall_total(std::string_view pressure, std::string_view kind) {
  constexpr std::string_view kTotal = "total=";
  while (!pressure.empty()) {
    std::string_view line = take_line(pressure);
    const std::size_t total = line.find(kTotal);
    if (total != std::string_view::npos && line.starts_with(kind)) {
      line.remove_prefix(total + kTotal.size());
      return number<std::uint64_t>(take_word(line));
    }
  }
  return std::nullopt;
}

std::optional<ProcessStat> parse_process_stat(std::string_view stat) {
  const std::size_t name_end = stat.rfind(')');  // the name may hold blanks and brackets
  if (name_end == std::string_view::npos) {
    return std::nullopt;
  }
  stat.remove_prefix(name_end + 1);
  stat = take_line(stat);
  std::array<std::string_view, 23> fields{};  // numbered as in proc(5)
  for (std::size_t i = 3; i < fields.size(); ++i) {
    fields[i] = take_word(stat);
  }
  bool complete = true;
  const auto field = [&](std::size_t i) {
    const auto value = number<std::uint64_t>(fields[i]);
    complete = complete && value;
    return value.value_or(0);
  };
  const ProcessStat process{.ended = fields[3] == "Z" || fields[3] == "X",
                            .is_niced = number<int>(fields[19]).value_or(0) > 0,
                            .parent = field(4),
                            .ticks = field(14) + field(15) + field(16) + field(17),
                            .threads = field(20),
                            .started = field(22)};
  return complete ? std::optional(process) : std::nullopt;
}

std::optional<std::uint64_t> parse_run_delay(std::string_view schedstat) {
  std::string_view line = take_line(schedstat);
  take_word(line);
  return number<std::uint64_t>(take_word(line));
}

std::optional<std::uint64_t> parse_cpu_list(std::string_view list) {
  std::uint64_t count = 0;
  for (const auto& [first, last] : cpu_ranges(list)) {
    count += std::uint64_t{last} - first + 1;
  }
  return count > 0 ? std::optional(count) : std::nullopt;
}

std::optional<std::uint64_t> parse_allowed_cpus(std::string_view status) {
  return parse_cpu_list(allowed_cpu_list(status));
}

CgroupPaths parse_cgroup_paths(std::string_view self_cgroup) {
  CgroupPaths paths;
  while (!self_cgroup.empty()) {
    const std::string_view line = take_line(self_cgroup);  // hierarchy:controllers:path
    const std::size_t first = line.find(':');
    const std::size_t second = first == std::string_view::npos ? first : line.find(':', first + 1);
    if (second == std::string_view::npos) {
      continue;
    }
    std::string_view controllers = line.substr(first + 1, second - first - 1);
    const std::string path(line.substr(second + 1));
    if (controllers.empty()) {
      paths.unified = path;
    }
    while (!controllers.empty()) {
      const std::size_t comma = controllers.find(',');
      const std::string_view name = controllers.substr(0, comma);
      if (name == "cpu") {
        paths.cpu = path;
      } else if (name == "cpuacct") {
        paths.cpuacct = path;
      } else if (name == "memory") {
        paths.memory = path;
      }
      controllers =
          comma == std::string_view::npos ? std::string_view() : controllers.substr(comma + 1);
    }
  }
  return paths;
}

}  // namespace brigade::host
