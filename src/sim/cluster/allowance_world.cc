#include "sim/cluster/allowance_world.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "sim/cluster/recovery.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

// Longer than World::change() repeats a change. Each change closes all allowances of a shard.
constexpr Duration kBetweenChanges = base::seconds(5);

bucket::DeclaredRate per_minute(std::int64_t tokens) {
  return {.amount = Tokens::whole(tokens), .period = base::seconds(60)};
}

bucket::LimitSpec slow_keys(const char* name, std::int64_t tokens_per_minute, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.set_rate(per_minute(tokens_per_minute));
  spec.burst = Tokens::whole(burst);
  return spec;
}

// Every second seed has slow disks, which keep entries in flight when a leader crashes.
Faults leader_faults(std::uint64_t seed) {
  return {.loss_permille = 10,
          .double_permille = 10,
          .slow_permille = 10,
          .slow_raft = false,
          .leader_crash_every = base::seconds(6),
          .partition_every = base::seconds(20),
          .pause_every = base::seconds(25),
          .disk_max = base::milliseconds(seed % 2 == 0 ? 60 : 3)};
}

class AllowanceWorkload {
 public:
  AllowanceWorkload(World& world, const SeedRun& seed_run, std::uint32_t shards)
      : world_(world),
        rng_(seed_run.seed),
        begin_(world.now() + base::seconds(4)),
        lasts_(seed_run.lasts),
        shards_(shards),
        crashes_(seed_run.faults) {}

  void load() {
    load_plain();
    load_reserved();
    load_charged();
    load_window();
    load_throttled();
    load_crowded();
    load_changing();
  }

  // Changes limits and a key's terms while the world runs.
  void run() {
    auto turn = static_cast<std::size_t>(rng_.below(8));
    for (Duration at = kBetweenChanges; at < lasts_ && world_.run(begin_ + at);
         at += kBetweenChanges) {
      change_limit(turn);
      change_terms(turn++);
      if (at == kBetweenChanges || at == 5 * kBetweenChanges) {
        world_.change(slow_keys("owing", 100, at == kBetweenChanges ? 20 : 100));
      }
      if (crashes_) {
        hit_leader();
      }
    }
    world_.run(begin_ + lasts_ + base::seconds(2));
  }

 private:
  // After a change, a leader may crash while it closes its allowances, or be cut off while it opens
  // them again.
  void hit_leader() {
    const node::ShardId shard(static_cast<std::uint32_t>(rng_.below(shards_)));
    const Duration later = base::milliseconds(static_cast<std::int64_t>(rng_.below(300)));
    const std::uint64_t fault = rng_.below(3);
    if (fault == 0 && world_.run(world_.now() + later)) {
      world_.crash_leader(shard);
    } else if (fault == 1 && world_.run(world_.now() + base::milliseconds(300) + later)) {
      if (const auto leader = world_.leader(shard)) {
        world_.isolate(*leader, true);
        world_.run(world_.now() + base::seconds(1));
        world_.isolate(*leader, false);
      }
    }
  }

  // Requests arrive at all machines in turn, from `from` after the beginning.
  void ask(World::Demand demand, Duration from, Duration lasts) {
    demand.around = true;
    demand.from = begin_ + from;
    demand.until = begin_ + std::min(lasts_, from + lasts);
    world_.load(demand);
  }
  void ask(World::Demand demand) { ask(std::move(demand), Duration{0}, lasts_); }

  void ask_lightly(const std::string& limit, int keys, double per_second) {
    for (int i = 0; i < keys; ++i) {
      ask({.limit = limit, .key = "light" + std::to_string(i), .per_second = per_second});
    }
    ask({.limit = limit, .key = "rare", .per_second = 0.2});
  }

  // The key spends a little all the time, and at some moment all that it has.
  void ask_until_empty(const bucket::LimitSpec& limit, const char* key, Duration at) {
    ask({.limit = limit.name, .key = key, .per_second = 1});
    ask({.limit = limit.name, .key = key, .per_second = limit.burst.as_double() / 2}, at,
        base::seconds(3));
  }

  void load_plain() {
    const bucket::LimitSpec minute = slow_keys("minute", 100, 100);
    world_.declare(minute);
    ask_lightly(minute.name, 6, 1.2);
    ask_until_empty(minute, "twice", Duration{0});
    ask({.limit = minute.name, .key = "twice", .per_second = 2.3});
    // Often enough for a node to ask for a lease.
    world_.load({.machine = 3,
                 .limit = minute.name,
                 .key = "hot",
                 .per_second = 30,
                 .from = begin_,
                 .until = begin_ + lasts_});

    const bucket::LimitSpec hour = slow_keys("hour", 16, 1000);
    world_.declare(hour);
    ask_lightly(hour.name, 4, 2);
    ask({.limit = hour.name, .key = "steady", .per_second = 15});
    ask({.limit = hour.name, .key = "costly", .cost_max = Tokens::whole(80), .per_second = 2});

    bucket::LimitSpec whole = slow_keys("whole", 30, 400);
    whole.per_key = false;
    world_.declare(whole);
    ask({.limit = whole.name, .per_second = 12});
  }

  void load_reserved() {
    const bucket::LimitSpec limit = slow_keys("reserved", 30, 200);
    world_.declare(limit);
    ask_lightly(limit.name, 3, 2);
    ask_until_empty(limit, "late", lasts_ * 3 / 4);
    ask({.limit = limit.name,
         .key = "light0",
         .cost = Tokens::whole(3),
         .per_second = 1,
         .reserve = true});
    ask({.limit = limit.name,
         .key = "large",
         .cost = Tokens::whole(20),
         .per_second = 0.5,
         .reserve = true});
    ask({.limit = limit.name, .key = "large", .per_second = 1});
    ask({.limit = limit.name,
         .key = "light1",
         .per_second = 1,
         .with = {{.limit = "minute", .key = "twice"}}});
  }

