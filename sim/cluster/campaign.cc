#include "sim/cluster/campaign.h"

#include <array>
#include <tuple>
#include <utility>

#include "sim/cluster/backup_world.h"
#include "sim/cluster/price_loads.h"
#include "sim/cluster/recovery.h"
#include "sim/cluster/zone_loads.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

constexpr std::size_t kMachines = 5;
constexpr std::int64_t kRate = 1000;
constexpr std::int64_t kKeyRate = 20;
constexpr std::int64_t kKeyBurst = 40;
// Keys that are asked for so much that nodes get tokens of them in advance.
constexpr std::int64_t kBusyRate = 100;
constexpr std::int64_t kBusyBurst = 100;

// Some of everything; every second seed has answers that take longer than a session lasts, and
// disks that keep a commit waiting. There Raft's own messages are in time: where nobody leads,
// nothing is admitted and nothing can be broken.
Faults all_faults(std::uint64_t seed) {
  if (seed % 2 == 0) {
    return {.loss_permille = 30,
            .double_permille = 20,
            .slow_permille = 100,
            .slow_max = base::seconds(8),
            .slow_raft = false,
            .crash_every = base::seconds(15),
            .partition_every = base::seconds(10),
            .pause_every = base::seconds(8),
            .disk_max = base::milliseconds(60)};
  }
  return {.loss_permille = 20,
          .double_permille = 20,
          .slow_permille = 20,
          .crash_every = base::seconds(8),
          .partition_every = base::seconds(8),
          .pause_every = base::seconds(8)};
}

// Zipf over the machines: the first has the most clients.
double part_of(std::size_t machine) {
  double sum = 0;
  for (std::size_t i = 0; i < kMachines; ++i) {
    sum += 1.0 / static_cast<double>(i + 1);
  }
  return 1.0 / static_cast<double>(machine + 1) / sum;
}

bucket::LimitSpec per_key(const char* name, std::int64_t rate, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.rate = base::Rate::per_second(rate);
  spec.burst = Tokens::whole(burst);
  return spec;
}

void load_keys(World& world, const SeedRun& seed_run, TimePoint begin) {
  world.declare(per_key("users", kKeyRate, kKeyBurst));
  world.declare(per_key("busy", kBusyRate, kBusyBurst));
  const auto load = [&](std::size_t machine, const char* limit, const char* key, double rate) {
    world.load({.machine = machine,
                .limit = limit,
                .key = key,
                .per_second = rate,
                .from = begin,
                .until = begin + seed_run.lasts});
  };
  for (std::size_t i = 0; i < kMachines; ++i) {
    for (const char* key : {"user0", "user1"}) {
      load(i, "users", key, kKeyRate * seed_run.overload / kMachines);
    }
    load(i, "busy", "hot", kBusyRate * seed_run.overload * part_of(i));
    // Never short: whoever spends of it while others mint it full is seen.
    if (i < 2) {
      load(i, "busy", "warm", kBusyRate * 0.3);
    }
  }
}

constexpr const char* kUsers = "users";
constexpr const char* kBusy = "busy";
constexpr const char* kTokens = "tokens";  // shared
constexpr const char* kDaily = "daily";    // strict
constexpr const char* kQuota = "quota";    // strict, too, with a bucket for each key
constexpr const char* kMails = "mails";    // of few tokens

// Of few tokens, kept together or spread.
bucket::LimitSpec mails(bool spread) {
  bucket::LimitSpec spec = per_key(kMails, 12, 12);
  spec.per_key = false;
  spec.spread = spread ? bucket::Spread::kYes : bucket::Spread::kBySize;
  return spec;
}

