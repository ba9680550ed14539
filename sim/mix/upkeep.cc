#include "sim/mix/upkeep.h"

#include <algorithm>
#include <variant>

#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

using RestoreStep = node::RestoreBackup::Step;

constexpr int kLooksMax = 900;
constexpr double kLookEvery = 0.1;
constexpr std::size_t kVoters = 3;
// A follower of a calm cluster lacks at most the spends of so long.
constexpr double kFollowerLag = 0.1;

void ignore(const node::AdminReply& /*reply*/) {}

}  // namespace

bool Upkeep::perform(const Step& step, const Done& done) {
  World& world = stage_.world;
  const std::vector<std::size_t> all = stage_.hosts();
  const std::size_t machine =
      all[static_cast<std::size_t>(step.fields.number("node")) % all.size()];
  if (step.verb == "backup") {
    back_up(done);
  } else if (step.verb == "restore") {
    pages_.empty() ? done() : restore(step.fields, done);
  } else if (step.verb == "recover") {
    console_.when_calm([=, this] { all.size() < kVoters ? done() : recover(step.fields, done); });
  } else if (step.verb == "upgrade") {
    const bool is_due = stage_.config.version < node::kNewestVersion && !upgraded_;
    upgraded_ = true;
    is_due ? upgrade(0, done) : done();
  } else if (step.verb == "join") {
    stage_.trouble(0);
    world.join();
    done();
  } else if (step.verb == "drain") {
    drain(machine, step.fields.seconds("for", 1000), done);
  } else if (step.verb != "leave" && step.verb != "replace") {
    return false;
  } else if (all.size() <= kVoters) {
    done();
  } else if (step.verb == "leave") {
    stage_.outcome.commands.insert(node::AdminRequest(node::Leave{}).index());
    stage_.trouble(0);  // it sends its waiting clients away at once
    world.leave(machine);
    await("a node leaves", [&world, machine] { return world.ended(machine); }, done);
  } else {
    console_.when_calm([=, this, &world] {
      stage_.outcome.commands.insert(node::AdminRequest(node::Remove{}).index());
      stage_.lose_process(0);
      world.destroy(machine);
      world.remove(machine);
      await("a dead node is removed", [this, machine] { return is_replaced(machine); }, done);
    });
  }
  return true;
}

// What an operator verifies before another machine may be lost (docs/reference/recovery.md).
bool Upkeep::is_replaced(std::size_t machine) const {
  for (std::uint32_t shard = 0; shard < stage_.config.shards; ++shard) {
    if (std::ranges::count(stage_.world.voters(node::ShardId(shard)), machine) > 0) {
      return false;
    }
  }
  return stage_.world.forgotten(machine);
}

void Upkeep::drain(std::size_t machine, double lasts, const Done& done) {
  stage_.trouble(lasts);
  console_.call_at(machine, node::Drain{}, ignore);
  const auto takes_part = [this, machine] {
    console_.call_at(machine, node::Drain{.undo = true}, ignore);
    return stage_.running(static_cast<std::int64_t>(machine)) == machine;
  };
  stage_.after(lasts, [=, this] { await("a drain is undone", takes_part, done); });
}

void Upkeep::await(const char* what, const std::function<bool()>& holds, const Done& done,
                   int looks) {
  stage_.trouble(0);
  if (holds()) {
    done();
  } else if (looks < kLooksMax) {
    stage_.after(kLookEvery, [=, this] { await(what, holds, done, looks + 1); });
  } else {
    stage_.fail(what, "that never ends");
  }
}

// ---- backup and restore ----

void Upkeep::back_up(const Done& done) {
  pages_.clear();
  saved_limits_ = stage_.limits;
  stage_.each_key("", [](const Bucket&, model::Key& key) { key.update(); });
  stage_.saved_keys = stage_.keys;
  for (auto& [bucket, saved] : stage_.saved_keys) {
    // An in-memory key that the backup does not list has only the refill since it began.
    if (bucket.limit == kThrottle) {
      saved.lose_owner(false, 0);
    }
  }
  stage_.copying = true;
  follow_backup();
  read_page("", done);
}

