#include "sim/adaptive/server.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::sim::adaptive {

bool Pace::take(double now, double rate, double burst, double cost) {
  level_ = std::min(burst, level_ + rate * (now - std::exchange(filled_at_, now)));
  const bool enough = level_ >= cost;
  level_ -= enough ? cost : 0;
  return enough;
}

Server::Server(std::size_t number, const Scenario& scenario, Agenda& agenda, Dice& dice)
    : number_(number),
      scenario_(scenario),
      agenda_(agenda),
      dice_(dice),
      phase_(scenario.phases.front()) {}

std::size_t Server::workers() const {
  const double exact = phase_.workers * static_cast<double>(scenario_.workers);
  return static_cast<std::size_t>(std::max(1.0, std::round(exact)));
}

double Server::worked() const {
  return worked_ + static_cast<double>(working_) * agenda_.now();
}

double Server::capacity() const {
  if (phase_.down || phase_.hung) {
    return 0;
  }
  return quota() > 0 ? quota() : static_cast<double>(workers()) / (scenario_.work * phase_.work);
}

void Server::enter(const Phase& phase) {
  phase_ = phase;
  start_work();
}

void Server::serve(Reply reply) {
  const bool throttled = quota() > 0 && !within_quota_.take(agenda_.now(), quota(), quota() / 2);
  if (throttled || phase_.down || dice_.chance(scenario_.errors)) {
    agenda_.after(scenario_.work / 10, [reply = std::move(reply)] { reply(false); });
    return;
  }
  queue_.push_back(std::move(reply));
  start_work();
}

void Server::start_work() {
  for (; !queue_.empty() && working_ < workers() && !phase_.hung; ++working_) {
    worked_ -= agenda_.now();
    const double crowding = static_cast<double>(requests()) / static_cast<double>(workers()) - 1;
    const double slowdown = 1 + scenario_.thrashing * std::clamp(crowding, 0.0, 8.0);
    const double takes = scenario_.work * phase_.work * slowdown * dice_.lognormal(scenario_.sigma);
    agenda_.after(takes, [this, reply = std::move(queue_.front())]() mutable {
      --working_;
      worked_ += agenda_.now();
      start_work();
      agenda_.after(scenario_.work * phase_.delay, [reply = std::move(reply)] { reply(true); });
    });
    queue_.pop_front();
  }
}

}  // namespace brigade::sim::adaptive
