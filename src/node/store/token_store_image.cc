// The token store as records: snapshots, restarts, and what must hold of them.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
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
  visit_all(limits_);
  visit_all(sessions_);
  for (const auto& [id, ledger] : ledgers_) {
    visit(LedgerRecord{.id = id, .ledger = ledger});
  }
  visit_all(refunds_);
  visit_all(overrides_);
  visit_all(nodes_);
  for (const KeyRecord& record : key_limits_.records()) {
    visit(record);
  }
}

bool TokenStore::visit_records(RecordPosition& from, std::size_t most,
                               const RecordVisit& visit) const {
  using Part = RecordPosition::Part;
  if (from.part == Part::kOthers) {
    visit_others(visit);
    from = {.part = Part::kReservations};
  }
  if (from.part == Part::kReservations) {
    const auto& all = reservations_.all();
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
    strict_ids_.walk(from.key, [&](const StrictIdRecord& record) {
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
  return buckets_.visit_records(from.bucket, most, visit);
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
  } else if (const auto* config = std::get_if<ConfigRecord>(&record)) {
    return limits_.edit().emplace(config->spec.name, *config).second &&
           bucket::validate(config->spec).has_value();
  } else if (const auto* session = std::get_if<SessionRecord>(&record)) {
    return sessions_.emplace(session->account, *session).second;
  } else if (const auto* ledger = std::get_if<LedgerRecord>(&record)) {
    return ledger->id.key == KeyHash{} && ledger->ledger.consistent() &&
           ledgers_.emplace(ledger->id, ledger->ledger).second;
  } else if (const auto* refunds = std::get_if<StrictRefundsRecord>(&record)) {
    return refunds_.emplace(refunds->id, *refunds).second;
  } else if (const auto* id = std::get_if<StrictIdRecord>(&record)) {
    const auto older = strict_ids_.find(id->id);
    if (!older) {
      return strict_ids_.add(*id);
    }
    // Storage may still have what was forgotten of an id that was used again since.
    COVERED("an id has two records in storage");
    drop(*older);
    strict_ids_.replace(*id);
    return older->applied < id->applied;
  } else if (const auto* value = std::get_if<SetOverride>(&record)) {
    return overrides_.emplace(std::pair(value->limit, value->node), *value).second;
  } else if (const auto* own = std::get_if<KeyRecord>(&record)) {
    const ConfigRecord* whole = limit(own->id.limit);
    if (whole == nullptr || !own->in_force() || key_limits_.record(own->id.key) != nullptr) {
      return false;
    }
    key_limits_.put(*own, whole->spec);
  } else if (const auto* node = std::get_if<NodeRecord>(&record)) {
    return nodes_.emplace(node->node, *node).second;
  } else if (const auto* reservation = std::get_if<Reservation>(&record)) {
    const bool added = consistent(*reservation) && reservations_.add(*reservation);
    (void)reservations_.take_changes();  // storage has it
    return added;
  } else if (const auto* limit = std::get_if<BucketsRecord>(&record)) {
    return buckets_.restore(*limit);
  } else if (const auto* key = std::get_if<BucketRecord>(&record)) {
    return buckets_.restore(*key);
  }
  return true;
}

bool TokenStore::restore(const std::vector<StateRecord>& records) {
  *this = TokenStore(shard_, shards_, bug_);
  return std::all_of(records.begin(), records.end(),
                     [&](const StateRecord& record) { return restore(record); });
}

void TokenStore::check_invariants() const {
  for (const auto& [id, ledger] : ledgers_) {
    BRIGADE_CHECK(ledger.consistent());
    for (const auto& [account, share] : ledger.shares()) {
      BRIGADE_CHECK(sessions_.contains(account));
    }
  }
  strict_ids_.check_invariants();
  reservations_.check_invariants();
  buckets_.check_invariants();
}

}  // namespace brigade::node
