#include "host/network_meter.h"

#include <algorithm>

#include "host/kernel_files.h"
#include "host/service_sampler.h"

namespace brigade::host {
namespace {

// Reading a speed asks the driver, under a lock of the whole network stack.
constexpr double kSpeedsKeptSeconds = 60;
// An emulated card carries more than the speed that it tells. Bad timing explains a small excess.
constexpr double kRefutingExcess = 1.5;

double bits_per_second(std::uint64_t before, std::uint64_t after, double seconds) {
  return after > before && seconds > 0 ? 8 * static_cast<double>(after - before) / seconds : 0;
}

}  // namespace

NetworkMeter::Link NetworkMeter::find_link(const std::string& name, NetBytes bytes) const {
  std::error_code error;
  Link link{.bytes = bytes, .is_card = std::filesystem::exists(folder_ / name / "device", error)};
  link.leads_out = link.is_card || std::filesystem::exists(folder_ / name / "bonding", error);
  link.speed_bps = read_speed(name, link);
  return link;
}

// The file has Mbit/s, or -1. A bond needs no speed, because each of its cards is measured.
double NetworkMeter::read_speed(const std::string& name, const Link& link) const {
  if (!link.is_card || bandwidth_bps_ > 0) {
    return 0;
  }
  return 1e6 * static_cast<double>(read_with(folder_ / name / "speed", parse_count).value_or(0));
}

NetworkMeter::Traffic NetworkMeter::measure(const InterfaceBytes& interfaces, double seconds) {
  speeds_age_ += seconds;
  const bool speeds_are_old = speeds_age_ >= kSpeedsKeptSeconds;
  if (speeds_are_old) {
    speeds_age_ = 0;
  }
  Traffic traffic;
  std::map<std::string, Link> links;
  std::optional<double> most_outward;
  double most = 0;
  for (const auto& [name, bytes] : interfaces) {
    const auto known = links_.find(name);
    Link link = known == links_.end() ? find_link(name, bytes) : known->second;
    if (speeds_are_old) {
      link.speed_bps = read_speed(name, link);
    }
    const double in = bits_per_second(link.bytes.in, bytes.in, seconds);
    const double out = bits_per_second(link.bytes.out, bytes.out, seconds);
    const double busier = std::max(in, out);
    traffic.in_bps += in;
    traffic.out_bps += out;
    most = std::max(most, busier);
    if (link.leads_out) {
      most_outward = std::max(most_outward.value_or(0), busier);
    }
    if (link.speed_bps > 0 && busier > kRefutingExcess * link.speed_bps) {
      link.refuted_bps = link.speed_bps;
    }
    if (link.speed_bps != link.refuted_bps) {
      traffic.busiest = std::max(traffic.busiest, part_of(busier, link.speed_bps));
    }
    link.bytes = bytes;
    links.emplace(name, link);
  }
  links_ = std::move(links);
  if (bandwidth_bps_ > 0) {
    traffic.busiest = part_of(most_outward.value_or(most), bandwidth_bps_);  // a container has none
  }
  return traffic;
}

}  // namespace brigade::host
