#include "node/store/key_groups.h"

#include <utility>

#include "base/endian.h"
#include "bucket/key_policy.h"

namespace brigade::node {
namespace {

// Part of the stored format, so never change it. A plan's group keeps its number when the plan's
// terms change.
std::uint64_t group_number(const bucket::KeyTerms& terms) {
  if (!terms.plan.empty()) {
    return base::hash_key(terms.plan, 1).low | 1U;
  }
  std::string bytes;
  for (const std::int64_t field :
       {terms.rate.amount.micro(), terms.rate.period.count(), terms.burst.micro(),
        std::int64_t{terms.in_flight}, std::int64_t{terms.exempt ? 1 : 0}}) {
    base::append_le(bytes, static_cast<std::uint64_t>(field));
  }
  return base::hash_key(bytes, 0).low | 1U;
}

}  // namespace

std::string KeyGroups::name_for(std::string_view limit, const bucket::KeyTerms& terms) {
  return TableId::name_of_group(limit, group_number(terms));
}

void KeyGroups::put(const ConfigRecord& limit) {
  const bucket::LimitSpec& spec = limit.spec;
  erase(spec.name);
  if (spec.match.empty() && spec.plans.empty()) {
    return;
  }
  OfLimit groups{.match = spec.match, .policies = {}};
  const auto add = [&](const bucket::KeyTerms& terms) {
    ConfigRecord policy{.spec = bucket::policy_for(terms, spec), .version = limit.version};
    policy.spec.name = name_for(spec.name, terms);
    positions_.emplace(policy.spec.name, groups.policies.size());
    groups.policies.push_back(std::move(policy));
  };
  for (const bucket::KeyTerms& terms : spec.match.groups()) {
    add(terms);
  }
  for (const bucket::Plan& plan : spec.plans.list()) {
    const bucket::KeyTerms terms{.rate = {}, .burst = {}, .plan = plan.name};
    if (!positions_.contains(name_for(spec.name, terms))) {
      add(terms);
    }
  }
  limits_.emplace(spec.name, std::move(groups));
}

void KeyGroups::erase(std::string_view limit) {
  if (const auto found = limits_.find(limit); found != limits_.end()) {
    for (const ConfigRecord& policy : found->second.policies) {
      positions_.erase(policy.spec.name);
    }
    limits_.erase(found);
  }
}

const ConfigRecord* KeyGroups::find(std::string_view limit, std::string_view text) const {
  const auto found = limits_.find(limit);
  const bucket::Pattern* pattern =
      found == limits_.end() ? nullptr : found->second.match.find(text);
  return pattern == nullptr ? nullptr : &found->second.policies[pattern->group];
}

const ConfigRecord* KeyGroups::named(std::string_view name) const {
  const auto found = positions_.find(name);
  return found == positions_.end() ? nullptr : &of(TableId(name).limit())[found->second];
}

std::span<const ConfigRecord> KeyGroups::of(std::string_view limit) const {
  const auto found = limits_.find(limit);
  return found == limits_.end() ? std::span<const ConfigRecord>() : found->second.policies;
}

}  // namespace brigade::node
