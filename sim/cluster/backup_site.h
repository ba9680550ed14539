// A World with clients and an operator of its own, for the world of backups and for tests.
// The World is told of no limit, so only its checks of leaders and replicas apply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "sim/cluster/checkers/backup_checker.h"
#include "sim/cluster/world.h"

namespace brigade::sim {

class BackupSite {
 public:
  using Decided = std::function<void(const BackupChecker::Request&, const node::Decision&)>;

  // Its time begins at `start`, on the line that both clusters share.
  BackupSite(const WorldConfig& config, const node::Codec& codec, TimePoint start, Decided decided);
  BackupSite(const BackupSite&) = delete;
  BackupSite& operator=(const BackupSite&) = delete;
  ~BackupSite() = default;

  // From now on requests of this limit are CL.THROTTLE with these numbers.
  void throttle(const std::string& limit, const node::ThrottleRequest& terms) {
    throttles_.emplace(limit, terms);
  }
  // Asks any machine. One that is down or paused never answers.
  void ask(const Bucket& bucket, Tokens cost);
  // Calls `act` so often, for as long as it returns true.
  void repeat(Duration every, const std::function<bool()>& act);
  // Asks any machine and runs until it answers. If its process ends, the reply is a refusal.
  node::AdminReply call(const node::AdminRequest& request);
  void run(Duration time);

  [[nodiscard]] TimePoint now() const { return world_.now() + shift_; }
  [[nodiscard]] std::int64_t wall_ms() const;
  [[nodiscard]] World& world() { return world_; }
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] bool holds() const { return world_.broken().empty(); }

 private:
  void hear(const node::Actions& actions);
  // Counts the starts of the machine's process. Returns nothing while it is down or paused.
  std::optional<std::uint64_t> life_of(std::size_t machine);

  World world_;
  Prng rng_;
  std::uint32_t shards_;
  Duration shift_;
  Decided decided_;
  std::map<std::string, node::ThrottleRequest> throttles_;
  std::map<node::Ticket, BackupChecker::Request> waiting_;
  node::Ticket command_ = 0;
  std::optional<node::AdminReply> reply_;  // to command_
};

}  // namespace brigade::sim
