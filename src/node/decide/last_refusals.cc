#include "node/decide/last_refusals.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

void LastRefusals::put(std::uint64_t key, const RefusalNote& note) {
  while (true) {
    Set& set = sets_[index_of(key)];
    std::size_t way = 0;
    while (way + 1 < kWays && set[way].key != key) {
      ++way;
    }
    if (set[way].key == key || set[way].note.reason == Reason::kNone || !can_grow()) {
      for (; way > 0; --way) {
        set[way] = set[way - 1];
      }
      set.front() = {.key = key, .note = note};
      return;
    }
    grow();
  }
}

// Each set splits in two, so no entry is lost.
[[gnu::noinline]] void LastRefusals::grow() {
  const std::vector<Set> before = std::exchange(sets_, std::vector<Set>(2 * sets_.size()));
  for (const Set& set : before) {
    for (const Entry& entry : set) {
      if (entry.note.reason != Reason::kNone) {
        *std::ranges::find(sets_[index_of(entry.key)], Reason::kNone,
                           [](const Entry& one) { return one.note.reason; }) = entry;
      }
    }
  }
}

RefusalNote LastRefusals::find(std::uint64_t key) const {
  for (const Entry& entry : sets_[index_of(key)]) {
    if (entry.key == key) {
      return entry.note;
    }
  }
  return {};
}

std::optional<base::TimePoint> LastRefusals::forgotten_until(std::uint64_t key) const {
  const RefusalNote& oldest = sets_[index_of(key)].back().note;
  return can_grow() || oldest.reason == Reason::kNone ? std::nullopt : std::optional(oldest.at);
}

}  // namespace brigade::node
