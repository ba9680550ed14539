// How a log entry begins a calendar window of one table (protocol 6.13).
#include <algorithm>

#include "node/store/logged_buckets.h"
#include "node/types/key_space.h"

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
  const auto table = limits_.find(View(name, config != nullptr && config->spec.per_key));
  const bool first =
      meta.version >= kCustomersVersion && table != limits_.end() && table->second.window == 0;
  if (meta.version >= kWindowEdgesVersion && config != nullptr && table != limits_.end() &&
      !first) {
    // A window that passed unseen pays its part of a debt. Numbers are dates, so they need no zone.
    const bucket::Calendar dates{config->spec.window, config->spec.window_start.day};
    if (config->spec.has_windows() && spend.window > table->second.window) {
      begin_window(name, config->spec.per_key, dates.numbered(spend.window - 1).number, meta.stamp);
    }
  }
  if (config == nullptr || !begin_window(name, config->spec.per_key, spend.window, meta.stamp)) {
    return false;
  }
  if (meta.version >= kFreshWindowVersion && !first) {
    forget_owed(name, meta.stamp);
  }
  return true;
}

void LoggedBuckets::count_kept_credit(const WindowCorrections& ended, ShardTime now) {
  for (const UseCorrection& one : ended.keys) {
    const Limit* const table = find(ended.table, one.key);
    if (table == nullptr || one.amount >= Tokens{}) {
      continue;
    }
    const Tokens kept =
        std::min(-one.amount, table->keys.spent(one.key, base::TimePoint(now)).spent);
    if (kept > Tokens{}) {
      usage_.count({ended.table, table->window, one.key, kept}, *this);
      changed_[Name(ended.table, !KeySpace::is_whole(one.key))].push_back(one.key);
    }
  }
}

}  // namespace brigade::node
