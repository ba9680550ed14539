// Samples the services of `--watch` four times a second, on a thread of its own, and hands each
// sample to the event loop. It logs when a service is found, goes missing or restarts.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/thread_pool.hpp>

#include "host/clock.h"
#include "host/service_sampler.h"
#include "node/node.h"

namespace brigade::app {

class ServiceWatcher {
 public:
  // Called on the event loop.
  using Sampled = std::function<void(const std::string& service, const node::WatchSample&)>;

  // Requires: `io` outlives this.
  ServiceWatcher(asio::io_context& io, const std::vector<host::WatchedService>& services,
                 const Sampled& sampled);
  ~ServiceWatcher();
  ServiceWatcher(const ServiceWatcher&) = delete;
  ServiceWatcher& operator=(const ServiceWatcher&) = delete;

 private:
  struct Service {
    host::ServiceSampler sampler;
    std::optional<std::string> logged_problem = {};  // empty: it was found
    std::set<std::string> logged_doubts = {};
  };

  void sample_all();
  void sample(Service& service);

  asio::io_context& io_;
  Sampled sampled_;
  // Of the watcher's thread.
  host::Clock clock_;
  std::vector<Service> services_;
  asio::thread_pool thread_{1};
  asio::steady_timer timer_{thread_};
};

// Logs the limits led by this node whose `watch` names a service that no node watches.
class UnwatchedWarnings {
 public:
  void follow(const node::Node& node, base::Instant now);

 private:
  std::set<std::string> warned_;  // limits
  base::TimePoint repeat_at_{};
};

}  // namespace brigade::app
