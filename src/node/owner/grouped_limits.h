// An owner's index of the limits whose keys it must look at before it decides: those with
// groups, and those with a mixed table (protocol 4.11).
//
// Threads: single-threaded (owner: OwnedBuckets). It points into the store's catalog and to
// in-memory tables, so call follow() whenever those have followed a Configure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hashed_name.h"
#include "node/owner/in_memory_buckets.h"
#include "node/store/token_store.h"

namespace brigade::node {

class GroupedLimits {
 public:
  struct Group {
    const ConfigRecord* policy = nullptr;
    InMemoryBuckets::Table* table = nullptr;  // null: it is of another kind
    std::string name;
    std::uint64_t name_hash = 0;
  };
  struct Limit {
    bucket::Patterns match;
    std::vector<Group> groups;  // as in KeyGroups::OfLimit
    bool mixed = false;         // a key may have left its record in another table
  };

  // Both must outlive this.
  GroupedLimits(const TokenStore& store, InMemoryBuckets& in_memory)
      : store_(store), in_memory_(in_memory) {}

  // Null for other limits, nearly always without a look-up.
  [[nodiscard]] const Limit* find(const base::HashedName& limit) const {
    if ((filter_ & bit_of(limit)) == 0) {
      return nullptr;
    }
    const auto found = limits_.find(limit);
    return found == limits_.end() ? nullptr : &found->second;
  }
  // Null: no pattern matches. Clients come again and again, and a key that was matched lately is
  // not parsed and searched for once more. `text` is that of `key`.
  [[nodiscard]] const Group* group_of(const Limit& limit, const KeyHash& key,
                                      std::string_view text) {
    if (limit.match.empty() || text.empty()) {
      return nullptr;
    }
    Matched& matched = matched_[key.low % kMatchedMax];
    if (matched.key != key) {
      const bucket::Pattern* pattern = limit.match.find(text);
      matched = {
          .key = key,
          .group = pattern == nullptr ? nullptr : &limit.groups[limit.match.group_of(pattern)]};
    }
    return matched.group;
  }
  // The names of its groups as of the last follow().
  [[nodiscard]] std::vector<std::string> groups_of(std::string_view limit) const;
  void follow();
  // The same after a change of single keys, which leaves the groups and their tables as they are.
  void follow_keys();
  // Follows the store if tables have stopped being mixed.
  void sweep();

 private:
  static constexpr std::size_t kMatchedMax = 2048;
  struct Matched {
    KeyHash key;  // no two limits have the same
    const Group* group = nullptr;
  };

  [[nodiscard]] static std::uint64_t bit_of(const base::HashedName& limit) {
    return std::uint64_t{1} << (limit.hash % 64);
  }
  Limit& add(std::string_view limit);

  const TokenStore& store_;
  InMemoryBuckets& in_memory_;
  base::NameMap<Limit> limits_;
  std::vector<Matched> matched_;  // empty unless some limit has patterns
  std::uint64_t filter_ = 0;      // has the bit of each of them
  std::set<std::string, std::less<>> mixed_tables_;
};

}  // namespace brigade::node