void Upkeep::follow_backup() {
  for (auto& [bucket, saved] : stage_.saved_keys) {
    stage_.copying && !stage_.conditions.restoring ? stage_.keys.at(bucket).save_to(saved)
                                                   : saved.update();
  }
}

void Upkeep::read_page(const std::string& cursor, const Done& done) {
  console_.insist(
      [=, this] { return node::ReadBackup{.cursor = cursor, .wall_ms = console_.wall_ms()}; },
      [=, this](const node::AdminReply& reply) {
        follow_backup();
        pages_.push_back(std::get<node::EncodedPage>(reply).bytes);
        const std::string next = stage_.codec.decode_page(pages_.back())->next;
        stage_.copying = !next.empty();
        stage_.copying ? read_page(next, done) : done();
      });
}

void Upkeep::restore(const Fields& step, const Done& done) {
  if (stage_.has_protected && stage_.conditions.calm_from >= 0) {
    done();  // after a fault, the operator may not know which declaration holds
    return;
  }
  if (std::ranges::any_of(stage_.limits,
                          [](const auto& one) { return one.second.has("protect"); })) {
    const node::RestoreBackup begin{
        .step = RestoreStep::kBegin, .replace = true, .page = pages_.front()};
    console_.call(0, begin, [=, this](const node::AdminReply& reply) {
      if (!std::holds_alternative<node::Refusal>(reply)) {
        stage_.fail("a restore began", "a limit is protected");
      }
      done();
    });
    return;
  }
  stage_.conditions.restoring = stage_.copying = stage_.repeats_windows = true;
  stage_.conditions.forgets_calls = true;
  const std::vector<std::size_t> hosts = stage_.hosts();
  const bool are_founders = hosts.size() == stage_.config.founders && hosts.back() < hosts.size();
  if (step.has("anew") && are_founders) {
    found_anew(step, [=, this] { load_backup(done); });
  } else {
    load_backup(done);
  }
}

// The guests notice one by one, before, during or after the restore.
void Upkeep::found_anew(const Fields& step, const Done& done) {
  World& world = stage_.world;
  const double outage = step.seconds("for", 1000);
  world.found_anew();
  stage_.lose_process(outage);
  for (std::size_t guest = 0; guest < stage_.config.guests; ++guest) {
    const double notices = outage + static_cast<double>(guest + 1) * step.seconds("anew");
    stage_.lose_process(notices);
    stage_.after(notices,
                 [&world, machine = stage_.config.founders + guest] { world.rejoin(machine); });
  }
  stage_.after(outage, [=, this, &world] {
    for (const std::size_t host : stage_.hosts()) {
      world.restart(host);
    }
    done();
  });
}

void Upkeep::load_backup(const Done& done) {
  stage_.trouble(0);
  restore_step(0, RestoreStep::kBegin, 0, [=, this] {
    stage_.trouble(0);
    // Nodes hear of the restored limits one by one.
    console_.when_calm([=, this] {
      follow_backup();
      stage_.each_key("", [&](const Bucket& bucket, model::Key& key) {
        key.restore(
            stage_.saved_keys.try_emplace(bucket, stage_.conditions, bucket.key).first->second);
      });
      for (const auto& [name, limit] : saved_limits_) {
        stage_.limits[name] = limit;
      }
      stage_.conditions.restoring = stage_.copying = false;
      done();
    });
  });
}

// As `brigade restore --replace` does it.
void Upkeep::restore_step(std::uint64_t number, RestoreStep step, std::size_t page,
                          const Done& done) {
  const auto request = [=, this] {
    stage_.trouble(0);
    return node::RestoreBackup{.step = step,
                               .number = number,
                               .replace = true,
                               .erase = true,
                               .page = pages_[page],
                               .wall_ms = console_.wall_ms()};
  };
  console_.insist(request, [=, this](const node::AdminReply& reply) {
    const auto& progress = std::get<node::Restored>(reply);
    if (step == RestoreStep::kFinish) {
      done();
    } else if (step == RestoreStep::kLoad) {
      const bool more = page + 1 < pages_.size();
      restore_step(number, more ? step : RestoreStep::kFinish, more ? page + 1 : 0, done);
    } else {
      const RestoreStep next = progress.pending.empty() ? RestoreStep::kLoad : RestoreStep::kClear;
      const std::uint64_t begun = step == RestoreStep::kBegin ? progress.number : number;
      stage_.after(kLookEvery, [=, this] { restore_step(begun, next, 0, done); });
    }
  });
}

