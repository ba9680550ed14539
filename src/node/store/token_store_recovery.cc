// Prepares a copy of a shard's store to go on without the lost voters (protocol 3.12).
#include "node/store/token_store.h"

namespace brigade::node {

void TokenStore::recover(int withhold, std::int64_t wall_ms) {
  // First what any new leader does. The lost voters may have begun a window that this copy has not
  // heard of, so that is the one from which tokens are withheld.
  begin_term();
  SpendAhead entry{.stamp = meta_.stamp, .spends = {}, .allowances = buckets_.allowances()};
  for (AllowanceChange& open : entry.allowances) {
    open.amount = {};
    open.deduct = true;
  }
  const auto add_window = [&](const ConfigRecord& config) {
    const bucket::LimitSpec& spec = config.spec;
    if (wall_ms != 0 && spec.has_windows() && !spec.blocked()) {
      entry.spends.push_back({.ledger = {.limit = spec.name, .key = {}},
                              .implicit = {},
                              .amount = {},
                              .window = spec.calendar().at(wall_ms).number});
    }
  };
  for (const auto& [name, config] : catalog_.limits()) {
    add_window(config);
  }
  catalog_.key_limits().for_each(add_window);
  catalog_.key_groups().for_each(add_window);
  quota_records().note_recovery();
  apply_one(0, entry);
  quota_records().note_recovery();
  buckets_.withhold(withhold, catalog_, meta_.stamp);
  counters_.recover(withhold, wall_ms, meta_.stamp);
}

}  // namespace brigade::node
