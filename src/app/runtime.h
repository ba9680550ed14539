// The composition root of `brigade node`: one loop, one storage thread; sockets, bootstrap,
// membership, the node and its listeners.
//
// A new data directory finds or founds its cluster first (BootstrapDriver); only a member has a
// node. Threads: single-threaded but for the storage thread (storage_thread.h).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include "app/admin_gateway.h"
#include "app/breaker_warnings.h"
#include "app/catch_up.h"
#include "app/client_certificate.h"
#include "app/client_listeners.h"
#include "app/cluster/bootstrap_driver.h"
#include "app/cluster/dead_members.h"
#include "app/cluster/keys_file.h"
#include "app/cluster/membership.h"
#include "app/cluster/node_facts.h"
#include "app/cluster/peers.h"
#include "app/cluster/seeds.h"
#include "app/gateway.h"
#include "app/load_warnings.h"
#include "app/options.h"
#include "app/service_watcher.h"
#include "app/startup_limits.h"
#include "app/storage_thread.h"
#include "app/watched_users.h"
#include "app/zone_age.h"
#include "host/clock.h"
#include "host/load.h"
#include "net/deadline_timer.h"
#include "node/node.h"
#include "storage/commit_batch.h"
#include "wire/store_codec.h"

namespace brigade::app {

class Runtime final : public PeerInbox {
 public:
  explicit Runtime(NodeOptions options);
  ~Runtime() override;
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // From run(): this guest has ended, and a new Runtime is to take its place.
  static constexpr int kStartAnew = -1;

  // Runs until stopped by a signal; the process's exit code (docs/reference/node.md). Prints what
  // is wrong with a start.
  int run();

 private:
  // ---- start (runtime_start.cc) ----
  // On an error, exit_code_ says whether the same may work later.
  base::Status open();
  base::Status read_limits();
  base::Status read_users();
  base::Status read_certificate();
  base::Status open_peers();
  void find_seeds();
  void begin_bootstrap();
  // Stores that this node is a member, then starts the node; `groups` are its shards' first states.
  void become_member(const gossip::InitialCluster& initial_cluster,
                     std::vector<storage::GroupBatch> groups);
  void start_storage(std::unique_ptr<storage::Disk> disk);
  void start_node(const gossip::InitialCluster& initial_cluster,
                  std::map<base::ShardId, storage::GroupContents> groups);
  void start_membership(const gossip::InitialCluster& initial_cluster);
  // What this node tells others of itself for good.
  [[nodiscard]] base::Result<base::Bytes> description() const;
  void use_keys(const secure::KeyRing& keys);
  void watch_services();
  void join_members();
  void remember_members();
  void declare_limits();
  // What keeps this node from being ready.
  [[nodiscard]] std::string waiting_for(base::Instant now) const;
  void announce();
  void fail(const std::string& problem);

  // ---- PeerInbox ----
  void received(base::NodeId from, const node::PeerMessage& message) override;
  void received(base::ShardId shard, const raft::Message& message) override;
  void received(const gossip::BootstrapMessage& message) override;
  void received(gossip::DatagramReceived datagram) override;
  void relayed(base::NodeId from, const node::RelayMessage& message) override {
    gateway_.relayed(from, message);
  }
  void reached(base::NodeId peer) override;
  void requested(gossip::StreamRequested request, net::Answer answer) override;
  void duplicate_id(const std::string& problem, net::DuplicateEvidence evidence) override;
  void called_by_other_cluster(const std::string& address) override;
  void outdated(const std::string& reason) override;
  std::optional<gossip::InitialCluster> initial_cluster() override {
    return facts_.initial_cluster;
  }

