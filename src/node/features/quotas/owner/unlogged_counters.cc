#include "node/features/quotas/owner/unlogged_counters.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/features/allowance/owner/allowances.h"

namespace brigade::node {

std::size_t UnloggedCounters::places(std::uint32_t group) const {
  const auto found = places_.find(group);
  return found != places_.end() ? found->second : 0;
}

void UnloggedCounters::enqueue(const KeyHash& key, Key& known) {
  known.changed = true;
  if (!std::exchange(known.queued, true)) {
    queue_.push_back(key);
  }
}

void UnloggedCounters::leave_place(Key& known) {
  if (known.placed_in != 0) {
    --places_[std::exchange(known.placed_in, 0)];
  }
}

UnloggedCounters::Key& UnloggedCounters::set(const KeyHash& key, const bucket::Counter& counter,
                                             const bucket::Counter& logged) {
  Key* known = keys_.find(key);
  if (known == nullptr) {
    keys_.insert(key, {});
    known = keys_.find(key);
  }
  known->counter = counter;
  leave_place(*known);
  if (counter.place() != 0 && logged.group == 0) {
    known->placed_in = counter.group;
    ++places_[counter.group];
  }
  enqueue(key, *known);
  return *known;
}

const WaitedCall* UnloggedCounters::find_call(const KeyHash& key, const KeyHash& id) const {
  const auto found = calls_.find({key, id});
  return found != calls_.end() ? &found->second.call : nullptr;
}

auto UnloggedCounters::calls_of(const KeyHash& key) {
  return std::ranges::subrange(calls_.lower_bound({key, {}}),
                               calls_.upper_bound({key, {.high = UINT64_MAX, .low = UINT64_MAX}}));
}

// ---- the allowance ----

bool UnloggedCounters::count_wait(base::TimePoint now) {
  if (allowance_ != Allowance::kClosed) {
    return false;
  }
  if (uses_ == 0 || now - uses_since_ > Allowances::kBusyWithin) {
    uses_ = 0;
    uses_since_ = now;
  }
  return std::cmp_greater_equal(++uses_, Allowances::kBusy);
}

bool UnloggedCounters::is_quiet(base::TimePoint now) {
  if (allowance_ != Allowance::kOpen || now < uses_since_ + Allowances::kReviewEvery) {
    return false;
  }
  uses_since_ = now;
  return std::cmp_less(std::exchange(uses_, 0), Allowances::kBusy);
}

void UnloggedCounters::open(base::TimePoint now) {
  allowance_ = Allowance::kOpening;
  uses_ = 0;
  uses_since_ = now;
}

void UnloggedCounters::close() {
  allowance_ = Allowance::kClosing;
  uses_ = 0;
}

// ---- logging ----

void UnloggedCounters::add(const KeyHash& key, CounterUpdate& update) {
  Key* const known = keys_.find(key);
  if (known != nullptr && std::exchange(known->changed, false)) {
    known->hurried = false;
    known->sent = known->counter;
    update.keys.push_back({.key = key, .counter = known->counter, .text = known->text});
    for (auto& [id, one] : calls_of(key)) {
      one.is_sent = true;
      if (bug_ != Bug::kWaitedCallUnlogged) {
        update.calls.push_back(one.call);
      }
    }
  }
}

bool UnloggedCounters::add_pass(CounterUpdate& update, std::size_t& room) {
  const bool early = allowance_ == Allowance::kClosing && bug_ == Bug::kAllowanceClosedEarly;
  for (; due_ > 0 && room > 0 && !early; --due_, --room) {
    if (Key* const known = keys_.find(queue_.front())) {
      known->queued = false;
      add(queue_.front(), update);
    }
    queue_.pop_front();
  }
  if (due_ > 0 && !early) {
    return false;
  }
  update.ends_previous = std::exchange(ends_previous_, false);
  if (allowance_ == Allowance::kOpening) {
    update.act = CounterUpdate::Act::kOpen;
  } else if (allowance_ == Allowance::kClosing) {
    update.act = CounterUpdate::Act::kClose;
  }
  return true;
}

void UnloggedCounters::applied(const CounterUpdate& update, const CounterTables::Table* table) {
  for (const KeyCounter& one : update.keys) {
    Key& known = *keys_.find(one.key);
    known.sent = {};
    known.text = one.text.empty() || one.counter.is_blank() ? known.text : std::string();
    if (!known.changed || one.counter.group != 0) {
      leave_place(known);
    }
    if (!known.changed) {
      keys_.erase(one.key);
    }
  }
  std::erase_if(calls_, [](const auto& one) { return one.second.is_sent; });
  // A counter that changed while its calendar returned would replace the key's whole bill.
  if (table != nullptr &&
      std::ranges::count(update.windows, BegunWindow::Step::kReturn, &BegunWindow::step) > 0) {
    keys_.for_each([&](const KeyHash& key, const Key& known) {
      if (known.counter.period > table->head.age_of(known.counter).period) {
        keys_.find(key)->counter = table->stored(key);
      }
    });
  }
  if (keys_.empty()) {
    queue_.clear();
    due_ = 0;
  }
  if (update.act == CounterUpdate::Act::kOpen && allowance_ == Allowance::kOpening) {
    allowance_ = table != nullptr ? Allowance::kOpen : Allowance::kClosed;
  } else if (update.act == CounterUpdate::Act::kClose) {
    allowance_ = Allowance::kClosed;
  }
  ends_previous_ = ends_previous_ || (!update.windows.empty() && allowance_ != Allowance::kClosed);
}

void UnloggedCounters::failed(const CounterUpdate& update) {
  for (const KeyCounter& one : update.keys) {
    Key& known = *keys_.find(one.key);
    known.sent = {};
    enqueue(one.key, known);
    for (auto& [id, call] : calls_of(one.key)) {
      call.is_sent = false;
    }
  }
  ends_previous_ = ends_previous_ || update.ends_previous;
}

}  // namespace brigade::node
