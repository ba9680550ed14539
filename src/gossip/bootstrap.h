// How a cluster comes into being, once: the seeds' ballot (protocol 8.2). Single-decree Paxos in
// which *every* founder must promise and accept, so that two overlapping sets of founders never
// found two clusters, whatever is lost, repeated, reordered or crashed.
//
// Threads: single-threaded (owner: the node). Owner: starts it unless the data directory is
// initialised, and then as well: it answers the seeds that ask.
// Invariants: (1) votes are for ballots >= every promise given before; (2) a proposer brings
// forward an initial cluster only after all of its founders promised, and then
// the one accepted at the highest ballot that they reported, if any; (3) an initialised node never
// votes. Why it is safe although seed lists may differ: if initial cluster v is chosen, every
// founder of v has accepted it; a later proposal of v' != v whose founders share F with v needs F's
// promise, F reports v or something later accepted, and by induction that is v. Limits: --expect
// below the number of seeds tolerates absent seeds, and pays for it: a founder whose data was wiped
// counts as a new node, so then two clusters are possible. Source: Lamport, Paxos Made Simple
// (2001); Howard et al., Flexible Paxos (2016).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/prng.h"
#include "base/time.h"
#include "base/trace_event.h"
#include "gossip/bootstrap_messages.h"

namespace brigade::gossip {

using base::Duration;
using base::TimePoint;

// Bugs that a test can inject to see that its checkers notice. Never set outside tests.
enum class BootstrapBug : std::uint8_t {
  kNone,
  kPromisesTwice,        // promises a lower ballot after a higher one
  kIgnoresAccepted,      // proposes its own initial cluster although another was accepted
  kSpeaksBeforeDurable,  // sends before the record is durable
  kMajorityIsEnough,     // takes a majority of founders for all of them
};

struct BootstrapConfig {
  Founder self;
  std::string cluster_name;
  std::vector<std::string> seeds;  // empty: a cluster of one; the first kFoundersMax found it
  // How many founders suffice; 0: all. Requires: > half the seeds.
  std::uint32_t expect = 0;
  // While the list is shorter than this, this node only joins: for a list that is still growing.
  std::uint32_t seeds_min = 0;
  Bytes settings;  // brought forward in this node's initial cluster
  Duration ask_interval = base::milliseconds(500);
  // How long a founder leaves the ballot to founders with lower ids, per rank; also the first
  // back-off after a lost round, doubled up to 256 times.
  Duration patience = base::seconds(1);
  // Once a seed has named its cluster, the others have this long to name another one.
  Duration survey = base::seconds(2);
  BootstrapBug bug = BootstrapBug::kNone;
  bool guest = false;  // it only joins, whoever lists it as a seed
};

// Everything that must survive a crash; written whole.
struct BootstrapRecord {
  Ballot promised;
  std::optional<Vote> accepted;
  std::optional<InitialCluster> founded;  // we founded this cluster
  ClusterId joined;                       // zero, or the cluster that we joined instead
  friend bool operator==(const BootstrapRecord&, const BootstrapRecord&) = default;
};

// ---- inputs ----
struct BootstrapReceived {
  BootstrapMessage message;
};
// Persists are completed in order.
struct BootstrapPersisted {
  std::uint64_t sequence = 0;
};
struct BootstrapTimeout {};
// Replaces BootstrapConfig::seeds. Requires: not empty, and not longer if `expect` is set.
struct SeedsChanged {
  std::vector<std::string> seeds;
};
using BootstrapInput =
    std::variant<BootstrapReceived, BootstrapPersisted, BootstrapTimeout, SeedsChanged>;

// ---- actions ----
struct SendBootstrap {
  std::string address;
  BootstrapMessage message;
};
// Make `record` durable, then send `then`, then report BootstrapPersisted{sequence}.
struct PersistBootstrap {
  std::uint64_t sequence = 0;
  BootstrapRecord record;
  std::vector<SendBootstrap> then;
};
// The cluster exists and this node is one of its founders; durable. Told once per process.
struct ClusterFounded {
  InitialCluster initial_cluster;
};
// The seeds belong to this cluster: join it through `address`. Durable. Told once per process.
struct JoinCluster {
  ClusterId cluster;
  std::string address;
};
// Something that people must put right; told once per address and reason. Asking goes on.
struct BootstrapRefused {
  BootstrapObstacle reason = BootstrapObstacle::kOtherClusterName;
  std::string address;
};
using BootstrapAction = std::variant<SendBootstrap, PersistBootstrap, ClusterFounded, JoinCluster,
                                     BootstrapRefused, base::TraceEvent>;
using BootstrapActions = std::vector<BootstrapAction>;

// Why there is no cluster yet.
struct BootstrapProgress {
  enum class Phase : std::uint8_t {
    kAsking,      // seeds have not answered
    kListening,   // all there; a founder with a lower id proposes first
    kPreparing,   // our ballot, promises missing
    kProposing,   // our ballot, votes missing
    kPersisting,  // decided, not durable yet
    kDone,
  };
  Phase phase = Phase::kAsking;
  bool founder = false;  // by its own seed list
  // A seed that said who it is. `kInitialised`: of a cluster that this node does not join.
  struct Present {
    Founder seed;
    BootstrapStage stage = BootstrapStage::kJoining;
  };
  std::vector<Present> present;         // of the others that may found it, by address
  std::size_t wanted = 1;               // founders, this node included
  std::vector<std::string> unanswered;  // seeds that are not there to vote
  std::vector<Founder> undecided;       // founders whose promise or vote is missing
  // Seeds that belong to a cluster, by its id. Of several clusters none is joined.
  std::map<ClusterId, std::vector<std::string>> clusters;
};

class Bootstrap {
 public:
  // `record` is what the data directory holds; default when it is new. `rng` also draws the
  // cluster id: seed it with entropy.
  Bootstrap(BootstrapConfig config, BootstrapRecord record, base::Prng rng, TimePoint now);

