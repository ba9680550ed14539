#include "node/features/bans/store/ban_table.h"

#include <iterator>

namespace brigade::node {
namespace {

std::string_view counted_as(std::string_view limit) {
  return limit.starts_with(bucket::kImplicitNames) ? bucket::kThrottleName : limit;
}

std::pair<std::int64_t, KeyHash> due_of(const BanRecord& ban) {
  return {ban.over ? ban.kept_ms : ban.ends_ms, ban.id.key};
}

}  // namespace

const BanRecord* BanTable::find(const KeyHash& key) const {
  const BanRecord* const ban = latest(key);
  return ban != nullptr && !ban->over ? ban : nullptr;
}

const BanRecord* BanTable::latest(const KeyHash& key) const {
  const auto found = bans_.find(key);
  return found == bans_.end() ? nullptr : &found->second;
}

bool BanTable::has_room(std::string_view limit, std::size_t pending) const {
  const auto count = counts().find(counted_as(limit));
  return present_.due.size() + pending < kMost &&
         (count == counts().end() ? 0 : count->second) + pending < kMostOfLimit;
}

std::vector<BanRecord> BanTable::select(const BansQuery& query) const {
  std::vector<BanRecord> some;
  if (!query.limit.empty() && !counts().contains(counted_as(query.limit))) {
    return some;
  }
  for (auto one = bans_.upper_bound(query.after); one != bans_.end() && some.size() < query.most;
       ++one) {
    const BanRecord& ban = one->second;
    const bool of_limit = query.limit.empty() || ban.id.limit == query.limit ||
                          counted_as(ban.id.limit) == query.limit;
    const bool of_key = query.key.empty() || ban.key == query.key || ban.id.key == query.hash;
    if (of_limit && of_key && !ban.over && ban.ends_ms > query.wall_ms) {
      some.push_back(ban);
    }
  }
  return some;
}

bool BanTable::may_ban(std::string_view limit, const ConfigRecord* declared) {
  return declared != nullptr ? declared->spec.has_bans()
                             : limit.starts_with(bucket::kImplicitNames);
}

void BanTable::begin(const BanRecord& ban, const LimitCatalog& catalog) {
  if (find(ban.id.key) != nullptr || has_room(ban.id.limit)) {
    load(ban, catalog);
  }
}

void BanTable::load(const BanRecord& ban, const LimitCatalog& catalog) {
  if (may_ban(ban.id.limit, catalog.declared(ban.id.limit))) {
    lift(ban.id.key);
    restore(ban);
    writes_.touch(ban);
  }
}

bool BanTable::lift(const KeyHash& key) {
  const auto found = bans_.find(key);
  if (found == bans_.end()) {
    return false;
  }
  erase(found);
  return true;
}

void BanTable::sweep(std::int64_t wall_ms) {
  for (std::size_t i = 0; i < kSweptAtOnce && has_ended(wall_ms); ++i) {
    const Index& index = present_.has_due(wall_ms) ? present_ : over_;
    const auto found = bans_.find(index.due.begin()->second);
    BanRecord ban = found->second;
    erase(found);
    if (!ban.over && ban.kept_ms > wall_ms) {
      ban.over = true;
      restore(ban);
      writes_.touch(ban);
    }
  }
}

void BanTable::follow(const LimitCatalog& catalog) {
  std::set<std::string> gone;
  for (const Index* index : {&present_, &over_}) {
    for (const auto& [limit, count] : index->counts) {
      if (limit != bucket::kThrottleName && !may_ban(limit, catalog.declared(limit))) {
        gone.insert(limit);
      }
    }
  }
  for (auto ban = bans_.begin(); !gone.empty() && ban != bans_.end();) {
    ban = gone.contains(ban->second.id.limit) ? erase(ban) : std::next(ban);
  }
}

bool BanTable::restore(const BanRecord& ban) {
  if (!bans_.emplace(ban.id.key, ban).second) {
    return false;
  }
  ++index_of(ban).counts[std::string(counted_as(ban.id.limit))];
  index_of(ban).due.insert(due_of(ban));
  return true;
}

BanTable::ByKey::iterator BanTable::erase(ByKey::iterator ban) {
  const BanRecord& record = ban->second;
  writes_.drop(record);
  Index& index = index_of(record);
  index.due.erase(due_of(record));
  if (const auto count = index.counts.find(counted_as(record.id.limit)); --count->second == 0) {
    index.counts.erase(count);
  }
  return bans_.erase(ban);
}

}  // namespace brigade::node
