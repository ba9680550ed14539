#include "app/service_watcher.h"

#include <utility>

#include <asio/post.hpp>
#include <spdlog/spdlog.h>

#include "node/shard/replica.h"

namespace brigade::app {
namespace {

constexpr base::Duration kServiceSampleEvery = base::milliseconds(250);
constexpr base::Duration kUnwatchedRepeat = base::seconds(600);

}  // namespace

ServiceWatcher::ServiceWatcher(asio::io_context& io,
                               const std::vector<host::WatchedService>& services,
                               const Sampled& sampled)
    : io_(io), sampled_(sampled) {
  for (const host::WatchedService& service : services) {
    services_.push_back({.sampler = host::ServiceSampler(service)});
  }
  asio::post(thread_, [this] { sample_all(); });
}

ServiceWatcher::~ServiceWatcher() {
  thread_.stop();
  thread_.join();
}

void ServiceWatcher::sample_all() {
  timer_.expires_after(kServiceSampleEvery);
  for (Service& service : services_) {
    sample(service);
  }
  timer_.async_wait([this](std::error_code error) {
    if (!error) {
      sample_all();
    }
  });
}

// Everything is logged on the event loop, which owns the log.
void ServiceWatcher::sample(Service& service) {
  const host::WatchedService& watched = service.sampler.service();
  const auto found = service.sampler.sample(clock_.now().slow);
  const std::string problem = found ? std::string() : found.error().message;
  const bool is_news = std::exchange(service.logged_problem, problem) != problem;
  if (!found && is_news) {
    asio::post(io_, [name = watched.name, problem] {
      spdlog::warn("--watch {}: the service is missing: {}", name, problem);
    });
  } else if (found && (is_news || found->restarted)) {
    asio::post(io_, [watched, restarted = found->restarted] {
      spdlog::info("--watch {}: {} {}", watched.name,
                   restarted ? "the service has restarted; watching" : "watching",
                   watched.path.string());
    });
  }
  for (std::size_t i = 0; found && i < found->doubts.size(); ++i) {
    if (service.logged_doubts.insert(found->doubts[i]).second) {
      asio::post(io_, [name = watched.name, doubt = found->doubts[i]] {
        spdlog::warn("--watch {}: {}", name, doubt);
      });
    }
  }
  if (found && !found->load) {
    return;
  }
  const host::ServiceLoad load = found ? *found->load : host::ServiceLoad();
  asio::post(io_, [sampled = sampled_, name = watched.name, problem, load] {
    sampled(name, {.problem = problem,
                   .load = {.cpu = load.cpu,
                            .memory = load.memory,
                            .network = load.network,
                            .stalls = load.stalls}});
  });
}

void UnwatchedWarnings::follow(const node::Node& node, base::Instant now) {
  if (now.slow >= repeat_at_) {
    repeat_at_ = now.slow + kUnwatchedRepeat;
    warned_.clear();
  }
  for (const auto& [shard, replica] : node.replicas()) {
    for (const node::WatchStatus& watch : replica->watches(now)) {
      if (watch.state == node::WatchStatus::State::kUnwatched &&
          warned_.insert(watch.limit).second) {
        spdlog::warn("limit {}: {}", watch.limit, watch.problem);
      }
    }
  }
}

}  // namespace brigade::app
