#include "app/watch_flag.h"

#include <algorithm>
#include <string_view>

#include "base/value_text.h"
#include "bucket/limit_spec.h"

namespace brigade::app {
namespace {

base::Status set_capacity(std::string_view name, std::string_view value,
                          host::WatchedService& service) {
  if (name == "cores") {
    const auto cores = base::parse_number(value);
    if (!cores || *cores <= 0) {
      return base::expected_error("a number of cores above 0, such as 4 or 0.5", value);
    }
    service.cores = *cores;
    return base::ok();
  }
  const bool memory = name == "memory";
  const auto amount = memory ? base::parse_size(value) : parse_bandwidth(value);
  if (!amount || *amount == 0) {
    return amount ? base::expected_error("a size above 0", value) : amount.error();
  }
  (memory ? service.memory_bytes : service.bandwidth_bps) = *amount;
  return base::ok();
}

base::Status add_watched(std::string_view item, std::vector<host::WatchedService>& services) {
  constexpr std::size_t kWatchNameMax = 128;
  const std::size_t equals = item.find('=');
  if (equals == std::string_view::npos || equals == 0 || equals + 1 == item.size()) {
    return base::Error{
        "expected NAME=CGROUP or NAME=PID_FILE, such as postgres=/system.slice/postgresql.service"};
  }
  const std::string_view name = item.substr(0, equals);
  const std::string_view value = item.substr(equals + 1);
  if (name == "cores" || name == "memory" || name == "bandwidth") {
    return services.empty() ? base::Error{"expected after the NAME=PATH of its service"}
                            : set_capacity(name, value, services.back());
  }
  if (name.size() > kWatchNameMax || !std::ranges::all_of(name, bucket::is_name_char)) {
    return base::Error{"expected a name of up to 128 characters of A-Z a-z 0-9 . _ : / -"};
  }
  if (std::ranges::any_of(services, [&](const auto& other) { return other.name == name; })) {
    return base::Error{"this name is given twice: expected one cgroup or pid file for each"};
  }
  if (value.find_first_not_of("0123456789") == std::string_view::npos) {
    return base::Error{
        "expected a cgroup or a pid file, not a process id: that changes when the service "
        "restarts"};
  }
  services.push_back({.name = std::string(name), .path = value});
  return base::ok();
}

}  // namespace

base::Result<std::uint64_t> parse_bandwidth(std::string_view text) {
  const std::string lower = base::ascii_lower(base::trim_blanks(text));
  for (const auto& [prefix, bits] : {std::pair("k", 1e3), {"m", 1e6}, {"g", 1e9}}) {
    for (const char* unit : {"bit", "bit/s"}) {
      const std::string suffix = std::string(prefix) + unit;
      if (!lower.ends_with(suffix)) {
        continue;
      }
      const auto number = base::parse_number(lower.substr(0, lower.size() - suffix.size()));
      if (number && *number * bits >= 1 && *number * bits <= 1e15) {
        return static_cast<std::uint64_t>(*number * bits);
      }
    }
  }
  return base::expected_error("bits per second, such as 100Mbit or 2.5Gbit", text);
}

base::Result<std::vector<host::WatchedService>> read_watched(
    const std::vector<std::string>& items) {
  std::vector<host::WatchedService> services;
  for (const std::string& item : items) {
    if (const auto status = add_watched(base::trim_blanks(item), services); !status) {
      return base::Error{"--watch " + item + ": " + status.error().message};
    }
  }
  return services;
}

}  // namespace brigade::app
