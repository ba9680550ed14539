#include "sim/cluster/slot_world.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/recovery.h"
#include "sim/cluster/slot_clients.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

constexpr Duration kSlotHold = base::seconds(3);
constexpr Duration kSlotWait = base::milliseconds(1500);
// Longer than World::change() repeats a change.
constexpr Duration kBetweenSlotChanges = base::seconds(5);
// The service behind the adaptive limits is well and overloaded in turn, for so long.
constexpr Duration kServicePhase = base::seconds(4);

bucket::LimitSpec with_slots(const char* name, std::uint32_t in_flight) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.in_flight = in_flight;
  spec.hold = kSlotHold;
  spec.queue.max_wait = kSlotWait;
  return spec;
}

bucket::LimitSpec with_tokens(bucket::LimitSpec spec, std::int64_t per_second, std::int64_t burst) {
  spec.set_rate({.amount = Tokens::whole(per_second), .period = base::seconds(1)});
  spec.burst = Tokens::whole(burst);
  return spec;
}

bucket::LimitSpec adapting_from(std::uint32_t min_slots, bucket::LimitSpec spec) {
  spec.adapt.min_slots = min_slots;
  return spec;
}

bucket::LimitSpec for_each_key(bucket::LimitSpec spec) {
  spec.per_key = true;
  return spec;
}

Faults slot_faults(std::uint64_t seed) {
  return {.loss_permille = 10,
          .double_permille = 20,
          .slow_permille = 20,
          .slow_raft = false,
          .crash_every = base::seconds(15),
          .leader_crash_every = base::seconds(10),
          .partition_every = base::seconds(12),
          .pause_every = base::seconds(20),
          .disk_max = base::milliseconds(seed % 2 == 0 ? 60 : 3)};
}

class SlotWorkload {
 public:
  SlotWorkload(World& world, const SeedRun& seed_run)
      : world_(world),
        clients_(world),
        rng_(seed_run.seed),
        begin_(world.now() + base::seconds(3)),
        end_(begin_ + seed_run.lasts) {}

  void load() {
    bucket::LimitSpec classes = with_slots("classes", 6);
    classes.priorities = {{.name = "low", .reserved = 340}};
    bucket::LimitSpec tenants = with_slots("tenants", 10);
    tenants.fairness = bucket::Fairness::kMaxMin;
    bucket::LimitSpec charged = with_tokens(with_slots("charged", 3), 5, 20);
    charged.charges = true;
    limits_ = {classes,
               tenants,
               charged,
               with_slots("changing", 6),
               for_each_key(with_slots("pods", 2)),
               with_tokens(with_slots("quick", 4), 6, 6),
               with_tokens(for_each_key(with_slots("slow", 2)), 2, 60),
               adapting_from(2, with_slots("adapting", 6)),
               adapting_from(1, with_slots("pinned", 8)),
               adapting_from(1, for_each_key(with_slots("adapting-pods", 3)))};
    for (const bucket::LimitSpec& spec : limits_) {
      world_.declare(spec);
    }
    flow({{.limit = "classes"}}, 8);
    flow({{.limit = "classes", .priority = "low"}}, 8);
    flow({{.limit = "tenants", .key = "hog"}}, 16);
    flow({{.limit = "tenants", .key = "small"}}, 4);
    flow({{.limit = "charged"}}, 6);
    flow({{.limit = "changing"}}, 12);
    flow({{.limit = "quick"}}, 8);
    flow({{.limit = "adapting"}}, 30);
    flow({{.limit = "pinned"}}, 6);
    flow({{.limit = "adapting-pods", .key = "a"}}, 12);
    world_.checkers().asks_for({.limit = "adapting-pods", .key = "a"});
    for (const char* key : {"a", "b", "c"}) {
      flow({{.limit = "pods", .key = key}}, 4);
      flow({{.limit = "slow", .key = key}}, 3);
      world_.checkers().asks_for({.limit = "pods", .key = key});
      world_.checkers().asks_for({.limit = "slow", .key = key});
    }
    flow({{.limit = "pods", .key = "a"}, {.limit = "classes"}, {.limit = "quick"}}, 4);
  }

  // Changes a limit, a key's slots and a pin while the world runs.
  void run() {
    for (TimePoint at = begin_ + kBetweenSlotChanges; at < end_ && world_.run(at);
         at += kBetweenSlotChanges) {
      world_.change(with_slots("changing", static_cast<std::uint32_t>(1 + rng_.below(8))));
      const bucket::KeyTerms own{.in_flight = static_cast<std::uint32_t>(rng_.below(4))};
      world_.change_key({.limit = "pods", .key = "b"},
                        own.in_flight > 0 ? std::optional(own) : std::nullopt);
      world_.at_node(0, [&](node::Node& node, Instant now) {
        const node::Override pin{.limit = "pinned",
                                 .rule = {.pin = Tokens::whole(1 + own.in_flight)}};
        node.admin(node::PutOverride{pin}, world_.new_ticket(), now);
      });
    }
    world_.run(end_ + kSlotWait);
  }

  // Names a limit that still has slots in use or requests waiting, when none should.
  std::string leftovers() {
    world_.run(world_.now() + 2 * kSlotHold);
    for (const bucket::LimitSpec& spec : limits_) {
      if (const node::SlotsStatus left = clients_.status(spec.name);
          left.in_use + left.waiting > 0) {
        return spec.name + " has slots in use long after their hold";
      }
    }
    return {};
  }

  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t admissions() const { return admissions_; }
  [[nodiscard]] std::uint64_t slot_moves() const { return slot_moves_; }

