#include "node/admin/limit_plan.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "bucket/limit_defaults.h"
#include "bucket/limit_kind.h"
#include "bucket/sliding_log.h"
#include "node/admin/survey_step.h"
#include "node/cluster/version_check.h"
#include "node/shard/replica.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

void sort_keys(bucket::LimitSpec& limit) {
  if (!std::ranges::is_sorted(limit.keys, {}, &bucket::NamedKeyTerms::key)) {
    std::ranges::sort(limit.keys, {}, &bucket::NamedKeyTerms::key);
  }
}

bool has_many_plan_keys(const bucket::LimitSpec& limit, std::size_t keys) {
  const auto has_start = [](const bucket::NamedKeyTerms& one) { return bool(one.terms.start); };
  return keys > kKeysPerStep && (!limit.plans.empty() || keys > bucket::kKeyTermsMax ||
                                 std::ranges::any_of(limit.keys, has_start));
}

LimitGain gain_of(const ChangedLimit& change) {
  LimitGain gain{.is_new = !change.before || !change.before->per_key};
  for (const bucket::Plan& plan : change.after->plans.list()) {
    if (gain.is_new || change.before->plans.find(plan.name) == nullptr) {
      gain.plans.push_back(plan.name);
    }
  }
  return gain;
}

}  // namespace

Refusal refusal_of(const bucket::Erasure& erasure) {
  const char* const remedy = ": if you want that, add --yes, or `erase=true` over HTTP";
  return Refusal::conflict(erasure.text() + (erasure.is_protected ? "" : remedy) +
                           "; nothing was changed");
}

LimitPlan::LimitPlan(const NodeContext& node, const ConfigsByName& served, PutLimits request,
                     std::size_t batch)
    : node_(node), served_(served), request_(std::move(request)) {
  const std::uint32_t shards = node_.config.shards;
  for (std::uint32_t i = 0; request_.prune && i < shards; ++i) {
    homes_.insert(ShardId(i));
  }
  for (const bucket::LimitSpec& limit : request_.limits) {
    homes_.insert(ShardMap::home_of(limit.name, shards));
  }
  for (const std::string& name : request_.dropped) {
    homes_.insert(ShardMap::home_of(name, shards));
  }
  const bool in_steps = std::ranges::any_of(
      request_.limits, [](const auto& one) { return has_many_plan_keys(one, one.keys.size()); });
  one_entry_ = !request_.prune && !in_steps && homes_.size() <= 1 &&
               (request_.limits.empty() || request_.dropped.empty()) &&
               request_.limits.size() + request_.dropped.size() <= batch;
}

// ---- keys with terms of their own ----

std::set<std::string> LimitPlan::keyed_limits() const {
  std::set<std::string> names;
  for (const bucket::LimitSpec& one : request_.limits) {
    const auto found = one.per_key ? served_.find(one.name) : served_.end();
    if (found != served_.end() && found->second.spec.per_key) {
      names.insert(one.name);
    }
  }
  return names;
}

bool LimitPlan::concerns_customers() const {
  return std::ranges::any_of(request_.limits, [&](const bucket::LimitSpec& after) {
    const auto is_lost = [&](const bucket::Plan& plan) {
      return after.plans.find(plan.name) == nullptr;
    };
    const auto before = served_.find(after.name);
    return before != served_.end() &&
           (!after.keys.empty() || std::ranges::any_of(before->second.spec.plans.list(), is_lost));
  });
}

void LimitPlan::heard(std::vector<KeyRecord> keys) {
  std::unordered_map<std::string_view, const bucket::Plans*> without_keys;
  for (const bucket::LimitSpec& after : request_.limits) {
    if (after.keys.empty() && !after.plans.empty()) {
      without_keys.emplace(after.name, &after.plans);
    }
  }
  // A limit may have 100,000 customers who keep their plans: too many to compare in one turn.
  std::erase_if(keys, [&](const KeyRecord& record) {
    const auto limit = without_keys.find(record.id.limit);
    return limit != without_keys.end() && !record.declared &&
           std::ranges::all_of(record.by_hand, [&](const OverrideRule& layer) {
             return layer.layer == KeyLayer::kCalendar ||
                    limit->second->find(layer.terms->plan) != nullptr;
           });
  });
  for (KeyRecord& record : keys) {
    KnownKey known{.hash = record.id.key, .declared = std::move(record.declared), .by_hand = {}};
    for (OverrideRule& layer : record.by_hand) {
      known.by_hand.push_back(*std::move(layer.terms));
    }
    keys_[record.id.limit].insert_or_assign(std::move(record.key), std::move(known));
  }
}