// Every kind of limit is reserved, alone and with others; the keys are also spent in the plain way.
void load_reserving(World& world, const SeedRun& seed_run, TimePoint begin) {
  bucket::LimitSpec tokens;
  tokens.name = kTokens;
  tokens.rate = base::Rate::per_second(10 * kKeyRate);
  tokens.burst = Tokens::whole(10 * kKeyBurst);
  world.declare(tokens);
  world.declare(per_key(kUsers, kKeyRate, kKeyBurst));
  world.declare(per_key(kBusy, kBusyRate, kBusyBurst));
  bucket::LimitSpec daily;
  daily.name = kDaily;
  daily.mode = bucket::Mode::kStrict;
  daily.rate = base::Rate::per_second(kKeyRate);
  daily.burst = Tokens::whole(kKeyBurst);
  world.declare(daily);
  daily.name = kQuota;
  daily.per_key = true;
  world.declare(daily);
  world.declare(mails(false));
  for (std::size_t i = 0; i < kMachines; ++i) {
    const auto load = [&](World::Demand demand, double share) {
      demand.machine = i;
      demand.from = begin;
      demand.until = begin + seed_run.lasts;
      demand.reserve = share < 1;
      demand.per_second = share * seed_run.overload * kKeyRate / kMachines;
      world.load(demand);
    };
    load({.limit = kTokens, .cost = Tokens::whole(30)}, 0.3);
    load({.limit = kDaily, .cost = Tokens::whole(7)}, 0.1);
    load({.limit = kMails, .cost = Tokens::whole(4)}, 0.08);
    // Nodes get tokens of this key in advance.
    load({.limit = kBusy, .key = "hot"}, 4);
    load({.limit = kBusy, .key = "hot", .cost = Tokens::whole(12)}, 0.1);
    for (std::size_t k = 0; k < 2; ++k) {
      const std::string key = "user" + std::to_string(k);
      load({.limit = kUsers, .key = key}, 1);
      load({.limit = kUsers, .key = key, .cost = Tokens::whole(9)}, 0.08);
      World::Demand together{.limit = kUsers, .key = key, .cost = Tokens::whole(5)};
      together.with = {{.limit = kDaily, .cost = Tokens::whole(3)},
                       {.limit = kMails, .reserve = k == 1},
                       {.limit = kTokens, .cost = Tokens::whole(20), .reserve = k == 0}};
      load(together, 0.05);
      load({.limit = kQuota, .key = key, .cost = Tokens::whole(7)}, 0.05);
    }
  }
}

// Everybody's high requests and a flood of low ones, that comes from one machine after the other;
// at times there are only those. High ones come in bursts, too.
void load_classes(World& world, const SeedRun& seed_run, TimePoint begin) {
  bucket::LimitSpec ranked;
  ranked.name = "ranked";
  ranked.rate = base::Rate::per_second(kKeyRate * 5);
  ranked.burst = Tokens::whole(kRate);
  ranked.priorities = {
      {.name = "high"}, {.name = "mid", .reserved = 200}, {.name = "low", .reserved = 500}};
  world.declare(ranked);
  const auto load = [&](std::size_t machine, const char* priority, double rate, Duration from,
                        Duration lasts) {
    world.load({.machine = machine % kMachines,
                .limit = ranked.name,
                .priority = priority,
                .per_second = rate,
                .from = begin + from,
                .until = begin + std::min(seed_run.lasts, from + lasts)});
  };
  constexpr Duration kTurn = base::seconds(5);
  std::size_t turn = 0;
  for (Duration from{0}; from < seed_run.lasts; from += kTurn, ++turn) {
    load(turn, "low", 600 * seed_run.overload, from, kTurn * 3 / 5);
    load(turn + 1, "high", 500 * seed_run.overload, from + kTurn * 2 / 5, kTurn / 5);
    load(turn + 2, "mid", 300 * seed_run.overload, from + kTurn / 5, kTurn * 2 / 5);
    load(turn + 3, "low", 200 * seed_run.overload, from, kTurn);
  }
  for (std::size_t i = 0; i < kMachines; ++i) {
    load(i, "high", 8, Duration{0}, seed_run.lasts);
  }
}

// A limit whose keys are logged ahead: one with more clients than tokens, one that stays nearly
// full.
bucket::LimitSpec slow_limit() {
  return per_key("slow", 5, 60);
}

void load_slow(World& world, TimePoint begin, Duration lasts) {
  world.declare(slow_limit());
  world.declare(mails(false));
  for (std::size_t i = 0; i < kMachines; ++i) {
    world.load(
        {.machine = i, .limit = kMails, .per_second = 2, .from = begin, .until = begin + lasts});
    for (const auto& [key, per_second] : {std::pair{"hot", 3.0}, {"warm", 1.2}, {"cool", 0.2}}) {
      world.load({.machine = i,
                  .limit = "slow",
                  .key = key,
                  .per_second = per_second,
                  .from = begin,
                  .until = begin + lasts});
    }
  }
}

