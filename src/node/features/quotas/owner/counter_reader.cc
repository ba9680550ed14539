#include "node/features/quotas/owner/counter_reader.h"

#include <algorithm>
#include <utility>

#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// A text of so many bytes takes the room of one more key.
constexpr std::size_t kTextBytesPerKey = 32;

// Nullopt: the key has had only the windows of its limit.
std::optional<OwnWindows> own_windows(const CounterTableRecord& head,
                                      const bucket::Counter& counter) {
  const bucket::CounterPast& past = *counter.past;
  if (counter.calendar == 0 && past.began.number == 0 && past.previous_began.number == 0) {
    return std::nullopt;
  }
  const LoggedCalendar& logged = head.logged(counter.calendar);
  const bucket::Calendar calendar = head.calendar(logged);
  const bucket::WindowSpan span = calendar.numbered(logged.present.number);
  const auto begins = [](const bucket::FormerWindow& former, std::int64_t otherwise) {
    const bool has_zone = former.start.rules != nullptr;
    return former.number == 0 ? otherwise
           : has_zone         ? former.start.rules->day_begins_ms(former.number / bucket::kMsPerDay)
                              : former.number;
  };
  const std::int64_t begins_ms = begins(past.began, span.begins_ms);
  // After a change of the limit's calendar, the dates of the window before are not known.
  const bool has_previous = past.began.number != 0
                                ? counter.previous > Tokens{}
                                : logged.previous.number == logged.before(head.window, span.number);
  const std::int64_t before_ms = begins(past.previous_began, calendar.at(begins_ms - 1).begins_ms);
  return OwnWindows{.previous_begins_ms = has_previous ? before_ms : 0,
                    .begins_ms = begins_ms,
                    .ends_ms = span.ends_ms,
                    .present = logged.present,
                    .previous = logged.previous,
                    .lost = logged.age.lost};
}

}  // namespace

CounterReader::CounterReader(const TokenStore& store, const QuotaOwner& owner,
                             const CounterTables::Table& table, bool with_unlogged)
    : store_(store),
      table_(table),
      unlogged_(with_unlogged ? owner.log().find(table.head.limit) : nullptr) {}

KeyCounter CounterReader::key_of(const KeyHash& key) const {
  const CounterTables::Entry* const entry = table_.keys.find(key);
  KeyCounter one =
      entry != nullptr ? table_.record_of(key, *entry) : KeyCounter{.key = key, .counter = {}};
  one.counter = table_.head.up_to_date(one.counter);
  one.before_skip = {};
  if (const auto* const known = unlogged_ != nullptr ? unlogged_->keys().find(key) : nullptr) {
    one.counter = table_.head.up_to_date(known->counter);
    one.text = one.text.empty() ? known->text : one.text;
  }
  if (!table_.head.keeps_keys) {
    one.text.clear();
  }
  return one;
}

std::optional<KeyHash> CounterReader::read(const KeyHash& from, std::size_t& room,
                                           std::vector<KeyCounter>& keys) const {
  std::vector<KeyHash> found;
  const auto add_from = [&](const auto& source) {
    const std::size_t end = found.size() + room;
    source.walk(from, [&](const KeyHash& key, const auto&) {
      found.push_back(key);
      return found.size() <= end;
    });
  };
  add_from(table_.keys);
  if (unlogged_ != nullptr) {
    add_from(unlogged_->keys());
  }
  std::ranges::sort(found);
  found.erase(std::unique(found.begin(), found.end()), found.end());
  for (const KeyHash& key : found) {
    if (room == 0) {
      return key;
    }
    KeyCounter one = key_of(key);
    room -= std::min(room, 1 + one.text.size() / kTextBytesPerKey + one.top_ups.size());
    if (!one.is_blank() && (!KeySpace::is_whole(key) || store_.is_home(table_.head.limit))) {
      keys.push_back(std::move(one));
    }
  }
  return std::nullopt;
}

// Without its text, a key has the terms under which it last spent, unless its text may yet come.
const ConfigRecord* CounterReader::policy_of(const KeyCounter& key) const {
  const std::string& limit = table_.head.limit;
  const ConfigRecord* const policy = store_.policy_of(limit, key.key, key.text);
  if (!lacks_text(policy, key.text)) {
    return policy;
  }
  if (table_.head.keeps_keys || CounterTables::group_of(limit) == key.counter.group) {
    return table_.head.keeps_keys ? nullptr : policy;
  }
  const auto groups = store_.key_groups().of(limit);
  const auto found = std::ranges::find(groups, key.counter.group, [](const ConfigRecord& group) {
    return CounterTables::group_of(group.spec.name);
  });
  return found != groups.end() ? &*found : nullptr;
}

PeriodTerms CounterReader::named(const bucket::BilledTerms& terms) const {
  if (terms.plan != 0 && plans_.empty()) {
    for (const std::string& name : table_.head.former_plans) {
      plans_[bucket::plan_id(name)] = name;
    }
    for (const bucket::Plan& plan : store_.limit(table_.head.limit)->spec.plans.list()) {
      plans_[bucket::plan_id(plan.name)] = plan.name;
    }
  }
  const auto found = plans_.find(terms.plan);
  return {.quota = terms.quota, .plan = found != plans_.end() ? std::string(found->second) : ""};
}

UsageRow CounterReader::row_of(KeyCounter key) const {
  const KeyRecord* const own = store_.key_limits().record(key.key);
  key.text = key.text.empty() && own != nullptr ? own->key : key.text;
  const ConfigRecord* const policy = policy_of(key);
  UsageRow row{.use = {.key = key.key,
                       .text = std::move(key.text),
                       .used = key.counter.used,
                       .before = key.counter.previous},
               .exempt = policy != nullptr && policy->spec.exempt,
               .purse = *key.counter.purse,
               .terms = named(key.counter.terms()),
               .previous_terms = named(key.counter.previous_terms()),
               .own = own_windows(table_.head, key.counter)};
  row.has_quota = policy != nullptr && !row.exempt;
  if (row.has_quota && !policy->spec.blocked()) {
    row.quota = policy->spec.burst;
    const bucket::CounterAge& age = table_.head.age_of(key.counter);
    row.remaining = key.counter.left(policy->spec, age);
    const bucket::CounterAge next = age.next();
    row.renewed = key.counter.at(next).left(policy->spec, next);
  }
  return row;
}

}  // namespace brigade::node
