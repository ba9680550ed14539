// The checker, after every event: W = V + Phi <= b, accounts exist, one leader decides.
#include <algorithm>
#include <map>
#include <utility>

#include "sim/cluster/machine.h"
#include "sim/cluster/proxy.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

using node::ShardId;

}  // namespace

void World::fail(std::string why) {
  if (broken_.empty()) {
    broken_ = std::move(why);
  }
}

// ---- what is looked up before it is checked ----

// What was declared, and is asked for, from now on.
void World::watch() {
  watched_.clear();
  deciders_.resize(config_.shards);
  const auto add = [&](std::size_t spec, const Bucket& bucket) {
    const node::KeySpace keys(bucket.limit);
    const node::KeyHash key = keys.hash(bucket.key);
    const ShardId home = keys.home(key, config_.shards);
    const AppliedLedgers& applied_ledgers = applied_ledgers_[home];
    const node::LedgerId at_home{.limit = bucket.limit, .key = key};
    const node::LedgerId whole{.limit = bucket.limit, .key = {}};
    const auto own = own_specs_.find(bucket);
    watched_.push_back({.number = watched_.size(),
                        .spec = own == own_specs_.end() ? spec : own->second,
                        .bucket = bucket,
                        .id = specs_[spec].per_key ? at_home : whole,
                        .at_home = at_home,
                        .home = home,
                        .queue = &queues_[bucket],
                        .applied_ledgers = &applied_ledgers});
    look_up(watched_.back());
  };
  for (std::size_t i = 0; i < declared_limits_; ++i) {
    const std::string& limit = specs_[i].name;
    if (!specs_[i].per_key) {
      add(i, {.limit = limit, .key = {}});
      continue;
    }
    for (const auto& [key, bucket] : keys_) {
      if (bucket.limit == limit) {
        add(i, bucket);
      }
    }
  }
  for (const auto& machine : machines_) {
    machine->applied.clear();
    look_at(*machine);
  }
}

// As of the last entry that anybody applied; what was minted since is counted with the next one.
void World::look_up(Watched& one) const {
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
  const Tokens size = specs_[one.spec].burst + specs_[one.spec].debt();
  one.strictly += std::clamp(size - one.strictly, Tokens{}, refundable);
}

// What an event may have changed of a process, or whether there is one.
void World::look_at(Machine& machine) {
  const Process& node = std::as_const(machine).node;
  machine.observations.assign(watched_.size(), {});
  machine.replicas.assign(config_.shards, nullptr);
  machine.unproven = true;
  bool leads = false;
  if (node) {
    for (const auto& [shard, replica] : node->replicas()) {
      machine.replicas[shard.value()] = replica.get();
      leads = leads || replica->owned() != nullptr;
      if (replica->serves() && replica->core().term().value() > terms_[shard]) {
        terms_[shard] = replica->core().term().value();
        ++totals_.elections;
      }
    }
    for (const Watched& one : watched_) {
      Machine::ObservedBucket& observed = machine.observations[one.number];
      observed.limit = node->bucket(one.id);
    }
  }
  if (machine.leads != leads) {
    machine.leads = leads;
    leaders_.clear();
    for (const auto& one : machines_) {
      if (one->leads) {
        leaders_.push_back(one.get());
      }
    }
  }
  note_policies(machine);
  note_applied(machine);
}

// They change with the log only.
void World::note_policies(Machine& machine) {
  bool same = machine.applied.size() == config_.shards;
  machine.applied.resize(config_.shards);
  for (std::uint32_t i = 0; i < config_.shards; ++i) {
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
  machine.policies.assign(specs_.size(), {});
  std::vector<Policy> last(specs_.size());
  policies_.swap(last);
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    for (const node::Replica* replica : machine.replicas) {
      if (const auto* config = replica == nullptr ? nullptr : policy_in(replica->store(), i)) {
        widen(machine.policies[i], {.rate = rate_in(replica->store(), config->spec),
                                    .slow = node::logs_ahead(config->spec)});
      }
    }
    for (const auto& one : machines_) {
      widen(policies_[i], one->policies.size() > i ? one->policies[i] : Policy{});
    }
    // What is deleted drains at its last rate (protocol 2.4).
    if (policies_[i].rate == base::Rate{} && i < last.size()) {
      policies_[i].rate = last[i].rate;
    }
  }
}