// It stops being slow, is so again, is deleted and declared anew; few tokens are spread, kept
// together and spread again.
void change_slow(World& world, TimePoint begin, Duration lasts) {
  bucket::LimitSpec fast = slow_limit();
  fast.rate = base::Rate::per_second(20);
  if (world.run(begin + lasts * 2 / 8)) {
    world.change(mails(true));
  }
  if (world.run(begin + lasts * 3 / 8)) {
    world.change(fast);
  }
  if (world.run(begin + lasts * 4 / 8)) {
    world.change(mails(false));
  }
  if (world.run(begin + lasts * 5 / 8)) {
    world.change(slow_limit());
  }
  if (world.run(begin + lasts * 6 / 8)) {
    world.change(mails(true));
  }
  if (world.run(begin + lasts * 7 / 8)) {
    world.forget("slow");
  }
  if (world.run(begin + lasts * 7 / 8 + base::seconds(1))) {
    world.change(slow_limit());
  }
}

// Strict every second time that it changes.
constexpr const char* kSwitching = "switching";

// One of each kind, all with more clients than tokens.
std::vector<bucket::LimitSpec> all_kinds() {
  std::vector<bucket::LimitSpec> all{per_key("keys", 20, 100), per_key("slow-keys", 5, 100),
                                     per_key("strict-keys", 5, 100)};
  all.back().mode = bucket::Mode::kStrict;
  for (const auto& [name, rate, burst] :
       {std::tuple{"spread", 100, 100}, {"few", 20, 40}, {"slow", 2, 40}}) {
    all.push_back(per_key(name, rate, burst));
    all.back().per_key = false;
  }
  all.push_back(all.back());
  all.back().name = "strict";
  all.back().mode = bucket::Mode::kStrict;
  all.push_back(per_key(kSwitching, 20, 40));
  all.back().per_key = false;
  all.back().mode = bucket::Mode::kStrict;
  return all;
}

void load_changes(World& world, TimePoint begin, Duration lasts) {
  for (const bucket::LimitSpec& limit : all_kinds()) {
    world.declare(limit);
    for (std::size_t i = 0; i < kMachines; ++i) {
      world.load({.machine = i,
                  .limit = limit.name,
                  .key = limit.per_key ? "alice" : "",
                  .per_second = limit.rate.over(base::seconds(1)).as_double() * part_of(i) *
                                (limit.name == kSwitching ? 20 : 1.2),
                  .from = begin,
                  .until = begin + lasts});
    }
  }
}

// Every two seconds each limit has another burst, or is deleted for a moment.
void change_bursts(World& world, TimePoint begin, Duration lasts) {
  constexpr Duration kEvery = base::seconds(2);
  constexpr std::array kPermille{500, 1000, 2000, 300, 1000, 0};
  std::size_t turn = 0;
  for (Duration at = kEvery; at < lasts && world.run(begin + at); at += kEvery, ++turn) {
    for (const bucket::LimitSpec& first : all_kinds()) {
      const int permille = kPermille[turn % kPermille.size()];
      bucket::LimitSpec next = first;
      next.burst = first.burst.scaled(permille, 1000);
      if (first.name == kSwitching && turn % 2 == 0) {
        next.mode = bucket::Mode::kShared;
      }
      if (permille == 0) {
        world.forget(first.name);
      } else {
        world.change(next);
      }
    }
  }
}

// Keys of each kind, asked for so much that nodes have tokens of the quick ones in advance.
std::vector<bucket::LimitSpec> keyed_kinds() {
  std::vector<bucket::LimitSpec> all{per_key("keys", 20, 100), per_key("slow-keys", 5, 100),
                                     per_key("strict-keys", 5, 100)};
  all.back().mode = bucket::Mode::kStrict;
  return all;
}

void load_own_terms(World& world, TimePoint begin, Duration lasts) {
  for (const bucket::LimitSpec& limit : keyed_kinds()) {
    world.declare(limit);
    for (std::size_t i = 0; i < kMachines; ++i) {
      for (const char* key : {"alice", "bob"}) {
        world.load({.machine = i,
                    .limit = limit.name,
                    .key = key,
                    .per_second = 60 * part_of(i),
                    .from = begin,
                    .until = begin + lasts});
      }
    }
  }
}

