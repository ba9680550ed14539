// The values of `--watch` and `--bandwidth` (docs/reference/node.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "host/service_sampler.h"

namespace brigade::app {

// Each item is NAME=PATH, or one of cores=, memory= and bandwidth= for the service before it.
base::Result<std::vector<host::WatchedService>> read_watched(const std::vector<std::string>& items);
// "100Mbit" or "2.5Gbit/s", in bits per second. A bare number could be bits or bytes.
base::Result<std::uint64_t> parse_bandwidth(std::string_view text);

}  // namespace brigade::app
