#include "sim/cluster/checkers/known_limits.h"

#include <algorithm>
#include <utility>

#include "bucket/limit_kind.h"
#include "node/store/key_limits.h"
#include "node/types/key_space.h"

namespace brigade::sim {
namespace {

constexpr const char* kUntouched = "untouched";

}  // namespace

void KnownLimits::declare(bucket::LimitSpec spec) {
  if (spec.per_key) {
    // What nobody asks for is nobody's either.
    keys_[node::KeySpace(spec.name).hash(kUntouched)] = {.limit = spec.name, .key = kUntouched};
  }
  specs_.push_back(std::move(spec));
  declared_limits_ = specs_.size();
}

void KnownLimits::change(const bucket::LimitSpec& spec) {
  const auto known = std::find_if(specs_.begin(), specs_.end(),
                                  [&](const auto& one) { return one.name == spec.name; });
  fastest_[spec.name] = std::max({fastest_[spec.name], known->rate, spec.rate});
  if (known->burst != spec.burst) {
    first_bursts_.emplace(spec.name, known->burst);
  }
  *known = spec;
}

void KnownLimits::change_key(const Bucket& bucket, const std::optional<bucket::KeyTerms>& terms) {
  const bucket::LimitSpec limit = *find(bucket.limit);
  const auto [own, fresh] = own_specs_.try_emplace(bucket, specs_.size());
  if (fresh) {
    own_ids_.push_back(
        {.limit = bucket.limit, .key = node::KeySpace(bucket.limit).hash(bucket.key)});
    specs_.push_back(limit);
    specs_.back().name = node::TableId::name_of_key(own_ids_.back());
  }
  bucket::LimitSpec& spec = specs_[own->second];
  first_bursts_.emplace(spec.name, spec.burst);
  const base::Rate before = spec.rate;
  if (!terms || !terms->sets_rate()) {
    spec.rate = limit.rate;
    spec.burst = limit.burst;
  } else if (!terms->blocked()) {  // else it drains at its last rate
    spec.set_rate(terms->rate);
    spec.burst = terms->burst;
  }
  fastest_[spec.name] = std::max({fastest_[spec.name], before, spec.rate});
}

void KnownLimits::add_key(const Bucket& bucket) {
  keys_[node::KeySpace(bucket.limit).hash(bucket.key)] = bucket;
}

const bucket::LimitSpec* KnownLimits::find(const std::string& limit) const {
  const auto spec = std::find_if(specs_.begin(), specs_.end(),
                                 [&](const auto& one) { return one.name == limit; });
  return spec == specs_.end() ? nullptr : &*spec;
}

std::optional<std::size_t> KnownLimits::own_spec(const Bucket& bucket) const {
  const auto own = own_specs_.find(bucket);
  return own == own_specs_.end() ? std::nullopt : std::optional(own->second);
}

const node::ConfigRecord* KnownLimits::policy_in(const node::TokenStore& store,
                                                 std::size_t spec) const {
  if (spec < declared_limits_) {
    return store.limit(specs_[spec].name);
  }
  const node::LedgerId& id = own_ids_[spec - declared_limits_];
  const bool decides = node::KeySpace(id.limit).home(id.key, shards_) == store.shard();
  return decides ? store.policy_of(id.limit, id.key) : nullptr;
}

bool KnownLimits::is_implicit_prepaid(std::size_t spec) const {
  return specs_[spec].name.starts_with(bucket::kImplicitNames) &&
         bucket::kind_of(specs_[spec]) == bucket::LimitKind::kPrepaid;
}

std::optional<base::Tokens> KnownLimits::first_burst(std::size_t spec) const {
  const auto first = first_bursts_.find(specs_[spec].name);
  return first == first_bursts_.end() ? std::nullopt : std::optional(first->second);
}

base::Rate KnownLimits::fastest(std::size_t spec) const {
  const auto fastest = fastest_.find(specs_[spec].name);
  return fastest == fastest_.end() ? base::Rate{} : fastest->second;
}

}  // namespace brigade::sim
