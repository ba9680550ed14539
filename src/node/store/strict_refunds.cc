#include "node/store/strict_refunds.h"

#include <vector>

#include "base/coverage.h"

namespace brigade::node {

std::optional<StrictRefundsRecord> StrictRefunds::find(const LedgerId& id, ShardTime oldest) const {
  const auto table = tables_.find(id.limit);
  const Sums* const sums = table == tables_.end() ? nullptr : table->second.find(id.key);
  if (sums == nullptr || sums->newer.from < oldest) {
    return std::nullopt;
  }
  return StrictRefundsRecord{.id = id, .older = sums->older, .newer = sums->newer};
}

bool StrictRefunds::restore(const StrictRefundsRecord& record) {
  auto table = tables_.find(record.id.limit);
  if (table == tables_.end()) {
    table = tables_.edit().try_emplace(record.id.limit).first;
  }
  const Sums sums{.older = record.older, .newer = record.newer};
  if (Sums* const known = table->second.find(record.id.key)) {
    *known = sums;
    return false;
  }
  ++size_;
  return table->second.insert(record.id.key, sums);
}

void StrictRefunds::put(const StrictRefundsRecord& record) {
  if (record.older.amount + record.newer.amount <= Tokens{}) {
    return forget(record.id);
  }
  restore(record);
  writes_.touch(record);
}

void StrictRefunds::forget(const LedgerId& id) {
  const auto table = tables_.find(id.limit);
  if (table == tables_.end() || !table->second.erase(id.key)) {
    return;
  }
  --size_;
  writes_.drop({.id = id});
  if (table->second.empty()) {
    tables_.erase(table);
  }
}

void StrictRefunds::forget_limits(const std::set<std::string>& limits) {
  for (const std::string& limit : limits) {
    if (const auto table = tables_.edit().extract(limit)) {
      size_ -= table.mapped().size();
      table.mapped().for_each([&](const KeyHash& key, const Sums&) {
        writes_.drop({.id = {.limit = limit, .key = key}});
      });
    }
  }
}

template <class Visit>
bool StrictRefunds::walk(RecordPosition::Bucket& from, const Visit& visit) const {
  bool stopped = false;
  for (auto table = tables_.map().lower_bound(from.limit); table != tables_.end() && !stopped;
       ++table) {
    const std::string& limit = table->first;
    const KeyHash first = limit == from.limit ? from.key : KeyHash{};
    table->second.walk(first, [&](const KeyHash& key, const Sums& sums) {
      stopped = !visit(limit, key, sums);
      if (stopped) {
        from = {.limit = limit, .key = key};
      }
      return !stopped;
    });
  }
  return stopped;
}

void StrictRefunds::sweep(ShardTime oldest, std::size_t most) {
  std::vector<LedgerId> old;
  const auto look = [&](const std::string& limit, const KeyHash& key, const Sums& sums) {
    if (most > 0 && sums.newer.from < oldest) {
      old.push_back({.limit = limit, .key = key});
    }
    return most-- > 0;
  };
  if (!walk(swept_, look)) {
    swept_ = {};
  }
  for (const LedgerId& id : old) {
    COVERED("a sum that no acquire can be refunded from is dropped");
    forget(id);
  }
}

bool StrictRefunds::visit_records(RecordPosition::Bucket& from, std::size_t& most, ShardTime oldest,
                                  const RecordVisit& visit) const {
  return walk(from, [&](const std::string& limit, const KeyHash& key, const Sums& sums) {
    if (sums.newer.from < oldest) {
      return true;
    }
    if (most == 0) {
      return false;
    }
    --most;
    visit(StrictRefundsRecord{
        .id = {.limit = limit, .key = key}, .older = sums.older, .newer = sums.newer});
    return true;
  });
}

}  // namespace brigade::node
