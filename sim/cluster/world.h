// A whole cluster in one deterministic world: machines with clocks that drift, disks that lose what
// was not durable, a network that loses, doubles and delays, and clients with demand. The world
// reports what happens to its Checkers, and runs them after every event. Same seed, same hash.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "node/node.h"
#include "node/shard/replica.h"
#include "sim/cluster/guest_list.h"
#include "sim/cluster/totals.h"

namespace brigade::sim {

using base::Duration;
using base::Instant;
using base::Prng;
using base::TimePoint;
using base::Tokens;

struct Faults {
  std::uint32_t loss_permille = 0;
  std::uint32_t double_permille = 0;
  Duration delay_min = std::chrono::microseconds(50);
  Duration delay_max = base::milliseconds(2);
  std::uint32_t slow_permille = 0;  // messages that take up to slow_max
  Duration slow_max = base::seconds(4);
  bool slow_raft = true;           // Raft's messages too: then hardly anybody leads for long
  Duration crash_every{0};         // mean; 0: never
  Duration leader_crash_every{0};  // mean, beside that: a shard's leader, which soon comes back
  Duration partition_every{0};     // mean; 0: never
  Duration pause_every{0};         // mean: a process stands still for up to 6 s
  Duration stop_every{0};          // mean: a process is told to stop, and is started again later
  Duration disk_max = base::milliseconds(3);
  bool drift = true;  // clocks within rho of true time
};

struct WorldConfig {
  std::size_t machines = 5;
  std::size_t founders = 5;  // the first ones; the others join without replicas
  std::uint32_t shards = 2;
  std::uint64_t seed = 1;
  node::KeySeed key_seed = {};  // the checkers of declared limits need the default
  Duration tau = base::seconds(3);
  Duration assignment = base::seconds(15);  // of proxies
  Duration bms_term{0};
  Duration replace_after = std::chrono::minutes(10);
  Duration gossip_every = base::milliseconds(500);
  Duration check_every{0};  // that replicas compare what they keep; 0: never
  bool repairs = false;     // a copy that is found to differ is replaced; else the world is broken
  std::uint64_t looks_every = 1;  // events between two looks of the checker
  bool counts_bytes = false;      // of messages, as they are encoded
  Faults faults;
  node::Bug bug = node::Bug::kNone;
  std::vector<const node::Codec*> codecs = {};  // of the machines in turn; none: the world's
  std::size_t spares = 0;                       // the last machines; they run once they join()
  node::ClusterVersion version = node::kNewestVersion;  // that programs know until they upgrade()
  std::optional<node::ClusterVersion> stored_version = {};  // of new shards, if not `version`
  std::size_t memory_max = 0;
  // The machines after the founders. Each of their processes has a new id, and no disk.
  std::size_t guests = 0;
  Duration forget_guest_after = base::seconds(2);
  Duration senders_kept = node::Rules().senders_kept;
  // Machines lie in turn in so many of the regions us, eu and ap, which are 70, 140 and 200 ms of
  // round trip apart.
  std::size_t regions = 1;
  bool regional_throttle = false;
  // Each message, and each request in one, keeps its receiver busy for so long.
  Duration message_cost{0};
};

class Checkers;
struct Machine;
struct Proxy;

class World {
 public:
  World(const WorldConfig& config, const node::Codec& codec);
  ~World();

  // Declares a limit once some leader serves. Requires: before run().
  void declare(bucket::LimitSpec spec);
  // The same for CL.THROTTLE with these numbers. Returns the limit's name, for a Demand.
  std::string add_throttle(const node::ThrottleRequest& terms);
  // Requests of `cost` arrive at this machine at this rate (Poisson) from `from` to `until`.
  struct Demand {
    std::size_t machine = 0;
    std::string limit;
    std::string key = {};
    Tokens cost = Tokens::whole(1);
    // Above `cost`: costs lie between both, every order of magnitude as often as another.
    Tokens cost_max = {};
    std::string priority = {};  // of a shared limit, with nothing else asked for
    double per_second = 0;
    Duration wait{0};     // for tokens still to be minted; with nothing else asked for
    bool around = false;  // each request arrives at the next machine
    TimePoint from;
    TimePoint until;
    bool charge = false;            // used already, with nothing else asked for
    bool reserve = false;           // settled a little later, most of the time
    std::vector<Demand> with = {};  // asked for together with these, all or nothing
  };
  void load(const Demand& demand);
  // The latest answer to a request of one limit that reserved nothing.
  [[nodiscard]] const node::Decision& last_decision() const { return last_decision_; }
  // A proxy that admits by itself what this machine assigns to it, or another one later
  // (world_quota.cc).
  struct ProxyLoad {
    std::size_t machine = 0;
    std::string limit;
    double per_second = 0;
    TimePoint from;
    TimePoint until;
    Duration reports_every = base::seconds(5);
  };
  void add_proxy(const ProxyLoad& load);
  // Changes the load of a proxy, counted in the order of adding, from its next request on.
  void set_proxy_load(std::size_t proxy, double per_second);
  // Runs until this true time. False when an invariant broke; broken() says which.
  bool run(TimePoint until);

