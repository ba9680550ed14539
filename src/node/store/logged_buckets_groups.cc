// The tables of one limit and its groups, and the records that keys leave in them (protocol 4.11).
#include <algorithm>

#include "node/store/logged_buckets.h"

namespace brigade::node {

std::vector<std::string> LoggedBuckets::tables_of(std::string_view limit) const {
  std::vector<std::string> names;
  if (find(TableId(limit)) != nullptr) {
    names.emplace_back(limit);
  }
  const std::string first = TableId::before_groups(limit);
  for (auto table = limits_.map().lower_bound(TableId(first, false));
       table != limits_.end() && table->first.first.starts_with(first); ++table) {
    names.push_back(table->first.first);
  }
  return names;
}

bool LoggedBuckets::has_group_tables(std::string_view limit) const {
  const std::string first = TableId::before_groups(limit);
  const auto table = limits_.map().lower_bound(TableId(first, false));
  return table != limits_.end() && table->first.first.starts_with(first);
}

std::set<std::string> LoggedBuckets::limits_with_groups() const {
  std::set<std::string> names;
  for (const auto& [name, table] : limits_) {
    if (TableId(name.first).is_of_group()) {
      names.emplace(TableId(name.first).limit());
    }
  }
  return names;
}

void LoggedBuckets::mark_mixed(const std::string& table, ShardTime now) {
  const auto found = limits_.find(TableId(table));
  if (found == limits_.end() || found->second.keys.empty()) {
    return;
  }
  // A debt is at most one more burst. load() sets the meter back to zero.
  const bucket::KeyBuckets& keys = found->second.keys;
  const Tokens beyond = overdraft(keys.terms()) + keys.most_owed(base::TimePoint(now));
  const std::int64_t spent = std::min(2 * keys.base().most_spent, 2 * Tokens::kMaxMicro);
  const std::int64_t meter = std::max<std::int64_t>(keys.base().meter.whole, 0);
  found->second.mixed_until = meter + spent + beyond.micro() + 1;
  mixed_.insert(table);
  changed_.try_emplace(found->first);
}

void LoggedBuckets::review_mixed(Limits::value_type& named) {
  Limit& table = named.second;
  if (table.mixed_until != 0 &&
      (table.keys.empty() || table.keys.base().meter.whole >= table.mixed_until)) {
    table.mixed_until = 0;
    mixed_.erase(named.first.first);
    changed_.try_emplace(named.first);
  }
}

std::vector<std::string> LoggedBuckets::left_behind(std::string_view table, const KeyHash& key,
                                                    ShardTime now) const {
  std::vector<std::string> names;
  if (mixed_.empty() || TableId(table).is_of_key()) {
    return names;
  }
  const std::string_view limit = TableId(table).limit();
  for (auto name = mixed_.lower_bound(limit);
       name != mixed_.end() && TableId(*name).limit() == limit; ++name) {
    const Limit* other = *name == table ? nullptr : find(*name, key);
    if (other != nullptr && other->keys.contains(key) &&
        (keeps_records() || other->keys.spent(key, base::TimePoint(now)) != bucket::Spent{})) {
      names.push_back(*name);
    }
  }
  return names;
}

void LoggedBuckets::erase_key(const LedgerId& id) {
  const auto found = limits_.find(TableId(id.limit));
  if (found != limits_.end() && found->second.keys.contains(id.key)) {
    found->second.keys.erase(id.key);
    --keys_;
    write(*found, id.key);
    resized_.insert(found->first);
  }
}

}  // namespace brigade::node
