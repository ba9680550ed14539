// The token store as records: snapshots, restarts, and what must hold of them.
#include <algorithm>
#include <utility>

#include "node/store/token_store.h"

namespace brigade::node {

// A few thousand at most.
void TokenStore::visit_others(const RecordVisit& visit) const {
  const auto visit_all = [&](const auto& records) {
    for (const auto& [name, record] : records) {
      visit(record);
    }
  };
  visit(meta_);
  visit_all(catalog_.limits());
  visit_all(sessions_.all());
  for (const auto& [id, ledger] : ledgers_.all()) {
    visit(LedgerRecord{.id = id, .ledger = ledger});
  }
  visit_all(strict_.refunds());
  visit_all(overrides_.all());
  visit_all(nodes_.all());
  visit_all(slot_marks_.all());
  visit_all(learned_.all());
  visit_all(bans_.all());
  buckets_.usage().visit_heads(visit);
  for (const auto& [limit, table] : counters_.all()) {
    visit(table.head);
  }
  catalog_.key_limits().visit_own_records(visit);
}

bool TokenStore::visit_records(RecordPosition& from, std::size_t most,
                               const RecordVisit& visit) const {
  using Part = RecordPosition::Part;
  if (from.part == Part::kOthers) {
    visit_others(visit);
    from = {.part = Part::kPlanKeys};
  }
  // Without such keys no walk stops here, so an older program never sees this position.
  if (from.part == Part::kPlanKeys) {
    if (catalog_.key_limits().visit_plan_records(from.bucket, most, visit)) {
      return true;
    }
    from = {.part = Part::kReservations};
  }
  if (from.part == Part::kReservations) {
    const auto& all = strict_.reservations().all();
    for (auto one = all.lower_bound(from.key); one != all.end(); ++one, --most) {
      if (most == 0) {
        from.key = one->first;
        return true;
      }
      visit(one->second);
    }
    from = {.part = Part::kIds};
  }
  if (from.part == Part::kIds) {
    bool more = false;
    strict_.ids().walk(from.key, [&](const StrictIdRecord& record) {
      more = most == 0;
      if (more) {
        from.key = record.id;
        return false;
      }
      visit(record);
      --most;
      return true;
    });
    if (more) {
      return true;
    }
    from = {.part = Part::kBuckets};
  }
  if (from.part == Part::kBuckets) {
    if (buckets_.visit_records(from.bucket, most, visit)) {
      return true;
    }
    from = {.part = Part::kUsage};
  }
  // Without such keys no walk stops in the next two parts either.
  if (from.part == Part::kUsage) {
    if (buckets_.usage().keys() > 0 &&
        buckets_.usage().visit_keys(buckets_, from.bucket, most, visit)) {
      return true;
    }
    from = {.part = Part::kCounters};
  }
  return counters_.visit_keys(from.bucket, most, visit);
}

std::vector<StateRecord> TokenStore::records() const {
  std::vector<StateRecord> all;
  RecordPosition from;
  visit_records(from, SIZE_MAX, [&](const StateRecord& record) { all.push_back(record); });
  return all;
}

bool TokenStore::restore(const StateRecord& record) {
  if (const auto* meta = std::get_if<MetaRecord>(&record)) {
    meta_ = *meta;
    buckets_.follow_version(meta_.version);
  } else if (const auto* config = std::get_if<ConfigRecord>(&record)) {
    return catalog_.restore(*config);
  } else if (const auto* own = std::get_if<KeyRecord>(&record)) {
    return catalog_.restore(*own);
  } else if (const auto* session = std::get_if<SessionRecord>(&record)) {
    return sessions_.restore(*session);
  } else if (const auto* ledger = std::get_if<LedgerRecord>(&record)) {
    return ledgers_.restore(*ledger);
  } else if (const auto* refunds = std::get_if<StrictRefundsRecord>(&record)) {
    return strict_.restore(*refunds);
  } else if (const auto* id = std::get_if<StrictIdRecord>(&record)) {
    return strict_.restore(*id);
  } else if (const auto* reservation = std::get_if<Reservation>(&record)) {
    return strict_.restore(*reservation);
  } else if (const auto* value = std::get_if<SetOverride>(&record)) {
    return overrides_.restore(*value);
  } else if (const auto* node = std::get_if<NodeRecord>(&record)) {
    return nodes_.restore(*node);
  } else if (const auto* limit = std::get_if<BucketsRecord>(&record)) {
    return buckets_.restore(*limit);
  } else if (const auto* key = std::get_if<BucketRecord>(&record)) {
    return buckets_.restore(*key);
  } else if (const auto* table = std::get_if<UsageTableRecord>(&record)) {
    return buckets_.usage().restore(*table);
  } else if (const auto* usage = std::get_if<UsageRecord>(&record)) {
    return buckets_.usage().restore(*usage);
  } else if (const auto* head = std::get_if<CounterTableRecord>(&record)) {
    return counters_.restore(*head);
  } else if (const auto* counter = std::get_if<CounterRecord>(&record)) {
    return counters_.restore(*counter);
  } else if (const auto* text = std::get_if<KeyText>(&record)) {
    return counters_.restore(*text);
  } else if (const auto* mark = std::get_if<SlotMark>(&record)) {
    return slot_marks_.restore(*mark);
  } else if (const auto* learned = std::get_if<LearnedSlots>(&record)) {
    return learned_.restore(*learned);
  } else if (const auto* ban = std::get_if<BanRecord>(&record)) {
    return bans_.restore(*ban);
  }
  return true;
}

bool TokenStore::restore(const std::vector<StateRecord>& records) {
  *this = TokenStore(shard_, shards_, bug_);
  return std::all_of(records.begin(), records.end(),
                     [&](const StateRecord& record) { return restore(record); });
}

void TokenStore::check_invariants() const {
  ledgers_.check_invariants(sessions_);
  strict_.check_invariants();
  buckets_.check_invariants();
  counters_.check_invariants();
}

}  // namespace brigade::node