  void touch();
  void schedule_turn(base::Instant now);
  void turn();
  void wake_parts();
  void publish(base::Instant now);
  void sample_server(base::Instant now);
  void perform();
  [[nodiscard]] base::TimePoint next_deadline(base::Instant now) const;
  void watch_signals();
  void read_files_again();
  // The first SIGTERM. Decisions go on for --grace, since a balancer sends requests until it has
  // seen that /readyz says no, and with --on-stop leave until the replicas are elsewhere.
  void prepare_stop();
  void follow_stop(base::TimePoint now);
  void begin_stop();
  // Stops if the cluster removed this node, or it has left for good.
  void tell_drain();
  void heed_cluster();
  // Left: the directory says so before the process ends.
  void end_for_good();
  // The cluster will not have this node any more, so it has nothing to hand back.
  void stop_at_once(const std::string& reason);
  // For a guest, about once a second.
  void follow_seeds();
  void start_anew(const std::string& reason);
  [[nodiscard]] bool may_stop(base::TimePoint now);
  void stop(int exit_code);
  std::vector<api::SampledFamily> sampled();

  asio::io_context io_{1};  // one thread runs it
  NodeOptions options_;
  host::Clock clock_;
  wire::StoreCodec codec_;
  host::LoadSampler load_;
  std::optional<host::LoadSampler> server_load_;  // while a limit has ceilings
  base::Boot boot_;
  NodeFacts facts_;
  std::map<base::ShardId, node::ReplicaSlot> slots_;  // as found at the start
  std::string advertised_;
  std::vector<std::string>
      seeds_;  // of --seed or --seed-dns; this node's own as advertised_, once it is known
  ConnectionShares connections_max_;
  std::unique_ptr<WatchedUsers> users_;  // null without --users
  KeysFile keys_file_;
  std::unique_ptr<ClientCertificate> certificate_;  // null: clients speak in the clear
  Gateway gateway_;
  AdminGateway admin_;
  ClientListeners client_listeners_;
  std::unique_ptr<StorageThread> storage_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<SeedFinder> seed_finder_;
  std::unique_ptr<BootstrapDriver> bootstrap_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<net::DeadlineTimer> timer_;
  std::unique_ptr<ServiceWatcher> watcher_;      // null without --watch
  std::optional<CatchUp> catch_up_;              // with the node
  std::optional<DeadMembers> dead_members_;      // with the node, unless it is a guest
  std::optional<StartupLimits> startup_limits_;  // once it is ready
  UnwatchedWarnings unwatched_;
  ZoneAgeWarning zone_age_;
  LoadWarnings load_warnings_;
  BreakerWarnings breaker_warnings_;
  base::TimePoint started_ = clock_.now().slow;
  std::size_t own_limits_ = 0;                     // in the file of --limits
  base::TimePoint mistaken_until_ = base::kNever;  // it may have founded a second cluster
  asio::signal_set signals_;
  node::Actions actions_;
  bool turn_posted_ = false;
  base::TimePoint turned_at_{};  // when the last turn began
  base::TimePoint looked_at_{};  // when schedule_turn() last asked the node for work
  bool trailing_ = false;        // a turn comes within kTrailing
  bool announced_ = false;
  std::vector<bucket::LimitSpec> limits_;   // of --limits, until the node is ready
  std::string limits_text_ = "limits: []";  // likewise, with --apply-limits
  base::TimePoint due_ = base::kNever;      // when the next turn is due at the latest
  base::Duration waited_{0};    // how late a turn began, at worst since the last publish
  base::TimePoint publish_at_;  // when load and digest are taken next
  base::TimePoint sample_at_ = base::kNever;    // of `server_load_`
  base::TimePoint explain_at_;                  // when what is waited for is logged next
  base::TimePoint grace_ends_ = base::kNever;   // and the stop begins
  base::TimePoint vacate_ends_ = base::kNever;  // the stop waits for replicas to move until then
  bool stopping_ = false;
  base::TimePoint stop_deadline_ = base::kNever;
  bool may_prolong_stop_ = false;
  bool leaving_ = false;
  bool ends_for_good_ = false;
  enum class Drain : std::uint8_t { kNo, kUnderWay, kDone };
  Drain drain_told_ = Drain::kNo;        // in the log
  bool closed_ = false;                  // being destroyed: handlers that are left do nothing
  static constexpr int kCannotWork = 2;  // as it was started; a supervisor need not try again
  static constexpr int kMayWorkLater = 3;
  int exit_code_ = 0;
  std::optional<base::TimePoint>
      duplicate_since_;                    // another process has this node's id, others say
  base::TimePoint duplicate_logged_at_{};  // that is logged again
};

}  // namespace brigade::app
