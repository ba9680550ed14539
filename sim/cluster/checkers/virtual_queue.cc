#include "sim/cluster/checkers/virtual_queue.h"

#include <algorithm>
#include <iterator>

namespace brigade::sim {

void VirtualQueue::State::advance(TimePoint now, base::Rate rate) {
  if (now > at) {
    level = std::max(Tokens{}, level - rate.over(now - at));
    at = now;
  }
}

void VirtualQueue::add(TimePoint at, Tokens cost) {
  close(open(at, cost));
}

VirtualQueue::Entry VirtualQueue::open(TimePoint at, Tokens cost) {
  const Cost one{.entry = {.at = at, .number = next_++}, .cost = cost, .open = true};
  if (at < restarted_) {
    return one.entry;
  }
  // Never far before the last one.
  auto after = entries_.end();
  while (after != entries_.begin() && one.entry < std::prev(after)->entry) {
    --after;
  }
  entries_.insert(after, one);
  stale_ = true;
  return one.entry;
}

std::deque<VirtualQueue::Cost>::iterator VirtualQueue::find(const Entry& entry) {
  const auto found =
      std::lower_bound(entries_.begin(), entries_.end(), entry,
                       [](const Cost& one, const Entry& to) { return one.entry < to; });
  return found != entries_.end() && found->entry == entry ? found : entries_.end();
}

void VirtualQueue::set(const Entry& entry, Tokens cost) {
  const auto found = find(entry);
  if (found != entries_.end() && found->open && found->cost != cost) {
    found->cost = cost;
    stale_ = true;
  }
}

void VirtualQueue::close(const Entry& entry) {
  const auto found = find(entry);
  if (found != entries_.end()) {
    found->open = false;
  }
}

void VirtualQueue::restart(TimePoint now) {
  entries_.clear();
  restarted_ = now;
  settled_ = now_ = {.level = {}, .at = now};
  stale_ = false;
}

Tokens VirtualQueue::level(TimePoint now, base::Rate rate) {
  if (!stale_) {
    now_.advance(now, rate);
    if (entries_.empty() && late_ == Duration::zero()) {
      settled_ = now_;  // drained at the rates of its time, should the limit change
    }
    return now_.level;
  }
  stale_ = false;
  while (!entries_.empty() && !entries_.front().open && entries_.front().entry.at <= now - late_) {
    settled_.advance(entries_.front().entry.at, rate);
    settled_.level += entries_.front().cost;
    entries_.pop_front();
  }
  now_ = settled_;
  for (const Cost& one : entries_) {
    now_.advance(one.entry.at, rate);
    now_.level += one.cost;
  }
  now_.advance(now, rate);
  return now_.level;
}

}  // namespace brigade::sim