// Each kind of limit that may be in debt: requests of a known cost, and costs that are known
// afterwards, some larger than the burst.
void load_charges(World& world, TimePoint begin, Duration lasts) {
  for (bucket::LimitSpec limit : all_kinds()) {
    if (limit.name == kSwitching) {
      continue;
    }
    limit.charges = true;
    world.declare(limit);
    const double rate = limit.rate.over(base::seconds(1)).as_double();
    for (std::size_t i = 0; i < kMachines; ++i) {
      World::Demand demand{.machine = i,
                           .limit = limit.name,
                           .key = limit.per_key ? "alice" : "",
                           .per_second = rate * part_of(i) * 0.7,
                           .from = begin,
                           .until = begin + lasts};
      world.load(demand);
      demand.cost = limit.burst.scaled(1, 10);
      demand.cost_max = limit.burst.scaled(3, 2);
      demand.charge = true;
      demand.per_second = 2 * rate * part_of(i) / limit.burst.as_double();
      world.load(demand);
      if (limit.mode == bucket::Mode::kStrict) {
        continue;  // what is reserved counts from its stamp, other strict decisions from their
                   // answers
      }
      demand = {.machine = i,
                .limit = limit.name,
                .key = demand.key,
                .cost = limit.burst.scaled(1, 5),
                .per_second = rate * part_of(i) / limit.burst.as_double(),
                .from = begin,
                .until = begin + lasts,
                .reserve = true};
      world.load(demand);
    }
  }
}

// Quotas of a day, which takes five seconds here.
void load_windows(World& world, const ClockChange& change, TimePoint begin, Duration lasts) {
  constexpr Duration kDay = base::seconds(5);
  constexpr std::int64_t kOfADay = 60;
  for (const char* key : {"", "alice"}) {
    bucket::LimitSpec limit = per_key(*key == 0 ? "daily" : "daily-keys", 1, 1);
    limit.per_key = *key != 0;
    limit.window = bucket::Window::kDay;
    limit.set_quota(Tokens::whole(kOfADay));
    world.declare(limit);
    for (std::size_t i = 0; i < kMachines; ++i) {
      for (const bool reserve : {false, true}) {
        world.load({.machine = i,
                    .limit = limit.name,
                    .key = key,
                    .cost = Tokens::whole(reserve ? 5 : 1),
                    .per_second = (reserve ? 2 : 15) * part_of(i),
                    .from = begin,
                    .until = begin + lasts,
                    .reserve = reserve});
      }
    }
  }
  load_zones(world, begin, lasts);
  if (world.run(begin)) {
    world.run_wall_clocks(kDay, change.before_ms);
  }
}

// Proxies beside the clients of the machines, whose load comes and goes.
void load_quotas(World& world, TimePoint begin, Duration lasts) {
  const auto load = [&](std::size_t machine, double rate, Duration from, Duration until) {
    world.add_proxy({.machine = machine,
                     .limit = "api",
                     .per_second = rate * kRate,
                     .from = begin + from,
                     .until = begin + std::min(until, lasts)});
  };
  load(0, 0.5, base::seconds(0), lasts);
  load(0, 0.3, base::seconds(7), base::seconds(25));
  load(1, 0.3, base::seconds(3), lasts);
  load(3, 0.8, base::seconds(12), lasts);
}

// Every second a key gets other terms, loses them or is blocked; now and then its bucket is reset.
void change_terms(World& world, TimePoint begin, Duration lasts) {
  const auto terms = [](std::int64_t rate, std::int64_t burst) {
    return bucket::KeyTerms{.rate = {.amount = Tokens::whole(rate), .period = base::seconds(1)},
                            .burst = Tokens::whole(burst)};
  };
  const std::array<std::optional<bucket::KeyTerms>, 7> turns{
      terms(40, 200), std::nullopt,   terms(2, 30), terms(30, 60),
      terms(0, 0),    terms(10, 300), std::nullopt};
  std::size_t turn = 0;
  for (Duration at = base::seconds(1); at < lasts && world.run(begin + at); ++turn) {
    for (const bucket::LimitSpec& limit : keyed_kinds()) {
      const char* const key = turn % 3 == 2 ? "bob" : "alice";
      std::optional<bucket::KeyTerms> next = turns[turn % turns.size()];
      if (next && !next->blocked() && limit.mode == bucket::Mode::kStrict) {
        // What strict decisions cost is known late, and all of that is judged by one rate.
        next->rate = terms(5, 1).rate;
      }
      world.change_key({.limit = limit.name, .key = key}, next);
      if (turn % 4 == 3) {
        world.reset({.limit = limit.name, .key = "bob"});
      }
    }
    at += base::seconds(1);
  }
}

