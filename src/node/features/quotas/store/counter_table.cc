// What one table of counters knows by itself.
#include "node/features/quotas/store/counter_tables.h"

namespace brigade::node {

bool CounterTables::Table::lacks_text(const KeyHash& key) const {
  // A blank counter may be dropped, with its text, before the spend is logged.
  const Entry* const entry = head.keeps_keys ? keys.find(key) : nullptr;
  return head.keeps_keys && (entry == nullptr || entry->text.empty() ||
                             entry->counter.period != head.age_of(entry->counter).period ||
                             entry->counter.epoch != head.own.age.epoch);
}

std::uint16_t CounterTables::Table::place_for(const bucket::KeyStart& start, bool reuses) const {
  std::uint16_t vacant = head.calendars();
  for (std::uint16_t id = vacant; id-- > 0;) {
    if (is_in_use(id) && head.logged(id).of_keys == start) {
      return id;
    }
    vacant = is_in_use(id) || !reuses ? vacant : id;
  }
  return vacant;
}

KeyCounter CounterTables::Table::record_of(const KeyHash& key, const Entry& entry) const {
  KeyCounter whole{.key = key, .counter = entry.counter, .text = std::string(entry.text.view())};
  if (const auto found = top_ups.find(key); found != top_ups.end()) {
    whole.top_ups = found->second;
  }
  if (const auto found = before_skip.find(key); found != before_skip.end()) {
    whole.before_skip.set(found->second);
  }
  return whole;
}

bucket::Counter CounterTables::Table::without_skip(const KeyHash& key, const Entry& entry) const {
  const bucket::Counter& counter = entry.counter;
  const bucket::CounterAge& age = head.logged(counter.calendar).before_skip->age;
  if (counter.period <= age.period) {
    return counter.at(age);
  }
  const auto kept = before_skip.find(key);
  const bucket::Counter blank{.calendar = counter.calendar};
  return with_later_use((kept != before_skip.end() ? kept->second : blank).at(age), counter);
}

}  // namespace brigade::node
