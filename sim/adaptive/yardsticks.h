// Limiters to compare with. They decide at once and learn nothing.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "sim/adaptive/limiter.h"
#include "sim/adaptive/scenario.h"
#include "sim/adaptive/server.h"

namespace brigade::sim::adaptive {

// A limiter without a cluster, which needs an agenda of its own.
class Alone : public Limiter {
 public:
  [[nodiscard]] double now() const final { return now_; }
  void after(double delay, std::function<void()> action) final;
  std::string run_until(double end) final;

 protected:
  [[nodiscard]] base::TimePoint time() const;

 private:
  double now_ = 0;
  std::multimap<double, std::function<void()>> due_;
};

class Yardstick : public Alone {
 public:
  explicit Yardstick(const Scenario& scenario) : scenario_(scenario) {}

  void ask(const Server& server, Answer answer) override;

 protected:
  virtual bool admits(const Server& server) = 0;
  bool within_rate(const Server& server, double rate);

  const Scenario& scenario_;

 private:
  std::map<std::size_t, Pace> paces_;  // by server
};

// A good guess: 95 % of the first capacity.
class FixedRate final : public Yardstick {
 public:
  using Yardstick::Yardstick;

 private:
  bool admits(const Server& server) override;
};

// Sees the server's queue and quota, which no real limiter does.
class Oracle final : public Yardstick {
 public:
  using Yardstick::Yardstick;

 private:
  bool admits(const Server& server) override;
};

}  // namespace brigade::sim::adaptive
