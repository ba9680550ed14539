#include "api/customer_copies.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "node/types/key_layers.h"

namespace brigade::api {
namespace {

using node::KeyLayer;
using node::PlanEntry;

// Where an entry has a layer that names a plan.
struct PlanLayer {
  KeyLayer layer;
  std::string PlanEntry::* plan;
  std::int64_t PlanEntry::* ends_ms;
};
constexpr std::array<PlanLayer, 3> kPlanLayers{
    {{KeyLayer::kPlan, &PlanEntry::plan, &PlanEntry::ends_ms},
     {KeyLayer::kNext, &PlanEntry::next_plan, &PlanEntry::next_ms},
     {KeyLayer::kTimed, &PlanEntry::trial_plan, &PlanEntry::trial_ends_ms}}};
// Setting a plan cancels the next one, so each layer has steps of its own.
constexpr std::array kCopyOrder{KeyLayer::kBlock, KeyLayer::kCalendar, KeyLayer::kPlan,
                                KeyLayer::kNext, KeyLayer::kTimed};

bool gains_plan(const CopyTarget& target, const std::string& plan) {
  return std::ranges::binary_search(target.gain.plans, plan);
}

class Copier {
 public:
  Copier(std::span<const CopyTarget> targets, const std::set<std::string>& sources)
      : sources_(sources) {
    for (const CopyTarget& target : targets) {
      for (const bucket::Plan& plan : target.plans.list()) {
        by_plan_[plan.name].push_back(&target);
      }
      if (target.gain.is_new) {
        new_.push_back(&target);
      }
    }
  }

  // Takes all entries of one key.
  void add_key(std::span<const PlanEntry> entries) {
    entries_ = entries;
    others_.clear();
    std::set<const CopyTarget*> reached;
    for (const PlanEntry& one : entries) {
      if (!sources_.contains(one.limit)) {
        continue;
      }
      others_.push_back(&one);
      for (const PlanLayer& layer : kPlanLayers) {
        if (const auto found = by_plan_.find(one.*layer.plan); found != by_plan_.end()) {
          reached.insert(found->second.begin(), found->second.end());
        }
      }
    }
    add_blocks();
    for (const CopyTarget* target : reached) {
      if (!target->singled_out.contains(entries.front().key)) {
        add_plans(*target);
      }
    }
  }

  CustomerCopies finish() {
    CustomerCopies copies;
    for (const KeyLayer layer : kCopyOrder) {
      std::vector<node::Override>& changes = changes_[layer];
      for (std::size_t i = 0; i < changes.size(); ++i) {
        if (i % CustomerCopies::kStepMax == 0) {
          copies.steps.emplace_back();
        }
        copies.steps.back().keys.push_back(std::move(changes[i]));
      }
    }
    for (const auto& [limit, keys] : unsure_) {
      const std::size_t more = keys.size() - 1;
      copies.warnings.push_back(
          limit + ": the key " + *keys.begin() +
          (more == 0 ? " gets" : " and " + std::to_string(more) + " more get") +
          " no plan here, since other limits differ in it, or have it only in their `keys`: "
          "choose one with `brigade plan set`");
    }
    return copies;
  }

 private:
  [[nodiscard]] const PlanEntry& entry_in(const CopyTarget& target) const {
    static const PlanEntry kNoEntry;
    const auto found = std::ranges::lower_bound(entries_, target.limit, {}, &PlanEntry::limit);
    return found != entries_.end() && found->limit == target.limit ? *found : kNoEntry;
  }

  void add(const CopyTarget& target, node::OverrideRule rule) {
    changes_[rule.layer].push_back(
        {.limit = target.limit, .node = {}, .rule = std::move(rule), .key = entries_.front().key});
  }

  void add_blocks() {
    if (others_.empty() || others_.size() < sources_.size() ||
        !std::ranges::all_of(others_, &PlanEntry::blocked)) {
      return;
    }
    for (const CopyTarget* target : new_) {
      if (!entry_in(*target).blocked) {
        add(*target, *others_.front()->block);
      }
    }
  }

