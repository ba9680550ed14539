#include <algorithm>

#include "node/features/quotas/store/quota_log.h"

namespace brigade::node {

// ---- what bills may have lost ----

void QuotaRecords::lose_leader(ShardTime now, Bug bug) {
  counters_.lose_leader();
  if (!buckets_.usage().empty() && bug != Bug::kLossUnannounced) {
    buckets_.usage().note_loss(buckets_.allowances(), now);
  }
}

void QuotaRecords::lose_unlisted(ShardTime now) {
  buckets_.usage().note_loss({}, now);
}

void QuotaRecords::note_handover() {
  buckets_.usage().note_settled();
}

void QuotaRecords::note_recovery() {
  buckets_.usage().note_recovery();
}

// ---- entries about buckets ----

void QuotaRecords::follow_declared(const std::vector<std::string_view>& limits,
                                   const LimitCatalog& catalog) {
  buckets_.usage().follow(limits, catalog, buckets_, counters_);
}

void QuotaRecords::correct(const SpendAhead& command, Bug bug) {
  for (const WindowCorrections& window : command.corrections) {
    if (bug != Bug::kUseUncorrected) {
      buckets_.usage().correct(window, buckets_);
    }
  }
}

void QuotaRecords::complete(const SpendAhead& command, const LimitCatalog& catalog) {
  for (const KeyText& one : command.texts) {
    name(one.id, one.text);
  }
  buckets_.usage().work(catalog, buckets_);
}

void QuotaRecords::name(const LedgerId& key, const std::string& text) {
  buckets_.usage().name(key.limit, key.key, text);
}

// ---- records and backups ----

bool QuotaRecords::restore(const UsageTableRecord& record) {
  return buckets_.usage().restore(record);
}

bool QuotaRecords::restore(const UsageRecord& record) {
  return buckets_.usage().restore(record);
}

bool QuotaRecords::clear_some(std::size_t keys) {
  buckets_.usage().erase_some(keys);
  counters_.erase_some(keys);
  counters_.notices().erase_some(keys);
  return buckets_.usage().empty() && counters_.all().empty() && counters_.notices().all().empty();
}

void QuotaRecords::load(const std::vector<SavedUsage>& saved) {
  for (const SavedUsage& one : saved) {
    buckets_.usage().load(one);
  }
}

void QuotaRecords::finish_restore() {
  buckets_.usage().adopt_all(buckets_);
}

void visit_tally_tables(const LoggedBuckets& buckets, const RecordVisit& visit) {
  buckets.usage().visit_heads(visit);
}

bool visit_quota_keys(const LoggedBuckets& buckets, const CounterTables& counters,
                      RecordPosition& from, std::size_t most, const RecordVisit& visit) {
  using Part = RecordPosition::Part;
  if (from.part == Part::kUsage) {
    if (buckets.usage().keys() > 0 &&
        buckets.usage().visit_keys(buckets, from.bucket, most, visit)) {
      return true;
    }
    from = {.part = Part::kCounters};
  }
  if (from.part == Part::kCounters) {
    if (counters.visit_keys(from.bucket, most, visit)) {
      return true;
    }
    from = {.part = Part::kNotices};
  }
  return counters.notices().visit(from.key.low, most, visit);
}

// ---- keys ----

bool lacks_key_text(const CounterTables& counters, const LedgerId& key, bool may_erase) {
  const CounterTables::Table* const counted = counters.counting(key.limit);
  return counted != nullptr &&
         ((may_erase && counted->head.keeps_keys) || counted->lacks_text(key.key));
}

TallySizes tally_sizes(const LoggedBuckets& buckets) {
  return {.keys = buckets.usage().keys(), .text_bytes = buckets.usage().text_bytes()};
}

}  // namespace brigade::node
