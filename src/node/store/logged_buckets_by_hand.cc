// What an operator gives to buckets or takes from them: resets, and recoveries
// (protocol 4.10, 3.12).
#include <algorithm>

#include "node/store/logged_buckets.h"
#include "node/types/key_space.h"

namespace brigade::node {

void LoggedBuckets::reset(const LedgerId& id, ShardTime now, Tokens kept) {
  const auto found = limits_.find(TableId(id));
  if (found == limits_.end()) {
    return;
  }
  bucket::KeyBuckets& keys = found->second.keys;
  const Tokens minted = std::max(kept, keys.kept_for(id.key, base::TimePoint(now)));
  set(id, {}, now);
  if (keeps_records() && !KeySpace::is_whole(id.key)) {
    keys.keep(id.key, minted);
  }
}

void LoggedBuckets::withhold(int percent, const LimitCatalog& catalog, ShardTime now) {
  constexpr int kAll = 100;
  for (auto& [name, table] : limits_) {
    const Tokens size = table.keys.terms().size;
    const Tokens amount = percent < kAll ? Tokens::whole(size.scaled(percent, kAll).floor()) : size;
    usage_.note_deduction(name.first, amount);
    if (percent == kAll) {
      // The worst that any key can have spent. A limit that has ended has a size of zero.
      const ConfigRecord* config = catalog.limit(name.first);
      const Tokens debt = config == nullptr ? Tokens{} : config->spec.debt();
      const Tokens spent = size > Tokens{} ? size : Tokens::micro(table.keys.base().most_spent);
      load(name.first, name.second, table.worst_case(spent + debt), now);
    } else if (amount > Tokens{}) {
      table.keys.deduct(amount, base::TimePoint(now));
    }
  }
}

}  // namespace brigade::node
