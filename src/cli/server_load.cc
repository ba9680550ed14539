#include "cli/server_load.h"

#include <algorithm>
#include <cmath>

namespace brigade::cli {
namespace {

std::string scaled_text(double value) {
  return number_text(value < 10 ? std::round(10 * value) / 10 : std::round(value));
}

// The busier direction.
std::string network_text(const json& load) {
  if (!at(load, "net_in_bps").is_number()) {
    return "-";
  }
  const double bits = std::max(number_at(load, "net_in_bps"), number_at(load, "net_out_bps"));
  return bits < 1e6   ? scaled_text(bits / 1e3) + " kbit/s"
         : bits < 1e9 ? scaled_text(bits / 1e6) + " Mbit/s"
                      : scaled_text(bits / 1e9) + " Gbit/s";
}

}  // namespace

std::vector<Column> with_load_columns(std::vector<Column> before,
                                      const std::vector<Column>& after) {
  for (const char* title : {"CPU", "MEMORY", "NETWORK", "REQUEST TIME"}) {
    before.push_back({title, Align::kRight});
  }
  before.insert(before.end(), after.begin(), after.end());
  return before;
}

std::vector<std::string> with_load_cells(std::vector<std::string> before, const json& load,
                                         const std::vector<std::string>& after) {
  const json& server = at(load, "server");
  for (const char* part : {"cpu", "memory"}) {
    const double percent = std::round(100 * number_at(server, part));
    before.push_back(at(server, part).is_number() ? number_text(percent) + '%' : "-");
  }
  before.push_back(network_text(load));
  const double ms = number_at(load, "server_request_ms");
  before.push_back(ms > 0 ? scaled_text(ms) + " ms" : "-");
  before.insert(before.end(), after.begin(), after.end());
  return before;
}

}  // namespace brigade::cli
