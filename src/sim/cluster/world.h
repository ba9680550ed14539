// A whole cluster in one deterministic world: machines with clocks that drift, disks that lose what
// was not durable, a network that loses, doubles and delays; clients with demand; and one checker
// of the guarantee after every event.
//
// W = V + Phi <= b (protocol 2.3): V is the virtual queue of everything admitted, Phi every token
// that somebody could still spend. Beside it two rules that W shows only in bad luck: nobody spends
// from an account that has ended (3.4), and one leader at a time decides a shard's keys (3.9). Same
// seed, same hash.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "node/node.h"
#include "node/types/ledger.h"
#include "node/types/records.h"
#include "sim/cluster/virtual_queue.h"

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
  bool slow_raft = true;        // Raft's messages too: then hardly anybody leads for long
  Duration crash_every{0};      // mean; 0: never
  Duration partition_every{0};  // mean; 0: never
  Duration pause_every{0};      // mean: a process stands still for up to 6 s
  Duration stop_every{0};       // mean: a process is told to stop, and is started again later
  Duration disk_max = base::milliseconds(3);
  bool drift = true;  // clocks within rho of true time
};

struct WorldConfig {
  std::size_t machines = 5;
  std::size_t founders = 5;  // the first ones; the others join without replicas
  std::uint32_t shards = 2;
  std::uint64_t seed = 1;
  Duration tau = base::seconds(3);
  Duration assignment = base::seconds(15);  // of proxies
  Duration bms_term{0};
  bool predicts = true;  // the allocators' forecasts
  Duration replace_after = std::chrono::minutes(10);
  Duration gossip_every = base::milliseconds(500);
  Duration check_every{0};  // that replicas compare what they keep; 0: never
  bool repairs = false;     // a copy that is found to differ is replaced; else the world is broken
  std::uint64_t looks_every = 1;  // events between two looks of the checker
  bool counts_bytes = false;      // of messages, as they are encoded
  Faults faults;
  node::Bug bug = node::Bug::kNone;
};

