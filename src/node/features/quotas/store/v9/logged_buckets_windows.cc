// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// How a log entry begins a calendar window of one table (protocol 6.13).
#include "node/store/logged_buckets.h"

namespace brigade::node {

bool LoggedBuckets::begin_window(const AheadSpend& spend, const LimitCatalog& catalog,
                                 const MetaRecord& meta) {
  const std::string& name = spend.ledger.limit;
  const ConfigRecord* config = catalog.limit(name);
  if (config != nullptr && bug_ == Bug::kWindowAgain) {
    begin_window(name, config->spec.per_key, 0, meta.stamp);
    begin_window(name, config->spec.per_key, 1, meta.stamp);
  }
  // The first window of a calendar only says which one it is, so it cancels nothing either.
  const auto table = limits_.find(TableId(name, config != nullptr && config->spec.per_key));
  const bool first =
      meta.version >= kCustomersVersion && table != limits_.end() && table->second.window == 0;
  if (config == nullptr || !begin_window(name, config->spec.per_key, spend.window, meta.stamp)) {
    return false;
  }
  if (meta.version >= kFreshWindowVersion && !first) {
    forget_owed(name, meta.stamp);
  }
  return true;
}

}  // namespace brigade::node
