// One server of a scenario: a FIFO queue in front of some workers.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>

#include "sim/adaptive/dice.h"
#include "sim/adaptive/limiter.h"
#include "sim/adaptive/scenario.h"

namespace brigade::sim::adaptive {

// A token bucket in seconds and requests. It begins empty.
class Pace {
 public:
  bool take(double now, double rate, double burst, double cost = 1);

 private:
  double level_ = 0;
  double filled_at_ = 0;
};

class Server {
 public:
  using Reply = std::function<void(bool ok)>;

  // The scenario, the agenda and the dice must outlive the server.
  Server(std::size_t number, const Scenario& scenario, Agenda& agenda, Dice& dice);

  void enter(const Phase& phase);
  void serve(Reply reply);

  [[nodiscard]] std::size_t number() const { return number_; }
  [[nodiscard]] std::size_t workers() const;
  [[nodiscard]] std::size_t requests() const { return working_ + queue_.size(); }
  // The seconds for which workers have been busy, added up.
  [[nodiscard]] double worked() const;
  // These two are in requests per second. A quota of 0 is none.
  [[nodiscard]] double quota() const { return phase_.quota * scenario_.capacity(); }
  [[nodiscard]] double capacity() const;
  [[nodiscard]] double unloaded_latency() const {
    return scenario_.work * (phase_.work + phase_.delay);
  }

 private:
  void start_work();

  std::size_t number_;
  const Scenario& scenario_;
  Agenda& agenda_;
  Dice& dice_;
  Phase phase_;
  Pace within_quota_;
  std::deque<Reply> queue_;
  std::size_t working_ = 0;
  double worked_ = 0;  // the times at which work ended, less those at which it began
};

}  // namespace brigade::sim::adaptive
