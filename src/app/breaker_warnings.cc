#include "app/breaker_warnings.h"

#include <utility>

#include <spdlog/spdlog.h>

#include "node/node.h"

namespace brigade::app {

void BreakerWarnings::follow(const node::Node& node, base::TimePoint now) {
  std::map<base::NodeId, Told> before = std::exchange(told_, {});
  for (const node::BreakerReport& breaker : node.peer_table().breakers(now)) {
    const auto peer = node.peers().find(breaker.peer);
    if (peer == node.peers().end()) {
      continue;
    }
    Told& told = told_[breaker.peer] = before[breaker.peer];
    if (breaker.opened != told.opened && now >= told.again) {
      spdlog::warn(
          "the circuit breaker for {} has opened: that node did not answer requests for tokens in "
          "time, so this one borrows from others (openings in all: {})",
          peer->second.name, breaker.opened);
      told = {.opened = breaker.opened, .open = true, .again = now + kEvery};
    }
    if (breaker.state == base::Breaker::State::kClosed && std::exchange(told.open, false)) {
      spdlog::info("the circuit breaker for {} is closed again", peer->second.name);
    }
  }
}

}  // namespace brigade::app
