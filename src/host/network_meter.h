// Measures the traffic of the network interfaces, and how full the busiest link is.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <utility>

#include "host/proc_text.h"

namespace brigade::host {

class NetworkMeter {
 public:
  struct Traffic {
    double in_bps = 0;  // summed over all interfaces
    double out_bps = 0;
    double busiest = 0;  // from 0 to 1; 0 if no capacity is known
  };

  // `folder`: /sys/class/net. `bandwidth_bps`: of each direction; 0 takes each card's speed.
  NetworkMeter(std::filesystem::path folder, std::uint64_t bandwidth_bps)
      : folder_(std::move(folder)), bandwidth_bps_(static_cast<double>(bandwidth_bps)) {}

  // The traffic in the `seconds` since the call before.
  Traffic measure(const InterfaceBytes& interfaces, double seconds);

 private:
  struct Link {
    NetBytes bytes;
    // A card or a bond of cards. Bridges, veths and tunnels repeat a card's traffic, or carry what
    // never leaves the machine, and their speeds are made up.
    bool leads_out = false;
    bool is_card = false;
    double speed_bps = 0;    // as the kernel tells it
    double refuted_bps = 0;  // a speed that the link has been seen to exceed
  };

  [[nodiscard]] Link find_link(const std::string& name, NetBytes bytes) const;
  [[nodiscard]] double read_speed(const std::string& name, const Link& link) const;

  std::filesystem::path folder_;
  double bandwidth_bps_;
  std::map<std::string, Link> links_;
  double speeds_age_ = 0;  // seconds
};

}  // namespace brigade::host
