// An owner's index of the limits whose keys it must look at before it decides: those with
// groups, and those with a mixed table (protocol 4.11).
//
// Threads: single-threaded (owner: OwnedBuckets). It points into the store's catalog, so call
// follow() after every Configure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/hashed_name.h"
#include "node/store/token_store.h"

namespace brigade::node {

class GroupedLimits {
 public:
  struct Group {
    const ConfigRecord* policy = nullptr;
    std::string name;
    std::uint64_t name_hash = 0;
  };
  struct Limit {
    bucket::Patterns match;
    std::vector<Group> groups;  // as in KeyGroups::OfLimit
    bool mixed = false;         // a key may have left its record in another table

    // Null: no pattern matches.
    [[nodiscard]] const Group* group_of(std::string_view text) const {
      const bucket::Pattern* pattern = match.find(text);
      return pattern == nullptr ? nullptr : &groups[pattern->group];
    }
  };

  explicit GroupedLimits(const TokenStore& store) : store_(store) { follow(); }

  // Null for other limits, nearly always without a look-up.
  [[nodiscard]] const Limit* find(const base::HashedName& limit) const {
    if ((filter_ & bit_of(limit)) == 0) {
      return nullptr;
    }
    const auto found = limits_.find(limit);
    return found == limits_.end() ? nullptr : &found->second;
  }
  // The names of its groups as of the last follow().
  [[nodiscard]] std::vector<std::string> groups_of(std::string_view limit) const;
  void follow();
  // Follows the store if tables have stopped being mixed.
  void sweep();

 private:
  [[nodiscard]] static std::uint64_t bit_of(const base::HashedName& limit) {
    return std::uint64_t{1} << (limit.hash % 64);
  }
  Limit& add(std::string_view limit);

  const TokenStore& store_;
  base::NameMap<Limit> limits_;
  std::uint64_t filter_ = 0;  // has the bit of each of them
  std::size_t mixed_tables_ = 0;
};

}  // namespace brigade::node