  void load_charged() {
    bucket::LimitSpec limit = slow_keys("charged", 30, 100);
    limit.charges = true;
    world_.declare(limit);
    ask_lightly(limit.name, 3, 2);
    for (const auto& [key, most] : {std::pair{"small", 5}, {"large", 150}}) {
      ask({.limit = limit.name, .key = key, .per_second = 2});
      ask({.limit = limit.name,
           .key = key,
           .cost_max = Tokens::whole(most),
           .per_second = most > 5 ? 0.5 : 4,
           .charge = true});
    }
  }

  void load_window() {
    bucket::LimitSpec limit = slow_keys("window", 1, 1);
    limit.window = bucket::Window::kDay;
    limit.set_quota(Tokens::whole(600));
    world_.declare(limit);
    ask_lightly(limit.name, 4, 2);
    ask({.limit = limit.name, .key = "costly", .cost_max = Tokens::whole(200), .per_second = 5});
  }

  // Its keys are soon full again, so that a sweep finds the limit unused.
  void load_throttled() {
    const std::string limit =
        world_.add_throttle({.key = {}, .max_burst = 199, .count = 600, .period_s = 60});
    ask_lightly(limit, 8, 1.2);
  }

  // More keys than max_keys: at first they would fit, later they do not.
  void load_crowded() {
    bucket::LimitSpec limit = slow_keys("crowded", 100, 100);
    limit.max_keys = 6;
    world_.declare(limit);
    ask_lightly(limit.name, 3, 2);
    for (int i = 0; i < 5; ++i) {
      ask({.limit = limit.name, .key = "late" + std::to_string(i), .per_second = 1.5}, lasts_ / 3,
          lasts_ / 2);
    }
  }

  void load_changing() {
    const bucket::LimitSpec changing = slow_keys("changing", 30, 200);
    world_.declare(changing);
    ask_lightly(changing.name, 4, 2);
    ask_until_empty(changing, "early", Duration{0});

    const bucket::LimitSpec own = slow_keys("own", 30, 200);
    world_.declare(own);
    ask_lightly(own.name, 3, 2);
    ask({.limit = own.name, .key = "alice", .per_second = 8});

    // Its burst is lowered below what `debtor` has spent. The key is full again, and still owes,
    // when its next requests come.
    const bucket::LimitSpec owing = slow_keys("owing", 100, 100);
    world_.declare(owing);
    ask_lightly(owing.name, 5, 1.2);
    ask({.limit = owing.name, .key = "debtor", .per_second = 40}, Duration{0}, base::seconds(4));
    ask({.limit = owing.name, .key = "debtor", .per_second = 0.7}, base::seconds(14), lasts_);
  }

  // The limit is lowered, blocked, kept in memory or deleted, and is as before at the next turn.
  void change_limit(std::size_t turn) {
    const std::array others{slow_keys("changing", 30, 100), slow_keys("changing", 0, 200),
                            slow_keys("changing", 1800, 200)};
    const std::size_t other = turn / 2 % (others.size() + 1);
    if (turn % 2 == 1) {
      world_.change(slow_keys("changing", 30, 200));
    } else if (other < others.size()) {
      world_.change(others[other]);
    } else {
      world_.forget("changing");
    }
  }

  void change_terms(std::size_t turn) {
    const auto terms = [](std::int64_t tokens_per_minute, std::int64_t burst) {
      return std::optional(
          bucket::KeyTerms{.rate = per_minute(tokens_per_minute), .burst = Tokens::whole(burst)});
    };
    const std::array<std::optional<bucket::KeyTerms>, 5> turns{
        terms(60, 400), std::nullopt, terms(30, 100), terms(0, 0), std::nullopt};
    world_.change_key({.limit = "own", .key = "alice"}, turns[turn % turns.size()]);
    if (turn % 3 == 0) {
      world_.reset({.limit = "own", .key = "light0"});
    }
  }

  World& world_;
  Prng rng_;
  TimePoint begin_;
  Duration lasts_;
  std::uint32_t shards_;
  bool crashes_;
};

}  // namespace

Verdict try_allowances(const SeedRun& seed_run) {
  const wire::StoreCodec codec;
  // An allowance opens only where a shard has enough of the limit's keys.
  WorldConfig config{.machines = 4,
                     .founders = 3,
                     .shards = seed_run.seed % 3 == 0 ? 2U : 1U,
                     .seed = seed_run.seed,
                     .bms_term = 2 * seed_run.bms_term,
                     .check_every = base::seconds(2),
                     .faults = seed_run.faults ? leader_faults(seed_run.seed) : Faults{},
                     .bug = seed_run.bug};
  config.faults.stop_every = seed_run.stops ? base::seconds(4) : Duration{0};
  World world(config, codec);
  AllowanceWorkload workload(world, seed_run, config.shards);
  workload.load();
  // Shows afterwards whether the cluster has recovered.
  bucket::LimitSpec probe = slow_keys("api", 6000, 100);
  probe.per_key = false;
  world.declare(probe);
  if (world.run(world.now() + base::seconds(3))) {
    constexpr std::int64_t kSomeTimeMs = 1'710'832'400'000;
    world.run_wall_clocks(base::seconds(8), kSomeTimeMs);
  }
  workload.run();
  Verdict verdict;
  if (world.broken().empty() && seed_run.faults) {
    verdict.stalled = stalled_after_faults(world, probe);
  }
  verdict.broken = world.broken();
  verdict.held = verdict.broken.empty();
  verdict.totals = world.totals();
  return verdict;
}

}  // namespace brigade::sim
