// What stands between the clients and the servers of a trial. Times are in seconds.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "adapt/status.h"
#include "adapt/watch_rule.h"
#include "node/types/decision.h"

namespace brigade::sim::adaptive {

// Simulated time, from 0.
class Agenda {
 public:
  virtual ~Agenda() = default;
  [[nodiscard]] virtual double now() const = 0;
  virtual void after(double delay, std::function<void()> action) = 0;
  // Returns the invariant that broke, or an empty string.
  virtual std::string run_until(double end) = 0;
};

class Server;

// A limiter brings the agenda, because a simulated cluster has its own.
class Limiter : public Agenda {
 public:
  // The client calls it once, unless it never reports the outcome.
  using Report = std::function<void(bool ok, double latency)>;
  // Called once, now or later. An empty Report is a refusal.
  using Answer = std::function<void(Report)>;

  virtual void ask(const Server& server, Answer answer) = 0;
  // With the `cost` and the `arrival` of this request.
  virtual void ask_with(const Server& server, const node::AcquireRequest& /*request*/,
                        Answer answer) {
    ask(server, std::move(answer));
  }
  // The load of this server's machine since the last call.
  virtual void sampled(const Server& /*server*/, const adapt::ServiceLoad& /*load*/) {}
  virtual void crash_leader() {}
  // Empty unless the limit adapts and has a leader.
  [[nodiscard]] virtual std::optional<adapt::Status> status() { return std::nullopt; }
};

}  // namespace brigade::sim::adaptive
