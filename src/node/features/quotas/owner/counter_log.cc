#include "node/features/quotas/owner/counter_log.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/features/allowance/owner/allowances.h"

namespace brigade::node {
namespace {

using CounterAllowance = UnloggedCounters::Allowance;

constexpr base::Duration kCountersEvery = base::milliseconds(250);
constexpr base::Duration kCountersGatherFor = base::milliseconds(20);
constexpr base::Duration kTidyEvery = base::milliseconds(100);
// Longer than the pause between two calls of close_all().
constexpr base::Duration kCountersStayClosed = base::milliseconds(250);

CounterUpdate& update_of(std::map<std::string, CounterUpdate, std::less<>>& updates,
                         const std::string& limit) {
  const auto found = updates.find(limit);
  return found != updates.end() ? found->second
                                : updates.emplace(limit, CounterUpdate{limit}).first->second;
}

// The store copies or merges the logged counters then, so it must have them all.
bool touches_skip(const CounterTableRecord& head, const std::vector<BegunWindow>& windows) {
  return std::ranges::any_of(windows, [&](const BegunWindow& one) {
    return one.step == BegunWindow::Step::kSkip ||
           (one.step != BegunWindow::Step::kConfirm && head.logged(one.calendar).before_skip);
  });
}

}  // namespace

UnloggedCounters& CounterLog::of(std::string_view limit) {
  const auto found = limits_.find(limit);
  if (found != limits_.end()) {
    return found->second;
  }
  const std::string name(limit);
  return limits_.edit().try_emplace(name, name, bug_).first->second;
}

std::size_t CounterLog::keys() const {
  std::size_t sum = 0;
  for (const std::string& limit : busy_) {
    sum += find(limit)->keys().size();
  }
  return sum;
}

// ---- what is to be logged ----

void CounterLog::log_now(UnloggedCounters& limit, const KeyHash& key, Ticket ticket, Instant now) {
  busy_.insert(limit.limit());
  hurried_.push_back({.limit = &limit, .key = key, .ticket = ticket});
  hurried_at_ = std::min(hurried_at_, now.slow);
  limit.waiting += ticket != 0 ? 1 : 0;
  if (ticket != 0 && bug_ != Bug::kCounterAnsweredEarly) {
    replies_.expect(ticket);
  }
}

void CounterLog::log_soon(UnloggedCounters& limit, const KeyHash& key, Instant now) {
  if (!std::exchange(limit.find(key)->hurried, true)) {
    busy_.insert(limit.limit());
    hurried_.push_back({.limit = &limit, .key = key});
    hurried_at_ = std::min(hurried_at_, now.slow + kCountersGatherFor);
  }
}

void CounterLog::begin_pass(UnloggedCounters& limit) {
  limit.begin_pass();
  if (!std::exchange(limit.passing, true)) {
    passing_.push_back(&limit);
  }
}

void CounterLog::open(UnloggedCounters& limit, Instant now) {
  if (now.slow >= opens_from_) {
    busy_.insert(limit.limit());
    limit.open(now.slow);
    begin_pass(limit);
  }
}

void CounterLog::close(UnloggedCounters& limit) {
  if (limit.allowance() == CounterAllowance::kOpening ||
      limit.allowance() == CounterAllowance::kOpen) {
    limit.close();
    begin_pass(limit);
  }
}

void CounterLog::close_where(const std::function<bool(const std::string&)>& is_over) {
  for (const std::string& name : busy_) {
    if (is_over(name)) {
      close(of(name));
    }
  }
}

bool CounterLog::close_all(Instant now) {
  opens_from_ = now.slow + kCountersStayClosed;
  hurried_at_ = hurried_.empty() ? hurried_at_ : std::min(hurried_at_, now.slow);
  bool closed = true;
  for (const std::string& name : busy_) {
    UnloggedCounters& limit = of(name);
    close(limit);
    closed = closed && limit.allowance() == CounterAllowance::kClosed;
  }
  return closed;
}

void CounterLog::clear() {
  replies_.release_all();
  hurried_.clear();
  passing_.clear();
  busy_.clear();
  limits_.edit().clear();
  awaits_skip_ = false;
  hurried_at_ = base::kNever;
}

// ---- entries ----

base::TimePoint CounterLog::next_deadline(bool works) const {
  if (in_flight_) {
    return base::kNever;
  }
  if (!passing_.empty() || windows_.has_due()) {
    return not_before_;
  }
  const bool has_work = works && !tables_.passing().empty();
  return std::max(not_before_, std::min({hurried_at_, busy_.empty() ? base::kNever : next_passes_,
                                         has_work ? next_work_ : base::kNever}));
}

void CounterLog::begin_passes(Instant now) {
  next_passes_ = next_on_grid(now.slow, kCountersEvery);
  for (const std::string& name : busy_) {
    UnloggedCounters& limit = of(name);
    if (limit.is_quiet(now.slow)) {
      COVERED("a quiet quota's allowance is closed");
      close(limit);
    } else if (limit.has_queue() && !limit.passing) {
      begin_pass(limit);
    }
  }
}

void CounterLog::add_windows(Updates& updates, Instant now) {
  std::vector<std::string> later;
  awaits_skip_ = false;
  while (windows_.has_due() && updates.size() < kKeysMax) {
    const std::string name = windows_.take_due();
    const CounterTables::Table* const table = tables_.find(name);
    if (table == nullptr) {
      continue;
    }
    std::vector<BegunWindow> windows = windows_.unlogged(*table, now);
    const bool needs_all = touches_skip(table->head, windows);
    awaits_skip_ = awaits_skip_ || needs_all;
    const UnloggedCounters* const limit = find(name);
    if (needs_all && limit != nullptr && !limit->is_idle()) {
      close(of(name));
      begin_pass(of(name));
      later.push_back(name);
    } else if (limit != nullptr && limit->waiting > 0) {
      later.push_back(name);  // the answers of a window leave before it ends
    } else if (CounterWindows::is_spent(*table) && !busy_.contains(name)) {
      update_of(updates, name).act = CounterUpdate::Act::kDrop;
    } else if (!windows.empty()) {
      update_of(updates, name).windows = std::move(windows);
    }
  }
  for (std::string& name : later) {
    windows_.put_due(std::move(name));
  }
}

void CounterLog::add_keys(Updates& updates) {
  std::size_t room = kKeysMax;
  // Some room is kept for the passes, or an allowance could not be closed under load.
  const std::size_t kept = passing_.empty() ? 0 : kKeysMax / 4;
  for (; !hurried_.empty() && room > kept; hurried_.pop_front(), --room) {
    const Hurried& one = hurried_.front();
    one.limit->add(one.key, update_of(updates, one.limit->limit()));
    if (one.ticket != 0) {
      awaited_.push_back(one);
    }
  }
  hurried_at_ = hurried_.empty() ? base::kNever : base::TimePoint{};
  while (!passing_.empty() && room > 0) {
    UnloggedCounters& limit = *passing_.front();
    if (limit.add_pass(update_of(updates, limit.limit()), room)) {
      limit.passing = false;
      passing_.pop_front();
      room -= std::min<std::size_t>(room, 1);
    }
  }
}

std::optional<LogCounters> CounterLog::flush(ShardTime stamp, bool works, Instant now) {
  if (now.slow < next_deadline(works)) {
    return std::nullopt;
  }
  if (now.slow >= next_passes_) {
    begin_passes(now);
  }
  Updates updates;
  add_windows(updates, now);
  add_keys(updates);
  LogCounters entry{.stamp = stamp, .wall_ms = windows_.wall_ms(now)};
  for (auto& [limit, update] : updates) {
    if (!update.keys.empty() || update.ends_previous || !update.windows.empty() ||
        update.act != CounterUpdate::Act::kNone) {
      entry.updates.push_back(std::move(update));
    }
  }
  const bool is_work_due = works && !tables_.passing().empty() && now.slow >= next_work_;
  if (entry.updates.empty() && awaited_.empty() && !is_work_due) {
    return std::nullopt;
  }
  not_before_ = now.slow + kCountersGatherFor;
  in_flight_ = entry;
  return entry;
}

void CounterLog::applied(Instant now) {
  const LogCounters entry = std::exchange(in_flight_, std::nullopt).value_or(LogCounters());
  for (const Hurried& one : std::exchange(awaited_, {})) {
    --one.limit->waiting;
    replies_.release(one.ticket);
  }
  for (const CounterUpdate& update : entry.updates) {
    const auto found = limits_.find(update.limit);
    const CounterTables::Table* const table = tables_.find(update.limit);
    if (table != nullptr && (!update.windows.empty() || !table->head.counting)) {
      windows_.changed();
    }
    if (found == limits_.end()) {
      continue;
    }
    UnloggedCounters& limit = found->second;
    limit.applied(update, table);
    if (!limit.is_idle() && !update.windows.empty()) {
      begin_pass(limit);
    } else if (limit.is_idle()) {
      busy_.erase(update.limit);
    }
    if (table == nullptr && limit.is_idle() && !limit.passing && hurried_.empty()) {
      limits_.erase(found);
    }
  }
  if (!tables_.passing().empty() || entry.updates.empty()) {
    windows_.changed();  // a pass may have emptied the table of a deleted limit
  }
  awaits_skip_ = awaits_skip_ && windows_.has_due();
  not_before_ = {};
  next_work_ = tables_.converting().empty() ? now.slow + kTidyEvery : now.slow;
}

void CounterLog::failed() {
  const LogCounters entry = std::exchange(in_flight_, std::nullopt).value_or(LogCounters());
  for (const CounterUpdate& update : entry.updates) {
    if (const auto found = limits_.find(update.limit); found != limits_.end()) {
      found->second.failed(update);
      begin_pass(found->second);
    }
  }
  hurried_.insert(hurried_.begin(), awaited_.begin(), awaited_.end());
  awaited_.clear();
  awaits_skip_ = awaits_skip_ && windows_.has_due();
  hurried_at_ = hurried_.empty() ? base::kNever : base::TimePoint{};
  windows_.changed();
}

}  // namespace brigade::node