// What is special to the trial, beside the load of the limit that all have.
void load_by_kind(World& world, const SeedRun& seed_run, TimePoint begin) {
  if (seed_run.reserve) {
    load_reserving(world, seed_run, begin);
  } else if (seed_run.classes) {
    load_classes(world, seed_run, begin);
  } else if (seed_run.changes) {
    load_changes(world, begin, seed_run.lasts);
  } else if (seed_run.keys) {
    load_own_terms(world, begin, seed_run.lasts);
  } else if (seed_run.windows) {
    load_windows(world, clock_change(seed_run.seed), begin, seed_run.lasts);
  } else if (seed_run.charges) {
    load_charges(world, begin, seed_run.lasts);
  } else if (seed_run.quotas) {
    load_quotas(world, begin, seed_run.lasts);
  } else if (seed_run.prices) {
    load_prices(world, kMachines, begin, seed_run.lasts);
  } else {
    load_keys(world, seed_run, begin);
  }
}

// What operators do while the load lasts. Runs the world meanwhile.
void change_by_kind(World& world, const SeedRun& seed_run, TimePoint begin) {
  if (seed_run.changes) {
    change_bursts(world, begin, seed_run.lasts);
  }
  if (seed_run.keys) {
    change_terms(world, begin, seed_run.lasts);
  }
  if (seed_run.prices) {
    shake_prices(world, kMachines, seed_run.seed, begin + seed_run.lasts);
  }
  if (seed_run.windows) {
    change_zones(world, clock_change(seed_run.seed), begin, seed_run.lasts);
  }
}

}  // namespace

Verdict try_cluster(const SeedRun& seed_run) {
  if (seed_run.backup) {
    return try_backup(seed_run);
  }
  const wire::StoreCodec codec;
  const bool checks = seed_run.bug == node::Bug::kNone || seed_run.bug == node::Bug::kChangeMissed;
  WorldConfig config{.machines = kMachines + (seed_run.members ? 2 : 0),
                     .seed = seed_run.seed,
                     .bms_term = seed_run.bms_term,
                     // The seeds at which injected bugs show are those of a log without checks.
                     .check_every = base::seconds(checks ? 2 : 0),
                     .bug = seed_run.bug};
  if (seed_run.faults) {
    config.faults = all_faults(seed_run.seed);
  }
  config.version = seed_run.version;
  config.guests = seed_run.guests ? 2 : 0;
  config.founders -= config.guests;
  config.faults.stop_every = seed_run.stops ? base::seconds(2) : Duration{0};
  const MixedZoneDatabases databases;
  config.codecs = seed_run.windows ? databases.codecs() : config.codecs;
  World world(config, codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(kRate);
  limit.burst = Tokens::whole(kRate);
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  load_by_kind(world, seed_run, begin);
  for (std::size_t i = 0;
       i < kMachines && !seed_run.reserve && !seed_run.classes && !seed_run.prices; ++i) {
    world.load({.machine = i,
                .limit = limit.name,
                .per_second = kRate * (seed_run.quotas ? 0.3 : seed_run.overload) * part_of(i),
                .from = begin,
                .until = begin + seed_run.lasts});
  }
  if (seed_run.slow) {
    load_slow(world, begin, seed_run.lasts);
    change_slow(world, begin, seed_run.lasts);
  }
  change_by_kind(world, seed_run, begin);
  if (seed_run.members && world.run(begin + seed_run.lasts / 6)) {
    world.destroy(1);
    world.remove(1);
    if (world.run(begin + seed_run.lasts / 2)) {
      world.leave(2);
    }
  }
  Verdict verdict;
  if (world.run(begin + seed_run.lasts + base::seconds(2)) && seed_run.faults) {
    verdict.stalled = stalled_after_faults(world, limit);
  }
  verdict.broken = world.broken();
  verdict.held = verdict.broken.empty();
  verdict.totals = world.totals();
  return verdict;
}

}  // namespace brigade::sim