  [[nodiscard]] const std::string& broken() const;
  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] TimePoint now() const { return now_; }
  // The world hashes what comes out of turns. Pass it what a node has answered at once.
  void add_to_hash(const node::Decision& decision);
  void add_to_hash(const node::SettleReply& reply);

  // Limits that change (world_changes.cc): asked of some living machine, a few times. Requires: a
  // limit of this name is declared.
  void change(const bucket::LimitSpec& spec);
  void forget(const std::string& limit);
  // Why the shards do not have the same limits; empty when they do.
  [[nodiscard]] std::string differing_limits() const;
  // The machines that have a bucket of this limit.
  [[nodiscard]] std::size_t holders(const std::string& limit) const;

  // A client asks a machine what is left of a key, or of a limit; run(), then looked().
  struct BucketProbe {
    std::string limit;
    std::string key = {};
  };
  void look(const BucketProbe& probe, std::size_t machine);

  // A key gets terms of its own; nothing: it has its limit's again. Asked of some living machine,
  // a few times. Requires: the key is asked for.
  void change_key(const BucketProbe& of, const std::optional<bucket::KeyTerms>& terms);
  // Asked of this machine, once.
  void ask(std::size_t machine, const node::AdminRequest& request);
  // Its bucket is whole again: asked once.
  void reset(const BucketProbe& of);
  [[nodiscard]] const std::optional<Tokens>& looked() const { return looked_; }
  // world_windows.cc
  // From now on wall clocks show a day in so much time, and some of them jump now and then. They
  // start at this Unix time.
  void run_wall_clocks(Duration day, std::int64_t wall_ms);
  // Time passes at once, until all wall clocks show this, also those of machines that are down.
  void set_wall_clocks(std::int64_t wall_ms);
  // The same with a time for each machine. Of the step, `skipped_ms` count as time that has passed.
  // The rest is a jump, on which the nodes must agree.
  void set_wall_clocks(const std::vector<std::int64_t>& wall_ms, std::int64_t skipped_ms = 0);
  // Who leads this shard now, if anybody.
  [[nodiscard]] const node::Replica* leading(node::ShardId shard) const;
  [[nodiscard]] std::optional<std::size_t> leader(node::ShardId shard) const;
  // To whom its leader is giving this shard's leadership just now.
  [[nodiscard]] std::optional<std::size_t> transfer_target(node::ShardId shard) const;

  // SIGTERM: the process ends when it has handed over what it held, or gives up.
  // It `lingers` as a real one does while gossip spreads that it leaves.
  void stop(std::size_t machine, Duration lingers = {});
  // Starts its process, at once or when the present one has finished its stop.
  void start_again(std::size_t machine);
  [[nodiscard]] bool stopped(std::size_t machine) const;
  // Every token of a shared limit that somebody could spend now: in its pool, in buckets and on
  // their way between them.
  [[nodiscard]] Tokens tokens_of(const std::string& limit);

  // Gives the machine's node an input, unless the machine is down or paused.
  // Returns whether it did.
  bool at_node(std::size_t machine, const std::function<void(node::Node&, Instant)>& input) {
    return ask_node(machine, [&](node::Node& node, Instant now) {
      input(node, now);
      return false;
    });
  }
  // The same for a request, which returns whether it was decided at once.
  bool ask_node(std::size_t machine, const std::function<bool(node::Node&, Instant)>& request);
  // The load of the server beside this node. Call it four times a second, as a process samples it.
  void sample_server(std::size_t machine, const adapt::ServiceLoad& load);
  // For clients that are not the world's own: their timers, their tickets, and what nodes answer.
  void at(TimePoint when, std::function<void()> act);
  node::Ticket new_ticket() { return next_ticket_++; }
  void listen(std::function<void(const node::Actions&)> listener) {
    listener_ = std::move(listener);
  }
  [[nodiscard]] std::size_t machines() const { return machines_.size(); }
  [[nodiscard]] const Machine& machine(std::size_t number) const { return *machines_[number]; }
  [[nodiscard]] const GuestList& guests() const { return guests_; }
  [[nodiscard]] Checkers& checkers() { return *checkers_; }

