#include "sim/cluster/checkers/usage_checker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "sim/cluster/checkers/window_checker.h"

namespace brigade::sim {
namespace {

Tokens least_taken(const UsageChecker::Taken& taken, const Bucket& bucket, std::int64_t window) {
  const auto windows = taken.find(bucket);
  if (windows == taken.end() || !windows->second.contains(window)) {
    return {};
  }
  const UsageChecker::Amounts& amounts = windows->second.at(window);
  return amounts.answered - amounts.repeated;
}

// A request that was given up may be decided in the next window that begins.
Tokens most_taken(const std::map<std::int64_t, UsageChecker::Amounts>& windows,
                  std::int64_t window) {
  const auto next = windows.lower_bound(window);
  const Tokens before = next == windows.begin() ? Tokens{} : std::prev(next)->second.undecided;
  return next == windows.end() || next->first != window
             ? before
             : before + next->second.answered + next->second.undecided;
}

}  // namespace

std::int64_t UsageChecker::window_of(const Bucket& bucket, const Machine* owner) const {
  const node::KeySpace keys(bucket.limit);
  const node::KeyHash key = keys.hash(bucket.key);
  std::int64_t window = 0;
  for (const Machine* machine : scene_.machines()) {
    if (!machine->node || (owner != nullptr && machine != owner)) {
      continue;
    }
    const auto replica = machine->node->replicas().find(keys.home(key, scene_.shards()));
    if (replica != machine->node->replicas().end()) {
      const auto logged = WindowChecker::logged_in(replica->second->store(), bucket.limit, key);
      window = std::max(window, logged.value_or(0));
    }
  }
  return window;
}

Tokens UsageChecker::withheld(const Bucket& bucket) const {
  const node::KeySpace keys(bucket.limit);
  const node::KeyHash key = keys.hash(bucket.key);
  Tokens sum;
  for (const Machine* machine : scene_.machines()) {
    if (!machine->node || !machine->node->replicas().contains(keys.home(key, scene_.shards()))) {
      continue;
    }
    const node::Replica& replica = *machine->node->replicas().at(keys.home(key, scene_.shards()));
    const auto* const table = replica.store().counters().counting(bucket.limit);
    const auto* const unlogged =
        replica.owned() != nullptr ? replica.owned()->counters().log().find(bucket.limit) : nullptr;
    if (table != nullptr && unlogged != nullptr && unlogged->waiting > 0) {
      sum += std::max(Tokens{}, replica.owned()->counters().counter(*table, key).used -
                                    table->stored(key).used);
    }
  }
  return sum;
}

void UsageChecker::undecided(const Bucket& bucket, Tokens cost) {
  if (counted_.contains(bucket)) {
    taken_[bucket][window_of(bucket, nullptr)].undecided += cost;
  }
}

void UsageChecker::update(const Machine* owner) {
  for (auto& [bucket, counted] : counted_) {
    if (const Tokens all = admissions_.taken(bucket); all != counted.answered) {
      const Tokens repeated = admissions_.repeated(bucket);
      Amounts& amounts = taken_[bucket][window_of(bucket, owner)];
      amounts.answered += all - std::exchange(counted.answered, all);
      amounts.repeated += repeated - std::exchange(counted.repeated, repeated);
    }
  }
}

void UsageChecker::check(const node::UsageView& view, const Taken& before) {
  update();
  ++scene_.totals().listings;
  scene_.totals().exact_listings += view.exact ? 1 : 0;
  for (const auto& [bucket, counted] : counted_) {
    const auto hash = std::optional(node::KeySpace(bucket.limit).hash(bucket.key));
    const auto row = std::ranges::find(view.keys, hash, &node::KeyUsage::hash);
    if (bucket.limit != view.limit || (row == view.keys.end() && !view.exact)) {
      continue;
    }
    const node::KeyUsage listed = row != view.keys.end() ? *row : node::KeyUsage{.key = bucket.key};
    if (listed.key != bucket.key && (view.exact || !listed.key.empty())) {
      scene_.fail(bucket.limit + " lists the key " + bucket.key + " as \"" + listed.key + '"');
    }
    check(bucket, {view.window.number, listed.used, listed.error}, before);
    if (view.previous_window) {
      check(
          bucket,
          {view.previous_window->number, listed.previous.value_or(Tokens{}), listed.previous_error},
          before);
    }
  }
}

void UsageChecker::check(const Bucket& bucket, const Listed& listed, const Taken& before) {
  const Tokens least = least_taken(before, bucket, listed.window);
  const Tokens most = most_taken(taken_[bucket], listed.window) + withheld(bucket);
  if (listed.used + listed.error < least || listed.used - listed.error > most) {
    const auto whole = [](Tokens tokens) { return std::to_string(tokens.floor()); };
    scene_.fail(bucket.limit + " lists a use of " + whole(listed.used) + " +- " +
                whole(listed.error) + " for " + bucket.key + " on day " +
                std::to_string(listed.window / bucket::kMsPerDay) + ", but " + whole(least) +
                " to " + whole(most) + " were taken");
  }
}

}  // namespace brigade::sim