// A grant counts from the moment it is committed, also while no machine that is up has applied it.
void World::note_applied(const Machine& machine) {
  for (std::uint32_t i = 0; i < config_.shards; ++i) {
    const node::Replica* replica = machine.replicas[i];
    AppliedLedgers& applied_ledgers = applied_ledgers_[ShardId(i)];
    if (replica == nullptr || replica->core().log().applied() <= applied_ledgers.applied) {
      continue;
    }
    note_bursts(*replica, applied_ledgers.applied);
    applied_ledgers.applied = replica->core().log().applied();
    applied_ledgers.sessions = replica->store().sessions();
    applied_ledgers.ledgers = replica->store().ledgers();
    applied_ledgers.reservations = replica->store().reservations().all();
    for (Watched& one : watched_) {
      if (one.applied_ledgers == &applied_ledgers) {
        note_strict(one, replica->store(), applied_ledgers);
        look_up(one);
        for (const auto& each : machines_) {
          if (each->observations.size() > one.number) {
            each->observations[one.number].looked_up = false;
          }
        }
      }
    }
  }
}

void World::note_strict(const Watched& one, const node::TokenStore& store,
                        AppliedLedgers& applied_ledgers) {
  const node::LedgerId id = store.bucket_of(one.at_home);
  const node::ConfigRecord* config = store.limit(id.limit);
  const node::LoggedBuckets::Limit* known = store.buckets().find(id.limit, id.key);
  if (config == nullptr || known == nullptr || config->spec.mode != bucket::Mode::kStrict) {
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

// Only where strict limits are reserved: they count from the stamp of their entry.
void World::note_stamps() {
  for (const auto& machine : machines_) {
    for (std::uint32_t i = 0; i < config_.shards; ++i) {
      const node::Replica* replica = machine->replicas[i];
      if (const auto stamp = replica == nullptr ? std::nullopt : replica->stamp(clock(*machine))) {
        auto& times = stamped_[ShardId(i)];
        times.try_emplace(*stamp, now_);
        while (!times.empty() && times.begin()->second + kLate < now_) {
          times.erase(times.begin());
        }
      }
    }
  }
}

TimePoint World::stamped(const node::LedgerId& bucket, node::ShardTime stamp) const {
  const auto times = stamped_.find(node::KeySpace(bucket.limit).home(bucket.key, config_.shards));
  if (times == stamped_.end()) {
    return now_;
  }
  const auto at = times->second.lower_bound(stamp);
  return at == times->second.end() ? now_ : at->second;
}

// What is not in the log is decided by one leader at a time.
void World::note_deciders() {
  for (std::uint32_t i = 0; i < config_.shards; ++i) {
    std::vector<Decider>& deciders = deciders_[i];
    deciders.clear();
    for (const Machine* machine : leaders_) {
      const node::Replica* replica = machine->replicas[i];
      if (replica == nullptr || replica->owned() == nullptr) {
        continue;
      }
      const Instant now = clock(*machine);
      if (replica->owned()->in_authority(now)) {
        deciders.push_back({.machine = machine, .replica = replica, .now = now});
      }
    }
    if (deciders.size() > 1) {
      fail(deciders[0].machine->name + " and " + deciders[1].machine->name +
           " both decide the keys of shard " + std::to_string(i));
    }
  }
}

// ---- Phi ----

void World::look_up_account(const Watched& one, Machine& machine) const {
  Machine::ObservedBucket& observed = machine.observations[one.number];
  const node::Account account = observed.limit->share().account();
  observed.looked_up = true;
  observed.has_session = one.applied_ledgers->sessions.contains(account);
  observed.share = nullptr;
  if (one.ledger != nullptr) {
    const auto share = one.ledger->shares().find(account);
    observed.share = share == one.ledger->shares().end() ? nullptr : &share->second;
  }
}

// What the log says that a node's shares are, of all its sessions.
Tokens World::room_of(const Watched& one, node::NodeId holder) {
  Tokens size;
  for (const auto& [account, share] : one.ledger->shares()) {
    const auto session = one.applied_ledgers->sessions.find(account);
    if (session != one.applied_ledgers->sessions.end() && session->second.node == holder) {
      size += share.size;
    }
  }
  return size;
}

Tokens World::spendable(const Watched& one) {
  Tokens sum = one.ledger == nullptr ? Tokens{} : one.ledger->pool().level;
  for (const auto& machine : machines_) {
    const Machine::ObservedBucket& observed = machine->observations[one.number];
    if (observed.limit == nullptr) {
      continue;
    }
    const node::ShareBucket& own = observed.limit->share();
    const Instant now = clock(*machine);
    if (!own.valid(now)) {
      continue;
    }
    if (!observed.looked_up) {
      look_up_account(one, *machine);
    }
    if (!observed.has_session) {
      fail(machine->name + " may spend of " + one.id.limit + " from account " +
           std::to_string(own.account().value()) + ", which has ended");
    }
    sum += share_tokens(own, observed.share, now);
  }
  sum += proxies_.empty() ? Tokens{} : spendable_by_proxies(one);
  std::map<node::NodeId, Tokens> lent;
  each_lease(one, [&](node::NodeId giver, Tokens left, bucket::Permille) {
    sum += left;
    lent[giver] += left;
  });
  for (const auto& [giver, tokens] : lent) {
    if (one.ledger != nullptr && tokens > room_of(one, giver)) {
      fail("leases of " + one.id.limit + " from node " + std::to_string(giver.value()) +
           " take more room than it has: " + std::to_string(tokens.as_double()));
    }
  }
  return sum;
}

Tokens World::tokens_of(const std::string& limit) {
  watch();
  const auto one = std::find_if(watched_.begin(), watched_.end(),
                                [&](const auto& each) { return each.id.limit == limit; });
  return one == watched_.end() ? Tokens{} : spendable(*one);
}

// Of one key: what leaders that are in authority could still spend of it.
Tokens World::spendable_at_home(const Watched& one) const {
  Tokens sum;
  for (const Decider& decider : deciders_[one.home.value()]) {
    const node::OwnedBuckets& owned = *decider.replica->owned();
    const node::LedgerId& id = one.at_home;
    if (owned.changing(id.limit, id.key)) {
      continue;  // nothing is decided until its leader has applied what others may have applied
    }
    // The owner cuts what is refundable before it touches the key.
    const Tokens level = owned.level(id, decider.now);
    const Tokens room = specs_[one.spec].burst - owned.lent(id.key) - level;
    const std::string limit = decider.replica->store().bucket_of(id).limit;
    // What may be in debt has a burst more that can be charged.
    const bool strict = specs_[one.spec].mode == bucket::Mode::kStrict;  // decided in the log
    const Tokens debt = strict ? Tokens{} : specs_[one.spec].debt();
    sum += std::max(level, -debt) + debt +
           std::min(owned.reservations().refundable(limit, id.key), std::max(Tokens{}, room));
  }
  return sum;
}

// ---- W ----

// A change counts from when its leader stamped it. Until somebody has applied it, it may be any
// that was ever wished.
base::Rate World::coming_rate(const Watched& one) const {
  const auto changes = [&](const Machine* machine) {
    const node::Replica* replica = machine->replicas[one.home.value()];
    return replica != nullptr && replica->owned() != nullptr &&
           replica->owned()->changing(one.id.limit, one.id.key);
  };
  const auto fastest = fastest_.find(specs_[one.spec].name);
  return fastest != fastest_.end() && std::any_of(leaders_.begin(), leaders_.end(), changes)
             ? fastest->second
             : base::Rate{};
}

void World::check_bucket(const Watched& one) {
  const bucket::LimitSpec& spec = specs_[one.spec];
  const base::Rate rate = std::max({spec.rate, policies_[one.spec].rate, coming_rate(one)});
  const Tokens queue = one.queue->level(now_, rate);
  // A limit that changes its kind may be in two places for a while.
  const Tokens phi = one.strictly + spendable(one) + spendable_at_home(one);
  // The queue drains in whole micro-tokens at each event, rounded down each time.
  Tokens slack = Tokens::micro(static_cast<std::int64_t>(totals_.events) + 16);
  if (one.queue->late() && one.applied_ledgers->reservations.empty()) {
    // Strict limits mint from entries' stamps, V drains from answers: a process that stood still
    // gives all of them at once, and waits for an answer for a second.
    slack += rate.over(kPauseMax + base::seconds(1));
  }
  const Tokens over = queue + phi - check_lowerings(one, phi, rate, slack) - spec.debt();
  totals_.worst = std::max(totals_.worst, over);
  if (over > slack) {
    fail("W exceeds the burst of " + spec.name + " " + one.bucket.key + " by " +
         std::to_string(over.as_double()) + " tokens (queue " + std::to_string(queue.as_double()) +
         ") at " + std::to_string((now_.time_since_epoch() - base::seconds(1000)).count() / 1000) +
         " us");
  }
}

void World::check() {
  for (const auto& machine : machines_) {
    if (machine->node.touched()) {
      look_at(*machine);
    }
  }
  if (strict_) {
    note_stamps();
  }
  note_reservations();
  note_deciders();
  for (const Watched& one : watched_) {
    check_bucket(one);
    check_classes(one);
    if (policies_[one.spec].slow) {
      check_reign(one);
    }
  }
  passing_.clear();
  if (totals_.events % 64 == 0) {
    for (const auto& machine : machines_) {
      if (machine->node && machine->unproven) {
        std::as_const(*machine).node->check_invariants();
        machine->unproven = false;
      }
    }
    forget_leases();
  }
}

}  // namespace brigade::sim
