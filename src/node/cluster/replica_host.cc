#include "node/cluster/replica_host.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <set>
#include <utility>

#include "base/beat.h"
#include "base/coverage.h"
#include "node/shard/recovered_shard.h"

namespace brigade::node {
namespace {

constexpr base::Duration kPlacementEvery = base::milliseconds(500);
// A leader's node starts one step at a time that only levels the nodes, and waits for between one
// and two of these: what nodes say of themselves is as old.
constexpr base::Duration kBalanceEvery = base::seconds(1);
// Nodes are levelled once nobody came or went for so long: while nodes are restarted one after the
// other, leadership would move to one that stops next.
constexpr base::Duration kCalm = base::seconds(5);
// A node that gossip has lost for the grace period is given up only if Raft heard nothing of it for
// so long either.
constexpr base::Duration kSilence = base::seconds(10);
// Gossip may take so long to miss a node, and its replacement may join meanwhile.
constexpr base::Duration kMissedWithin = base::seconds(15);
constexpr base::Duration kRemovalProbeEvery = base::seconds(10);
// Longer than a busy disk takes, also for a large snapshot: all shards share one storage thread.
constexpr base::Duration kStoragePatience = base::seconds(10);
// Three busy disks, one after the other, write the Handover, the successor's term and a vote. Who
// takes a transfer back while votes are on their way has an election without either.
constexpr base::Duration kTransferMax = base::milliseconds(1200);

bool leads(const raft::Message& message) {
  return std::holds_alternative<raft::Append>(message.body) ||
         std::holds_alternative<raft::Heartbeat>(message.body);
}

}  // namespace

ReplicaHost::ReplicaHost(const NodeContext& node, Replicas& replicas, const Codec& codec)
    : node_(node),
      replicas_(replicas),
      codec_(codec),
      memory_(std::make_shared<MemoryBudget>(node.config.memory_max)) {}

template <class Message>
void ReplicaHost::on(NodeId from, const Message& message, Instant now) {
  Replica* const replica = find(message.shard);
  if (replica != nullptr && node_of(message.from) == from) {
    replica->on(message, now);
  }
}
template void ReplicaHost::on(NodeId, const SnapshotPart&, Instant);
template void ReplicaHost::on(NodeId, const SnapshotHave&, Instant);

ReplicaConfig ReplicaHost::config_of(ShardId shard, raft::ReplicaId self) const {
  ReplicaConfig config{.shard = shard,
                       .shards = node_.config.shards,
                       .rules = node_.config.rules,
                       .bms_term = node_.config.bms_term,
                       .check_every = node_.config.check_every,
                       .version = node_.config.version,
                       .snapshot_every = node_.config.snapshot_every,
                       .snapshot_part = node_.config.snapshot_part,
                       .memory = memory_};
  config.raft.self = self;
  config.raft.storage_patience = kStoragePatience;
  config.raft.transfer_max = kTransferMax;
  config.raft.spares_voters = true;
  return config;
}

void ReplicaHost::add(const ReplicaConfig& config, const ReplicaState& state, Instant now) {
  const ShardId shard = config.shard;
  slots_[shard] = {.id = config.raft.self};
  retire(shard);
  replicas_[shard] =
      std::make_unique<Replica>(config, codec_, base::Prng(node_.rng.next()), state, now);
}

void ReplicaHost::recover(ShardId shard, const Known& known, int withhold, Instant now) {
  LastCopy copy{.store = TokenStore(shard, node_.config.shards),
                .end = {},
                .there = {},
                .bug = node_.config.rules.bug,
                .seed = node_.config.key_seed,
                .withhold = withhold,
                .wall_ms = known.wall_ms};
  if (const auto slot = slots_.find(shard); slot != slots_.end()) {
    copy.there = slot->second.id;
  }
  if (const Replica* const mine = find(shard)) {
    copy.store = mine->with_whole_log();
    copy.end = {.term = mine->core().term(), .index = mine->core().log().last()};
  } else {
    COVERED("a shard of which no copy is left begins anew");
    Configure all;
    for (const auto& [name, config] : known.limits) {
      all.limits.push_back(config.spec);
      all.versions.push_back(config.version);
    }
    // As its leader would, but now: only then is use counted, and can be marked as incomplete.
    RaiseVersion raise{.version = node_.config.version};
    for (const auto& [id, peer] : node_.members.peers()) {
      raise.version =
          peer.guest && !peer.live ? raise.version : std::min(raise.version, peer.version);
    }
    raise.version = std::max(raise.version, kOldestVersion);
    copy.store.apply(1, raise);
    copy.store.apply(1, all);
    copy.end = last_known(known.version.value());
  }
  std::vector<NodeId> members;
  for (const auto& [id, peer] : node_.members.peers()) {
    if (!peer.guest) {
      members.push_back(id);
    }
  }
  const RecoveredShard next = recovered(std::move(copy), node_.config.id, members);
  add(config_of(shard, next.self), next.state, now);
  const raft::Restored& raft = next.state.raft;
  GroupWrite write{.shard = shard, .replica = next.self, .slot = slots_.at(shard)};
  write.persists.push_back({.hard = raft.hard,
                            .entries = {},
                            .snapshot = std::make_shared<const raft::Snapshot>(raft.snapshot),
                            .sync = true,
                            .then = {},
                            .acknowledge = {}});
  std::string packed;
  for (const StateRecord& record : next.state.records) {
    pack_record(record, codec_, packed);
  }
  write.state.emplace_back(std::move(packed));
  write.applied = raft.applied.value();
  slot_writes_.push_back(std::move(write));
}

Replica* ReplicaHost::find(ShardId shard) const {
  const auto found = replicas_.find(shard);
  return found == replicas_.end() ? nullptr : found->second.get();
}

void ReplicaHost::retire(ShardId shard) {
  if (const auto replica = replicas_.extract(shard)) {
    decided_ += replica.mapped()->decided();
    ban_totals_ += replica.mapped()->ban_totals();
  }
}

std::uint64_t ReplicaHost::decided() const {
  return std::accumulate(
      replicas_.begin(), replicas_.end(), decided_,
      [](std::uint64_t sum, const auto& one) { return sum + one.second->decided(); });
}

BanTotals ReplicaHost::ban_totals() const {
  BanTotals totals = ban_totals_;
  for (const auto& [shard, replica] : replicas_) {
    totals += replica->ban_totals();
  }
  return totals;
}

void ReplicaHost::end(ShardId shard) {
  COVERED("a replica that was left out ends and leaves a tombstone");
  retire(shard);
  ReplicaSlot& slot = slots_.at(shard);
  slot.removed = true;
  slot_writes_.push_back({.shard = shard, .replica = slot.id, .slot = slot});
  node_.outbox.leaders().doubt(shard, node_.config.id);
}

// Whom a Raft message reaches here. A replica that is not here begins when its leader speaks to it:
// a leader speaks only to members of the committed configuration.
Replica* ReplicaHost::addressee(ShardId shard, const raft::Message& message, Instant now) {
  if (node_.config.guest || shard.value() >= node_.config.shards ||
      node_of(message.to) != node_.config.id) {
    return nullptr;
  }
  const auto slot = slots_.find(shard);
  const bool known = slot != slots_.end();
  if (known && generation_of(message.to) < generation_of(slot->second.id)) {
    // To a replica that was here before: whoever counts on it may be of the past, too.
    (void)is_from_removed(find(shard), message);
    return nullptr;
  }
  if (!known || slot->second.id != message.to) {
    if (!leads(message)) {
      return nullptr;
    }
    COVERED("a shard's leader makes a node begin a replica");
    newcomer_at_ = slots_.empty() ? now.slow : newcomer_at_;
    add(config_of(shard, message.to), {}, now);
    slot_writes_.push_back({.shard = shard, .replica = message.to, .slot = slots_.at(shard)});
  }
  Replica* const replica = find(shard);  // null: it was removed
  return is_from_removed(replica, message) ? nullptr : replica;
}

bool ReplicaHost::is_from_removed(const Replica* mine, const raft::Message& message) {
  if (mine == nullptr || !mine->is_removed(message.from)) {
    return false;
  }
  node_.outbox.send(node_of(message.from), mine->removal_notice(message.from));
  return true;
}

void ReplicaHost::received(ShardId shard, const raft::Message& message, Instant now) {
  if (Replica* replica = addressee(shard, message, now)) {
    replica->received(message, now);
  }
}

void ReplicaHost::persisted(GroupWrite write, Instant now) {
  Replica* const replica = find(write.shard);
  if (replica == nullptr || replica->core().self() != write.replica) {
    return;
  }
  for (const raft::Persist& persist : write.persists) {
    for (const raft::Message& message : persist.then) {
      if (message.to != write.replica) {
        node_.outbox.send(
            RaftSend{.to = node_of(message.to), .shard = write.shard, .message = message});
      }
    }
  }
  replica->persisted(std::move(write.persists), now);
}

// Only those with whom this replica votes may end it, and with it what it keeps; whoever else says
// so makes it ask them. One that has no configuration yet keeps nothing.
void ReplicaHost::on(NodeId from, const ReplicaGone& gone) {
  const Replica* const mine = find(gone.shard);
  if (mine == nullptr || mine->core().self() != gone.replica) {
    return;
  }
  const bool blank = mine->core().membership().progress.empty();
  if (!mine->votes_with(from) && (!blank || gone.node_removed)) {
    COVERED("a node that is no voter says that a replica is left out");
    probe_removal(*mine);
  } else if (gone.node_removed) {
    node_removed_ = true;  // and stops: what it has stays as it is
  } else {
    end(gone.shard);
  }
}

void ReplicaHost::probe_removal(const Replica& replica) {
  for (RaftSend& send : replica.removal_probes()) {
    node_.outbox.send(std::move(send));
  }
}

// ---- what this node's leaders want ----

std::size_t ReplicaHost::leading() const {
  return static_cast<std::size_t>(std::count_if(
      replicas_.begin(), replicas_.end(), [](const auto& one) { return one.second->serves(); }));
}

std::set<NodeId> ReplicaHost::fellow_voters() const {
  std::set<NodeId> voters;
  for (const auto& [shard, replica] : replicas_) {
    for (const raft::ReplicaId id : replica->core().membership().voters.ids()) {
      voters.insert(node_of(id));
    }
  }
  voters.erase(node_.config.id);
  return voters;
}

std::map<ShardId, std::set<NodeId>> ReplicaHost::fellow_voters_by_shard() const {
  std::map<ShardId, std::set<NodeId>> all;
  for (const auto& [shard, replica] : replicas_) {
    for (const raft::ReplicaId id : replica->core().membership().voters.ids()) {
      all[shard].insert(node_of(id));
      all[shard].erase(node_.config.id);
    }
  }
  return all;
}

std::int64_t ReplicaHost::logged_wall_ms() const {
  std::int64_t latest = 0;
  for (const auto& [shard, replica] : replicas_) {
    for (const auto& [limit, table] : replica->store().counters().all()) {
      if (const LoggedCalendar& own = table.head.own;
          table.head.counting && own.present.number != 0) {
        latest = std::max(latest, table.head.calendar(own).numbered(own.present.number).begins_ms);
      }
    }
  }
  return latest;
}

Eligibility ReplicaHost::eligibility(const MemberInfo& peer, Instant now) const {
  if (peer.guest && node_.config.rules.bug != Bug::kGuestPlaced) {
    return Eligibility::kExcluded;
  }
  const NodeDigest* const digest = node_.members.digest(peer.id);
  if (peer.live) {
    if (digest != nullptr && digest->leaving) {
      return Eligibility::kExcluded;
    }
    return digest != nullptr && !digest->draining ? Eligibility::kEligible : Eligibility::kKept;
  }
  if (node_.members.succeeded(peer)) {
    COVERED("a node came back without its disk, and its former replicas are replaced");
    return Eligibility::kLost;
  }
  const auto missed = missed_since_.find(peer.id);
  if (missed == missed_since_.end()) {
    const auto gone = gone_since_.find(peer.id);
    const bool over =
        gone != gone_since_.end() && now.slow - gone->second >= node_.config.replace_after;
    return over ? Eligibility::kLost : Eligibility::kKept;
  }
  // A rolling restart stops one node at a time.
  const bool scales_down = peer.state == "left" && several_missed_at_ >= missed->second;
  const bool is_replaced = scales_down || newcomer_at_ >= missed->second - kMissedWithin;
  const bool over = now.slow - missed->second >= node_.config.replace_after ||
                    (node_.config.newcomers_replace && is_replaced);
  return over ? Eligibility::kLost : Eligibility::kKept;
}

void ReplicaHost::follow_members(const std::set<NodeId>& placed, TimePoint now) {
  const auto& peers = node_.members.peers();
  for (const auto& [id, peer] : peers) {
    if (peer.guest) {
      continue;
    }
    if (peer.live) {
      missed_since_.erase(id);
      gone_since_.erase(id);
    } else {
      gone_since_.try_emplace(id, now);
      if (placed.contains(id)) {
        missed_since_.try_emplace(id, now);
      }
    }
    const NodeDigest* const digest = node_.members.digest(id);
    if (digest != nullptr && digest->replicas == 0 && !placed.contains(id) &&
        newcomers_.insert(id).second) {
      newcomer_at_ = now;
    }
  }
  std::erase_if(gone_since_, [&](const auto& one) { return !peers.contains(one.first); });
  std::erase_if(newcomers_, [&](NodeId id) { return !peers.contains(id); });
}

std::vector<PlacementCandidate> ReplicaHost::candidates(const Phase& phase, Instant now) {
  std::vector<PlacementCandidate> all;
  const auto own = phase.leaving    ? Eligibility::kExcluded
                   : phase.draining ? Eligibility::kKept
                                    : Eligibility::kEligible;
  all.push_back({.node = node_.config.id,
                 .region = node_.config.home.region,
                 .zone = node_.config.home.zone,
                 .eligibility = own,
                 .draining = phase.draining,
                 .fresh = {},
                 .replicas = replicas_.size(),
                 .leading = leading(),
                 .version = node_.config.version,
                 .slow = load_.is_slow(),
                 .lags = load_.lags(),
                 .stopping = phase.stopping});
  std::set<NodeId> placed;
  for (const auto& [shard, replica] : replicas_) {
    for (const auto& [id, progress] : replica->core().membership().progress) {
      placed.insert(node_of(id));
    }
  }
  follow_members(placed, now.slow);
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.guest && node_.config.rules.bug != Bug::kGuestPlaced) {
      continue;
    }
    const NodeDigest* const digest = node_.members.digest(id);
    all.push_back({.node = id,
                   .region = peer.home.region,
                   .zone = peer.home.zone,
                   .eligibility = eligibility(peer, now),
                   .draining = digest != nullptr && digest->draining,
                   .fresh = {},
                   .replicas = digest == nullptr ? 0 : digest->replicas,
                   .leading = digest == nullptr ? 0 : digest->leading,
                   .version = peer.version,
                   .slow = digest != nullptr && digest->load.is_slow(),
                   .lags = digest != nullptr && digest->load.lags(),
                   .stopping = digest != nullptr && digest->stopping});
  }
  for (const NodeId id : placed) {
    // A voter that gossip does not know: it died before this node came.
    if (id != node_.config.id && !node_.members.peers().contains(id)) {
      missed_since_.try_emplace(id, now.slow);
      all.push_back({.node = id, .eligibility = eligibility({.id = id}, now)});
    }
  }
  std::erase_if(missed_since_, [&](const auto& one) { return !placed.contains(one.first); });
  several_missed_at_ = missed_since_.size() > 1 ? now.slow : several_missed_at_;
  return all;
}

