#include "app/cluster/bootstrap_driver.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <spdlog/spdlog.h>

#include "app/cluster/node_facts.h"
#include "base/hex.h"

namespace brigade::app {
namespace {

constexpr base::Duration kInitialClusterRetry = base::seconds(1);
// Messages in a row that a seed took without ever answering: it cannot, then.
constexpr int kArrivedForSure = 3;

std::string join(const std::vector<std::string>& texts) {
  std::string all;
  for (const std::string& text : texts) {
    all += (all.empty() ? "" : ", ") + text;
  }
  return all;
}

std::string mixed_seeds(const gossip::BootstrapProgress& progress) {
  std::string clusters;
  for (const auto& [cluster, seeds] : progress.clusters) {
    clusters += (clusters.empty() ? "" : "; ") + join(seeds) + " to " + base::text(cluster);
  }
  return "the seeds belong to different clusters (" + clusters +
         "), so this node joins none: name seeds of one cluster only, or stop the other cluster";
}

}  // namespace

BootstrapDriver::BootstrapDriver(Dependencies deps, gossip::BootstrapConfig config,
                                 gossip::BootstrapRecord record, base::Prng rng)
    : deps_(std::move(deps)),
      config_(config),
      in_cluster_(record.founded || record.joined != base::ClusterId()),
      core_(std::move(config), std::move(record), rng, deps_.clock.now().slow) {}

void BootstrapDriver::step(const gossip::BootstrapInput& input) {
  core_.step(input, deps_.clock.now().slow, actions_);
  for (gossip::BootstrapAction& action : actions_) {
    perform(action);
  }
  actions_.clear();
  deps_.touch();
}

void BootstrapDriver::received(const gossip::BootstrapMessage& message) {
  // The old nodes may be the cluster that this one is meant for: no empty one is founded beside it.
  if (!in_cluster_ && !deps_.peers.full_restart_advice().empty()) {
    return;
  }
  step(gossip::BootstrapReceived{message});
}

void BootstrapDriver::use_seeds(std::vector<std::string> seeds) {
  config_.seeds = seeds;
  step(gossip::SeedsChanged{std::move(seeds)});
}

void BootstrapDriver::wake() {
  if (deps_.clock.now().slow >= core_.next_deadline()) {
    step(gossip::BootstrapTimeout{});
  }
  if (deps_.clock.now().slow >= join_at_) {
    fetch_initial_cluster();
  }
}

void BootstrapDriver::perform(gossip::BootstrapAction& action) {
  if (const auto* message = std::get_if<gossip::SendBootstrap>(&action)) {
    send(*message);
  } else if (auto* record = std::get_if<gossip::PersistBootstrap>(&action)) {
    persist(*record);
  } else if (const auto* founded = std::get_if<gossip::ClusterFounded>(&action)) {
    in_cluster_ = true;
    deps_.founded(founded->initial_cluster);
  } else if (const auto* join = std::get_if<gossip::JoinCluster>(&action)) {
    in_cluster_ = true;
    join_ = *join;
    fetch_initial_cluster();
  } else if (const auto* refused = std::get_if<gossip::BootstrapRefused>(&action)) {
    refuse(*refused);
  } else if (const auto* note = std::get_if<base::TraceEvent>(&action)) {
    spdlog::debug("founding: {} {} {} {}", note->event, note->a, note->b, note->c);
  }
}

void BootstrapDriver::send(const gossip::SendBootstrap& send) {
  deps_.peers.send(send.address, send.message,
                   [this, alive = std::weak_ptr<int>(alive_),
                    address = send.address](const base::Result<net::Exchanged>& answer) {
                     if (!alive.expired()) {
                       heard(address, answer);
                     }
                   });
}

void BootstrapDriver::heard(const std::string& address,
                            const base::Result<net::Exchanged>& answer) {
  if (std::find(config_.seeds.begin(), config_.seeds.end(), address) == config_.seeds.end()) {
    return;
  }
  SeedContact& one = heard_[address];
  if (!answer) {
    spdlog::debug("seed {}: {}", address, answer.error().message);
    one = {.problem = answer.error().message};
    if (!in_cluster_ && net::needs_full_restart(one.problem)) {
      deps_.refused(one.problem, !config_.guest);
    }
    return;
  }
  ++one.arrived;
  const net::Handshake& peer = answer->peer;
  one.problem = peer.advertised == address
                    ? ""
                    : peer.name + " at " + address + " tells others that it is " + peer.advertised +
                          ": name it so in --seed, or start it with --advertise " + address;
  // Only founders must agree on their list, so a guest may reach a seed under any address.
  if (config_.guest && !in_cluster_ && std::ranges::count(config_.seeds, peer.advertised) == 0) {
    config_.seeds.push_back(peer.advertised);
    use_seeds(config_.seeds);
  }
}

void BootstrapDriver::persist(gossip::PersistBootstrap& persist) {
  storage::CommitBatch turn;
  turn.identity = voted(persist.record);
  deps_.storage.submit(std::move(turn),
                       [this, alive = std::weak_ptr<int>(alive_), sequence = persist.sequence,
                        then = std::move(persist.then)] {
                         if (alive.expired()) {
                           return;
                         }
                         for (const gossip::SendBootstrap& message : then) {
                           send(message);
                         }
                         step(gossip::BootstrapPersisted{sequence});
                       });
}

void BootstrapDriver::refuse(const gossip::BootstrapRefused& refusal) {
  const std::string& at = refusal.address;
  switch (refusal.reason) {
    case gossip::BootstrapObstacle::kOtherClusterName:
      return deps_.refused("the seed " + at + " belongs to a cluster of another name than \"" +
                               config_.cluster_name +
                               "\": give all nodes of a cluster the same --cluster",
                           true);
    case gossip::BootstrapObstacle::kNameTaken:
      return deps_.refused("the name " + config_.self.name + " is taken by the node at " + at +
                               ": choose another --name",
                           !config_.guest);
    case gossip::BootstrapObstacle::kTooFewFounders:
      return deps_.refused(
          "all seeds answered, but some are the same node: there are fewer than --expect founders",
          true);
    case gossip::BootstrapObstacle::kDifferentClusters:
      return deps_.refused(mixed_seeds(core_.progress()), false);
    case gossip::BootstrapObstacle::kVotedElsewhere:
      return deps_.refused("this node voted for a cluster with others, but the seed " + at +
                               " belongs to another one: wait for the others, or start with an "
                               "empty --data directory to join that one",
                           false);
  }
}

// Of whoever was heard first, and then of the other seeds in turn: that one may be gone for good.
void BootstrapDriver::fetch_initial_cluster() {
  join_at_ = base::kNever;
  const std::size_t turn = initial_cluster_asked_++ % (config_.seeds.size() + 1);
  const std::string address = turn == 0 ? join_.address : config_.seeds[turn - 1];
  if (address == config_.self.address) {
    fetch_initial_cluster();
    return;
  }
  deps_.peers.ask_initial_cluster(
      address, [this, address, alive = std::weak_ptr<int>(alive_)](
                   const base::Result<gossip::InitialCluster>& initial_cluster) {
        if (alive.expired()) {
          return;
        }
        if (initial_cluster && initial_cluster->cluster == join_.cluster &&
            decode_settings(initial_cluster->settings.view())) {
          deps_.joined(*initial_cluster);
          return;
        }
        join_problem_ =
            initial_cluster ? "it belongs to another cluster" : initial_cluster.error().message;
        // A guest may wait for days, and tells why in waiting_for().
        spdlog::log(config_.guest ? spdlog::level::debug : spdlog::level::warn,
                    "{} did not tell its charter: {}", address, join_problem_);
        join_at_ = deps_.clock.now().slow + kInitialClusterRetry;
        deps_.touch();
      });
}

void BootstrapDriver::look_for_successor(base::ClusterId own,
                                         std::function<void(base::ClusterId)> found) {
  if (seeds_awaited_ > 0) {
    return;
  }
  seeds_named_.clear();
  const auto answered = [this, own, found = std::move(found), alive = std::weak_ptr<int>(alive_)](
                            const base::Result<gossip::InitialCluster>& theirs) {
    if (alive.expired()) {
      return;
    }
    if (theirs) {
      seeds_named_.insert(theirs->cluster_name == config_.cluster_name ? theirs->cluster : own);
    }
    if (--seeds_awaited_ == 0 && seeds_named_.size() == 1 && !seeds_named_.contains(own)) {
      found(*seeds_named_.begin());
    }
  };
  for (const std::string& seed : config_.seeds) {
    ++seeds_awaited_;
    deps_.peers.ask_initial_cluster(seed, answered);
  }
}

// Of a seed that is missed.
std::string BootstrapDriver::about(const std::string& seed) const {
  const auto found = heard_.find(seed);
  if (found == heard_.end()) {
    return seed + " (no answer yet)";
  }
  if (!found->second.problem.empty()) {
    return found->second.problem;
  }
  return found->second.arrived < kArrivedForSure
             ? seed
             : seed + " (reached, but nothing comes from there: can it reach this node at " +
                   config_.self.address + "? see --advertise)";
}

std::string BootstrapDriver::waiting_to_found(const gossip::BootstrapProgress& progress) const {
  std::vector<std::string> here{config_.self.name};
  std::vector<std::string> missing;
  missing.reserve(progress.unanswered.size());
  for (const std::string& seed : progress.unanswered) {
    missing.push_back(about(seed));
  }
  for (const auto& [seed, stage] : progress.present) {
    if (stage != gossip::BootstrapStage::kInitialised) {
      here.push_back(seed.name);
    }
  }
  return "waiting to found a cluster: " + std::to_string(here.size()) + " of " +
         std::to_string(progress.wanted) + " founders here (" + join(here) +
         "), missing: " + join(missing);
}

std::string BootstrapDriver::waiting_to_join(const gossip::BootstrapProgress& progress) const {
  std::vector<std::string> seeds;
  seeds.reserve(progress.unanswered.size() + progress.present.size());
  for (const std::string& seed : progress.unanswered) {
    seeds.push_back(about(seed));
  }
  for (const auto& [seed, stage] : progress.present) {
    if (stage != gossip::BootstrapStage::kInitialised) {
      const bool founds = stage == gossip::BootstrapStage::kFounder;
      seeds.push_back(
          seed.name + " at " + seed.address +
          (founds ? " (waits for the other founders)"
                  : " (is not in its own seed list either, so it cannot found the cluster)"));
    }
  }
  const bool listed = std::find(config_.seeds.begin(), config_.seeds.end(), config_.self.address) !=
                      config_.seeds.end();
  const std::string why = config_.guest ? "is a guest"
                          : listed ? "is not among the first " +
                                         std::to_string(gossip::kFoundersMax) + " of its seed list"
                                   : "is not in its own seed list";
  return "waiting to join (" + config_.self.address + ", this node, " + why +
         ") a cluster of: " + join(seeds);
}

std::string BootstrapDriver::waiting_for() const {
  const gossip::BootstrapProgress progress = core_.progress();
  const bool decided = progress.phase == gossip::BootstrapProgress::Phase::kDone ||
                       progress.phase == gossip::BootstrapProgress::Phase::kPersisting;
  if (progress.clusters.size() > 1) {
    return mixed_seeds(progress);
  }
  if (config_.guest && !join_problem_.empty()) {
    return "waiting to join as a guest: " + join_problem_;
  }
  if (!progress.clusters.empty()) {
    return "joining the cluster of " + join(progress.clusters.begin()->second);
  }
  if (!decided && config_.seeds.size() < config_.seeds_min) {
    return "waiting to found or join a cluster: --seed-dns has " +
           std::to_string(config_.seeds.size()) + " of the " + std::to_string(config_.seeds_min) +
           " addresses that --expect asks for (" + join(config_.seeds) + ")";
  }
  if (!decided && !progress.founder) {
    return waiting_to_join(progress);
  }
  if (!progress.unanswered.empty() && progress.undecided.empty()) {
    return waiting_to_found(progress);
  }
  if (!progress.undecided.empty()) {
    std::vector<std::string> names;
    names.reserve(progress.undecided.size());
    for (const gossip::Founder& founder : progress.undecided) {
      names.push_back(founder.name);
    }
    return "founding the cluster: waiting for the votes of " + join(names);
  }
  return progress.founder ? "founding the cluster" : "joining the cluster of " + join_.address;
}

}  // namespace brigade::app
