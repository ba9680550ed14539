// The limits that a node serves, and its buckets of those that are spread.
//
// Threads: single-threaded (owner: node). Limits: kDemandsMax reports in one renewal.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/hashed_name.h"
#include "node/decide/cost_totals.h"
#include "node/decide/limit_history.h"
#include "node/decide/refused_keys.h"
#include "node/decide/sessions.h"
#include "node/decide/throttle_traffic.h"
#include "node/features/shedding/decide/local_ceiling.h"
#include "node/features/waiting/decide/waiting_counts.h"
#include "node/lease/shared_limit.h"
#include "node/types/capped_totals.h"
#include "node/types/key_space.h"

namespace brigade::node {

// A limit as this node serves it.
struct ServedLimit {
  ConfigRecord config;
  KeySpace keys;
  std::unique_ptr<SharedLimit> shared;
  std::unique_ptr<CostTotals> costs;          // exactly while its rate adapts
  std::unique_ptr<LocalCeiling> ceiling;      // exactly while it has `adapt: {per: node}`
  std::size_t position = 0;                   // of `shared` among the node's buckets
  bool has_owner = false;                     // not spread: a leader has its tokens, if any
  bool dropped = false;                       // deleted: refuses, until its ledgers are closed
  std::optional<bucket::DemandMeter> demand;  // of what an owner decides
  Tokens admitted;                            // the same, in total, as asked of this node
  Tokens refused;
  Tokens shadowed;  // of these, let through in shadow
  Tokens busy;      // refused by the ceiling, and in no other total
  Tokens busy_shadowed;
  double refunds_dropped = 0;  // tokens that settlements here left unused, and did not get back
  LimitHistory history;
  std::map<NodeId, Tokens> lent_to;  // by live peer, less what came back

  void count(const Decision& decision, Tokens cost) {
    if (decision.is_undecided()) {
      return;
    }
    const bool taken = decision.admitted() && decision.source != Source::kShadow;
    const Tokens rest = decision.overdraft.value_or(taken ? Tokens{} : cost);
    add_to_total(admitted, cost - rest);
    add_to_total(refused, rest);
    if (decision.source == Source::kShadow) {
      add_to_total(shadowed, rest);
    }
  }
  void count_busy(Tokens cost) {
    ++ceiling->refused;
    busy = std::min(busy + cost, Tokens::micro(Tokens::kMaxMicro));
    busy_shadowed = std::min(busy_shadowed + (config.spec.shadow ? cost : Tokens{}), busy);
  }
  // What is asked for, per second.
  [[nodiscard]] Rate offered(Instant now) const;
};

class LocalLimits {
 public:
  static constexpr std::size_t kDemandsMax = 256;
  // Of unused limits, all shards together get kDemandsMax, and each at least so many.
  static constexpr std::size_t kQuietDemands = 16;

  // `sessions` must outlive this.
  LocalLimits(const NodeContext& node, Sessions& sessions);

  // ---- requests ----

  // Null: this node knows no such limit.
  [[nodiscard]] ServedLimit* find(std::string_view limit);
  // Why the request is refused whatever tokens there are; nullopt: it is not. Null: find() was.
  [[nodiscard]] std::optional<Verdict> refusal(const ServedLimit* served,
                                               const AcquireRequest& request) const;
  // Decides of a spread limit into `out`. False: the request is parked.
  bool acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
               Decision& out);
  // A parked request has its answer: what it was. Nothing: it was not parked.
  struct QueuedRequest {
    LedgerId ledger;
    Tokens cost;
    bool reserve = false;
  };
  std::optional<QueuedRequest> unpark(Ticket ticket);
  void abandon(Ticket ticket);
  // Returns whether it was parked and had no answer yet. The caller then owes it one.
  bool end_wait(Ticket ticket);
  // Counts the refusal of a request that could have waited. Its tries were not counted.
  void count_refusal(const AcquireRequest& request, Instant now);
  // The most that this node admits of the limit now. Nullopt: no ceiling holds it back.
  [[nodiscard]] std::optional<Rate> ceiling_of(std::string_view limit) const;

  [[nodiscard]] bool is_leaderless(ShardId shard) const { return sessions_.is_leaderless(shard); }
  // No leader and no peer is left to give a spread limit the tokens that it lacks (protocol O4).
  [[nodiscard]] bool is_alone(const SharedLimit& limit, const AcquireRequest& request,
                              const Decision& lack, Instant now) const;
  // Serves the limit as this record has it.
  void serve(const ConfigRecord& config, Instant now);
  // The bucket of this ledger here; null: there is none.
  [[nodiscard]] SharedLimit* bucket(const LedgerId& id) const;
  [[nodiscard]] SharedLimit* share_of(std::string_view limit) {
    const ServedLimit* const served = find(limit);
    return served != nullptr ? served->shared.get() : nullptr;
  }
  [[nodiscard]] PeerTable& peers() { return peers_; }
  [[nodiscard]] const PeerTable& peers() const { return peers_; }

