// The policies that a limit's `match` gives to keys (protocol 4.11).
//
// Each plan is a group, and so are all patterns with the same terms. To a shard, a group is a limit
// with many keys: it has a name, a policy made from its limit's, and a table of buckets. Groups are
// derived from the declared limits, and have no records of their own.
//
// Threads: single-threaded (owner: LimitCatalog). Limits: for each limit, bucket::kPlansMax and
// bucket::kPatternGroupsMax.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/types/records.h"
#include "node/types/table_id.h"

namespace brigade::node {

class KeyGroups {
 public:
  struct OfLimit {
    bucket::Patterns match;
    // In the order of match.groups(), and then those of plans that no pattern names.
    std::vector<ConfigRecord> policies;
  };
  using ByLimit = std::map<std::string, OfLimit, std::less<>>;

  // The group of the keys that have these terms, or the plan that they name.
  [[nodiscard]] static std::string name_for(std::string_view limit, const bucket::KeyTerms& terms);

  // Derives the limit's groups again. Pointers to its earlier policies are invalid afterwards.
  void put(const ConfigRecord& limit);
  void erase(std::string_view limit);

  // The policy of the pattern that matches the key's text. Null: none does.
  [[nodiscard]] const ConfigRecord* find(std::string_view limit, std::string_view text) const;
  // Null: no group has this name.
  [[nodiscard]] const ConfigRecord* named(std::string_view name) const;
  [[nodiscard]] std::span<const ConfigRecord> of(std::string_view limit) const;
  [[nodiscard]] const ByLimit& all() const { return limits_; }
  [[nodiscard]] std::size_t size() const { return positions_.size(); }
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [limit, groups] : limits_) {
      for (const ConfigRecord& policy : groups.policies) {
        visit(policy);
      }
    }
  }

 private:
  ByLimit limits_;
  std::map<std::string, std::size_t, std::less<>> positions_;  // among their limit's, by name
};

// Whether the key's policy cannot be told without its text (G1). `found` is what policy_of() gave.
[[nodiscard]] inline bool lacks_text(const ConfigRecord* found, std::string_view text) {
  return text.empty() && found != nullptr && !found->spec.match.empty();
}

// False if keys with this policy are exempt or blocked, or have only slots.
[[nodiscard]] inline bool spends_tokens(const bucket::LimitSpec& policy) {
  return !policy.exempt && policy.rate != Rate{};
}

}  // namespace brigade::node
