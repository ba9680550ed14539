// What operators do to limits while the world runs: change and delete them, give keys terms of
// their own, reset buckets, and look at them.
#include <algorithm>
#include <string>
#include <tuple>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

using node::ShardId;

constexpr int kChangeTries = 5;
constexpr Duration kChangeEvery = base::seconds(1);
constexpr int kKeyTries = 3;

}  // namespace

void World::declare_overdraft(bucket::LimitSpec& spec) {
  spec.frees = !spec.charges && spec.has_tokens();
}

void World::change(const bucket::LimitSpec& spec) {
  checkers_->limits().change(spec);
  node::PutLimits put{.limits = {spec}, .erase = true};
  declare_overdraft(put.limits.front());
  insist_on(put, kChangeTries);
}

void World::forget(const std::string& limit) {
  insist_on(node::DeleteLimit{.name = limit, .erase = true}, kChangeTries);
}

void World::change_key(const BucketProbe& of, const std::optional<bucket::KeyTerms>& terms) {
  checkers_->limits().change_key({.limit = of.limit, .key = of.key}, terms);
  if (terms) {
    insist_on(node::PutOverride{.override_ = {.limit = of.limit,
                                              .node = {},
                                              .rule = {.terms = terms, .author = {}, .reason = {}},
                                              .key = of.key}},
              kKeyTries);
  } else {
    insist_on(node::DeleteOverride{.limit = of.limit, .node = {}, .key = of.key}, kKeyTries);
  }
}

void World::reset(const BucketProbe& of) {
  ask(static_cast<std::size_t>(rng_.below(machines_.size())),
      node::ResetBucket{.limit = of.limit, .key = of.key});
}

std::string World::differing_limits() const {
  const node::Replica* const first = leading(ShardId(0));
  for (std::uint32_t i = 0; i < config_.shards; ++i) {
    const node::Replica* const other = leading(ShardId(i));
    if (first == nullptr || other == nullptr) {
      return "shard " + std::to_string(first == nullptr ? 0 : i) + " has no leader";
    }
    const auto same = [](const auto& a, const auto& b) {
      return a.first == b.first && a.second.spec == b.second.spec;
    };
    const auto& [all, these] = std::tie(first->store().limits(), other->store().limits());
    if (!std::equal(all.begin(), all.end(), these.begin(), these.end(), same)) {
      return "shards 0 and " + std::to_string(i) + " have different limits";
    }
  }
  return {};
}

std::size_t World::holders(const std::string& limit) const {
  return static_cast<std::size_t>(
      std::count_if(machines_.begin(), machines_.end(), [&](const auto& machine) {
        return machine->node && machine->node->bucket({.limit = limit, .key = {}}) != nullptr;
      }));
}

void World::look(const BucketProbe& probe, std::size_t number) {
  Machine& machine = *machines_[number];
  look_ticket_ = next_ticket_++;
  looked_.reset();
  const auto decision = machine.node->acquire(
      {.limit = probe.limit, .key = probe.key, .cost = Tokens::whole(1), .peek = true},
      look_ticket_, clock(machine));
  if (decision) {
    looked_ = decision->remaining;
  }
  settle(machine);
}

std::optional<std::size_t> World::leader(ShardId shard) const {
  for (const auto& machine : machines_) {
    if (leading(shard) != nullptr && machine->node && machine->node->replicas().contains(shard) &&
        machine->node->replicas().at(shard).get() == leading(shard)) {
      return machine->number;
    }
  }
  return std::nullopt;
}

// Late repetitions of an earlier wish may follow a later one: whatever is in force, W must hold.
void World::insist_on(const node::AdminRequest& request, int tries) {
  if (tries > 0) {
    ask(static_cast<std::size_t>(rng_.below(machines_.size())), request);
    at(now_ + kChangeEvery, [this, request, tries] { insist_on(request, tries - 1); });
  }
}

}  // namespace brigade::sim