  // ---- messages ----

  // False: it answers no renewal of this process.
  bool on(NodeId from, const RenewReply& answer, Instant now);
  void on(NodeId from, const RightsNotice& notice, Instant now);
  void on(NodeId from, const LeaseReply& reply, Instant now);
  void on(NodeId from, const LeaseReturn& back, Instant now);
  void on(const TokensFound& found, Instant now);
  void on(const QueueNotice& notice, Instant now);
  LeaseReply lend(NodeId from, const LeaseRequest& request, Instant now);
  void heard(NodeId peer, const NodeDigest& digest, Instant now);
  void left(NodeId peer);

  // ---- turns ----

  // Also in the middle of a turn, when messages have come.
  void run(Instant now, Actions& out);
  // At its end: limits that have nothing to do are left alone until they are asked for.
  void end_turn(Instant now, Actions& out);
  [[nodiscard]] TimePoint next_deadline() const;
  [[nodiscard]] bool any_awake() const { return !awake_.empty(); }
  // The node has another key seed.
  void follow_seed();
  // While this node drains, its buckets lend nothing and nothing is admitted.
  void set_draining(bool draining);
  [[nodiscard]] bool draining() const { return draining_; }
  // Tokens of this shard's limits are out on leases.
  [[nodiscard]] bool lends(ShardId shard) const;
  // This node is too busy to be given more.
  void set_pressed(bool pressed) { peers_.pressed_here(pressed); }

  // ---- state ----

  [[nodiscard]] RefusedKeys& refused_keys() { return refused_keys_; }
  [[nodiscard]] WaitingCounts& waiting() { return waiting_; }
  [[nodiscard]] const WaitingCounts& waiting() const { return waiting_; }
  [[nodiscard]] ThrottleTraffic& throttled() { return throttled_; }
  [[nodiscard]] const ConfigsByName& configs() const { return configs_; }
  // Whether a limit has had slots since this process began.
  [[nodiscard]] bool has_seen_slots() const { return seen_slots_; }
  // When this process first heard of any limit, on the slow line. kNever: it has not yet.
  [[nodiscard]] TimePoint first_limit_at() const { return first_limit_at_; }
  [[nodiscard]] std::vector<DemandReport> demands(ShardId shard, Instant now);
  // Spread limits first, each kind by name.
  [[nodiscard]] std::vector<BucketReport> buckets(Instant now);
  // Nullopt: this node has nothing of that limit.
  [[nodiscard]] std::optional<BucketReport> bucket_report(std::string_view limit, Instant now);
  // Those of which most is free, for gossip.
  [[nodiscard]] std::vector<FreeReport> free(Instant now);
  [[nodiscard]] Rate offered(Instant now) const;
  void check_invariants() const;

 private:
  // A bucket here, and the shard that has its ledger.
  struct Bucket {
    SharedLimit* limit = nullptr;
    ShardId shard;
    bool report_due = true;  // the shard's leader needs a new report to size its share
  };

  // Begins or ends the counting of costs, without a jump in the totals that operators see.
  void follow_prices(ServedLimit& served, Instant now);
  void stop_serving_others(ShardId shard, const std::vector<ConfigRecord>& limits);
  void forget_if_dropped(const std::string& limit);
  void add_bucket(ServedLimit& served, Instant now);
  void remove_bucket(ServedLimit& served, Instant now);
  void follow_leader(NodeId leader, const RenewReply& answer, Instant now);
  // Their ledgers are gone: so is what this node had of them.
  void end_closed(const std::vector<LedgerId>& closed, Instant now);
  // False while it is in use, whatever an old answer says.
  [[nodiscard]] bool is_over(const LedgerId& id);
  [[nodiscard]] ShardId home_of(std::string_view limit) const {
    return ShardMap::home_of(limit, node_.config.shards);
  }

  NodeContext node_;
  Sessions& sessions_;
  PeerTable peers_;
  ConfigsByName configs_;
  base::NameMap<ServedLimit> served_;
  std::vector<Bucket> buckets_;
  // By shard: the leader and the account that the latest reports went to.
  std::map<ShardId, std::pair<NodeId, Account>> reported_to_;
  std::unordered_map<std::uint64_t, SharedLimit*> by_hash_;  // as digests name them
  std::vector<std::size_t> awake_;  // positions in buckets_: those with something to do in turns
  std::map<Ticket, QueuedRequest> parked_;
  std::map<std::string, QueueGate> early_notices_;  // of limits that have no bucket here yet
  Actions changes_;                                 // answers of a changed configuration
  TimePoint first_limit_at_ = base::kNever;
  bool draining_ = false;
  bool seen_slots_ = false;
  WaitingCounts waiting_{node_.config.memory_max};
  RefusedKeys refused_keys_;
  ThrottleTraffic throttled_{refused_keys_, node_.started};
};

}  // namespace brigade::node
