// The changes of --limits and of Envoy's rules that the cluster has refused, for `status`. Nobody
// reads a reply to those, and a line in the log is soon forgotten.
//
// Threads: the loop's.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "node/types/admin.h"

namespace brigade::app {

class SkippedChanges {
 public:
  // Requires: `limits` outlives this.
  explicit SkippedChanges(const node::ConfigsByName& limits) : limits_(limits) {}

  // A new declaration of a limit replaces the change that was skipped before.
  void forget(const node::PutLimits& request);
  // `source` is the flag that the change comes from.
  void add(const node::ChangedLimits& changed, const std::string& source);
  // A change is listed until somebody changes or deletes its limit.
  [[nodiscard]] std::vector<node::SkippedView> listed() const;

 private:
  struct Skipped {
    bucket::LimitSpec stored;
    node::SkippedView view;
  };

  const node::ConfigsByName& limits_;
  std::map<std::string, Skipped> skipped_;
};

}  // namespace brigade::app