struct Counted {
  Tokens offered;
  Tokens admitted;
  Tokens central;  // what one bucket without delay would have admitted
};
struct Totals {
  std::uint64_t events = 0;
  std::uint64_t settled = 0;  // reservations
  Tokens refunded;            // by that
  std::uint64_t requests = 0;
  std::uint64_t answers = 0;  // to requests of one limit that reserved nothing
  std::uint64_t admissions = 0;
  std::uint64_t messages = 0;  // between nodes, without Raft's and gossip
  Tokens offered;
  Tokens admitted;
  Tokens central;  // what one bucket without delay would have admitted
  Tokens worst;    // the largest W - b seen; above zero: broken
  Tokens worst_class{Tokens::micro(-Tokens::kMaxMicro)};  // the same of classes with a reserve
  Tokens reserved_from;                                   // admitted in such classes
  Tokens lent;                                            // between nodes, sent
  Tokens in_advance;                                      // of keys, spent from leases
  Tokens worst_loss;                                      // of a slow key, with its leader
  std::uint64_t no_rights = 0;  // requests that a machine answered without deciding
  struct Place {
    Tokens offered;
    Tokens admitted;
    std::uint64_t bytes = 0;       // sent to other nodes, without Raft's and gossip
    std::uint64_t raft_bytes = 0;  // sent
  };
  std::vector<Place> places;  // by machine
  std::uint64_t hash = 0;
  std::uint64_t elections = 0;    // how often a shard got a new leader
  std::uint64_t assignments = 0;  // that proxies received
  Tokens by_proxies;              // admitted
  std::uint64_t resets = 0;       // of buckets, by hand
  std::uint64_t windows = 0;      // that began, of all limits and shards
  std::map<std::string, Counted> limits;
};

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
  // Runs until this true time. False when an invariant broke; broken() says which.
  bool run(TimePoint until);

  [[nodiscard]] const std::string& broken() const { return broken_; }
  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] TimePoint now() const { return now_; }

  // Limits that change (world_slow.cc): asked of some living machine, a few times. Requires: a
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

  // world_keys.cc
  // A key gets terms of its own; nothing: it has its limit's again. Asked of some living machine,
  // a few times. Requires: the key is asked for.
  void change_key(const BucketProbe& of, const std::optional<bucket::KeyTerms>& terms);
  // Its bucket is whole again: asked once.
  void reset(const BucketProbe& of);
  [[nodiscard]] const std::optional<Tokens>& looked() const { return looked_; }
  // world_windows.cc
  // From now on wall clocks show a day in so much time, and some of them jump now and then.
  void run_wall_clocks(Duration day);
  // All wall clocks show this now, also those of machines that are down, and go on in true time.
  void set_wall_clocks(std::int64_t wall_ms);
  // Who leads this shard now, if anybody.
  [[nodiscard]] std::optional<std::size_t> leader(node::ShardId shard) const;
  // To whom its leader is giving this shard's leadership just now.
  [[nodiscard]] std::optional<std::size_t> transfer_target(node::ShardId shard) const;

  // SIGTERM: the process ends when it has handed over what it held, or after kStopPatience.
  void stop(std::size_t machine);
  [[nodiscard]] bool stopped(std::size_t machine) const;
  // Every token of a shared limit that somebody could spend now: in its pool, in buckets and on
  // their way between them.
  [[nodiscard]] Tokens tokens_of(const std::string& limit);

  // Faults by hand.
  void crash(std::size_t machine);
  void restart(std::size_t machine);
  void isolate(std::size_t machine, bool cut);
  // For so long nothing that its process writes becomes durable.
  void hang_disk(std::size_t machine, Duration lasts);
  // From now on the network, the disks and the processes are well; what fell comes back.
  void end_faults();
  // From now on Raft's messages are lost, or not: no shard keeps its leader for long.
  void cut_raft(bool cut) { raft_cut_ = cut; }
  // From now on whatever is sent to this machine takes so much longer.
  void delay(std::size_t machine, Duration more);

  // Membership by hand (world_members.cc). It ends for good; the others miss it a little later.
  void destroy(std::size_t machine);
  // An operator has the cluster forget it, at some living machine, until the cluster has.
  void remove(std::size_t machine);
  // An operator has this machine bring a shard back whose other voters are lost for good.
  void recover(std::size_t machine, node::ShardId shard);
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
  struct Disk;
  class Process;
  struct Machine;
  struct Proxy;
  struct Event {
    TimePoint at;
    std::uint64_t order = 0;
    std::function<void()> act;
    bool operator>(const Event& other) const {
      return at != other.at ? at > other.at : order > other.order;
    }
  };
  // A request for a token lease: its answer may be on its way.
  struct LeaseInFlight {
    node::LedgerId ledger;
    bucket::Permille reserve = 0;  // what is kept from the class that asked
    node::NodeId giver;            // zero: nobody has answered yet
    node::LeaseReply reply;
  };

  void at(TimePoint when, std::function<void()> act);
  void boot(Machine& machine);
  void found(Machine& machine);
  void boot_replicas(Machine& machine, Instant now);
  void meet(Machine& machine);
  void end(Machine& machine, const char* outcome);
  [[nodiscard]] const node::Replica* leading(node::ShardId shard) const;
  void ask(std::size_t machine, const node::AdminRequest& request);
  void insist_on_removal(const std::string& name, int tries);
  void insist_on(const node::AdminRequest& request, int tries);
  void settle(Machine& machine);
  void wake(Machine& machine);
  void perform(Machine& machine, node::Actions& actions, Instant now);
  void note_traffic(const Machine& machine, const node::Send& send);
  void note_traffic(const Machine& machine, const node::RaftSend& send);
  void store(Machine& machine, std::vector<node::GroupWrite> writes);
  void commit(Machine& machine);
  enum class Kind : std::uint8_t { kNode, kRaft };
  template <class Act>
  void deliver(node::NodeId from, node::NodeId to, Kind kind, Act act);
  template <class Act>
  void carry(Machine& receiver, Kind kind, Act act);
  void gossip();
  void inject_faults();
  void every(Duration mean, const std::function<void()>& act);
  Duration some(Duration most);
  void declare_all();
  void know(const Demand& demand);
  void arrive(Demand& demand);  // one of demands_
  std::optional<node::Decision> acquire(Machine& machine, const node::AcquireRequest& request,
                                        node::Ticket ticket);
  Tokens cost_of(const Demand& demand);
  // Whose bucket: a limit's, or a key's of it.
  struct Bucket {
    std::string limit;
    std::string key;
    friend auto operator<=>(const Bucket&, const Bucket&) = default;
  };
  // A bucket that is checked after every event, and where what there is to know of it lies.
  struct AppliedLedgers;
  struct Watched {
    std::size_t number = 0;
    std::size_t spec = 0;  // its limit, in specs_
    Bucket bucket;
    node::LedgerId id;
    node::LedgerId at_home;  // the same as its shard's leader has it
    node::ShardId home;
    VirtualQueue* queue = nullptr;
    const AppliedLedgers* applied_ledgers = nullptr;
    const node::Ledger* ledger = nullptr;  // on record
    Tokens strictly;                       // as the applied ledgers have it
  };
  // What machines take a limit for: while it changes, the largest of what any goes by.
  struct Policy {
    base::Rate rate;
    bool slow = false;
  };
  // A leader in authority over the keys of a shard.
  struct Decider {
    const Machine* machine = nullptr;
    const node::Replica* replica = nullptr;
    Instant now;
  };
  // An entry of the log is applied at most so long after it was decided.
  static constexpr Duration kLate = base::seconds(20);
  static constexpr Duration kPauseMax = base::seconds(6);
  struct Asked {
    Bucket bucket;
    Tokens cost;
    std::string priority = {};
    bool charge = false;
    node::KeyHash id = {};
  };
  // A strict limit's answer that its requester may still give back.
  struct RefundableAnswer {
    node::KeyHash id;
    Bucket bucket;
    VirtualQueue::Entry entry;
  };
  static constexpr Duration kGivenBackWithin = base::seconds(3);

  // world_reserve.cc
  // A request that reserves, or one for several limits, until it is decided.
  struct PendingRequest {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    std::vector<Demand> parts;
    std::vector<node::ReservationId> kept;  // here, while it asks for the rest; by part
  };
  // Who keeps a reservation: a term of a process; none: the log of a shard.
  struct ReservationOwner {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    std::uint64_t term = 0;
    friend bool operator==(const ReservationOwner&, const ReservationOwner&) = default;
  };
  // A reservation at a shard's leader.
  struct Kept {
    Bucket bucket;
    VirtualQueue::Entry entry = {};
    Tokens reserved;
    ReservationOwner reservation_owner;
    bool known = false;  // by somebody in authority, in this event
    bool settled = false;
    TimePoint seen;
  };
  // A reservation in a bucket of a machine: which, in which of its lives, by sequence.
  using Here = std::tuple<std::size_t, std::uint64_t, std::uint64_t>;
  struct LocalReservation {
    Bucket bucket;
    VirtualQueue::Entry entry = {};
    Tokens reserved;
  };
  void arrive_with_others(const Demand& demand, Machine& machine);
  void go_away(node::Ticket ticket);
  bool end_together(Machine& machine, const node::Answer& answer);
  void keep_here(const Machine& machine, const Demand& part, const node::ReservationId& id);
  bool end_kept_here(const Machine& machine, std::uint64_t sequence, Tokens actual);
  void use(Machine& machine, const Demand& part, const node::ReservationId& id);
  void settle_with(Machine& machine, const node::ReservationId& id, Tokens actual);
  void note_forwarded(const Machine& machine, const node::PeerMessage& message);
  void note_settled(const node::SettleReply& reply);
  void spend_reservations_of(const Machine& machine);
  [[nodiscard]] bool elsewhere(const std::string& limit) const;
  [[nodiscard]] std::uint64_t reservations_now();
  void note_reservations();
  void note_leaders_reservations();
  void note_reservation(const ReservationOwner& reservation_owner, const node::Reservation& one,
                        bool fresh, bool counts);
  void note_together();
  void note_kept_here();

  void note_decisions(node::NodeId from, const node::Send& send);
  void note_told(RefundableAnswer told);
  void note_given_back(const node::SettlementRequest& settles);
  void offer_central(const Bucket& bucket, Tokens cost, Duration wait);
  void spent(const Bucket& bucket, Tokens cost);
  // A cost that was known afterwards: what was taken of it.
  void charged(const Bucket& bucket, Tokens cost);
  void check_debt(const Bucket& bucket);
  void admitted(Machine& machine, const Bucket& bucket, Tokens cost);
  // world_check.cc
  void check();
  void watch();
  void look_at(Machine& machine);
  void note_policies(Machine& machine);
  void note_applied(const Machine& machine);
  void look_up(Watched& one) const;
  static void note_strict(const Watched& one, const node::TokenStore& store,
                          AppliedLedgers& applied_ledgers);
  void note_stamps();
  [[nodiscard]] TimePoint stamped(const node::LedgerId& bucket, node::ShardTime stamp) const;
  void note_deciders();
  void check_bucket(const Watched& one);
  [[nodiscard]] base::Rate coming_rate(const Watched& one) const;
  // world_bursts.cc
  void note_bursts(const node::Replica& replica, raft::Index since);
  void note_key(const node::KeyChange& change);
  [[nodiscard]] static base::Rate rate_in(const node::TokenStore& store,
                                          const bucket::LimitSpec& spec);
  // As this shard has it; null: not at all, or it is a key's and another shard decides it.
  [[nodiscard]] const node::ConfigRecord* policy_in(const node::TokenStore& store,
                                                    std::size_t spec) const;
  [[nodiscard]] std::optional<Tokens> burst_in_force(const Watched& one) const;
  Tokens check_lowerings(const Watched& one, Tokens phi, base::Rate rate, Tokens slack);
  void look_up_account(const Watched& one, Machine& machine) const;
  // What could be spent of a ledger's pool and shares; of a key, by leaders in authority.
  [[nodiscard]] Tokens spendable(const Watched& one);
  [[nodiscard]] static Tokens room_of(const Watched& one, node::NodeId holder);
  [[nodiscard]] Tokens spendable_at_home(const Watched& one) const;
  // world_leases.cc
  void note_lease(node::NodeId from, const node::Send& send);
  void forget_leases();
  // Every token lease of this limit that its holder could spend of now, or after the next message.
  void each_lease(const Watched& one,
                  const std::function<void(node::NodeId giver, Tokens left,
                                           bucket::Permille reserve)>& see) const;
  // world_quota.cc
  void connect(Proxy& proxy);
  void disconnect(Proxy& proxy);
  void report(Proxy& proxy);
  void ask_assignment(Proxy& proxy, const std::optional<node::ProxyUsage>& usage);
  void assigned(Proxy& proxy);
  void arrive(Proxy& proxy);
  static Tokens refitted(const node::Assignment& has, Tokens level, const node::Assignment& next);
  // What a node could spend of a bucket, and what is on its way between that and the ledger.
  static Tokens share_tokens(const node::ShareBucket& own, const node::Share* share, Instant now);
  [[nodiscard]] Tokens spendable_by_proxies(const Watched& one);
  // world_classes.cc
  void spent_by(const std::string& priority, const Bucket& bucket, Tokens cost);
  [[nodiscard]] Tokens free_for(const Watched& one, bucket::Permille reserved) const;
  void check_classes(const Watched& one);
  // world_windows.cc
  void show_wall_clock(Machine& machine, std::int64_t wall_ms);
  void check_window(const Bucket& bucket);
  void note_windows(node::ShardId shard, const node::SpendAhead& entry);
  // world_slow.cc
  [[nodiscard]] std::optional<Tokens> logged_since(const node::Replica& replica, raft::Index index,
                                                   const node::LedgerId& id) const;
  void check_reign(const Watched& one);
  [[nodiscard]] const bucket::LimitSpec* spec_of(const std::string& limit) const;
  void fail(std::string why);
  Instant clock(const Machine& machine) const;
  TimePoint truly(const Machine& machine, TimePoint local) const;
  Duration exponential(Duration mean);

  WorldConfig config_;
  const node::Codec& codec_;
  Prng rng_;
  TimePoint now_{base::seconds(1000)};
  bool well_ = false;  // faults have ended
  bool raft_cut_ = false;
  std::uint64_t order_ = 0;
  std::vector<Event> events_;  // a heap, the next one first
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<bucket::LimitSpec> specs_;  // declared ones first, then those of single keys
  std::size_t declared_limits_ = 0;
  std::map<std::string, node::ThrottleRequest, std::less<>> throttles_;  // among these, by name
  std::map<Bucket, std::size_t> own_specs_;  // of keys that had terms of their own, in specs_
  std::vector<node::LedgerId> own_ids_;      // of the same, from the first one on
  std::set<node::KeyHash> resets_;           // by request
  std::map<std::pair<node::ShardId, std::string>, std::int64_t> windows_;  // the latest, by limit
  std::deque<Demand> demands_;
  std::vector<std::unique_ptr<Proxy>> proxies_;
  node::ProxyId next_proxy_ = 0;
  std::map<Bucket, VirtualQueue> queues_;  // V
  // What was charged afterwards in this event: it may have been after an admission that is seen
  // later.
  std::map<Bucket, std::pair<TimePoint, Tokens>> charged_now_;
  // The true times at which a leader's clock showed these stamps: what is in the log was decided
  // then.
  std::map<node::ShardId, std::map<node::ShardTime, TimePoint>> stamped_;
  // What a slow key's last leader had of it.
  struct LastLeaderView {
    raft::Term term;
    node::Version version;
    node::ShardTime stamp;  // the shard's time by its clock
    raft::Index applied;
    Tokens left;
  };
  std::map<Bucket, LastLeaderView> last_leaders_;
  // The ledgers of a shard after the last entry that any replica ever applied.
  struct AppliedLedgers {
    raft::Index applied;
    std::map<node::Account, node::SessionRecord> sessions;
    std::map<node::LedgerId, node::Ledger> ledgers;
    struct Strict {
      bucket::KeyBuckets::Balance balance;
      Tokens level;
      Tokens burst;
    };
    std::map<node::LedgerId, Strict> strict;  // of strict limits, the buckets that are watched
    std::map<node::KeyHash, node::Reservation> reservations;
  };
  std::map<node::ShardId, AppliedLedgers> applied_ledgers_;
  std::map<Bucket, bucket::TokenBucket> central_;
  // By borrower and the number of its request.
  std::map<std::pair<node::NodeId, std::uint64_t>, LeaseInFlight> leases_asked_;
  std::map<std::pair<node::NodeId, std::uint64_t>, LeaseInFlight> leases_coming_;  // answered
  std::map<std::pair<Bucket, std::string>, VirtualQueue> kept_from_;               // V by class
  std::map<node::Ticket, Asked> parked_;
  // Decisions asked of other nodes, by requester and its ticket.
  std::map<std::pair<node::NodeId, node::Ticket>, Asked> asked_;
  std::deque<RefundableAnswer> told_;  // the latest last
  std::map<node::Ticket, PendingRequest> together_;
  std::map<node::KeyHash, Kept> kept_;  // by id
  std::map<Here, LocalReservation> kept_here_;
  std::uint64_t reservations_seen_ = 0;
  std::map<node::KeyHash, Bucket> keys_;
  std::vector<Watched> watched_;
  std::vector<Policy> policies_;  // by limit, of all machines
  // Of limits whose burst changes: the first one, and of each bucket what became of it.
  struct Lowering {
    Tokens most;  // that was in force since
    VirtualQueue queue;
  };
  struct Bursts {
    Tokens in_force;
    Tokens most;
    std::vector<Lowering> lowerings;
  };
  std::map<std::string, Tokens> first_bursts_;
  std::map<Bucket, Bursts> bursts_;
  std::map<std::string, Tokens>
      passing_;  // the largest of the changes applied since the last check
  // The fastest that each limit which changes was ever declared with.
  std::map<std::string, base::Rate> fastest_;
  std::vector<const Machine*> leaders_;         // machines that lead a shard, in their order
  std::vector<std::vector<Decider>> deciders_;  // by shard
  std::map<node::ShardId, std::uint64_t> terms_;
  node::Ticket next_ticket_ = 1;
  node::Ticket look_ticket_ = 0;
  std::optional<Tokens> looked_;
  node::Decision last_decision_;
  std::string broken_;
  Totals totals_;
  node::Actions actions_;
  bool declared_ = false;
  bool strict_ = false;  // some limit is
  TimePoint last_step_{};
  std::uint64_t at_once_ = 0;
};

}  // namespace brigade::sim
