// What the checkers know of the cluster after an event: each shard's state as of the last entry
// that any replica applied, each machine's shares and replicas, and which leaders may decide. Only
// machines that an event touched are read again.
//
// Checks one rule itself: one leader at a time decides the keys of a shard (protocol 3.9).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "sim/cluster/checkers/known_limits.h"
#include "sim/cluster/checkers/scene.h"

namespace brigade::sim {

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

// A bucket that is checked after every event.
struct Watched {
  std::size_t number = 0;  // among the watched buckets
  std::size_t spec = 0;    // its limit, in KnownLimits
  Bucket bucket;
  node::LedgerId id;
  node::LedgerId at_home;  // the same as its shard's leader has it
  node::ShardId home;
  const AppliedLedgers* applied_ledgers = nullptr;
  const node::Ledger* ledger = nullptr;  // of a spread limit
  Tokens strictly;                       // what the log lets a strict limit still spend
};

// A leader in authority over the keys of a shard.
struct Decider {
  const Machine* machine = nullptr;
  const node::Replica* replica = nullptr;
  Instant now;
};

// An entry of the log is applied at most this long after it was decided.
constexpr Duration kAppliedWithin = base::seconds(20);

// Calls `see` with each command that the replica has applied after `since` and still has in its
// log.
void for_each_applied(const node::Replica& replica, raft::Index since, const node::Codec& codec,
                      const std::function<void(const node::Command&)>& see);

// What this leader can admit of the key before it logs another window. Requires: it owns buckets.
Tokens level_at(const node::Replica& leader, const node::LedgerId& id, Instant now);

// Whether the entry before this leader's first is a Handover of that term.
bool follows_handover(const node::Replica& replica, raft::Term of, const node::Codec& codec);

class ClusterView {
 public:
  // How machines treat a limit. While the limit changes: the largest that any machine goes by.
  struct Policy {
    base::Rate rate;
    bool slow = false;
  };
  // What the applied ledgers have of the account that a machine spends from.
  struct AccountOnRecord {
    bool has_session = false;
    const node::Share* share = nullptr;
  };
  using OnApplied = std::function<void(node::ShardId, const node::Command&)>;

  // `on_applied` is called once for each command, when the first replica has applied it.
  ClusterView(Scene& scene, const KnownLimits& limits, OnApplied on_applied);

  // Watches every limit and key that is known now, and reads all machines.
  void watch();
  // Reads the machines that have changed, and finds the leaders that may decide.
  void update();
  // Has each node that changed since the last call check its own invariants.
  void check_nodes();

  [[nodiscard]] const std::vector<Watched>& watched() const { return watched_; }
  [[nodiscard]] const Policy& policy(const Watched& one) const { return policies_[one.spec]; }
  [[nodiscard]] const std::map<node::ShardId, AppliedLedgers>& applied_ledgers() const {
    return applied_ledgers_;
  }
  // The machines that lead some shard, in their order.
  [[nodiscard]] const std::vector<const Machine*>& leaders() const { return leaders_; }
  [[nodiscard]] const std::vector<Decider>& deciders(node::ShardId shard) const {
    return deciders_[shard.value()];
  }
  // By shard; null where the machine has no replica.
  [[nodiscard]] const std::vector<const node::Replica*>& replicas(const Machine& machine) const {
    return seen_[machine.number].replicas;
  }
  // Null: the machine has no share of this bucket.
  [[nodiscard]] const node::SharedLimit* share_at(const Machine& machine,
                                                  const Watched& one) const {
    return seen_[machine.number].observations[one.number].limit;
  }
  // Requires: share_at() is not null.
  [[nodiscard]] const AccountOnRecord& account_of(const Machine& machine, const Watched& one);
  // Records the true time of each leader's current stamp, for stamped().
  void note_stamps();
  // The true time at which the bucket's leader showed this stamp.
  [[nodiscard]] TimePoint stamped(const node::LedgerId& bucket, node::ShardTime stamp) const;

 private:
  struct ObservedBucket {
    const node::SharedLimit* limit = nullptr;  // the machine's share of a ledger
    bool looked_up = false;                    // `account` is as the applied ledgers have it
    AccountOnRecord account;
  };
  // A machine's process as it was last read.
  struct SeenMachine {
    std::uint64_t revision = 0;
    std::vector<ObservedBucket> observations;    // by watched bucket
    std::vector<const node::Replica*> replicas;  // by shard
    bool leads = false;                          // some shard
    bool unproven = true;                        // changed since its invariants were checked
    std::vector<std::pair<raft::ReplicaId, raft::Index>> applied;  // by shard
    std::vector<Policy> policies;                                  // by limit, as of these entries
  };

  void look_up(Watched& one) const;
  void look_at(const Machine& machine);
  void note_policies(SeenMachine& machine);
  void note_applied(const SeenMachine& machine);
  static void note_strict(const Watched& one, const node::TokenStore& store,
                          AppliedLedgers& applied_ledgers);
  [[nodiscard]] static base::Rate rate_in(const node::TokenStore& store,
                                          const bucket::LimitSpec& spec);
  void note_deciders();

  Scene& scene_;
  const KnownLimits& limits_;
  OnApplied on_applied_;
  std::vector<Watched> watched_;
  std::vector<SeenMachine> seen_;  // by machine
  std::vector<Policy> policies_;   // by limit, of all machines
  std::map<node::ShardId, AppliedLedgers> applied_ledgers_;
  std::vector<const Machine*> leaders_;
  std::vector<std::vector<Decider>> deciders_;  // by shard
  std::map<node::ShardId, std::uint64_t> terms_;
  std::map<node::ShardId, std::map<node::ShardTime, TimePoint>> stamped_;
};

}  // namespace brigade::sim