  // Faults by hand.
  void crash(std::size_t machine);
  void restart(std::size_t machine);
  // Crashes the shard's leader, if it has one, and restarts it within two seconds.
  void crash_leader(node::ShardId shard);
  void isolate(std::size_t machine, bool cut);
  // For so long it hears nothing from one machine, or is cut off from all.
  void cut(std::size_t machine, std::optional<std::size_t> from, Duration lasts);
  // For so long its region and the others hear nothing of each other.
  void cut_region(std::size_t machine, Duration lasts);
  void pause(std::size_t machine, Duration lasts);
  // From now on the network and the disks are as these faults say.
  void set_weather(const Faults& faults) { config_.faults = faults; }
  // For so long nothing that its process writes becomes durable.
  void hang_disk(std::size_t machine, Duration lasts);
  // From now on each of its commits takes so much longer.
  void slow_disk(std::size_t machine, Duration more);
  // From now on so many of its messages are lost, in both directions.
  void lose(std::size_t machine, std::uint32_t permille);
  // From now on the network, the disks and the processes are well; what fell comes back.
  void end_faults();
  // From now on Raft's messages are lost, or not: no shard keeps its leader for long.
  void cut_raft(bool cut) { raft_cut_ = cut; }
  // From now on whatever is sent to this machine takes so much longer.
  void delay(std::size_t machine, Duration more);

  // Membership by hand (world_members.cc). It ends for good; the others miss it a little later.
  void destroy(std::size_t machine);
  // The spare machines start.
  void join();
  // The founders lose their disks, and found another cluster with another key seed. The guests stay
  // in the old one until they start again. Requires: the founders are all hosts.
  void found_anew();
  // How often that has happened.
  [[nodiscard]] std::size_t cluster() const { return cluster_; }
  // A guest of an earlier cluster joins the present one.
  void rejoin(std::size_t machine);
  // Its next process runs the newest program.
  void upgrade(std::size_t machine);
  // The cluster version of the shard that is behind; 0 while one has no leader.
  [[nodiscard]] node::ClusterVersion version() const;
  // An operator has the cluster forget it, at some living machine, until the cluster has.
  void remove(std::size_t machine);
  // An operator has this machine bring a shard back whose other voters are lost for good.
  void recover(std::size_t machine, node::ShardId shard, int withhold);
  // An operator has it leave; it ends when it has.
  void leave(std::size_t machine);
  // An operator has it drain, or take part again; nothing happens while it is down or paused.
  void drain(std::size_t machine, bool undo);
  [[nodiscard]] bool ended(std::size_t machine) const;
  // Every shard has it on record that this machine is to get nothing again.
  [[nodiscard]] bool forgotten(std::size_t machine) const;
  // The machines that vote in this shard, as its leader has it; empty without a leader.
  [[nodiscard]] std::vector<std::size_t> voters(node::ShardId shard) const;
  // Replicas of one shard that have applied the same entries hold the same records.
  [[nodiscard]] bool replicas_agree() const;

 private:
  struct Event {
    TimePoint at;
    std::uint64_t order = 0;
    std::function<void()> act;
    bool operator>(const Event& other) const {
      return at != other.at ? at > other.at : order > other.order;
    }
  };

