// The latest sample of each node that watches one service.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "node/types/adapt_messages.h"

namespace brigade::node {

class ServiceWatchers {
 public:
  ServiceWatchers(std::string service, base::TimePoint now)
      : service_(std::move(service)), since_(now) {}

  void add(base::NodeId from, const WatchSample& sample, base::TimePoint now);
  [[nodiscard]] const std::string& service() const { return service_; }
  // Without the limit's name.
  [[nodiscard]] WatchStatus status(base::TimePoint now) const;

 private:
  struct Watcher {
    WatchSample sample;
    base::TimePoint heard_at;
  };

  std::string service_;
  base::TimePoint since_;
  std::map<base::NodeId, Watcher> watchers_;
};

}  // namespace brigade::node