void LimitPlan::compare_keys(PlannedLimit& planned) {
  const bucket::LimitSpec& after = *planned.change.after;
  std::optional<bucket::LimitSpec>& before = planned.change.before;
  const bool was_keyed = before && before->per_key;
  auto heard = keys_.extract(after.name);
  const KnownKeys known = heard && was_keyed ? std::move(heard.mapped()) : KnownKeys();
  const KeyPlan keys(after, known, node_.config.key_seed, node_.config.shards);
  planned.keys = keys.differences();
  planned.in_steps = has_many_plan_keys(after, std::max(after.keys.size(), known.size())) ||
                     (was_keyed && has_many_plan_keys(*before, known.size()));
  if (!was_keyed) {
    return;
  }
  before->keys = keys.keys_before(silent_);
  refusal_ = keys.check_plans(*before, silent_);
  refusal_ = refusal_ ? refusal_ : keys.check_count();
  if (planned.in_steps && !silent_.empty()) {
    refusal_ = no_leader_answers(*silent_.begin());  // only differences are sent
  }
}

// ---- limits ----

void LimitPlan::check_version(const bucket::LimitSpec& limit) {
  // Copying a limit's keys is costly, and rarely needed.
  if (!refusal_below(kNewestVersion, node_, {})) {
    return;
  }
  if (auto old = refusal_below(needed_version(Configure{.limits = {limit}}), node_, limit.name)) {
    refusal_ = std::move(old);
  }
}

// Another node may be in the middle of declaring it. Any shard may own keys of it, so this request
// must not end before they all have it.
bool LimitPlan::lacks_copy(const ConfigRecord& served) const {
  return served.spec.per_key &&
         std::any_of(node_.replicas.begin(), node_.replicas.end(), [&](const auto& one) {
           const ConfigRecord* const copy = one.second->store().limit(served.spec.name);
           return copy == nullptr || (copy->version < served.version && copy->spec != served.spec);
         });
}

bool LimitPlan::may_change(const bucket::LimitSpec& before, const bucket::LimitSpec* after) {
  const auto erasure = bucket::erasure_of(before, after);
  if (!erasure || (request_.erase && !erasure->is_protected)) {
    return true;
  }
  if (request_.skips_refused) {
    skipped_[before.name] = erasure->text();
  } else if (!refusal_) {
    refusal_ = refusal_of(*erasure);
  }
  return false;
}

void LimitPlan::compare(bucket::LimitSpec limit) {
  if (const auto status = bucket::validate(limit); !status) {
    refusal_ = Refusal::conflict(limit.name + ": " + status.error().message);
    return;
  }
  if (auto early =
          bucket::is_large_window(limit)
              ? refusal_below(kRealCostVersion, node_, limit.name + ": this sliding window")
              : std::nullopt) {
    refusal_ = std::move(early);
    return;
  }
  bucket::resolve_defaults(limit, !refusal_below(kSafeDefaultsVersion, node_, {}));
  limit.forget_unused();
  listed_.insert(limit.name);
  sort_keys(limit);
  PlannedLimit planned{.home = ShardMap::home_of(limit.name, node_.config.shards)};
  bucket::LimitSpec& after = planned.change.after.emplace(std::move(limit));
  if (const auto found = served_.find(after.name); found != served_.end()) {
    if (!may_change(found->second.spec, &after)) {
      return;
    }
    if (bucket::is_spread_on_request(found->second.spec) && bucket::spreads_on_request(after)) {
      after.spread = bucket::Spread::kOnRequest;  // applying the file again keeps node overrides
    }
    const bucket::LimitSpec& stored = found->second.spec;
    const bool keyed = stored.per_key && after.per_key;
    planned.change.before.emplace(stored).forget_unused();
    if (after.per_key) {
      compare_keys(planned);
    }
    if (request_.skips_refused && refusal_ && refusal_->kind == Refusal::Kind::kConflict) {
      const std::string why = std::exchange(refusal_, std::nullopt)->message;
      skipped_[after.name] =
          why.substr(0, why.rfind("; nothing was changed"));  // the others change
      return;
    }
    planned.differs = *planned.change.before != after;
    if (!planned.differs) {  // replicas compare the unused values too
      after.fairness = stored.fairness;
      after.lend = stored.lend;
      after.unused_keep = stored.unused_keep;
    }
    if (!planned.differs && !one_entry_ && !(keyed && !silent_.empty()) &&
        !lacks_copy(found->second)) {
      return;
    }
  } else if (after.per_key) {
    compare_keys(planned);
  }
  check_version(after);
  planned_.push_back(std::move(planned));
}

void LimitPlan::add_deletions() {
  const auto add = [&](const ConfigRecord& config) {
    if (listed_.insert(config.spec.name).second && may_change(config.spec, nullptr)) {
      planned_.push_back({.change = {.before = config.spec},
                          .home = ShardMap::home_of(config.spec.name, node_.config.shards)});
    }
  };
  for (const std::string& name : request_.dropped) {
    if (const auto found = served_.find(name); found != served_.end()) {
      add(found->second);
    }
  }
  if (request_.prune) {
    for (const auto& [name, config] : served_) {
      if (request_.spared.empty() || !name.starts_with(request_.spared)) {
        add(config);
      }
    }
  }
}