  [[nodiscard]] const node::Codec& codec_of(const Machine& machine) const;
  void boot(Machine& machine);
  void exit_cleanly(Machine& machine);
  void give_up_stop(Machine& machine, TimePoint when);
  void meet(Machine& machine);
  void end(Machine& machine, const char* outcome);
  void insist_on_removal(const std::string& name, int tries);
  void insist_on(const node::AdminRequest& request, int tries);
  // As in the real node, a decision that leaves no work starts no turn.
  void settle(Machine& machine, bool after_decision = false);
  void wake(Machine& machine);
  void add_to_hash(const node::Actions& actions);
  void perform(Machine& machine, node::Actions& actions, Instant now);
  void note_traffic(const Machine& machine, const node::Send& send);
  void note_traffic(const Machine& machine, const node::RaftSend& send);
  void store(Machine& machine, std::vector<node::GroupWrite> writes);
  void commit(Machine& machine);
  enum class Kind : std::uint8_t { kNode, kRaft };
  template <class Act>
  void deliver(node::NodeId from, node::NodeId to, Kind kind, Act act, std::size_t parts = 1);
  template <class Act>
  void carry(const Machine& sender, Machine& receiver, Kind kind, Act act, std::size_t parts = 1);
  void gossip();
  void inject_faults();
  void every(Duration mean, const std::function<void()>& act);
  Duration some(Duration most);
  void declare_all();
  // The checkers allow debt only with `overdraft: charge`, so every other limit is declared with
  // `overdraft: free`. The mixed world judges the default.
  static void declare_overdraft(bucket::LimitSpec& spec);
  void arrive(Demand& demand);  // one of demands_
  std::optional<node::Decision> acquire(Machine& machine, const node::AcquireRequest& request,
                                        node::Ticket ticket);
  Tokens cost_of(const Demand& demand);
  // What the checkers count for a request: its price (protocol 10.1), and at least its cost.
  static Tokens counted_for(const Machine& machine, const node::AcquireRequest& request);
  void offer_central(const std::string& limit, const std::string& key, Tokens cost, Duration wait,
                     const std::string& priority = {});
  void answered(Machine& machine, const node::Answer& answer);
  void admitted(Machine& machine, const std::string& limit, Tokens cost);
  // A request for one limit that reserves nothing, until it is decided.
  struct Parked {
    std::string limit;
    std::string key;
    Tokens cost;
    Tokens price;
    std::string priority;
    bool charge = false;
    TimePoint at;
  };

  // world_reserve.cc
  // A request that reserves, or one for several limits, until it is decided.
  struct PendingRequest {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    std::vector<Demand> parts;
  };
  void arrive_with_others(const Demand& demand, Machine& machine);
  void go_away(node::Ticket ticket);
  bool end_together(Machine& machine, const node::Answer& answer);
  void use(Machine& machine, const Demand& part, const node::ReservationId& id);
  void settle_with(Machine& machine, const node::ReservationId& id, Tokens actual);
  void note_settled(const node::SettleReply& reply);

  // world_quota.cc
  void connect(Proxy& proxy);
  void disconnect(Proxy& proxy);
  void report(Proxy& proxy);
  void ask_assignment(Proxy& proxy, const std::optional<node::ProxyUsage>& usage);
  void assigned(Proxy& proxy);
  void arrive(Proxy& proxy);
  // world_windows.cc
  void show_wall_clock(Machine& machine, std::int64_t wall_ms, std::int64_t skipped_ms = 0);
  Instant clock(const Machine& machine) const;
  Duration exponential(Duration mean);

  WorldConfig config_;
  const node::Codec& codec_;
  Prng rng_;
  TimePoint now_{base::seconds(1000)};
  bool well_ = false;  // faults have ended
  bool raft_cut_ = false;
  std::size_t cluster_ = 0;
  std::uint64_t order_ = 0;
  std::vector<Event> events_;  // a heap, the next one first
  std::vector<std::unique_ptr<Machine>> machines_;
  GuestList guests_{machines_, config_.forget_guest_after};
  std::vector<std::unique_ptr<Proxy>> proxies_;
  node::ProxyId next_proxy_ = 0;
  std::map<std::string, node::ThrottleRequest, std::less<>> throttles_;  // by their limit's name
  std::deque<Demand> demands_;
  std::map<std::pair<std::string, std::string>, bucket::TokenBucket> central_;  // by limit and key
  std::map<node::Ticket, Parked> parked_;
  std::map<node::Ticket, PendingRequest> together_;
  node::Ticket next_ticket_ = 1;
  node::Ticket look_ticket_ = 0;
  std::optional<Tokens> looked_;
  node::Decision last_decision_;
  Totals totals_;
  std::unique_ptr<Checkers> checkers_;
  node::Actions actions_;
  std::function<void(const node::Actions&)> listener_;
  bool declared_ = false;
  TimePoint last_step_{};
  std::uint64_t at_once_ = 0;
};

}  // namespace brigade::sim