 private:
  using Parts = std::vector<SlotClients::Part>;

  Duration up_to(Duration most) {
    return Duration(
        static_cast<std::int64_t>(rng_.below(static_cast<std::uint64_t>(most.count()))));
  }
  std::size_t any_machine() { return rng_.below(world_.machines()); }

  void flow(const Parts& parts, std::int64_t per_second) {
    const Duration longest_gap = base::seconds(2) / per_second;
    for (TimePoint at = begin_ + up_to(longest_gap); at < end_; at += up_to(longest_gap)) {
      world_.at(at, [this, parts] { arrive(parts); });
    }
  }

  void arrive(const Parts& parts) {
    const bool named = rng_.chance(1, 3);
    const std::size_t machine = any_machine();
    const std::string& limit = parts.front().limit;
    const node::Ticket request = clients_.ask(
        {.machine = machine,
         .parts = parts,
         .wait = rng_.chance(1, 3) ? up_to(kSlotWait) : Duration::zero(),
         .name = named ? std::to_string(requests_) : "",
         .user = rng_.below(2)},
        [this, limit, machine, named](node::Ticket ticket) { use(ticket, limit, machine, named); });
    ++requests_;
    if (rng_.chance(1, 10)) {
      world_.at(world_.now() + up_to(base::milliseconds(rng_.chance(1, 2) ? 4 : 400)),
                [this, request] { clients_.abandon(request); });
    }
  }

  // A proxy also reports the end of a request that was refused.
  void use(node::Ticket request, const std::string& limit, std::size_t machine, bool named) {
    const node::Decision decision = clients_.decision(request).value_or(node::Decision());
    const bool admitted = decision.admitted();
    if (admitted && limit == "adapting") {
      const std::uint32_t before = std::exchange(adapted_slots_, decision.slots);
      slot_moves_ += before != 0 && before != decision.slots ? 1 : 0;
    }
    admissions_ += admitted ? 1 : 0;
    if ((!admitted && !named) || rng_.chance(1, 32)) {
      return;
    }
    SlotClients::Settling how{.machine = rng_.chance(1, 3) ? any_machine() : machine,
                              .by_name = named,
                              .outcome = static_cast<bucket::Outcome>(rng_.below(4))};
    if (rng_.chance(1, 2)) {
      how.actual = Tokens::micro(static_cast<std::int64_t>(rng_.below(1'300'000)));
    }
    Duration takes = up_to(rng_.chance(1, 3) ? kSlotHold : base::milliseconds(300));
    // Most outcomes tell the controller how the service is. The others stay random.
    if (limit.starts_with("adapting") && rng_.chance(15, 16)) {
      const bool overloaded = (world_.now() - begin_) / kServicePhase % 2 == 1;
      how.outcome =
          overloaded && rng_.chance(1, 2) ? bucket::Outcome::kOverload : bucket::Outcome::kOk;
      takes = base::milliseconds(150) + up_to(base::milliseconds(30));
    }
    settle_after(takes, request, how);
    if (rng_.chance(1, 5)) {
      settle_after(takes + up_to(base::seconds(1)), request, how);
    }
    if (rng_.chance(1, 8)) {
      how.user = 2;
      settle_after(takes / 4, request, how);
    }
  }

  void settle_after(Duration delay, node::Ticket request, SlotClients::Settling how) {
    world_.at(world_.now() + delay, [this, request, how]() mutable {
      if (!clients_.settle(request, how)) {
        how.machine = any_machine();
        clients_.settle(request, how);
      }
    });
  }

  World& world_;
  SlotClients clients_;
  Prng rng_;
  TimePoint begin_;
  TimePoint end_;
  std::vector<bucket::LimitSpec> limits_;
  std::uint64_t requests_ = 0;
  std::uint64_t admissions_ = 0;
  std::uint32_t adapted_slots_ = 0;  // of the limit "adapting", as its latest admission said
  std::uint64_t slot_moves_ = 0;
};

}  // namespace

Verdict try_slots(const SeedRun& seed_run) {
  const wire::StoreCodec codec;
  WorldConfig config{.machines = 4,
                     .founders = 3,
                     .shards = seed_run.seed % 3 == 0 ? 1U : 2U,
                     .seed = seed_run.seed,
                     .bms_term = 2 * seed_run.bms_term,
                     .check_every = base::seconds(2),
                     .faults = seed_run.faults ? slot_faults(seed_run.seed) : Faults{},
                     .bug = seed_run.bug};
  config.faults.stop_every = seed_run.stops ? base::seconds(4) : Duration{0};
  World world(config, codec);
  SlotWorkload workload(world, seed_run);
  workload.load();
  // Shows afterwards whether the cluster has recovered.
  bucket::LimitSpec probe;
  probe.name = "api";
  probe = with_tokens(probe, 100, 100);
  world.declare(probe);
  workload.run();
  Verdict verdict;
  if (world.broken().empty() && seed_run.faults) {
    verdict.stalled = stalled_after_faults(world, probe);
  }
  if (world.broken().empty() && verdict.stalled.empty()) {
    verdict.stalled = workload.leftovers();
  }
  verdict.broken = world.broken();
  verdict.held = verdict.broken.empty();
  verdict.totals = world.totals();
  verdict.totals.requests += workload.requests();
  verdict.totals.admissions += workload.admissions();
  verdict.totals.slot_moves = workload.slot_moves();
  return verdict;
}

}  // namespace brigade::sim
