#include "sim/mix/mishaps.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "sim/cluster/checkers/cluster_view.h"
#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

constexpr double kStopTakes = 3;
constexpr double kHandoverTakes = 0.1;
// A window has not begun if the clock is set back before its leader has logged it.
constexpr double kWindowIsLogged = 0.05;
constexpr double kFarWindowIsLogged = 0.7;
constexpr double kClocksAgree = 2;
constexpr double kSlowDiskNoticed = 4;
// A disk that stutters is slow in every other second.
constexpr double kStutterNoticed = 2 * kSlowDiskNoticed + 1;
// These can leave a node slow after they have ended.
constexpr std::array<std::string_view, 5> kSlowingFaults{"cut", "pause", "hang_disk", "weather",
                                                         "slow_disk"};

// The other voters of one of this node's shards cannot do without it (protocol 8.8).
bool lacks_healthy_peers(const World& world, std::size_t slow, node::ShardId shard) {
  const std::vector<std::size_t> voters = world.voters(shard);
  std::size_t keep_up = 0;
  bool has_successor = false;
  for (const std::size_t voter : voters) {
    if (const auto& node = world.machine(voter).node; node && voter != slow) {
      keep_up += node->load().lags() ? 0 : 1;
      has_successor = has_successor || !node->load().is_slow();
    }
  }
  return std::ranges::count(voters, slow) > 0 && (!has_successor || 2 * keep_up <= voters.size());
}

bool accepts_after_its_stop(const World& world, node::ShardId shard) {
  const std::optional<std::size_t> target = world.transfer_target(shard);
  if (!target || !world.machine(*target).node || !world.machine(*target).drained_at) {
    return false;
  }
  const auto& replicas = world.machine(*target).node->replicas();
  return replicas.contains(shard) && replicas.at(shard)->core().role() == raft::Role::kCandidate;
}

}  // namespace

std::size_t Mishaps::victim(const Fields& step) const {
  if (step.has("guest") && stage_.config.guests > 0) {
    return stage_.config.founders +
           static_cast<std::size_t>(step.number("guest")) % stage_.config.guests;
  }
  const node::ShardId shard(static_cast<std::uint32_t>(step.number("leader")) %
                            stage_.config.shards);
  const auto leader = step.has("leader") ? stage_.world.leader(shard) : std::nullopt;
  return leader.value_or(static_cast<std::size_t>(step.number("node")) % stage_.config.founders);
}

