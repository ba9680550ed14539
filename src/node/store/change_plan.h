// What a change of a limit does to its tables of buckets (protocol 4.4 to 4.7, 4.11).
//
// The owner asks before it proposes the change, and each replica when it applies it. They must
// agree: an owner goes on spending from every table that the plan does not alter. All functions
// here are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/store/limit_catalog.h"
#include "node/store/logged_buckets.h"

namespace brigade::node {

// What the store keeps for a kind of limit.
struct Kept {
  bool ledger = false;        // shares and their overrides, in place of buckets
  bool ahead = false;         // its owner logs tokens before it spends them
  bool listing = false;       // its owner has the levels, and lists them when the limit changes
  bool reservations = false;  // they are in the log
};
[[nodiscard]] Kept kept_for(const bucket::LimitSpec& spec);
[[nodiscard]] LoggedBuckets::Terms table_terms(const bucket::LimitSpec& policy);
// A limit that is blocked, or has only slots. What its buckets had spent drains at their last rate.
[[nodiscard]] inline bool mints_nothing(const bucket::LimitSpec& spec) {
  return spec.rate == Rate{};
}

// ---- one table ----

// Whether a table's buckets mean the same under both policies.
[[nodiscard]] bool keeps_buckets(const bucket::LimitSpec& from, const bucket::LimitSpec& to);

enum class TableStep : std::uint8_t {
  kNone,     // the policy has no table
  kKeep,     // the table stays as it is
  kDeclare,  // it gets the policy's terms, and what was spent stays spent
  kDrain,    // it ends when what was spent has drained
};
// What the store does with the table of `after`. `before` and `table` are null if there is none.
[[nodiscard]] TableStep plan_table(const bucket::LimitSpec* before, const bucket::LimitSpec& after,
                                   const LoggedBuckets::Limit* table, ClusterVersion version,
                                   Bug bug);

// ---- all tables of a limit ----

struct ChangePlan {
  bool has_groups = false;  // before the change or after it
  bool alters_own = false;  // the limit's own table
  bool alters_any = false;  // that or a group's. The owner then lists all of them (G2).
  bool regroups = false;    // a key may belong to another table afterwards

  // Whether a table can gain keys (G5). Those that its group had while it spent no tokens never
  // came to it. `former` is the table's policy before the change, and null for a new one.
  [[nodiscard]] bool adds_keys_to(const bucket::LimitSpec* former) const {
    return regroups || former == nullptr || !spends_tokens(*former);
  }
};
// Call before the change is applied. `after` is null if the limit is deleted.
[[nodiscard]] ChangePlan plan_change(std::string_view limit, const bucket::LimitSpec* after,
                                     const LimitCatalog& catalog, const LoggedBuckets& buckets,
                                     Bug bug);

// Whether the limit has groups, or tables of groups that it had.
[[nodiscard]] bool has_groups(const LimitCatalog& catalog, const LoggedBuckets& buckets,
                              std::string_view limit);
// Whether the entry's limit at this position is a copy that is no newer than `known`.
[[nodiscard]] inline bool is_outdated_copy(const Configure& entry, std::size_t position,
                                           const ConfigRecord* known) {
  return known != nullptr && position < entry.versions.size() &&
         entry.versions[position] <= known->version;
}

}  // namespace brigade::node
