#include "node/features/adaptive/leader/service_watchers.h"

namespace brigade::node {
namespace {

// A watcher sends four samples a second.
constexpr base::Duration kWatcherSilence = base::seconds(2);

}  // namespace

void ServiceWatchers::add(base::NodeId from, const WatchSample& sample, base::TimePoint now) {
  std::erase_if(watchers_,
                [&](const auto& one) { return now - one.second.heard_at > kWatcherSilence; });
  watchers_[from] = {.sample = sample, .heard_at = now};
}

WatchStatus ServiceWatchers::status(base::TimePoint now) const {
  WatchStatus status;
  std::string problem;
  for (const auto& [node, watcher] : watchers_) {
    if (now - watcher.heard_at > kWatcherSilence) {
      continue;
    }
    if (watcher.sample.problem.empty()) {
      status.load = adapt::busier(status.load, watcher.sample.load);
      ++status.watchers;
    } else {
      problem = watcher.sample.problem;
    }
  }
  if (status.watchers > 0) {
    status.state = WatchStatus::State::kSampled;
  } else if (!problem.empty()) {
    status.state = WatchStatus::State::kMissing;
    status.problem = "the service " + service_ + " is missing: " + problem;
  } else if (now - since_ > kWatcherSilence) {
    status.state = WatchStatus::State::kUnwatched;
    status.problem = "no node watches " + service_ + ": start one on its machine with --watch " +
                     service_ + "=CGROUP";
  }
  return status;
}

}  // namespace brigade::node
