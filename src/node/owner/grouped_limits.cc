#include "node/owner/grouped_limits.h"

namespace brigade::node {

GroupedLimits::Limit& GroupedLimits::add(std::string_view limit) {
  filter_ |= bit_of(base::HashedName(limit));
  return limits_.edit()[std::string(limit)];
}

std::vector<std::string> GroupedLimits::groups_of(std::string_view limit) const {
  std::vector<std::string> names;
  if (const Limit* found = find(base::HashedName(limit))) {
    names.reserve(found->groups.size());
    for (const Group& group : found->groups) {
      names.push_back(group.name);
    }
  }
  return names;
}

void GroupedLimits::follow() {
  limits_.edit().clear();
  matched_.clear();
  filter_ = 0;
  for (const auto& [name, declared] : store_.key_groups().all()) {
    Limit& limit = add(name);
    limit.match = declared.match;
    if (!limit.match.empty()) {
      matched_.resize(kMatchedMax);
    }
    for (const ConfigRecord& policy : declared.policies) {
      const base::HashedName hashed(policy.spec.name);
      limit.groups.push_back({.policy = &policy,
                              .table = in_memory_.find(hashed),
                              .name = policy.spec.name,
                              .name_hash = hashed.hash});
    }
  }
  for (const std::string& table : store_.buckets().mixed()) {
    add(TableId(table).limit()).mixed = true;
  }
  mixed_tables_ = store_.buckets().mixed();
}

void GroupedLimits::follow_keys() {
  if (store_.buckets().mixed() != mixed_tables_) {
    follow();
  }
}

void GroupedLimits::sweep() {
  if (store_.buckets().mixed().size() != mixed_tables_.size()) {
    follow();
  }
}

}  // namespace brigade::node