bool Mishaps::perform(const Step& step) {
  World& world = stage_.world;
  const std::size_t machine = victim(step.fields);
  const double lasts = step.fields.seconds("for", 1000);
  const Duration time = base::milliseconds(step.fields.number("for", 1000));
  if (step.verb == "crash") {
    crash(machine, lasts);
  } else if (step.verb == "outage") {
    for (const std::size_t host : stage_.hosts()) {
      crash(host, lasts);
    }
  } else if (step.verb == "stop") {
    stop(machine, lasts, base::milliseconds(step.fields.number("lingers")));
  } else if (step.verb == "stop_all") {
    for (std::size_t each = 0; each < world.machines(); ++each) {
      stop(each, lasts);
    }
  } else if (step.verb == "cut") {
    const std::optional<std::size_t> from =
        step.fields.has("from")
            ? std::optional(static_cast<std::size_t>(step.fields.number("from")) % world.machines())
            : std::nullopt;
    stage_.lose_process(lasts);
    if (!world.machine(machine).cut) {
      stage_.isolations[{machine, stage_.life_of(machine)}] = {.cut_at = stage_.conditions.now};
    }
    step.fields.has("region") ? world.cut_region(machine, time) : world.cut(machine, from, time);
  } else if (step.verb == "pause") {
    stage_.lose_process(lasts);
    world.pause(machine, time);
  } else if (step.verb == "hang_disk") {
    stage_.lose_process(lasts);
    world.hang_disk(machine, time);
  } else if (step.verb == "weather") {
    begin_weather(step.fields);
  } else if (step.verb == "skew") {
    begin_skew(machine, step.fields.seconds("by"), lasts);
  } else if (step.verb == "wrong_clock" && step.fields.has("all")) {
    step_all_clocks(static_cast<double>(step.fields.number("days")) * 86'400, lasts);
  } else if (step.verb == "wrong_clock") {
    begin_wrong_clock(machine, static_cast<double>(step.fields.number("days")) * 86'400, lasts,
                      step.fields.has("two"));
  } else if (step.verb == "slow_disk") {
    begin_slow_disk(machine, base::milliseconds(step.fields.number("sync", 100)), lasts,
                    step.fields.has("stutters"));
  } else if (step.verb == "midnight") {
    jump_to_midnight(step.fields);
  } else {
    return false;
  }
  slowing_faults_ += std::ranges::count(kSlowingFaults, step.verb);
  return true;
}

void Mishaps::crash(std::size_t machine, double lasts) {
  stage_.lose_process(lasts);
  stage_.world.crash(machine);
  stage_.after(lasts, [this, machine] { stage_.world.restart(machine); });
}

void Mishaps::stop(std::size_t machine, double lasts, Duration lingers) {
  restart_after(machine, lasts);
  stage_.world.stop(machine, lingers);
}

// Its process ends at once if it can hand over, and otherwise when its patience does.
void Mishaps::restart_after(std::size_t machine, double seconds) {
  // No later process answers for the slots of a guest.
  stage_.world.machine(machine).guest ? stage_.lose_process(seconds) : stage_.trouble(seconds);
  stage_.after(seconds, [this, machine] {
    if (stage_.world.stopped(machine)) {
      stage_.world.restart(machine);
    } else if (stage_.world.machine(machine).stopping) {
      restart_after(machine, kStopTakes);
    }
  });
}

// Messages are lost, doubled and late, and disks are slow.
void Mishaps::begin_weather(const Fields& step) {
  const auto permille = [&](const char* name) {
    return static_cast<std::uint32_t>(step.number(name));
  };
  stage_.lose_process(step.seconds("for", 1000) + step.seconds("delay"));
  ++weathers_;
  stage_.world.set_weather(
      {.loss_permille = permille("lose"),
       .double_permille = permille("double"),
       .slow_permille = step.has("delay") ? permille("late") : 0,
       .slow_max = base::milliseconds(step.number("delay")),
       .slow_raft = step.has("raft"),
       .disk_max = base::milliseconds(std::max<std::int64_t>(3, step.number("disk")))});
  stage_.after(step.seconds("for", 1000), [this, slows_disks = step.has("disk")] {
    if (slow_disk_ && slows_disks) {  // it did not stand out meanwhile (protocol 8.8)
      stage_.trouble(disk_noticed_);
    }
    if (--weathers_ == 0) {
      stage_.world.set_weather(stage_.config.faults);
    }
  });
}

// All wall clocks jump to shortly before the end of a limit's window.
void Mishaps::jump_to_midnight(const Fields& step) {
  const auto limit = stage_.limits.find(step.text("limit"));
  if (limit == stage_.limits.end() || !limit->second.has("window") || stage_.copying) {
    return;
  }
  const double wall = stage_.wall_at_start + stage_.conditions.now;
  stage_.each_key("", [](const Bucket&, model::Key& key) { key.update(); });
  // With `key`, it is the end of that key's window.
  const auto key = stage_.keys.find({.limit = limit->first, .key = step.text("key")});
  const double of_key =
      step.has("key") && key != stage_.keys.end() ? key->second.window_ends() : model::kEndless;
  const double ends = of_key != model::kEndless ? of_key : model::window_end(limit->second, wall);
  const double jump = std::max(0.0, ends - step.seconds("in", 200) - wall);
  stage_.conditions.wall_jumped_at = stage_.conditions.now;
  stage_.wall_at_start += jump;
  stage_.midnight_at = stage_.conditions.now + step.seconds("in", 200);
  for (auto& [bucket, saved] : stage_.saved_keys) {
    saved.age(jump);
  }
  show_wall_clocks(jump);
}

// The model takes a window as begun once all clocks show it, so none falls behind until it is
// logged.
void Mishaps::begin_skew(std::size_t machine, double error, double lasts) {
  const model::Conditions& conditions = stage_.conditions;
  const double since = conditions.now - stage_.midnight_at;
  const double logged = conditions.has_regions ? kFarWindowIsLogged : kWindowIsLogged;
  if (error < 0 && since >= 0 && since < logged) {
    return stage_.after(logged, [=, this] { begin_skew(machine, error, lasts); });
  }
  stage_.trouble(lasts);
  skew(machine, error);
  stage_.after(lasts, [this, machine] { skew(machine, 0); });
}

void Mishaps::skew(std::size_t machine, double error) {
  stage_.each_key("", [](const Bucket&, model::Key& key) { key.update(); });
  stage_.conditions.wall_jumped_at = stage_.conditions.now;
  stage_.clock_errors[machine] = error;
  stage_.agreed_error.widen(model::Range::of(error));
  show_wall_clocks();
}

bool Mishaps::has_three_voters() const {
  for (std::uint32_t shard = 0; shard < stage_.config.shards; ++shard) {
    const std::vector<std::size_t> voters = stage_.world.voters(node::ShardId(shard));
    if (voters.size() < 3 || !std::ranges::all_of(voters, [&](std::size_t voter) {
          return stage_.running(static_cast<std::int64_t>(voter)) == voter;
        })) {
      return false;
    }
  }
  return true;
}

// This is no fault to the model: it expects every answer and bill to be as with a right clock.
void Mishaps::begin_wrong_clock(std::size_t machine, double error, double lasts, bool two) {
  if (stage_.has_wrong_clock || !has_three_voters()) {
    return;
  }
  stage_.has_wrong_clock = true;
  wrong_clock_[machine] = error;
  for (std::size_t guest = 0; guest < stage_.config.guests; ++guest) {
    wrong_clock_[stage_.config.founders + guest] = error;
  }
  const auto runs = [&](std::int64_t one) { return stage_.running(one) == std::size_t(one); };
  if (two && stage_.world.machines() == 5 && stage_.config.founders == 5 &&
      std::ranges::all_of(std::array{0, 1, 2, 3, 4}, runs)) {
    wrong_clock_[(machine + 1) % 5] = error;
  }
  show_wrong_clocks(lasts);
}

// The nodes follow such a step, so the story must ask nothing meanwhile. Afterwards the model
// expects every answer and bill to be as with right clocks.
void Mishaps::step_all_clocks(double error, double lasts) {
  stage_.has_wrong_clock = true;
  stage_.clock_step_until = stage_.conditions.now + lasts + kClocksAgree;
  for (std::size_t machine = 0; machine < stage_.world.machines(); ++machine) {
    wrong_clock_[machine] = error;
  }
  show_wrong_clocks(lasts);
}

void Mishaps::show_wrong_clocks(double lasts) {
  show_wall_clocks();
  stage_.after(lasts, [this] {
    wrong_clock_.clear();
    show_wall_clocks();
    stage_.after(kClocksAgree, [this] { stage_.has_wrong_clock = false; });
  });
}

// This is a fault only until the node has handed its shards over, and it may cost no tokens.
void Mishaps::begin_slow_disk(std::size_t machine, Duration sync, double lasts, bool stutters) {
  if (slow_disk_) {
    return;
  }
  slow_disk_ = machine;
  disk_noticed_ = stutters ? kStutterNoticed : kSlowDiskNoticed;
  stage_.trouble(std::min(lasts, disk_noticed_));
  stage_.world.slow_disk(machine, sync);
  for (int second = 1; stutters && second < lasts; ++second) {
    stage_.after(second, [=, this] {
      stage_.world.slow_disk(machine, second % 2 == 0 ? sync : Duration::zero());
    });
  }
  stage_.after(lasts, [this, machine] {
    stage_.world.slow_disk(machine, Duration::zero());
    slow_disk_.reset();
  });
}

// Peers that call themselves slow are believed only if another fault can explain it.
bool Mishaps::is_slow_disk_needed() const {
  for (std::uint32_t shard = 0; slowing_faults_ > 1 && shard < stage_.config.shards; ++shard) {
    if (slow_disk_ && lacks_healthy_peers(stage_.world, *slow_disk_, node::ShardId(shard))) {
      return true;
    }
  }
  return false;
}

void Mishaps::show_wall_clocks(double skipped) {
  stage_.read_clocks();
  std::vector<std::int64_t> shown;
  shown.reserve(stage_.world.machines());
  for (std::size_t machine = 0; machine < stage_.world.machines(); ++machine) {
    shown.push_back(
        static_cast<std::int64_t>((stage_.wall_of(machine) + wrong_clock_[machine]) * 1000));
  }
  stage_.world.set_wall_clocks(shown, static_cast<std::int64_t>(skipped * 1000));
}

// A change of leader may cost tokens only if a fault came before it, and no Handover did.
void Mishaps::watch_leaders() {
  const model::Conditions& conditions = stage_.conditions;
  if (std::exchange(cluster_, stage_.world.cluster()) != stage_.world.cluster()) {
    terms_.clear();
  }
  // With a voter missing, the others need the slow disk. After a restart it must be noticed again.
  if (slow_disk_ && (!stage_.world.machine(*slow_disk_).node || is_slow_disk_needed() ||
                     (conditions.now > conditions.handing_over_until + 1 && !has_three_voters()))) {
    stage_.trouble(disk_noticed_);
  }
  for (std::uint32_t number = 0; number < stage_.config.shards; ++number) {
    const node::ShardId shard(number);
    const node::Replica* const leader = stage_.world.leading(shard);
    led_at_[shard] = leader != nullptr ? conditions.now : led_at_[shard];
    if (slow_disk_ && !conditions.troubled() && stage_.world.leader(shard) == slow_disk_) {
      stage_.fail("a disk is slow", "its node still leads");
    }
    if (accepts_after_its_stop(stage_.world, shard)) {
      stage_.fail("a node has stopped", "it accepts a shard");
    }
    if (leader != nullptr && leader->hands_over()) {
      stage_.conditions.handing_over_until = conditions.now + kHandoverTakes;
    }
    if (conditions.now > led_at_[shard] + kHandoverTakes && conditions.troubled()) {
      conditions.may_lack_holders() ? stage_.lose_process(0) : stage_.trouble(0);
    }
    if (leader == nullptr || leader->core().role() != raft::Role::kLeader ||
        leader->core().term() <= terms_[shard]) {
      continue;
    }
    const raft::Term last = std::exchange(terms_[shard], leader->core().term());
    const bool lost = conditions.troubled() && !follows_handover(*leader, last, stage_.codec);
    stage_.tell("n" + std::to_string(leader->leader().value()) + " leads shard " +
                std::to_string(number) + (lost ? " after a loss" : ""));
    if (lost) {
      stage_.lost_shards.insert(shard);
    }
    for (auto* keys : {&stage_.keys, &stage_.saved_keys}) {
      for (auto& [bucket, key] : *keys) {
        if (stage_.shard_of(bucket) != shard ||
            (keys != &stage_.keys && !stage_.conditions.restoring)) {
          continue;
        }
        lost ? key.lose_owner(conditions.may_lack_holders(), stage_.withheld) : key.hand_over();
      }
    }
  }
}

}  // namespace brigade::sim::mix
