// Who is in the cluster: bootstrap, meeting, ends for good, and what operators do about them.
#include <algorithm>
#include <utility>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

using node::NodeId;
using node::ShardId;

constexpr Duration kMissedAfter = base::seconds(5);
constexpr Duration kInsistEvery = base::seconds(2);
constexpr int kInsistTries = 30;
constexpr std::size_t kVoters = 3;

raft::ConfState first_voters(const WorldConfig& config, std::uint32_t shard) {
  const std::size_t founders = std::min(config.founders, config.machines);
  raft::ConfState conf;
  for (std::size_t v = 0; v < std::min(kVoters, founders); ++v) {
    conf.voters.insert(node::replica_id(NodeId((shard + v) % founders + 1), 0));
  }
  return conf;
}

// A guest takes only commands about itself.
bool takes(const Machine& machine, const node::AdminRequest& request) {
  return !machine.guest || std::holds_alternative<node::Drain>(request) ||
         std::holds_alternative<node::Leave>(request);
}

}  // namespace

void found(Machine& machine, const WorldConfig& config, const node::Codec& codec) {
  for (std::uint32_t shard = 0; shard < config.shards; ++shard) {
    const raft::ConfState conf = first_voters(config, shard);
    if (conf.voters.contains(node::replica_id(machine.id, 0))) {
      Disk::Group& group = machine.disk.groups[ShardId(shard)];
      group.hard = {.term = raft::Term(1), .vote = {}, .commit = raft::Index(1)};
      group.snapshot.last = {.term = raft::Term(1), .index = raft::Index(1)};
      group.snapshot.conf = conf;
      const node::StateRecord meta =
          node::MetaRecord{.version = config.stored_version.value_or(config.version)};
      group.records[node::record_key(meta)] = codec.encode(meta);
    }
  }
}

void boot_replicas(Machine& machine, const node::Codec& codec, Instant now) {
  for (const auto& [shard, slot] : machine.disk.slots) {
    if (slot.removed) {
      machine.node->had_replica(shard, slot.id);
    } else {
      machine.disk.groups.try_emplace(shard);  // begun, and nothing came yet
    }
  }
  for (const auto& [shard, group] : machine.disk.groups) {
    const auto slot = machine.disk.slots.find(shard);
    const auto self =
        slot == machine.disk.slots.end() ? node::replica_id(machine.id, 0) : slot->second.id;
    node::ReplicaState state{.raft = {.hard = group.hard,
                                      .snapshot = group.snapshot,
                                      .entries = group.entries,
                                      .applied = raft::Index(group.applied)}};
    BRIGADE_CHECK(
        node::RecordPages::read({group.records.begin(), group.records.end()}, codec, state));
    machine.node->add_replica(machine.node->replica_config(shard, self), state, now);
  }
}

// Everybody hears at once that it is there: gossip is another world's business.
void World::meet(Machine& machine) {
  const Instant now = clock(machine);
  for (const auto& other : machines_) {
    if (other->guest ? guests_.is_live(other->id) : other->outcome != kNotJoined) {
      machine.node->seen(other->info(), now);
    }
    if (other->node && other.get() != &machine && !machine.guest) {
      other->node->seen(machine.info(), clock(*other));
    }
  }
  guests_.came(machine, now_);
}

void World::end(Machine& machine, const char* outcome) {
  machine.outcome = outcome;
  crash(machine.number);
  at(now_ + kMissedAfter, [this, &machine] {
    for (const auto& other : machines_) {
      if (other->node && !machine.guest) {
        other->node->seen(machine.info(), clock(*other));
      }
    }
  });
}

std::optional<std::size_t> World::transfer_target(ShardId shard) const {
  const node::Replica* leader = leading(shard);
  const raft::ReplicaId transfer_target =
      leader == nullptr ? raft::ReplicaId() : leader->core().transfer_target();
  return transfer_target ? std::optional(node::node_of(transfer_target).value() - 1) : std::nullopt;
}

void World::delay(std::size_t number, Duration more) {
  machines_[number]->late = more;
}

void World::destroy(std::size_t number) {
  end(*machines_[number], "dead");
}

void World::join() {
  for (const auto& machine : machines_) {
    if (machine->outcome == kNotJoined) {
      machine->outcome.clear();
      boot(*machine);
    }
  }
}

void World::found_anew() {
  ++cluster_;
  config_.key_seed.value = rng_.next();
  for (std::size_t number = 0; number < config_.founders; ++number) {
    crash(number);
    machines_[number]->lose_disk();
    found(*machines_[number], config_, codec_);
  }
}

void World::rejoin(std::size_t number) {
  if (std::exchange(machines_[number]->cluster, cluster_) != cluster_ &&
      config_.bug != node::Bug::kGuestKeepsState) {
    crash(number);
    restart(number);
  }
}