bool ReplicaHost::run(const Phase& phase, Instant now) {
  std::vector<ShardId> ended;
  for (const auto& [shard, replica] : replicas_) {
    // One that has no configuration yet was only about to begin.
    if ((!replica->rests(now) && replica->is_removed()) ||
        (phase.leaving && replica->core().membership().progress.empty())) {
      ended.push_back(shard);
    }
  }
  for (const ShardId shard : ended) {
    end(shard);
  }
  if (now.slow < next_placement_ || (replicas_.empty() && !phase.draining)) {
    return false;
  }
  next_placement_ = base::beat_within(now.slow, kPlacementEvery);
  return true;
}

bool ReplicaHost::is_calm(const std::vector<PlacementCandidate>& candidates, TimePoint now) {
  std::map<NodeId, std::pair<Eligibility, bool>> eligibilities;
  for (const PlacementCandidate& candidate : candidates) {
    eligibilities[candidate.node] = {candidate.eligibility, candidate.draining};
  }
  if (eligibilities != eligibilities_) {
    eligibilities_ = std::move(eligibilities);
    changed_at_ = now;
  }
  return now - changed_at_ >= kCalm;
}

void ReplicaHost::place(const Phase& phase, Instant now) {
  PlacementOrder order{.candidates = candidates(phase, now),
                       .replicas = node_.config.replicas,
                       .silence = std::min(kSilence, node_.config.replace_after),
                       .balance = false};
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.guest && peer.live) {
      order.guests_know = std::min(order.guests_know, peer.version);
    }
  }
  if (is_calm(order.candidates, now.slow)) {
    order.balance = now.slow >= next_balance_;
  } else {
    for (PlacementCandidate& candidate : order.candidates) {
      candidate.leading = 0;  // whoever is next in order leads next
    }
  }
  const bool asks_again = now.slow >= next_removal_probe_;
  next_removal_probe_ = asks_again ? now.slow + kRemovalProbeEvery : next_removal_probe_;
  for (auto& [shard, replica] : replicas_) {
    if (replica->place(order, now) && order.balance) {
      order.balance = false;
      next_balance_ = now.slow + node_.rng.between(kBalanceEvery, 2 * kBalanceEvery);
    }
    // A learner never stands for election: that it was removed while it was away, nobody tells it.
    const bool forgotten =
        asks_again && !replica->leader() && !replica->votes_with(node_.config.id);
    if (phase.leaving || forgotten) {
      probe_removal(*replica);
    }
  }
}

void ReplicaHost::flush(Actions& out) {
  std::move(slot_writes_.begin(), slot_writes_.end(), std::back_inserter(out.writes));
  slot_writes_.clear();
}

TimePoint ReplicaHost::next_deadline(const Phase& phase, Instant now) const {
  if (!slot_writes_.empty()) {
    return now.slow;
  }
  TimePoint next = replicas_.empty() && !phase.draining ? base::kNever : next_placement_;
  for (const auto& [shard, replica] : replicas_) {
    next = std::min(next, replica->next_deadline(now));
  }
  return next;
}

}  // namespace brigade::node
