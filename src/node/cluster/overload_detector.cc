#include "node/cluster/overload_detector.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

void OverloadDetector::HysteresisThreshold::observe(double value, double begins, double ends) {
  const bool again = std::exchange(above, value >= begins) && above;
  on = again || (on && value >= ends);
}

void OverloadDetector::observe(const LoadReport& load) {
  cpu_.observe(std::max(load.cpu, load.server.cpu), 0.95, 0.80);
  const double memory =
      load.memory_limit_bytes == 0
          ? 0
          : static_cast<double>(load.memory_bytes) / static_cast<double>(load.memory_limit_bytes);
  memory_.observe(std::max(memory, load.server.memory), 0.95, 0.90);
  network_.observe(load.server.network, 0.95, 0.80);
  stalls_.observe(load.server.stalls, 0.10, 0.05);
  queue_.observe(load.queue_ms, 20, 5);
}

}  // namespace brigade::node
