// Drives the bootstrap core until this node belongs to a cluster, and afterwards for seeds that
// ask: messages over Peers, votes made durable by the storage thread.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "app/cluster/peers.h"
#include "app/storage_thread.h"
#include "gossip/bootstrap.h"
#include "host/clock.h"

namespace brigade::app {

class BootstrapDriver {
 public:
  // Everything outlives this.
  struct Dependencies {
    Peers& peers;
    StorageThread& storage;
    host::Clock& clock;
    std::function<void()> touch;
    // This node is one of the cluster's founders.
    std::function<void(const gossip::InitialCluster&)> founded;
    // The seeds belong to a cluster; this is its initial cluster.
    std::function<void(const gossip::InitialCluster&)> joined;
    // Something that people must put right: a sentence, and whether there is hope without them.
    std::function<void(const std::string& problem, bool fatal)> refused;
  };

  BootstrapDriver(Dependencies deps, gossip::BootstrapConfig config, gossip::BootstrapRecord record,
                  base::Prng rng);

  void received(const gossip::BootstrapMessage& message);
  void use_seeds(std::vector<std::string> seeds);
  // Does what is due.
  void wake();
  [[nodiscard]] base::TimePoint next_deadline() const {
    return std::min(core_.next_deadline(), join_at_);
  }
  // For a guest of `own` that knows no live host. Asks all seeds, unless it is doing so already.
  // Calls `found` if those that answer belong to one other cluster of the same name.
  void look_for_successor(base::ClusterId own, std::function<void(base::ClusterId)> found);
  // What it waits for, as a sentence: who is there, who is missing and what they answered.
  [[nodiscard]] std::string waiting_for() const;

 private:
  // What came of the last messages to a seed.
  struct SeedContact {
    std::string problem;
    int arrived = 0;  // in a row
  };

  void step(const gossip::BootstrapInput& input);
  void perform(gossip::BootstrapAction& action);
  void send(const gossip::SendBootstrap& send);
  void persist(gossip::PersistBootstrap& persist);
  void refuse(const gossip::BootstrapRefused& refusal);
  void fetch_initial_cluster();
  void heard(const std::string& address, const base::Result<net::Exchanged>& answer);
  [[nodiscard]] std::string about(const std::string& seed) const;
  [[nodiscard]] std::string waiting_to_found(const gossip::BootstrapProgress& progress) const;
  [[nodiscard]] std::string waiting_to_join(const gossip::BootstrapProgress& progress) const;

  Dependencies deps_;
  gossip::BootstrapConfig config_;
  bool in_cluster_;  // this node has founded or joined one
  gossip::Bootstrap core_;
  gossip::BootstrapActions actions_;
  gossip::JoinCluster join_;                  // whose initial cluster is wanted
  base::TimePoint join_at_ = base::kNever;    // when it is asked for again
  std::size_t initial_cluster_asked_ = 0;     // how often
  std::string join_problem_;                  // why the last try failed
  std::map<std::string, SeedContact> heard_;  // by seed
  std::size_t seeds_awaited_ = 0;             // by look_for_successor()
  std::set<base::ClusterId> seeds_named_;     // one of another name counts as this node's own
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::app
