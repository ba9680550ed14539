// The usage tables as records: storage and snapshots.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/features/quotas/store/v9/usage_tables.h"
#include "node/store/logged_buckets.h"

namespace brigade::node {
namespace {

// Whether the key has a BucketRecord under the name of its declared limit.
bool has_carrier(const LoggedBuckets& buckets, std::string_view limit, const KeyHash& key) {
  const LoggedBuckets::Limit* table = buckets.find(limit, key);
  return table != nullptr && table->keys.contains(key);
}

}  // namespace

Tally UsageTables::carried(std::string_view table, const KeyHash& key) const {
  const auto found = empty() ? tables_.end() : tables_.find(table);
  const Entry* entry = found == tables_.end() ? nullptr : found->second.keys.find(key);
  return entry == nullptr ? Tally{} : entry->tally();
}

Tally UsageTables::take_carried(std::string_view table, const KeyHash& key, bool there) {
  const auto found = empty() ? tables_.end() : tables_.find(table);
  const Entry* entry = found == tables_.end() ? nullptr : found->second.keys.find(key);
  if (entry == nullptr) {
    return {};
  }
  if (!there || entry->apart) {
    write(found->second, key);  // the tally moves from one record to the other
  }
  return entry->tally();
}

std::vector<LedgerId> UsageTables::changed_carriers(const LoggedBuckets& buckets) const {
  std::vector<LedgerId> carriers;
  for (const auto& [name, keys] : changed_) {
    for (const KeyHash& key : keys) {
      if (has_carrier(buckets, name, key)) {
        carriers.push_back({.limit = name, .key = key});
      }
    }
  }
  return carriers;
}

void UsageTables::take_writes(const LoggedBuckets& buckets, const Codec& codec,
                              std::vector<RecordWrite>& writes) {
  const auto add = [&](const StateRecord& record, bool there) {
    writes.push_back(there ? write_of(record, codec) : RecordWrite{.key = record_key(record)});
  };
  for (auto& [name, keys] : std::exchange(changed_, {})) {
    const auto found = tables_.find(name);
    const bool known = found != tables_.end();
    add(known ? found->second.head : UsageTableRecord{.limit = name}, known);
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    StateRecord record = UsageRecord{.id = {.limit = name, .key = {}}, .text = {}};
    auto& one = std::get<UsageRecord>(record);
    for (const KeyHash& key : keys) {
      Entry* const entry = known ? found->second.keys.find(key) : nullptr;
      one.id.key = key;
      if (entry != nullptr) {
        entry->apart = !has_carrier(buckets, name, key);
        one.text = entry->text;
        one.tally = entry->apart ? entry->tally() : Tally{};
      }
      add(record, entry != nullptr && (entry->apart || !entry->text.empty()));
    }
  }
}

void UsageTables::visit_heads(const RecordVisit& visit) const {
  for (const auto& [name, usage] : tables_) {
    visit(usage.head);
  }
}

bool UsageTables::visit_keys(const LoggedBuckets& buckets, RecordPosition::Bucket& from,
                             std::size_t most, const RecordVisit& visit) const {
  bool more = false;
  for (auto named = tables_.map().lower_bound(from.limit); named != tables_.end() && !more;
       ++named) {
    const std::string& name = named->first;
    const KeyHash first = name == from.limit ? from.key : KeyHash{};
    named->second.keys.walk(first, [&](const KeyHash& key, const Entry& entry) {
      more = most == 0;
      if (more) {
        from = {.limit = name, .key = key};
        return false;
      }
      --most;
      const bool apart = !has_carrier(buckets, name, key);
      if (apart || !entry.text.empty()) {
        visit(UsageRecord{.id = {.limit = name, .key = key},
                          .text = entry.text,
                          .tally = apart ? entry.tally() : Tally{}});
      }
      return true;
    });
  }
  return more;
}

bool UsageTables::restore(const UsageTableRecord& record) {
  if (record.period == 0 ||
      !tables_.edit().try_emplace(record.limit, Table{.head = record}).second) {
    return false;
  }
  if (record.pass != Pass::kNone) {
    passing_.insert(record.limit);
  }
  return true;
}

bool UsageTables::restore_carried(const LedgerId& id, const Tally& tally) {
  const auto found = tables_.find(id.limit);
  Entry entry;
  entry.set(tally);
  if (found == tables_.end() || !found->second.keys.insert(id.key, entry)) {
    return false;
  }
  ++keys_;
  return true;
}

// Without a tally it follows the BucketRecord that carries it.
bool UsageTables::restore(const UsageRecord& record) {
  const bool apart = record.tally.period != 0;
  if (apart && !restore_carried(record.id, record.tally)) {
    return false;
  }
  const auto found = tables_.find(record.id.limit);
  Entry* const entry = found == tables_.end() ? nullptr : found->second.keys.find(record.id.key);
  if (entry != nullptr) {
    entry->apart = apart;
    set_text(*entry, record.text);
  }
  return entry != nullptr;
}

void UsageTables::check_invariants() const {
  std::size_t keys = 0;
  std::size_t bytes = 0;
  for (const auto& [name, usage] : tables_) {
    keys += usage.keys.size();
    usage.keys.for_each(
        [&](const KeyHash&, const Entry& entry) { bytes += heap_bytes_of(entry.text); });
    BRIGADE_CHECK(passing_.contains(name) == (usage.head.pass != Pass::kNone));
  }
  BRIGADE_CHECK(keys == keys_ && bytes == text_bytes_);
}

}  // namespace brigade::node
