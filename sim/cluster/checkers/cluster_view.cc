#include "sim/cluster/checkers/cluster_view.h"

#include <algorithm>
#include <utility>

#include "bucket/limit_kind.h"

namespace brigade::sim {

void for_each_applied(const node::Replica& replica, raft::Index since, const node::Codec& codec,
                      const std::function<void(const node::Command&)>& see) {
  const raft::Log& log = replica.core().log();
  for (raft::Index i = std::max(since.next(), log.first()); i <= log.applied(); i = i.next()) {
    node::Command command;
    const raft::Entry& entry = log.at(i);
    if (entry.kind == raft::EntryKind::kCommand && !entry.data.empty() &&
        codec.decode(entry.data.view(), command)) {
      see(command);
    }
  }
}

Tokens level_at(const node::Replica& leader, const node::LedgerId& id, Instant now) {
  const auto* const table = leader.store().counters().counting(id.limit);
  if (table == nullptr) {
    return leader.owned()->level(id, now);
  }
  const bucket::Counter counter = leader.owned()->quotas().counter(*table, id.key);
  return counter.left(leader.store().policy_of(id.limit, id.key, {})->spec,
                      table->head.age_of(counter));
}

bool follows_handover(const node::Replica& replica, raft::Term of, const node::Codec& codec) {
  const raft::Log& log = replica.core().log();
  const raft::Index before(replica.core().first_of_term().value() - 1);
  if (before < log.first()) {
    return false;
  }
  const raft::Entry& entry = log.at(before);
  node::Command command;
  return entry.id.term == of && entry.kind == raft::EntryKind::kCommand && !entry.data.empty() &&
         codec.decode(entry.data.view(), command) &&
         std::holds_alternative<node::Handover>(command);
}

ClusterView::ClusterView(Scene& scene, const KnownLimits& limits, OnApplied on_applied)
    : scene_(scene),
      limits_(limits),
      on_applied_(std::move(on_applied)),
      seen_(scene.machines().size()),
      deciders_(scene.shards()) {}

void ClusterView::watch() {
  watched_.clear();
  const auto add = [&](std::size_t spec, const Bucket& bucket) {
    const node::KeySpace keys(bucket.limit);
    const node::KeyHash key = keys.hash(bucket.key);
    const node::ShardId home = keys.home(key, scene_.shards());
    const AppliedLedgers& applied_ledgers = applied_ledgers_[home];
    const node::LedgerId at_home{.limit = bucket.limit, .key = key};
    const node::LedgerId whole{.limit = bucket.limit, .key = {}};
    watched_.push_back({.number = watched_.size(),
                        .spec = limits_.own_spec(bucket).value_or(spec),
                        .bucket = bucket,
                        .id = limits_.spec(spec).per_key ? at_home : whole,
                        .at_home = at_home,
                        .home = home,
                        .applied_ledgers = &applied_ledgers});
    look_up(watched_.back());
  };
  for (std::size_t i = 0; i < limits_.declared().size(); ++i) {
    const std::string& limit = limits_.spec(i).name;
    if (!limits_.spec(i).per_key) {
      add(i, {.limit = limit, .key = {}});
      continue;
    }
    for (const auto& [key, bucket] : limits_.keys()) {
      if (bucket.limit == limit) {
        add(i, bucket);
      }
    }
  }
  for (const Machine* machine : scene_.machines()) {
    seen_[machine->number].applied.clear();
    look_at(*machine);
  }
}

void ClusterView::update() {
  for (const Machine* machine : scene_.machines()) {
    if (machine->node.revision() != seen_[machine->number].revision) {
      look_at(*machine);
    }
  }
  note_deciders();
}

void ClusterView::check_nodes() {
  for (const Machine* machine : scene_.machines()) {
    if (machine->node && std::exchange(seen_[machine->number].unproven, false)) {
      machine->node->check_invariants();
    }
  }
}

// As of the last entry that anybody applied; what was minted since is counted with the next one.
void ClusterView::look_up(Watched& one) const {
  const auto ledger = one.applied_ledgers->ledgers.find(one.id);
  one.ledger = ledger == one.applied_ledgers->ledgers.end() ? nullptr : &ledger->second;
  const auto strict = one.applied_ledgers->strict.find(one.at_home);
  one.strictly = strict == one.applied_ledgers->strict.end() ? Tokens{} : strict->second.level;
  Tokens refundable;
  for (const auto& [id, reservation] : one.applied_ledgers->reservations) {
    if (reservation.bucket.key == one.at_home.key) {
      refundable += reservation.refundable;
    }
  }
  // It is cut before the bucket is touched.
  const Tokens size = limits_.spec(one.spec).burst + limits_.spec(one.spec).debt();
  one.strictly += std::clamp(size - one.strictly, Tokens{}, refundable);
}

// What an event may have changed of a process, or whether there is one.
void ClusterView::look_at(const Machine& machine) {
  const Process& node = machine.node;
  SeenMachine& seen = seen_[machine.number];
  seen.revision = node.revision();
  seen.observations.assign(watched_.size(), {});
  seen.replicas.assign(scene_.shards(), nullptr);
  seen.unproven = true;
  bool leads = false;
  if (node) {
    for (const auto& [shard, replica] : node->replicas()) {
      seen.replicas[shard.value()] = replica.get();
      leads = leads || replica->owned() != nullptr;
      if (const auto version = replica->store().meta().version;
          replica->serves() && version < node::kOldestVersion) {
        scene_.fail(machine.name + " serves shard " + std::to_string(shard.value()) +
                    " at cluster version " + std::to_string(version));
      }
      if (replica->serves() && replica->core().term().value() > terms_[shard]) {
        terms_[shard] = replica->core().term().value();
        ++scene_.totals().elections;
      }
    }
    for (const Watched& one : watched_) {
      ObservedBucket& observed = seen.observations[one.number];
      observed.limit = one.id.key == node::KeyHash{} ? node->bucket(one.id) : nullptr;
    }
  }
  if (seen.leads != leads) {
    seen.leads = leads;
    leaders_.clear();
    for (const Machine* one : scene_.machines()) {
      if (seen_[one->number].leads) {
        leaders_.push_back(one);
      }
    }
  }
  note_policies(seen);
  note_applied(seen);
}

// What is blocked drains at its last rate.
base::Rate ClusterView::rate_in(const node::TokenStore& store, const bucket::LimitSpec& spec) {
  const auto* known = spec.blocked() ? store.buckets().find(node::TableId(spec.name)) : nullptr;
  return known == nullptr ? spec.rate : known->keys.terms().rate;
}

// Policies change with the log only.
void ClusterView::note_policies(SeenMachine& machine) {
  bool same = machine.applied.size() == scene_.shards();
  machine.applied.resize(scene_.shards());
  for (std::uint32_t i = 0; i < scene_.shards(); ++i) {
    std::pair<raft::ReplicaId, raft::Index> applied;
    if (const node::Replica* replica = machine.replicas[i]) {
      applied = {replica->core().self(), replica->core().log().applied()};
    }
    same = same && machine.applied[i] == applied;
    machine.applied[i] = applied;
  }
  if (same) {
    return;
  }
  const auto widen = [](Policy& policy, const Policy& other) {
    policy = {.rate = std::max(policy.rate, other.rate), .slow = policy.slow || other.slow};
  };
  machine.policies.assign(limits_.size(), {});
  std::vector<Policy> last(limits_.size());
  policies_.swap(last);
  for (std::size_t i = 0; i < limits_.size(); ++i) {
    machine.policies[i].slow = limits_.is_implicit_prepaid(i);
    for (const node::Replica* replica : machine.replicas) {
      if (const auto* config =
              replica == nullptr ? nullptr : limits_.policy_in(replica->store(), i)) {
        widen(machine.policies[i],
              {.rate = rate_in(replica->store(), config->spec),
               .slow = bucket::kind_of(config->spec) == bucket::LimitKind::kPrepaid});
      } else if (replica != nullptr) {
        // A replica that is behind may still have an older and lower rate than the last.
        const auto* ended = replica->store().buckets().find(node::TableId(limits_.spec(i).name));
        widen(machine.policies[i],
              {.rate = ended != nullptr ? ended->keys.terms().rate : base::Rate{}});
      }
    }
    for (const SeenMachine& one : seen_) {
      widen(policies_[i], one.policies.size() > i ? one.policies[i] : Policy{});
    }
    // What is deleted drains at its last rate (protocol 2.4).
    if (policies_[i].rate == base::Rate{} && i < last.size()) {
      policies_[i].rate = last[i].rate;
    }
  }
}

// A grant counts from the moment it is committed, also while no machine that is up has applied it.
void ClusterView::note_applied(const SeenMachine& machine) {
  for (std::uint32_t i = 0; i < scene_.shards(); ++i) {
    const node::Replica* replica = machine.replicas[i];
    AppliedLedgers& applied_ledgers = applied_ledgers_[node::ShardId(i)];
    if (replica == nullptr || replica->core().log().applied() <= applied_ledgers.applied) {
      continue;
    }
    for_each_applied(*replica, applied_ledgers.applied, scene_.codec(),
                     [&](const node::Command& command) { on_applied_(node::ShardId(i), command); });
    applied_ledgers.applied = replica->core().log().applied();
    applied_ledgers.sessions = replica->store().sessions();
    applied_ledgers.ledgers = replica->store().ledgers();
    applied_ledgers.reservations = replica->store().reservations().all();
    for (Watched& one : watched_) {
      if (one.applied_ledgers == &applied_ledgers) {
        note_strict(one, replica->store(), applied_ledgers);
        look_up(one);
        for (SeenMachine& each : seen_) {
          if (each.observations.size() > one.number) {
            each.observations[one.number].looked_up = false;
          }
        }
      }
    }
  }
}

void ClusterView::note_strict(const Watched& one, const node::TokenStore& store,
                              AppliedLedgers& applied_ledgers) {
  const node::LedgerId id = store.bucket_of(one.at_home);
  const node::ConfigRecord* config = store.limit(id.limit);
  if (const auto* counted = store.counters().counting(one.at_home.limit);
      counted != nullptr && bucket::kind_of(config->spec) == bucket::LimitKind::kStrict) {
    const bucket::Counter counter = store.counter(*counted, id.key);
    const Tokens left = counter.left(config->spec, counted->head.age_of(counter));
    applied_ledgers.strict[one.at_home] = {.balance = {},
                                           .level = std::max(Tokens{}, left + config->spec.debt()),
                                           .burst = config->spec.burst};
    return;
  }
  const node::LoggedBuckets::Limit* known = store.buckets().find(id.limit, id.key);
  if (config == nullptr || known == nullptr ||
      bucket::kind_of(config->spec) != bucket::LimitKind::kStrict) {
    applied_ledgers.strict.erase(one.at_home);
    return;
  }
  const bucket::KeyBuckets::Balance balance = known->keys.balance(one.at_home.key);
  const auto before = applied_ledgers.strict.find(one.at_home);
  if (before != applied_ledgers.strict.end() && before->second.balance == balance &&
      before->second.burst == config->spec.burst) {
    return;  // what was minted since counts with its next entry: V drains later than that is
             // stamped
  }
  // What may be in debt has a burst more that can be charged.
  const Tokens level = store.buckets().level(id, store.meta().stamp) + config->spec.debt();
  applied_ledgers.strict[one.at_home] = {
      .balance = balance, .level = std::max(Tokens{}, level), .burst = config->spec.burst};
}

void ClusterView::note_stamps() {
  for (const Machine* machine : scene_.machines()) {
    for (std::uint32_t i = 0; i < scene_.shards(); ++i) {
      const node::Replica* replica = replicas(*machine)[i];
      if (const auto stamp =
              replica == nullptr ? std::nullopt : replica->stamp(scene_.clock(*machine))) {
        auto& times = stamped_[node::ShardId(i)];
        times.try_emplace(*stamp, scene_.now());
        while (!times.empty() && times.begin()->second + kAppliedWithin < scene_.now()) {
          times.erase(times.begin());
        }
      }
    }
  }
}

TimePoint ClusterView::stamped(const node::LedgerId& bucket, node::ShardTime stamp) const {
  const auto times = stamped_.find(node::KeySpace(bucket.limit).home(bucket.key, scene_.shards()));
  if (times == stamped_.end()) {
    return scene_.now();
  }
  const auto at = times->second.lower_bound(stamp);
  return at == times->second.end() ? scene_.now() : at->second;
}

// What is not in the log is decided by one leader at a time.
void ClusterView::note_deciders() {
  for (std::uint32_t i = 0; i < scene_.shards(); ++i) {
    std::vector<Decider>& deciders = deciders_[i];
    deciders.clear();
    for (const Machine* machine : leaders_) {
      const node::Replica* replica = replicas(*machine)[i];
      if (replica == nullptr || replica->owned() == nullptr) {
        continue;
      }
      const Instant now = scene_.clock(*machine);
      if (replica->owned()->in_authority(now)) {
        deciders.push_back({.machine = machine, .replica = replica, .now = now});
      }
    }
    if (deciders.size() > 1) {
      scene_.fail(deciders[0].machine->name + " and " + deciders[1].machine->name +
                  " both decide the keys of shard " + std::to_string(i));
    }
  }
}

const ClusterView::AccountOnRecord& ClusterView::account_of(const Machine& machine,
                                                            const Watched& one) {
  ObservedBucket& observed = seen_[machine.number].observations[one.number];
  if (std::exchange(observed.looked_up, true)) {
    return observed.account;
  }
  const node::Account account = observed.limit->share().account();
  observed.account = {.has_session = one.applied_ledgers->sessions.contains(account)};
  if (one.ledger != nullptr) {
    const auto share = one.ledger->shares().find(account);
    observed.account.share = share == one.ledger->shares().end() ? nullptr : &share->second;
  }
  return observed.account;
}

}  // namespace brigade::sim
