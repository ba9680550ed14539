// Applies the steps of a restore to the parts of a token store (protocol 11.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "node/store/limit_catalog.h"
#include "node/store/logged_buckets.h"
#include "node/store/override_table.h"
#include "node/store/share_ledgers.h"
#include "node/store/strict_limits.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

// Says why a shard in this state refuses the command. Besides steps out of order, these are changes
// during a restore, and keys that a node hashed with the seed from before one.
[[nodiscard]] std::optional<std::string> conflict_with_restore(const Configure& command,
                                                               const MetaRecord& meta);
// If the command begins or continues to empty the shard, adds some limits for it to delete. The
// leader does this before it proposes the command, so that it treats them as any deleted limit.
void list_cleared_limits(const ConfigsByName& limits, const RestoreState& state,
                         Configure& command);

// The caller stores `meta` afterwards.
struct RestoredParts {
  MetaRecord& meta;
  const LimitCatalog& catalog;
  OverrideTable& overrides;
  ShareLedgers& ledgers;
  LoggedBuckets& buckets;
  CounterTables& counters;
  StrictLimits& strict;
  Bug bug;
};
// Applies the step at this log index, after the limits and keys of its Configure.
// Requires: conflict_with_restore() finds nothing.
Applied apply_restore(std::uint64_t index, const Restore& step, const RestoredParts& shard);
// What the applied step has left out, for the operator. `of_keys`: why it refused terms of keys.
[[nodiscard]] std::string skipped_by(const Restore& step, const std::string& of_keys,
                                     const LoggedBuckets& buckets);

}  // namespace brigade::node