  void step(const BootstrapInput& input, TimePoint now, BootstrapActions& out);
  // Due at once after construction.
  [[nodiscard]] TimePoint next_deadline() const;
  void check_invariants() const;

  [[nodiscard]] BootstrapProgress progress() const;
  [[nodiscard]] const BootstrapRecord& record() const { return record_; }

 private:
  // A seed that answered, or anybody else who spoke to us before there was a cluster.
  struct Peer {
    Founder founder;
    bool votes = false;  // not a member of a cluster
    std::optional<BootstrapStage> stage;
  };
  // What a seed said last of its cluster.
  struct Sighting {
    ClusterId cluster;
    TimePoint at;
  };
  // Our own ballot under way.
  struct Round {
    Ballot ballot;
    bool proposing = false;            // phase 2
    InitialCluster initial_cluster;    // phase 2: what is proposed; before: our own
    std::map<NodeId, Founder> needed;  // whose promises, then votes, are needed
    std::set<NodeId> answered;         // who promised, then who voted, durably
    std::optional<Vote> highest;       // of the votes that were reported
    TimePoint deadline;                // then it is given up
  };
  // What becomes true when a record is durable.
  enum class Pending : std::uint8_t { kVote, kOwnPromise, kOwnVote, kDecision };

  void on(const Founder& from, const IdentityRequest&, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const IdentityReply& answer, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const Prepare& prepare, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const Promise& promise, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const Accept& accept, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const Accepted& accepted, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const BallotRejected& outbid, TimePoint now, BootstrapActions& out);
  void on(const Founder& from, const BootstrapRefusal& refusal, TimePoint now,
          BootstrapActions& out);

  void use_seeds(std::vector<std::string> seeds);
  void sighted(const std::string& seed, ClusterId cluster, TimePoint now, BootstrapActions& out);
  [[nodiscard]] std::vector<std::string> unheard() const;
  void consider_joining(TimePoint now, BootstrapActions& out);
  void time_passes(TimePoint now, BootstrapActions& out);
  void ask(BootstrapActions& out);
  [[nodiscard]] bool meet(const BootstrapMessage& message, BootstrapActions& out);
  [[nodiscard]] bool is_seed(const std::string& address) const;
  [[nodiscard]] bool may_found(const std::string& address) const;
  [[nodiscard]] std::vector<Founder> founders() const;  // ascending ids, this node too
  [[nodiscard]] std::size_t wanted() const;
  [[nodiscard]] std::vector<std::string> unanswered() const;
  void consider_proposing(TimePoint now, BootstrapActions& out);
  void yield(TimePoint now);
  [[nodiscard]] Duration back_off();
  void propose(TimePoint now, BootstrapActions& out);
  void repeat_round(BootstrapActions& out) const;
  void promised_by(const Founder& from, const std::optional<Vote>& accepted, BootstrapActions& out);
  void voted_by(NodeId from, BootstrapActions& out);
  void begin_phase_two(BootstrapActions& out);
  void decide(const InitialCluster& initial_cluster, BootstrapActions& out);
  void join(ClusterId cluster, const std::string& address, BootstrapActions& out);
  void refuse(BootstrapObstacle reason, const std::string& address, BootstrapActions& out);
  void persist(Pending pending, std::vector<SendBootstrap> then, BootstrapActions& out);
  void durable(Pending pending, BootstrapActions& out);
  [[nodiscard]] bool member() const;
  [[nodiscard]] IdentityReply who_i_am() const;
  [[nodiscard]] SendBootstrap to(const std::string& address,
                                 decltype(BootstrapMessage::body) body) const;
  void send(const std::string& address, decltype(BootstrapMessage::body) body,
            BootstrapActions& out) const;

  BootstrapConfig config_;
  BootstrapRecord record_;
  base::Prng rng_;
  bool founder_ = false;               // by its own seed list
  std::map<std::string, Peer> peers_;  // by address; the newest node at an address counts
  // By seed. From the first one on this node neither proposes nor votes.
  std::map<std::string, Sighting> sightings_;
  TimePoint survey_ends_ = base::kNever;
  std::optional<Round> round_;
  std::map<std::uint64_t, Pending> pending_;  // persists under way
  std::uint64_t next_sequence_ = 1;
  std::uint64_t highest_round_ = 0;  // of any ballot heard of
  std::uint32_t lost_rounds_ = 0;
  std::string join_address_;
  bool told_ = false;  // that there is a cluster
  std::set<std::pair<std::string, BootstrapObstacle>> refusals_told_;
  TimePoint ask_at_;
  std::size_t asked_in_turn_ = 0;
  TimePoint propose_at_ = base::kNever;  // all founders are known; ours to propose then
};

}  // namespace brigade::gossip
