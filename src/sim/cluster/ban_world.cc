#include "sim/cluster/ban_world.h"

#include <cstdint>
#include <vector>

#include "sim/cluster/ban_clients.h"
#include "sim/cluster/recovery.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

constexpr bucket::BanSpec kWorldBan{
    .after = 4, .within = base::seconds(3), .lasts = base::seconds(2)};

bucket::LimitSpec banning(const char* name, std::int64_t per_second, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.set_rate({.amount = Tokens::whole(per_second), .period = base::seconds(1)});
  spec.burst = Tokens::whole(burst);
  spec.ban = kWorldBan;
  return spec;
}

std::vector<bucket::LimitSpec> banning_limits() {
  bucket::LimitSpec strict = banning("strict", 3, 5);
  strict.mode = bucket::Mode::kStrict;
  bucket::LimitSpec waiting = banning("waiting", 3, 3);
  waiting.queue.max_wait = base::milliseconds(200);
  bucket::LimitSpec slots = banning("slots", 100, 100);
  slots.in_flight = 1;
  slots.hold = base::milliseconds(300);
  return {banning("memory", 3, 5), banning("slow", 1, 12), strict, waiting, slots};
}

Faults faults_beside_bans(std::uint64_t seed) {
  return {.loss_permille = 10,
          .double_permille = 10,
          .slow_permille = 10,
          .slow_raft = false,
          .leader_crash_every = base::seconds(5),
          .partition_every = base::seconds(15),
          .pause_every = base::seconds(20),
          .disk_max = base::milliseconds(seed % 2 == 0 ? 60 : 3)};
}

void ask_until_banned(BanClients& clients, TimePoint until) {
  constexpr Duration kEvery = base::milliseconds(70);
  for (const bucket::LimitSpec& spec : banning_limits()) {
    clients.repeat({.limit = spec.name, .key = "of-" + spec.name, .wait = spec.queue.max_wait},
                   kEvery, until, true);
  }
  clients.repeat({.limit = {},
                  .key = "throttled",
                  .throttle = {.key = {}, .max_burst = 4, .count = 3, .ban = kWorldBan}},
                 kEvery, until, true);
  // One machine is asked often enough to want a lease, while costs that never fit earn the ban.
  clients.repeat({.machine = 3, .limit = "hot", .key = "hot"}, base::milliseconds(20), until,
                 false);
  clients.repeat({.limit = "hot", .key = "hot", .cost = 500}, base::milliseconds(450), until, true);
}

}  // namespace

Verdict try_bans(const SeedRun& seed_run) {
  const wire::StoreCodec codec;
  WorldConfig config{.machines = 4,
                     .founders = 3,
                     .shards = seed_run.seed % 3 == 0 ? 2U : 1U,
                     .seed = seed_run.seed,
                     .bms_term = seed_run.bms_term,
                     .check_every = base::seconds(2),
                     .faults = seed_run.faults ? faults_beside_bans(seed_run.seed) : Faults{},
                     .bug = seed_run.bug};
  config.faults.stop_every = seed_run.stops ? base::seconds(4) : Duration{0};
  World world(config, codec);
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint until = begin + seed_run.lasts;
  for (const bucket::LimitSpec& spec : banning_limits()) {
    world.declare(spec);
    if (!spec.has_slots()) {  // the other checkers watch the bound of this key
      world.load({.limit = spec.name,
                  .key = "bounded-" + spec.name,
                  .per_second = 6,
                  .around = true,
                  .from = begin,
                  .until = until});
    }
  }
  world.declare(banning("hot", 200, 200));
  // Shows afterwards whether the cluster has recovered.
  bucket::LimitSpec probe = banning("api", 100, 100);
  probe.per_key = false;
  probe.ban = {};
  world.declare(probe);
  BanClients clients(world);
  if (world.run(begin)) {
    ask_until_banned(clients, until);
    world.run(until + base::seconds(2));
  }
  Verdict verdict;
  if (world.broken().empty() && seed_run.faults) {
    verdict.stalled = stalled_after_faults(world, probe);
  }
  verdict.broken = world.broken();
  verdict.held = verdict.broken.empty();
  verdict.totals = world.totals();
  verdict.totals.bans = clients.bans();
  verdict.totals.asked_while_banned = clients.checked();
  return verdict;
}

}  // namespace brigade::sim
