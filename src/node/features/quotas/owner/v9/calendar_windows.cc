#include "node/features/quotas/owner/v9/calendar_windows.h"

#include <algorithm>

#include "base/coverage.h"
#include "bucket/window.h"

namespace brigade::node {
namespace {

constexpr base::Duration kScanEvery = base::seconds(1);
// A debt is at most one quota, so two windows bring any cost that fits.
constexpr int kWindowsAheadMax = 2;

}  // namespace

void CalendarWindows::follow(const WallClock& clock, Instant now) {
  if (!clock.known() || (bug_ == Bug::kWindowUnlogged && clock.read_at <= term_began_)) {
    return;
  }
  clock_ = clock;
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (wall_ms < scanned_.begins_ms || wall_ms >= scanned_.ends_ms ||
      (needs_scan_ && now.slow >= next_scan_)) {
    needs_scan_ = bug_ == Bug::kWindowAgain;
    next_scan_ = now.slow + kScanEvery;
    scan(wall_ms);
  }
}

void CalendarWindows::scan(std::int64_t wall_ms) {
  scanned_ = bucket::Calendar{.window = bucket::Window::kDay}.at(wall_ms);
  const auto look_at = [&](const ConfigRecord& config) {
    if (config.spec.window_start.rules != nullptr) {
      const bucket::WindowSpan present = config.spec.calendar().at(wall_ms);
      scanned_.begins_ms = std::max(scanned_.begins_ms, present.begins_ms);
      scanned_.ends_ms = std::min(scanned_.ends_ms, present.ends_ms);
    }
    if (unlogged(config.spec, wall_ms) || (bug_ == Bug::kWindowAgain && logged(config.spec))) {
      due_.insert(config.spec.name);
    }
  };
  for (const auto& [name, config] : store_.limits()) {
    look_at(config);
  }
  store_.key_limits().for_each(look_at);
  store_.key_groups().for_each(look_at);
}

std::int64_t CalendarWindows::number_at(const bucket::LimitSpec& spec, std::int64_t wall_ms) const {
  const bucket::WindowSpan present = spec.calendar().at(wall_ms);
  return bug_ == Bug::kWindowByTime ? present.begins_ms : present.number;
}

std::optional<std::int64_t> CalendarWindows::logged(const bucket::LimitSpec& spec) const {
  if (!spec.has_windows() || spec.blocked() || store_.has_counters(spec.name)) {
    return std::nullopt;
  }
  const LoggedBuckets::Limit* known = store_.buckets().find(TableId(spec));
  return known == nullptr ? std::nullopt : std::optional(known->window);
}

std::optional<std::int64_t> CalendarWindows::unlogged(const bucket::LimitSpec& spec,
                                                      std::int64_t wall_ms) const {
  const auto last = logged(spec);
  if (!last) {
    return std::nullopt;
  }
  const std::int64_t window = number_at(spec, wall_ms);
  return window > *last ? std::optional(window) : std::nullopt;
}

bool CalendarWindows::is_logged(const bucket::LimitSpec& spec, Instant now) {
  if (!clock_.known()) {
    return bug_ == Bug::kWindowUnlogged;
  }
  if (!logging_.empty() && logging_.contains(spec.name)) {
    return false;  // also if the clock was set back: the entry has the window's last spends (U3)
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (!unlogged(spec, wall_ms + WallClock::kDoubtMs)) {
    return true;
  }
  if (unlogged(spec, wall_ms)) {
    COVERED("a request waits until its window is logged");
    due_.insert(spec.name);
  }
  return false;
}

base::Duration CalendarWindows::wait_for(const bucket::LimitSpec& spec, Tokens missing,
                                         Instant now) const {
  const std::int64_t wall_ms = clock_.ms_at(now);
  // The logged window is a later one than the clock's if another leader's clock was ahead.
  const bucket::Calendar calendar = spec.calendar();
  const std::int64_t last = logged(spec).value_or(0);
  std::int64_t begins_ms = last == 0 ? wall_ms : calendar.numbered(last).begins_ms;
  for (int i = 0; i < kWindowsAheadMax && missing > Tokens{}; ++i) {
    begins_ms = calendar.at(begins_ms).ends_ms;
    missing -= spec.burst;
  }
  return base::milliseconds(std::max<std::int64_t>(1, begins_ms - wall_ms));
}

void CalendarWindows::add_due(std::vector<AheadSpend>& spends, std::size_t most, Instant now) {
  const std::int64_t wall_ms = clock_.ms_at(now);
  while (has_due() && spends.size() < most) {
    const std::string name = std::move(due_.extract(due_.begin()).value());
    const ConfigRecord* config = store_.limit(name);
    if (config == nullptr || !logged(config->spec)) {
      continue;
    }
    if (unlogged(config->spec, wall_ms) || bug_ == Bug::kWindowAgain) {
      logging_.insert(name);
      // A calendar's first window is that of its change, so one that has begun since refills.
      const bool first = logged(config->spec) == 0;
      const std::int64_t window =
          number_at(config->spec, first ? std::min(changed_at_ms_, wall_ms) : wall_ms);
      if (window != number_at(config->spec, wall_ms)) {
        behind_.insert(name);
      }
      spends.push_back(
          {.ledger = {.limit = name, .key = {}}, .implicit = {}, .amount = {}, .window = window});
    }
  }
}

}  // namespace brigade::node
