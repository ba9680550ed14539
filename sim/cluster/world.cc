#include "sim/cluster/world.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/proxy.h"
#include "wire/peer_codec.h"

namespace brigade::sim {
namespace {

using node::NodeId;
using node::ShardId;

constexpr std::uint64_t kAtOnceMax = 100'000;  // events without time passing, beside gossip

std::uint64_t mix(std::uint64_t hash, std::uint64_t value) {
  return (hash ^ value) * 0x100000001b3ULL;
}

adapt::ServiceLoad mean_of(const std::vector<adapt::ServiceLoad>& loads) {
  const auto count = static_cast<double>(loads.size());
  adapt::ServiceLoad mean;
  for (const adapt::ServiceLoad& load : loads) {
    mean = {.cpu = mean.cpu + load.cpu / count,
            .memory = load.memory,
            .network = mean.network + load.network / count,
            .stalls = mean.stalls + load.stalls / count};
  }
  return mean;
}

}  // namespace

World::World(const WorldConfig& config, const node::Codec& codec)
    : config_(config), codec_(codec), rng_(config_.seed) {
  totals_.places.resize(config_.machines);
  for (std::size_t i = 0; i < config_.machines; ++i) {
    auto machine = std::make_unique<Machine>();
    machine->number = i;
    machine->id = NodeId(i + 1);
    machine->name = "n" + std::to_string(i + 1);
    machine->region = i % config_.regions;
    machine->version = config_.version;
    machine->guest = i >= config_.founders && i < config_.founders + config_.guests;
    machine->outcome = i + config_.spares < config_.machines ? "" : kNotJoined;
    if (config_.faults.drift) {
      // Two clocks of one machine, both honest: the slow line is the slower, the fast the faster.
      const auto a = static_cast<std::int64_t>(rng_.below(1999)) - 999;
      const auto b = static_cast<std::int64_t>(rng_.below(1999)) - 999;
      machine->slow_ppm = std::min(a, b);
      machine->fast_ppm = std::max(a, b);
    }
    found(*machine, config_, codec_);
    machines_.push_back(std::move(machine));
  }
  checkers_ =
      std::make_unique<Checkers>(Scene(now_, machines_, proxies_, config_.shards, codec_, totals_));
  for (auto& machine : machines_) {
    restart(machine->number);
  }
  at(now_ + config_.gossip_every, [this] { gossip(); });
  inject_faults();
}

World::~World() = default;

const std::string& World::broken() const {
  return checkers_->broken();
}

Tokens World::tokens_of(const std::string& limit) {
  return checkers_->tokens_of(limit);
}

void World::at(TimePoint when, std::function<void()> act) {
  events_.push_back({.at = when, .order = order_++, .act = std::move(act)});
  std::push_heap(events_.begin(), events_.end(), std::greater<>());
}

Instant World::clock(const Machine& machine) const {
  return machine.clock(now_);
}

TimePoint Machine::truly(TimePoint local, TimePoint now) const {
  if (local == base::kNever) {
    return base::kNever;
  }
  const TimePoint shown = clock(now).slow;
  // What is always due may be the least of all times: no distance to it fits.
  const Duration ahead = std::max(local, shown) - shown;
  return now + ahead + ahead / 500 + Duration(1);
}

Duration World::exponential(Duration mean) {
  const double uniform = (static_cast<double>(rng_.below(1U << 30U)) + 1) / (1U << 30U);
  return Duration(
      static_cast<std::int64_t>(-std::log(uniform) * static_cast<double>(mean.count())));
}

// ---- machines ----

const node::Codec& World::codec_of(const Machine& machine) const {
  return config_.codecs.empty() ? codec_ : *config_.codecs[machine.number % config_.codecs.size()];
}

void World::boot(Machine& machine) {
  ++machine.life;
  machine.cluster = cluster_;
  machine.committing = false;
  machine.stopping = machine.starts_again = false;
  machine.drained_at.reset();
  machine.to_write.clear();
  if (machine.guest) {
    machine.id = NodeId(machine.id.value() + kNextGuestId);
    machine.held_slots.reset();
  }
  const Instant now = clock(machine);
  node::NodeConfig config{
      .id = machine.id,
      .boot = {rng_.next(), rng_.next()},
      .name = machine.name,
      .home = machine.home(),
      .shards = config_.shards,
      .bms_term = config_.bms_term,
      .start = machine.life,
      .rules = {.tau = config_.tau, .assignment = config_.assignment, .bug = config_.bug}};
  config.guest = machine.guest;
  config.rules.senders_kept = config_.senders_kept;
  config.key_seed = config_.key_seed;
  config.regional_throttle = config_.regional_throttle;
  config.version = machine.version;
  config.memory_max = config_.memory_max;
  config.snapshot_every = 200;
  // Every snapshot takes several parts, except where each of them costs a long round trip.
  config.snapshot_part = config_.regions > 1 ? 16'000 : 700;
  config.replace_after = config_.replace_after;
  config.check_every = config_.check_every;
  config.members_expected = machine.members_expected;
  config.held_slots = std::exchange(machine.held_slots, std::nullopt);
  machine.node.begin(
      std::make_unique<node::Node>(std::move(config), codec_of(machine), Prng(rng_.next()), now));
  boot_replicas(machine, codec_of(machine), now);
  if (machine.wall_clock.known()) {
    machine.node->wall_clock(machine.wall_clock.ms_at(now), now);
  }
  meet(machine);
  settle(machine);
}

void World::crash(std::size_t number) {
  Machine& machine = *machines_[number];
  machine.node.end();
  ++machine.life;
  std::erase_if(together_, [&](const auto& one) { return one.second.machine == machine.number; });
  checkers_->crashed(machine);
}

void World::restart(std::size_t number) {
  if (!machines_[number]->node && machines_[number]->outcome.empty()) {
    boot(*machines_[number]);
  }
}

void World::settle(Machine& machine, bool after_decision) {
  if (!machine.node || now_ < machine.paused_until) {
    return;
  }
  const Instant now = clock(machine);
  if (after_decision && machine.node->turn_due(now) > now.slow) {
    return wake(machine);
  }
  node::Actions actions = std::move(actions_);
  actions.clear();
  machine.node->settle(now, actions);
  machine.note_agreed(machine.node->agreed_time(), now);
  perform(machine, actions, now);
  actions_ = std::move(actions);
  if (machine.node->left() || machine.node->removed()) {
    end(machine, machine.node->left() ? "left" : "dead");
    return;
  }
  if (machine.stopping && machine.node->drained()) {
    if (now_ >= machine.drained_at.value_or(now_) + machine.lingers) {
      return exit_cleanly(machine);
    }
    machine.drained_at = machine.drained_at.value_or(now_);
  }
  wake(machine);
}

void World::wake(Machine& machine) {
  const TimePoint due = machine.truly(machine.node->next_deadline(clock(machine)), now_);
  if (due == base::kNever ||
      (machine.wakes != base::kNever && machine.wakes > now_ && machine.wakes <= due)) {
    return;
  }
  machine.wakes = due;
  at(due, [this, &machine, life = machine.life] {
    if (machine.life != life || !machine.node) {
      return;
    }
    if (now_ < machine.paused_until) {
      machine.wakes = machine.paused_until;
      at(machine.paused_until, [this, &machine, life] {
        if (machine.life == life) {
          settle(machine);
        }
      });
      return;
    }
    settle(machine);
  });
}

void World::note_traffic(const Machine& machine, const node::Send& send) {
  if (send.to != machine.id) {
    ++totals_.messages;
    totals_.places[machine.number].bytes +=
        config_.counts_bytes ? wire::encode(send.message, wire::Packing::kPacked).size() : 0;
  }
}

void World::note_traffic(const Machine& machine, const node::RaftSend& send) {
  if (config_.counts_bytes) {
    totals_.places[machine.number].raft_bytes +=
        wire::encode(wire::ShardMessage{.shard = send.shard, .message = send.message},
                     wire::Packing::kPacked)
            .size();
  }
}

void World::perform(Machine& machine, node::Actions& actions, Instant now) {
  add_to_hash(actions);
  for (node::Send& send : actions.sends) {
    if (now.fast >= send.expires) {
      continue;
    }
    note_traffic(machine, send);
    checkers_->sent(machine, send);
    const auto* const requests = std::get_if<node::DecisionRequests>(&send.message);
    const std::size_t parts = requests != nullptr ? requests->all.size() : 1;
    deliver(
        machine.id, send.to, Kind::kNode,
        [this, from = machine.id, message = std::move(send.message)](Machine& to, Instant when) {
          to.node->received(from, message, when);
          checkers_->reservations().received(to, message);
        },
        parts);
  }
  for (node::RaftSend& send : actions.raft) {
    note_traffic(machine, send);
    deliver(machine.id, send.to, Kind::kRaft,
            [shard = send.shard, message = std::move(send.message)](Machine& to, Instant when) {
              to.node->received(shard, message, when);
            });
  }
  if (listener_) {
    listener_(actions);
  }
  if (!actions.writes.empty()) {
    store(machine, std::move(actions.writes));
    actions.writes.clear();
  }
  for (const node::SettleAnswer& answer : actions.settled) {
    note_settled(answer.reply);
  }
  for (const node::Answer& answer : actions.answers) {
    if (!end_together(machine, answer)) {
      answered(machine, answer);
    }
  }
  for (const node::CopyProblem& problem : actions.problems) {
    if (!config_.repairs) {
      checkers_->fail(machine.name + "'s copy of shard " + std::to_string(problem.shard.value()) +
                      ": " + problem.what);
    }
  }
  for (const base::TraceEvent& note : actions.notes) {
    totals_.hash = mix(totals_.hash, note.a ^ note.b);
  }
}

// One storage thread: what comes while it commits waits, and is one commit after that.
void World::store(Machine& machine, std::vector<node::GroupWrite> writes) {
  machine.takes = Duration(1 + static_cast<std::int64_t>(rng_.below(
                                   static_cast<std::uint64_t>(config_.faults.disk_max.count()))));
  std::move(writes.begin(), writes.end(), std::back_inserter(machine.to_write));
  if (!machine.committing) {
    commit(machine);
  }
}

void World::commit(Machine& machine) {
  machine.committing = true;
  at(std::max(now_, machine.disk_hangs_until) + machine.takes + machine.slow_disk,
     [this, &machine, life = machine.life, writes = std::exchange(machine.to_write, {})] {
       if (machine.life != life) {
         return;  // the process died first: nothing of it is durable
       }
       machine.committing = false;
       if (!machine.to_write.empty()) {
         commit(machine);
       }
       for (const node::GroupWrite& write : writes) {
         machine.disk.write(write);
         if (!write.persists.empty()) {
           machine.node->persisted(write, clock(machine));
         }
       }
       settle(machine);
     });
}

// `act` is what the receiver does when it comes.
template <class Act>
void World::deliver(NodeId from, NodeId to, Kind kind, Act act, std::size_t parts) {
  if (machine_of(to) >= machines_.size() || machines_[machine_of(to)]->id != to ||
      (raft_cut_ && kind == Kind::kRaft)) {
    return;
  }
  Machine& sender = *machines_[machine_of(from)];
  Machine& receiver = *machines_[machine_of(to)];
  if (receiver.guest && kind == Kind::kRaft) {
    checkers_->fail("the guest " + receiver.name + " is given a replica");
  }
  if (sender.cut || receiver.cut || receiver.deaf_to.contains(sender.number) ||
      rng_.below(1000) <
          config_.faults.loss_permille + sender.loss_permille + receiver.loss_permille) {
    return;
  }
  if (rng_.below(1000) < config_.faults.double_permille) {
    carry(sender, receiver, kind, act, parts);
  }
  carry(sender, receiver, kind, std::move(act), parts);
}

template <class Act>
void World::carry(const Machine& sender, Machine& receiver, Kind kind, Act act, std::size_t parts) {
  const bool slow = rng_.below(1000) < config_.faults.slow_permille &&
                    (kind == Kind::kNode || config_.faults.slow_raft);
  const Duration most = slow ? config_.faults.slow_max : config_.faults.delay_max;
  const Duration delay =
      config_.faults.delay_min + receiver.late + sender.distance_to(receiver) + some(most);
  TimePoint arrives = now_ + delay;
  // A far link keeps the order, as its connection does. Otherwise a flood of refused requests would
  // overtake each other again and again, and each time costs a round trip (protocol 6.1).
  if (!slow && sender.region != receiver.region) {
    TimePoint& last = receiver.last_arrival[sender.number];
    arrives = last = std::max(last, arrives);
  }
  if (config_.message_cost > Duration::zero()) {
    receiver.busy_until = std::max(receiver.busy_until, now_) +
                          config_.message_cost * static_cast<std::int64_t>(parts);
    arrives = std::max(arrives, receiver.busy_until);
  }
  at(arrives, [this, &receiver, id = receiver.id, of = sender.cluster, act = std::move(act)] {
    if (!receiver.node || receiver.id != id || receiver.cluster != of) {
      return;
    }
    if (now_ < receiver.paused_until) {
      at(receiver.paused_until, [this, &receiver, act, life = receiver.life] {
        if (receiver.life == life && receiver.node) {
          act(receiver, clock(receiver));
          settle(receiver);
        }
      });
      return;
    }
    act(receiver, clock(receiver));
    settle(receiver);
  });
}

void World::gossip() {
  guests_.follow(now_);
  // Where one link is broken, a third machine passes the news on.
  const auto teller_of = [&](const Machine& source, const Machine& hearer) -> const Machine& {
    const auto relays = [&](const auto& one) {
      return one->node && !one->cut && !source.cut && one->number != hearer.number &&
             !one->deaf_to.contains(source.number) && !hearer.deaf_to.contains(one->number);
    };
    const auto third = hearer.deaf_to.contains(source.number)
                           ? std::ranges::find_if(machines_, relays)
                           : machines_.end();
    return third == machines_.end() ? source : **third;
  };
  for (const auto& machine : machines_) {
    if (!machine->node || now_ < machine->paused_until) {
      continue;
    }
    if (now_ >= machine->sampled_at + base::seconds(1)) {
      machine->sampled_at = now_;
      const std::chrono::duration<double, std::milli> sync =
          machine->slow_disk + config_.faults.disk_max / 2;
      const std::chrono::duration<double, std::milli> stood =
          std::exchange(machine->stood_still, {});
      machine->node->loaded({.queue_ms = stood.count(),
                             .sync_ms = sync.count(),
                             .server = mean_of(std::exchange(machine->server_loads, {}))},
                            clock(*machine));
      machine->members_expected = machine->node->members_expected();
    }
    const node::NodeDigest digest = machine->node->digest(clock(*machine));
    for (const auto& other : machines_) {
      if (other != machine && other->outcome != kNotJoined) {
        deliver(teller_of(*machine, *other).id, other->id, Kind::kNode,
                [this, id = machine->id, digest](Machine& to, Instant when) {
                  if (id.value() < kNextGuestId || guests_.is_live(id)) {
                    to.node->heard(id, digest, when);
                  }
                });
      }
    }
  }
  at(now_ + config_.gossip_every, [this] { gossip(); });
}

void World::sample_server(std::size_t number, const adapt::ServiceLoad& load) {
  Machine& machine = *machines_[number];
  if (!machine.node) {
    return;
  }
  machine.server_loads.push_back(load);
  at_node(number, [&](node::Node& node, Instant now) { node.sampled(load, now); });
}

// ---- clients ----

void World::load(const Demand& demand) {
  if (!demand.key.empty()) {
    checkers_->asks_for({.limit = demand.limit, .key = demand.key});
  }
  for (const Demand& part : demand.with) {
    checkers_->asks_for({.limit = part.limit, .key = part.key});
  }
  at(std::max(now_, demand.from), [this, &one = demands_.emplace_back(demand)] { arrive(one); });
}

Tokens World::cost_of(const Demand& demand) {
  if (demand.cost_max <= demand.cost) {
    return demand.cost;
  }
  const double ratio = demand.cost_max.as_double() / demand.cost.as_double();
  const double drawn = static_cast<double>(rng_.below(1U << 30U)) / (1U << 30U);
  return Tokens::whole(static_cast<std::int64_t>(demand.cost.as_double() * std::pow(ratio, drawn)));
}

Tokens World::counted_for(const Machine& machine, const node::AcquireRequest& request) {
  return std::max(request.cost, machine.node->price(request));
}

bool World::ask_node(std::size_t number, const std::function<bool(node::Node&, Instant)>& request) {
  Machine& machine = *machines_[number];
  if (!machine.node || now_ < machine.paused_until) {
    return false;
  }
  settle(machine, request(*machine.node.operator->(), clock(machine)));
  return true;
}

void World::arrive(Demand& demand) {
  if (now_ >= demand.until) {
    return;
  }
  at(now_ + exponential(Duration(static_cast<std::int64_t>(1e9 / demand.per_second))),
     [this, &demand] { arrive(demand); });
  const std::size_t number = demand.machine;
  demand.machine = (number + (demand.around ? 1 : 0)) % machines_.size();
  Machine& machine = *machines_[number];
  const Tokens cost = cost_of(demand);
  ++totals_.requests;
  totals_.offered += cost;
  totals_.places.at(number).offered += cost;
  totals_.limits[demand.limit].offered += cost;
  const Bucket bucket{.limit = demand.limit, .key = demand.key};
  if (!demand.charge) {
    offer_central(demand.limit, demand.key, cost, demand.wait, demand.priority);
  }
  if (!machine.node || now_ < machine.paused_until) {
    return;
  }
  if (demand.reserve || !demand.with.empty()) {
    arrive_with_others(demand, machine);
    settle(machine);
    return;
  }
  const Instant now = clock(machine);
  const node::Ticket ticket = next_ticket_++;
  const node::AcquireRequest request{.limit = demand.limit,
                                     .key = demand.key,
                                     .cost = cost,
                                     .wait = demand.wait,
                                     .priority = demand.priority,
                                     .charge = demand.charge};
  const Tokens price = counted_for(machine, request);
  const auto decision = acquire(machine, request, ticket);
  last_decision_ = decision.value_or(last_decision_);
  totals_.answers += decision ? 1 : 0;
  totals_.no_rights += decision && decision->verdict == node::Verdict::kNoRights ? 1 : 0;
  if (!decision) {
    parked_[ticket] = {.limit = demand.limit,
                       .key = demand.key,
                       .cost = cost,
                       .price = price,
                       .priority = demand.priority,
                       .charge = demand.charge,
                       .at = now_};
    checkers_->losses().asked(bucket, ticket, price);
  } else if (demand.charge) {
    checkers_->admissions().charged(bucket, cost - decision->overdraft.value_or(cost), now_);
  } else if (decision->admitted() && now.fast < decision->valid_until) {
    admitted(machine, demand.limit, cost);
    totals_.classes[demand.priority].admitted += cost;
    checkers_->spent_by(demand.priority, bucket, price, now_);
    if (!bucket.key.empty() && decision->source == node::Source::kBorrowed) {
      totals_.in_advance += cost;
    }
  }
  settle(machine, decision.has_value());
}

void World::answered(Machine& machine, const node::Answer& answer) {
  if (answer.ticket == look_ticket_) {
    looked_ = answer.decision.remaining;
  }
  const auto parked = parked_.extract(answer.ticket);
  if (!parked) {
    return;
  }
  const Parked& asked = parked.mapped();
  const Bucket bucket{.limit = asked.limit, .key = asked.key};
  last_decision_ = answer.decision;
  ++totals_.answers;
  const node::Verdict verdict = answer.decision.verdict;
  totals_.no_rights +=
      verdict == node::Verdict::kNoRights || verdict == node::Verdict::kUncertain ? 1 : 0;
  if (answer.decision.admitted() || answer.decision.overdraft) {
    checkers_->losses().answered(bucket, answer.ticket);
  }
  // What another node decided was counted when its answer left there.
  const bool counted = answer.decision.decided_by ||
                       checkers_->decisions().may_be_counted(machine.id, bucket, asked.at);
  if (asked.charge) {
    if (answer.decision.overdraft && !counted) {
      checkers_->admissions().charged(bucket, asked.cost - *answer.decision.overdraft, asked.at);
    }
  } else if (answer.decision.admitted() && clock(machine).fast < answer.decision.valid_until) {
    admitted(machine, asked.limit, asked.cost);
    totals_.classes[asked.priority].admitted += asked.cost;
    ++totals_.late_admissions;
    if (!counted) {
      checkers_->spent_by(asked.priority, bucket, asked.price, asked.at);
    } else if (!answer.decision.decided_by) {  // decided here, for the first time or again
      checkers_->admissions().note_taken(bucket, asked.price);
    }
  }
}

// What one bucket without any delay would have admitted of the same requests. Who waits may have
// what will be minted until then: it is as if the bucket held that much more for it alone.
void World::offer_central(const std::string& limit, const std::string& key, Tokens cost,
                          Duration wait, const std::string& priority) {
  const bucket::LimitSpec* spec = checkers_->limits().find(limit);
  if (spec == nullptr) {
    return;
  }
  const Duration most = spec->queue.max_wait;
  const Tokens size = spec->burst + spec->rate.over(most);
  const auto [it, fresh] =
      central_.try_emplace({limit, key}, bucket::TokenBucket(spec->rate, size, size, now_));
  it->second.mint(now_);
  totals_.classes[priority].offered += cost;
  const Tokens reserve = spec->kept_from(priority, spec->burst);
  if (it->second.take(cost, reserve + spec->rate.over(most - std::min(wait, most)))) {
    totals_.classes[priority].central += cost;
    totals_.central += cost;
    totals_.limits[limit].central += cost;
  }
}

void World::admitted(Machine& machine, const std::string& limit, Tokens cost) {
  ++totals_.admissions;
  totals_.admitted += cost;
  totals_.places.at(machine.number).admitted += cost;
  totals_.limits[limit].admitted += cost;
  totals_.hash = mix(totals_.hash, machine.id.value() ^
                                       static_cast<std::uint64_t>(now_.time_since_epoch().count()));
}

void World::declare(bucket::LimitSpec spec) {
  checkers_->declare(std::move(spec));
}

// Again until somebody serves them: the first try may meet a crash.
void World::declare_all() {
  Machine& machine = *machines_[rng_.below(machines_.size())];
  if (machine.node && !machine.guest && now_ >= machine.paused_until) {
    const auto declared = checkers_->limits().declared();
    if (machine.node->limits().size() + throttles_.size() >= declared.size()) {
      return;
    }
    std::vector<bucket::LimitSpec> limits(declared.begin(), declared.end());
    std::erase_if(limits, [&](const auto& spec) { return throttles_.contains(spec.name); });
    std::ranges::for_each(limits, declare_overdraft);
    machine.node->admin(node::PutLimits{.limits = std::move(limits), .erase = true},
                        (node::Ticket{1} << 40U) + next_ticket_++, clock(machine));
    settle(machine);
  }
  at(now_ + base::seconds(1), [this] { declare_all(); });
}

bool World::run(TimePoint until) {
  if (!declared_) {
    declared_ = true;
    declare_all();
  }
  checkers_->watch();
  while (!events_.empty() && events_.front().at <= until && broken().empty()) {
    std::pop_heap(events_.begin(), events_.end(), std::greater<>());
    const Event event = std::move(events_.back());
    events_.pop_back();
    now_ = std::max(now_, event.at);
    event.act();
    ++totals_.events;
    at_once_ = now_ - last_step_ > std::chrono::microseconds(1) ? 0 : at_once_ + 1;
    last_step_ = now_;
    if (at_once_ > kAtOnceMax + 2 * machines_.size() * machines_.size()) {
      checkers_->fail("time stands still: a deadline is always due");
    }
    if (totals_.events % config_.looks_every == 0) {
      checkers_->check();
    }
  }
  return broken().empty();
}

}  // namespace brigade::sim