void World::upgrade(std::size_t number) {
  machines_[number]->version = node::kNewestVersion;
}

node::ClusterVersion World::version() const {
  node::ClusterVersion oldest = node::kNewestVersion;
  for (std::uint32_t shard = 0; shard < config_.shards; ++shard) {
    const node::Replica* leader = leading(ShardId(shard));
    oldest = leader == nullptr ? 0 : std::min(oldest, leader->store().meta().version);
  }
  return oldest;
}

bool World::ended(std::size_t number) const {
  return !machines_[number]->outcome.empty();
}

bool World::forgotten(std::size_t number) const {
  for (std::uint32_t shard = 0; shard < config_.shards; ++shard) {
    const node::Replica* leader = leading(ShardId(shard));
    if (leader == nullptr || !leader->store().removed(machines_[number]->id)) {
      return false;
    }
  }
  return true;
}

void World::ask(std::size_t number, const node::AdminRequest& request) {
  Machine& machine = *machines_[number];
  if (machine.node && now_ >= machine.paused_until && takes(machine, request)) {
    machine.node->admin(request, (node::Ticket{1} << 40U) + next_ticket_++, clock(machine));
    settle(machine);
  }
}

void World::recover(std::size_t number, ShardId shard, int withhold) {
  ask(number, node::RecoverShard{.shard = shard, .confirmed = true, .withhold = withhold});
}

void World::drain(std::size_t number, bool undo) {
  ask(number, node::Drain{.undo = undo});
}

void World::stop(std::size_t number, Duration lingers) {
  Machine& machine = *machines_[number];
  if (!machine.node || now_ < machine.paused_until) {
    return;
  }
  machine.node->drain();
  machine.stopping = true;
  machine.lingers = lingers;
  give_up_stop(machine, now_ + node::Lifecycle::kStopPatience);
  settle(machine);
}

void World::give_up_stop(Machine& machine, TimePoint when) {
  at(when, [this, &machine, life = machine.life] {
    if (machine.life == life) {
      const TimePoint later = machine.node->lifecycle().gives_up_at();
      later > clock(machine).slow ? give_up_stop(machine, machine.truly(later, now_))
                                  : exit_cleanly(machine);
    }
  });
}

void World::exit_cleanly(Machine& machine) {
  machine.held_slots = machine.node->held_slots(clock(machine));
  crash(machine.number);
  guests_.left(machine, now_);
  if (machine.starts_again) {
    at(now_, [this, &machine] { restart(machine.number); });
  }
}

void World::start_again(std::size_t number) {
  machines_[number]->starts_again = machines_[number]->stopping;
  restart(number);
}

bool World::stopped(std::size_t number) const {
  return !machines_[number]->node;
}

void World::leave(std::size_t number) {
  if (ended(number)) {
    return;
  }
  ask(number, node::Leave{});
  // A crash forgets the wish; who wants it asks again.
  at(now_ + kInsistEvery, [this, number] { leave(number); });
}

void World::remove(std::size_t number) {
  insist_on_removal(machines_[number]->name, kInsistTries);
}

void World::insist_on_removal(const std::string& name, int tries) {
  if (tries > 0) {
    ask(static_cast<std::size_t>(rng_.below(machines_.size())), node::Remove{.node = name});
    at(now_ + kInsistEvery, [this, name, tries] { insist_on_removal(name, tries - 1); });
  }
}

const node::Replica* World::leading(ShardId shard) const {
  const node::Replica* leader = nullptr;
  for (const auto& machine : machines_) {
    if (!machine->node || !machine->node->replicas().contains(shard)) {
      continue;
    }
    const node::Replica* one = machine->node->replicas().at(shard).get();
    if (one->serves() && (leader == nullptr || leader->core().term() < one->core().term())) {
      leader = one;
    }
  }
  return leader;
}

std::vector<std::size_t> World::voters(ShardId shard) const {
  std::vector<std::size_t> numbers;
  if (const node::Replica* leader = leading(shard)) {
    for (const raft::ReplicaId id : leader->core().membership().voters.ids()) {
      numbers.push_back(node::node_of(id).value() - 1);
    }
  }
  return numbers;
}

bool World::replicas_agree() const {
  std::map<std::pair<ShardId, raft::Index>, std::string> known;
  for (const auto& machine : machines_) {
    if (!machine->node) {
      continue;
    }
    for (const auto& [shard, replica] : machine->node->replicas()) {
      std::string records;
      node::RecordPosition from;
      replica->store().visit_records(from, SIZE_MAX, [&](const node::StateRecord& record) {
        node::pack_record(record, codec_, records);
      });
      const auto at = std::pair(shard, replica->core().log().applied());
      if (known.try_emplace(at, records).first->second != records) {
        return false;
      }
    }
  }
  return true;
}

}  // namespace brigade::sim
