// Names a table of buckets, and the policy that it follows (protocol 4.9, 4.11).
//
//   api           the table of the limit itself
//   api#@NUMBER   that of one of its groups
//   api#HASH      that of one key with terms of its own
//
// These names are stored and sent, so never change them. No limit's name contains a '#', and '#'
// sorts before every character of one: the tables of a limit follow each other in a sorted map.
//
// A TableId is a view. The name must outlive it.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/types/key_space.h"

namespace brigade::node {

struct TableId {
  std::string_view name;
  // A limit that has changed its `per` has both tables, until the former one has drained.
  bool per_key = true;

  explicit TableId(std::string_view policy, bool keyed = true) : name(policy), per_key(keyed) {}
  explicit TableId(const bucket::LimitSpec& policy) : TableId(policy.name, policy.per_key) {}
  // The table that has this bucket.
  explicit TableId(const LedgerId& id) : TableId(id.limit, !KeySpace::is_whole(id.key)) {}

  // Number 0 stands for the limit itself.
  [[nodiscard]] static std::string name_of_group(std::string_view limit, std::uint64_t number);
  [[nodiscard]] static std::string name_of_key(const LedgerId& id);
  // Sort before the names of all groups of the limit, and behind those of all its tables.
  [[nodiscard]] static std::string before_groups(std::string_view limit);
  [[nodiscard]] static std::string behind_tables(std::string_view limit);

  [[nodiscard]] std::string_view limit() const { return name.substr(0, name.find(kMark)); }
  [[nodiscard]] bool is_of_limit() const { return suffix().empty(); }
  [[nodiscard]] bool is_of_group() const { return suffix().starts_with(kGroupMark); }
  [[nodiscard]] bool is_of_key() const { return !is_of_limit() && !is_of_group(); }
  // Zero unless is_of_group().
  [[nodiscard]] std::uint64_t group() const;
  // Requires: is_of_key().
  [[nodiscard]] KeyHash key() const;

  friend auto operator<=>(const TableId&, const TableId&) = default;

 private:
  static constexpr char kMark = '#';
  static constexpr std::string_view kGroupMark = "#@";

  [[nodiscard]] std::string_view suffix() const { return name.substr(limit().size()); }
};

}  // namespace brigade::node