  // The entries that have a plan in this layer which the target should have too.
  [[nodiscard]] std::vector<const PlanEntry*> offers(const CopyTarget& target,
                                                     const PlanLayer& layer) const {
    const PlanEntry& own = entry_in(target);
    std::vector<const PlanEntry*> found;
    for (const PlanEntry* one : others_) {
      const std::string& plan = one->*layer.plan;
      // A limit that lacks a customer's present plan keeps the former one, and its successor.
      const bool is_former =
          layer.layer == KeyLayer::kNext && !own.plan.empty() && own.plan != one->plan;
      if ((own.*layer.plan).empty() && target.plans.find(plan) != nullptr && !is_former &&
          (layer.layer != KeyLayer::kTimed || gains_plan(target, plan))) {
        found.push_back(one);
      }
    }
    return found;
  }

  void add_plans(const CopyTarget& target) {
    bool has_start = entry_in(target).start != bucket::KeyStart();
    for (const PlanLayer& layer : kPlanLayers) {
      const std::vector<const PlanEntry*> all = offers(target, layer);
      if (all.empty()) {
        continue;
      }
      const PlanEntry& first = *all.front();
      // A copy of a plan from the file would outlast the next edit of that file.
      bool is_sure =
          layer.layer != KeyLayer::kPlan || !std::ranges::all_of(all, &PlanEntry::declared);
      bucket::KeyStart start;
      for (const PlanEntry* one : all) {
        const bucket::KeyStart fitting = node::start_in_effect(one->start, target.window);
        is_sure = is_sure && one->*layer.plan == first.*layer.plan &&
                  one->*layer.ends_ms == first.*layer.ends_ms && !contradict(start, fitting);
        start = start.over(fitting);
      }
      if (!is_sure) {
        if (std::ranges::any_of(all,
                                [&](auto* one) { return gains_plan(target, one->*layer.plan); })) {
          unsure_[target.limit].insert(first.key);
        }
        continue;
      }
      const std::string reason = "copied from " + first.limit;
      if (start != bucket::KeyStart() && !std::exchange(has_start, true)) {
        bucket::KeyTerms calendar;
        calendar.start.set(start);
        add(target,
            {.terms = calendar, .author = {}, .reason = reason, .layer = KeyLayer::kCalendar});
      }
      add(target, {.terms = bucket::KeyTerms{.rate = {}, .burst = {}, .plan = first.*layer.plan},
                   .author = {},
                   .reason = reason,
                   .expires_ms = first.*layer.ends_ms,
                   .layer = layer.layer});
    }
  }

  const std::set<std::string>& sources_;
  std::map<std::string_view, std::vector<const CopyTarget*>> by_plan_;
  std::vector<const CopyTarget*> new_;
  std::span<const PlanEntry> entries_;    // of the present key, by limit
  std::vector<const PlanEntry*> others_;  // those of them that are in a source
  std::map<KeyLayer, std::vector<node::Override>> changes_;
  std::map<std::string, std::set<std::string>> unsure_;  // keys, by limit
};

}  // namespace

CustomerCopies customer_copies(std::span<const CopyTarget> targets,
                               const std::set<std::string>& sources,
                               std::vector<node::PlanEntry> entries) {
  const auto name_of = [](const PlanEntry& one) { return std::tie(one.key, one.limit); };
  std::ranges::sort(entries, {}, name_of);
  entries.erase(std::ranges::unique(entries, {}, name_of).begin(), entries.end());
  Copier copier(targets, sources);
  for (auto first = entries.begin(); first != entries.end();) {
    const auto end = std::find_if(first, entries.end(),
                                  [&](const PlanEntry& one) { return one.key != first->key; });
    copier.add_key({first, end});
    first = end;
  }
  return copier.finish();
}

}  // namespace brigade::api