// ---- recovery and upgrades ----

// Two voters of a shard are lost for good, and with them every shard in which both vote.
void Upkeep::recover(const Fields& step, const Done& done) {
  World& world = stage_.world;
  const std::vector<std::size_t> lost = world.voters(node::ShardId(0));
  if (lost.size() != kVoters) {
    done();
    return;
  }
  const double lag_from = stage_.conditions.now - kFollowerLag;
  stage_.lose_process(0);
  stage_.estimates = true;
  world.destroy(lost[0]);
  world.destroy(lost[1]);
  stage_.each_key("", [&](const Bucket&, model::Key& key) { key.may_be_recovered(lag_from); });
  stage_.withheld = static_cast<double>(step.number("withhold")) / 100;
  recover_shard(0, step, 0, [=, this, &world] {
    stage_.withheld = 0;
    stage_.outcome.commands.insert(node::AdminRequest(node::Remove{}).index());
    world.remove(lost[0]);
    world.remove(lost[1]);
    await(
        "lost nodes are removed",
        [=, &world] { return world.forgotten(lost[0]) && world.forgotten(lost[1]); }, done);
  });
}

// Only the node with the best copy accepts, and only once the lost voters count as dead.
void Upkeep::recover_shard(std::uint32_t shard, const Fields& step, int tries, const Done& done) {
  constexpr double kNoticedAfter = 6;
  stage_.lose_process(tries == 0 ? kNoticedAfter : 0);
  // A leader that was paused may not know yet that its voters are lost.
  const std::vector<std::size_t> voters = stage_.world.voters(node::ShardId(shard));
  const auto runs = [&](std::size_t voter) {
    return static_cast<bool>(stage_.world.machine(voter).node);
  };
  if (shard == stage_.config.shards) {
    done();
  } else if (tries > kLooksMax / 10) {
    stage_.fail("a shard is recovered", "that never ends");
  } else if (tries == 0) {
    stage_.after(shard == 0 ? kNoticedAfter : 0,
                 [=, this] { recover_shard(shard, step, 1, done); });
  } else if (2 * static_cast<std::size_t>(std::ranges::count_if(voters, runs)) > voters.size()) {
    recover_shard(shard + 1, step, 0, done);
  } else {
    const node::RecoverShard request{.shard = node::ShardId(shard),
                                     .confirmed = true,
                                     .withhold = static_cast<int>(step.number("withhold")),
                                     .wall_ms = console_.wall_ms()};
    stage_.lose_process(kNoticedAfter);
    console_.call(tries, request, [=, this](const node::AdminReply&) {
      stage_.after(0.5, [=, this] { recover_shard(shard, step, tries + 1, done); });
    });
  }
}

// One node at a time, as docs/operations.md says.
void Upkeep::upgrade(std::size_t machine, const Done& done) {
  World& world = stage_.world;
  if (machine == world.machines()) {
    await(
        "the cluster version rises", [&world] { return world.version() == node::kNewestVersion; },
        done);
    return;
  }
  world.upgrade(machine);
  if (world.ended(machine)) {
    upgrade(machine + 1, done);
    return;
  }
  const std::uint64_t life = stage_.life_of(machine);
  const auto runs_anew = [=, this, &world] {
    stage_.life_of(machine) == life ? world.stop(machine) : world.restart(machine);
    world.restart(machine);
    const Machine& one = world.machine(machine);
    return one.node && one.life != life && one.node->ready(one.clock(world.now()));
  };
  await("a node is upgraded", runs_anew, [=, this] { upgrade(machine + 1, done); });
}

}  // namespace brigade::sim::mix
