#include "sim/mix/stage.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/decide/throttle_limits.h"
#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

// Noon in UTC on Wednesday, 25 February 2026.
constexpr double kFirstWall = 1'772'020'800;
// A node extrapolates its wall clock, and holds requests for a window that is about to begin.
constexpr double kWallError = 0.01;
// Elections, sessions and retries take so long after a fault has ended.
constexpr double kAftermath = 3.5;
constexpr double kBoot = 3;

WorldConfig config_of(const Fields& cluster, node::Bug bug) {
  const auto nodes =
      static_cast<std::size_t>(std::clamp<std::int64_t>(cluster.number("nodes", 3), 1, 9));
  const auto spares = static_cast<std::size_t>(cluster.has("spare") ? 1 : 0);
  const auto guests =
      static_cast<std::size_t>(std::clamp<std::int64_t>(cluster.number("guests"), 0, 9));
  return {
      .machines = nodes + guests + spares,
      .founders = nodes,
      .shards =
          static_cast<std::uint32_t>(std::clamp<std::int64_t>(cluster.number("shards", 1), 1, 16)),
      .seed = static_cast<std::uint64_t>(cluster.number("seed", 1)),
      .key_seed = {.one_owner = cluster.has("one_owner")},
      .bms_term = base::milliseconds(cluster.number("rotate")),
      .check_every = base::seconds(2),
      .looks_every = 1024,
      .faults = {.disk_max =
                     base::milliseconds(std::max<std::int64_t>(1, cluster.number("disk", 3)))},
      .bug = bug,
      .spares = spares,
      .version = static_cast<node::ClusterVersion>(
          std::clamp<std::int64_t>(cluster.number("version", node::kNewestVersion),
                                   node::kOldestVersion, node::kNewestVersion)),
      .memory_max = static_cast<std::size_t>(cluster.number("memory_max")),
      .guests = guests,
      .regions =
          static_cast<std::size_t>(std::clamp<std::int64_t>(cluster.number("regions", 1), 1, 3)),
      .regional_throttle = cluster.has("regional_throttle")};
}

Duration duration_of(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

}  // namespace

Stage::Stage(const Fields& cluster, RunOptions run_options)
    : options(std::move(run_options)),
      config(config_of(cluster, options.bug)),
      world(config, codec),
      conditions{.calm_from = -kBoot,
                 .memory_cap = config.memory_max > 0,
                 .began_at_last_release = config.version < node::kNewestVersion,
                 .has_regions = config.regions > 1},
      wall_at_start(kFirstWall),
      start_(world.now() + duration_of(kBoot)) {
  read_clocks();
}

void Stage::follow(const std::string& limit) {
  for (const std::string_view key : kKeys) {
    const Bucket bucket{.limit = limit, .key = std::string(key)};
    keys.try_emplace(bucket, conditions, bucket.key);
  }
}

void Stage::each_key(const std::string& limit,
                     const std::function<void(const Bucket&, model::Key&)>& visit) {
  for (auto& [bucket, key] : keys) {
    if (limit.empty() || bucket.limit == limit) {
      visit(bucket, key);
    }
  }
}

node::ThrottleRequest Stage::throttle_request() const {
  const Fields& limit = limits.find(kThrottle)->second;
  const model::Amounts amounts(limit.text("terms"));
  node::ThrottleRequest request{
      .max_burst = amounts.burst - 1, .count = amounts.tokens, .period_s = amounts.period_s};
  if (limit.has("ban")) {
    request.ban = {.after = static_cast<std::uint32_t>(limit.number("ban")),
                   .within = base::milliseconds(limit.number("ban.within", 60'000)),
                   .lasts = base::milliseconds(limit.number("ban.for", 2000))};
  }
  return request;
}

node::ShardId Stage::shard_of(const Bucket& bucket) const {
  const bool implicit = bucket.limit == kThrottle && limits.contains(kThrottle);
  const node::KeySpace space =
      implicit ? node::ThrottleLimits(config.key_seed).of(throttle_request()).keys
               : keys_of(bucket.limit);
  return space.home(space.hash(bucket.key), config.shards);
}

void Stage::read_clocks() {
  conditions.now = std::chrono::duration<double>(world.now() - start_).count();
  conditions.wall = model::Range::none();
  for (std::size_t machine = 0; machine < world.machines(); ++machine) {
    conditions.wall.widen({wall_of(machine) - kWallError, wall_of(machine) + kWallError});
  }
  agreed_error = conditions.troubled() ? agreed_error : model::Range();
  const double wall = wall_at_start + conditions.now;
  // The node with the wrong clock has the others' time, less what their messages took.
  const double lag = !has_wrong_clock         ? 0
                     : conditions.troubled()  ? 1
                     : conditions.has_regions ? 0.11
                                              : 0.02;
  conditions.wall.widen({wall + agreed_error.least - kWallError - lag,
                         wall + agreed_error.most + (has_wrong_clock ? 2 : 1) * kWallError});
}

double Stage::wall_of(std::size_t machine) const {
  const auto error = clock_errors.find(machine);
  return wall_at_start + conditions.now + (error == clock_errors.end() ? 0 : error->second);
}

void Stage::after(double seconds, std::function<void()> act) {
  world.at(world.now() + duration_of(seconds), [this, act = std::move(act)] {
    read_clocks();
    act();
  });
}

std::optional<std::size_t> Stage::running(std::int64_t wanted) const {
  for (std::size_t i = 0; i < world.machines(); ++i) {
    const std::size_t number = (static_cast<std::size_t>(wanted) + i) % world.machines();
    const Machine& machine = world.machine(number);
    if (machine.node && world.now() >= machine.paused_until && !machine.node->draining() &&
        !machine.node->leaving()) {
      return number;
    }
  }
  return std::nullopt;
}

std::vector<std::size_t> Stage::hosts() const {
  std::vector<std::size_t> all;
  for (std::size_t machine = 0; machine < world.machines(); ++machine) {
    if (!world.ended(machine) && !world.machine(machine).guest) {
      all.push_back(machine);
    }
  }
  return all;
}

std::uint64_t Stage::life_of(std::size_t machine) const {
  return world.machine(machine).node ? world.machine(machine).life : 0;
}

void Stage::trouble(double seconds) {
  if (!conditions.troubled()) {
    each_key("", [](const Bucket&, model::Key& key) { key.update(); });
    conditions.troubled_since = conditions.now;
  }
  conditions.calm_from = std::max(conditions.calm_from, conditions.now + seconds + kAftermath);
}

void Stage::lose_process(double seconds) {
  trouble(seconds);
  conditions.holders_lost_until = conditions.calm_from;
}

void Stage::tell(const std::string& line) const {
  if (options.trace) {
    options.trace(model::to_text(conditions.now * 1000) + " " + line);
  }
}

void Stage::fail(const std::string& subject, const std::string& wrong) {
  if (!wrong.empty() && world.broken().empty()) {
    world.checkers().fail("at " + std::to_string(static_cast<std::int64_t>(conditions.now * 1000)) +
                          " ms, " + subject + ", but " + wrong);
  }
}

}  // namespace brigade::sim::mix
