#include "sim/adaptive/yardsticks.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapt/round.h"

namespace brigade::sim::adaptive {

base::TimePoint Alone::time() const {
  return base::TimePoint(adapt::to_duration(now_));
}

void Alone::after(double delay, std::function<void()> action) {
  due_.emplace(now_ + delay, std::move(action));
}

std::string Alone::run_until(double end) {
  while (!due_.empty() && due_.begin()->first <= end) {
    const auto next = due_.extract(due_.begin());
    now_ = next.key();
    next.mapped()();
  }
  return {};
}

void Yardstick::ask(const Server& server, Answer answer) {
  answer(admits(server) ? Report([](bool, double) {}) : Report());
}

bool Yardstick::within_rate(const Server& server, double rate) {
  const double burst = std::max(2.0, rate * std::max(0.1, scenario_.work));
  return paces_[server.number()].take(now(), rate, burst);
}

bool FixedRate::admits(const Server& server) {
  return within_rate(server, 0.95 * scenario_.capacity());
}

bool Oracle::admits(const Server& server) {
  if (server.quota() > 0) {
    return within_rate(server, server.quota());
  }
  const auto workers = static_cast<double>(server.workers());
  const double queue = scenario_.thrashing > 0 ? 1 : workers / 5 + std::sqrt(workers);
  return static_cast<double>(server.requests()) < workers + queue;
}

}  // namespace brigade::sim::adaptive