bool LimitPlan::compare() {
  for (std::size_t work = 0;
       work < kComparedMax && compared_ < request_.limits.size() && !refusal_;) {
    work += 1 + request_.limits[compared_].keys.size() / kKeysPerLimit;
    compare(std::move(request_.limits[compared_++]));
  }
  if (refusal_ || compared_ < request_.limits.size()) {
    return refusal_.has_value();
  }
  add_deletions();
  // Sorts positions: a planned limit is large.
  std::map<std::pair<bool, ShardId>, std::vector<std::size_t>> order;
  for (std::size_t i = 0; i < planned_.size(); ++i) {
    order[{planned_[i].change.after.has_value(), planned_[i].home}].push_back(i);
  }
  std::vector<PlannedLimit> sorted;
  sorted.reserve(planned_.size());
  for (const auto& [kind, positions] : order) {
    for (const std::size_t i : positions) {
      sorted.push_back(std::move(planned_[i]));
    }
  }
  planned_ = std::move(sorted);
  request_ = {};
  listed_ = {};
  refusal_ = refusal_ ? refusal_ : check_patterns();
  return true;
}

// A request that adds nothing always passes, so that a cluster above the maximum can get below it.
std::optional<Refusal> LimitPlan::check_patterns() const {
  const auto exceeds = [&](std::size_t most, const auto& size_of) {
    std::size_t added = 0;
    std::size_t removed = 0;
    for (const PlannedLimit& one : planned_) {
      added += one.change.after ? size_of(*one.change.after) : 0;
      removed += one.change.before ? size_of(*one.change.before) : 0;
    }
    if (added <= removed) {
      return false;
    }
    for (const auto& [name, config] : served_) {
      added += size_of(config.spec);
    }
    return added - removed > most;
  };
  if (exceeds(kAllPatternsMax * bucket::kPatternBytes,
              [](const bucket::LimitSpec& limit) { return limit.match.bytes(); })) {
    return Refusal::conflict("all limits together would have more than " +
                             std::to_string(kAllPatternsMax) +
                             " entries of `match`; nothing was changed");
  }
  if (exceeds(kAllGroupsMax, [](const bucket::LimitSpec& limit) {
        return limit.plans.list().size() + limit.match.groups().size();
      })) {
    return Refusal::conflict("all limits together would have more than " +
                             std::to_string(kAllGroupsMax) +
                             " plans and different terms in `match`; nothing was changed");
  }
  return std::nullopt;
}

std::optional<Refusal> LimitPlan::check_count(const std::vector<const LimitPlan*>& others) const {
  std::unordered_set<std::string_view> added;
  const auto add = [&](const LimitPlan& plan) {
    for (const PlannedLimit& one : plan.planned_) {
      if (!one.change.before && !served_.contains(one.name())) {
        added.insert(one.name());
      }
    }
  };
  add(*this);
  if (added.empty()) {
    return std::nullopt;
  }
  for (const LimitPlan* other : others) {
    add(*other);
  }
  const auto deleted = std::count_if(planned_.begin(), planned_.end(), [&](const auto& one) {
    return !one.change.after && served_.contains(one.name());
  });
  const std::size_t result = served_.size() + added.size() - static_cast<std::size_t>(deleted);
  if (result <= kDeclaredLimitsMax) {
    return std::nullopt;
  }
  return Refusal::conflict("more than " + std::to_string(kDeclaredLimitsMax) +
                           " limits: the cluster would have " + std::to_string(result) +
                           "; nothing was changed");
}

// What was declared comes first: that is what the request says.
ChangedLimits LimitPlan::take_changed() {
  ChangedLimits changed{.listed = {}, .skipped = std::move(skipped_)};
  std::vector<PlannedLimit*> all;
  for (PlannedLimit& one : planned_) {
    if (one.differs && one.state != PlannedLimit::State::kPlanned) {
      all.push_back(&one);
      if (one.change.after && one.change.after->per_key) {
        changed.gains[one.name()] = gain_of(one.change);
      }
    }
  }
  const auto listed =
      all.begin() + static_cast<std::ptrdiff_t>(std::min(all.size(), ChangedLimits::kListedMax));
  std::partial_sort(all.begin(), listed, all.end(), [](const auto* a, const auto* b) {
    return std::pair(!a->change.after, std::string_view(a->name())) <
           std::pair(!b->change.after, std::string_view(b->name()));
  });
  for (auto one = all.begin(); one != all.end(); ++one) {
    const bool confirmed = (*one)->state == PlannedLimit::State::kDecided;
    if (one < listed) {
      changed.listed.push_back(std::move((*one)->change));
      changed.listed.back().confirmed = confirmed;
    } else {
      ++(confirmed ? changed.more : changed.more_unconfirmed);
    }
  }
  return changed;
}

}  // namespace brigade::node
