#include "node/owner/grouped_limits.h"

namespace brigade::node {

GroupedLimits::Limit& GroupedLimits::add(std::string_view limit) {
  filter_ |= bit_of(base::HashedName(limit));
  return limits_.edit()[std::string(limit)];
}

std::vector<std::string> GroupedLimits::groups_of(std::string_view limit) const {
  std::vector<std::string> names;
  if (const Limit* found = find(base::HashedName(limit))) {
    for (const Group& group : found->groups) {
      names.push_back(group.name);
    }
  }
  return names;
}

void GroupedLimits::follow() {
  limits_.edit().clear();
  filter_ = 0;
  for (const auto& [name, declared] : store_.key_groups().all()) {
    Limit& limit = add(name);
    limit.match = declared.match;
    for (const ConfigRecord& policy : declared.policies) {
      limit.groups.push_back({.policy = &policy,
                              .name = policy.spec.name,
                              .name_hash = base::HashedName(policy.spec.name).hash});
    }
  }
  for (const std::string& table : store_.buckets().mixed()) {
    add(KeyLimits::limit_of(table)).mixed = true;
  }
  mixed_tables_ = store_.buckets().mixed().size();
}

void GroupedLimits::sweep() {
  if (store_.buckets().mixed().size() != mixed_tables_) {
    follow();
  }
}

}  // namespace brigade::node
