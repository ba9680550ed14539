// The token store as records: snapshots, restarts, and what must hold of them.
#include <algorithm>
#include <utility>

#include "base/one_of.h"
#include "base/overloaded.h"
#include "node/store/token_store.h"

namespace brigade::node {

// There are some for each limit. Those that are passed over are not copied into a StateRecord.
bool TokenStore::visit_others(std::uint64_t& next, std::size_t& most,
                              const RecordVisit& visit) const {
  std::uint64_t passed = 0;
  const auto is_wanted = [&] {
    const bool wanted = passed++ == next && most > 0;
    next += wanted ? 1 : 0;
    most -= wanted ? 1 : 0;
    return wanted;
  };
  const auto visit_one = [&](const auto& record) {
    if (is_wanted()) {
      visit(record);
    }
  };
  const auto visit_all = [&](const auto& records) {
    for (const auto& [name, record] : records) {
      visit_one(record);
    }
  };
  visit_one(meta_);
  visit_all(catalog_.limits());
  visit_all(sessions_.all());
  for (const auto& [id, ledger] : ledgers_.all()) {
    if (is_wanted()) {
      visit(LedgerRecord{.id = id, .ledger = ledger});
    }
  }
  visit_all(overrides_.all());
  visit_all(nodes_.all());
  visit_all(slot_marks_.all());
  visit_all(learned_.all());
  visit_all(bans_.all());
  visit_tally_tables(buckets_, visit_one);
  for (const auto& [limit, table] : counters_.all()) {
    visit_one(table.head);
  }
  catalog_.key_limits().visit_own_records(visit_one);
  return passed > next;
}

bool TokenStore::visit_records(RecordPosition& from, std::size_t most,
                               const RecordVisit& visit) const {
  using Part = RecordPosition::Part;
  if (from.part == Part::kOthers) {
    if (visit_others(from.key.low, most, visit)) {
      return true;
    }
    from = {.part = Part::kPlanKeys};
  }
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
  return visit_busy_records(from, most, visit) ||
         visit_quota_keys(buckets_, counters_, from, most, visit);
}

std::size_t TokenStore::busy_records() const {
  return strict_.ids().count() + strict_.refunds().size() + strict_.windows().entries() +
         buckets_.keys();
}

bool TokenStore::visit_busy_records(RecordPosition& from, std::size_t& most,
                                    const RecordVisit& visit) const {
  using Part = RecordPosition::Part;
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
    from = {.part = Part::kRefunds};
  }
  if (from.part == Part::kRefunds) {
    const ShardTime oldest = StrictRefunds::oldest(meta_.version, meta_.stamp);
    if (strict_.refunds().visit_records(from.bucket, most, oldest, visit)) {
      return true;
    }
    from = {.part = Part::kWindows};
  }
  if (from.part == Part::kWindows) {
    if (strict_.windows().visit_records(from, most, visit)) {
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
  return false;
}

std::vector<StateRecord> TokenStore::records() const {
  std::vector<StateRecord> all;
  RecordPosition from;
  visit_records(from, SIZE_MAX, [&](const StateRecord& record) { all.push_back(record); });
  return all;
}

bool TokenStore::restore(const StateRecord& record) {
  using base::OneOf;
  return std::visit(
      base::Overloaded{
          [&](const MetaRecord& meta) {
            meta_ = meta;
            buckets_.follow_version(meta_.version);
            return true;
          },
          [](std::monostate) { return true; },
          [&](const OneOf<ConfigRecord, KeyRecord> auto& one) { return catalog_.restore(one); },
          [&](const SessionRecord& one) { return sessions_.restore(one); },
          [&](const LedgerRecord& one) { return ledgers_.restore(one); },
          [&](const OneOf<StrictRefundsRecord, StrictIdRecord, Reservation> auto& one) {
            return strict_.restore(one);
          },
          [&](const SetOverride& one) { return overrides_.restore(one); },
          [&](const NodeRecord& one) { return nodes_.restore(one); },
          [&](const OneOf<BucketsRecord, BucketRecord> auto& one) { return buckets_.restore(one); },
          [&](const OneOf<UsageTableRecord, UsageRecord> auto& one) {
            return quota_records().restore(one);
          },
          [&](const OneOf<CounterTableRecord, CounterPage> auto& one) {
            return counters_.restore(one);
          },
          [&](const Notice& one) { return counters_.notices().restore(one); },
          [&](const WindowEntry& one) { return strict_.windows().restore(one); },
          [&](const SlotMark& one) { return slot_marks_.restore(one); },
          [&](const LearnedSlots& one) { return learned_.restore(one); },
          [&](const BanRecord& one) { return bans_.restore(one); }},
      record);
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
  // A restore drops the bucket of a key that has a counter before the limit begins to count.
  if (!meta_.restore.unfinished()) {
    LimitTables::check_invariants(catalog_, buckets_, counters_);
  }
}

}  // namespace brigade::node
