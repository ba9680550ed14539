// Sends a farm's requests through its balancer and one limiter, and counts what becomes of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "sim/adaptive/limiter.h"
#include "sim/servers/farm.h"

namespace brigade::sim::servers {

// Of the requests that arrived in one second.
struct Second {
  struct AtServer {
    double offered = 0;  // also those that another server has refused
    double admitted = 0;
    double refused_with_queue = 0;  // each worker had three requests or more
    double side_offered = 0;
    double side_refused = 0;
  };
  double arrived = 0;
  double in_time = 0;
  std::vector<AtServer> servers;
};

struct Record {
  std::vector<std::vector<Second>> phases;
  std::vector<double> admissions;  // when each was, in order
  std::string broken;              // an invariant of the cluster, or empty
  std::uint64_t hash = 0;          // of the cluster's answers and messages
};

// Every limiter gets the same arrivals.
Record send_traffic(const Farm& farm, adaptive::Limiter& limiter);

// Answers in time, as a part of the requests.
double goodput(std::span<const Second> seconds);

}  // namespace brigade::sim::servers
