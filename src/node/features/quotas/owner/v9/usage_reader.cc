#include "node/features/quotas/owner/v9/usage_reader.h"

#include <algorithm>
#include <utility>

#include "node/types/key_space.h"

namespace brigade::node {

UsageReader::UsageReader(const TokenStore& store, const PrepaidBuckets& owner,
                         const UsageTables::Table& usage, Instant now, Bug bug)
    : store_(store), owner_(owner), usage_(usage), now_(now), bug_(bug) {
  if (!store.limit(usage.head.limit)->spec.match.empty()) {
    groups_ = store.buckets().tables_of(usage.head.limit);
  }
}

std::vector<KeyHash> UsageReader::keys_from(const KeyHash& from, std::size_t most) const {
  std::vector<KeyHash> keys;
  std::size_t found = 0;
  const auto add = [&](const KeyHash& key) {
    keys.push_back(key);
    return ++found <= most;
  };
  const auto add_all = [&](const bucket::KeyBuckets& source) {
    found = 0;
    source.walk(from, add);
  };
  usage_.keys.walk(from, [&](const KeyHash& key, const UsageTables::Entry&) { return add(key); });
  owner_.allowances().for_each_of(usage_.head.limit,
                                  [&](const Allowance& one) { add_all(one.levels()); });
  if (usage_.head.pass == UsageTableRecord::Pass::kAdopt) {
    store_.buckets().walk_tables(usage_.head.limit, {}, usage_.head.per_key,
                                 [&](const std::string&, const LoggedBuckets::Limit& table) {
                                   add_all(table.keys);
                                   return true;
                                 });
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

std::string_view UsageReader::text_of(const KeyHash& key, const UsageTables::Entry* entry) const {
  if (usage_.head.keeps_keys && entry != nullptr && !entry->text.empty()) {
    return entry->text;
  }
  if (const KeyRecord* own = store_.key_limits().record(key)) {
    return own->key;
  }
  return usage_.head.keeps_keys ? owner_.old_quotas().notes().text_of(key) : std::string_view();
}

const ConfigRecord* UsageReader::policy_of(const KeyHash& key, std::string_view text) const {
  const ConfigRecord* policy = store_.policy_of(usage_.head.limit, key, text);
  if (!lacks_text(policy, text)) {
    return policy;
  }
  const auto found = std::ranges::find_if(groups_, [&](const std::string& name) {
    const Allowance* allowance = owner_.allowances().find(name);
    return store_.buckets().find(name, key)->keys.contains(key) ||
           (allowance != nullptr && allowance->levels().contains(key));
  });
  return found == groups_.end() ? nullptr : store_.limit(*found);
}

Tokens UsageReader::logged_level(const bucket::LimitSpec& policy, const KeyHash& key) const {
  const ShardTime stamp = owner_.stamp(now_);
  const auto spent_in = [&](const std::string& name) {
    const LoggedBuckets::Limit* table = store_.buckets().find(name, key);
    const auto [spent, owed] = table->keys.spent(key, base::TimePoint(stamp));
    return usage_.is_past(table->window) ? std::max(Tokens{}, spent - table->keys.terms().size)
                                         : spent + (name == policy.name ? Tokens{} : owed);
  };
  // After a change of patterns, a key's record moves only with its next request.
  const std::vector<std::string> left = store_.buckets().left_behind(policy.name, key, stamp);
  const bool only_left = !left.empty() && store_.meta().version >= kKeptRecordsVersion &&
                         !store_.buckets().find(policy.name, key)->keys.contains(key);
  Tokens spent = only_left ? Tokens{} : spent_in(policy.name);
  for (const std::string& former : left) {
    spent = std::max(spent, std::min(spent_in(former), policy.burst + policy.debt()));
  }
  return policy.burst - spent;
}

UsageRow UsageReader::row_of(const KeyHash& key) const {
  const UsageTableRecord& head = usage_.head;
  const UsageTables::Entry* entry = usage_.keys.find(key);
  UsageRow row{.use = {.key = key, .text = std::string(text_of(key, entry))}};
  const ConfigRecord* policy = policy_of(key, row.use.text);
  const LedgerId id{.limit = policy != nullptr ? policy->spec.name : head.limit, .key = key};
  const bool counted = entry != nullptr && (entry->period == head.period ||
                                            head.pass != UsageTableRecord::Pass::kAdopt);
  Tally tally = counted ? entry->tally().in(head.period)
                        : UsageTables::adopted(usage_, id.limit, key, store_.buckets());
  row.exempt = policy != nullptr && policy->spec.exempt;
  row.has_quota = policy != nullptr && !row.exempt;
  const LoggedBuckets::Limit* table = store_.buckets().find(id.limit, key);
  if (row.has_quota && table != nullptr && !policy->spec.blocked()) {
    const Tokens unlogged = bug_ == Bug::kUseFromLog ? Tokens{} : owner_.unlogged(id, now_);
    usage_.add(tally, table->window, unlogged);
    row.quota = policy->spec.burst;
    row.remaining =
        logged_level(policy->spec, key) - (usage_.is_past(table->window) ? Tokens{} : unlogged);
  }
  // Until its next request brings its text, the key may belong to another table than its record.
  if (head.keeps_keys && table != nullptr && table->mixed_until != 0 &&
      lacks_text(store_.policy_of(head.limit, key, row.use.text), row.use.text)) {
    row.has_quota = false;
  }
  row.use.used = tally.used;
  row.use.before = tally.before;
  return row;
}

std::optional<KeyHash> UsageReader::read(const KeyHash& from, std::size_t& room, Tokens at_least,
                                         std::vector<UsageRow>& rows) const {
  for (const KeyHash& key : keys_from(from, room)) {
    if (room == 0) {
      return key;
    }
    --room;
    if (KeySpace::is_whole(key) == usage_.head.per_key) {
      continue;  // from before the limit changed its `per`
    }
    UsageRow row = row_of(key);
    room -= std::min(room, row.use.text.empty() ? groups_.size() / kTablesPerKey : 0);
    if (row.use.used >= at_least && row.use.used + row.use.before > Tokens{}) {
      room -= std::min(room, row.use.text.size() / kBytesPerKey);
      rows.push_back(std::move(row));
    }
  }
  return std::nullopt;
}

void UsageReader::list(const UsageRequest& request, std::size_t room, UsageReply& reply) const {
  const UsageTableRecord& head = usage_.head;
  reply.present = head.present;
  reply.previous = head.previous;
  if (head.per_key) {
    const auto next = read(request.from, room, request.at_least, reply.rows);
    reply.more = next.has_value();
    reply.next = next.value_or(KeyHash{});
  } else if (store_.is_home(head.limit)) {
    reply.rows.push_back(row_of(LoggedBuckets::whole_of(head.limit).key));
  }
  if (head.pass == UsageTableRecord::Pass::kAdopt) {
    reply.present.estimated |= std::ranges::any_of(reply.rows, [&](const UsageRow& row) {
      return !usage_.keys.contains(row.use.key) &&
             !owner_.allowances().lists(head.limit, row.use.key);
    });
  }
}

}  // namespace brigade::node
