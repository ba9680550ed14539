#include "node/owner/calendar_windows.h"

#include <algorithm>

#include "base/coverage.h"
#include "bucket/window.h"

namespace brigade::node {
namespace {

constexpr std::int64_t kMsPerDay = 86'400'000;  // every window begins with a day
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
  const std::int64_t day = wall_ms / kMsPerDay;
  if (day != scanned_day_ || (needs_scan_ && now.slow >= next_scan_)) {
    scanned_day_ = day;
    needs_scan_ = bug_ == Bug::kWindowAgain;
    next_scan_ = now.slow + kScanEvery;
    scan(wall_ms);
  }
}

void CalendarWindows::scan(std::int64_t wall_ms) {
  const auto look_at = [&](const ConfigRecord& config) {
    if (unlogged(config.spec, wall_ms) || (bug_ == Bug::kWindowAgain && logged(config.spec))) {
      due_.insert(config.spec.name);
    }
  };
  for (const auto& [name, config] : store_.limits()) {
    look_at(config);
  }
  store_.key_limits().for_each(look_at);
}

std::optional<std::int64_t> CalendarWindows::logged(const bucket::LimitSpec& spec) const {
  if (!spec.has_windows() || spec.blocked()) {
    return std::nullopt;
  }
  const KeyHash any_key{.high = spec.per_key ? 1U : 0U, .low = 0};
  const LoggedBuckets::Limit* known = store_.buckets().find(spec.name, any_key);
  return known == nullptr ? std::nullopt : std::optional(known->window);
}

std::optional<std::int64_t> CalendarWindows::unlogged(const bucket::LimitSpec& spec,
                                                      std::int64_t wall_ms) const {
  const auto last = logged(spec);
  if (!last) {
    return std::nullopt;
  }
  const std::int64_t window = bucket::window_at(spec.window, wall_ms).begins_ms;
  return window > *last ? std::optional(window) : std::nullopt;
}

bool CalendarWindows::is_logged(const bucket::LimitSpec& spec, Instant now) {
  if (!clock_.known()) {
    return bug_ == Bug::kWindowUnlogged;
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (!unlogged(spec, wall_ms + kDoubtMs)) {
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
  std::int64_t begins_ms = logged(spec).value_or(0);
  begins_ms = begins_ms == 0 ? wall_ms : begins_ms;
  for (int i = 0; i < kWindowsAheadMax && missing > Tokens{}; ++i) {
    begins_ms = bucket::window_at(spec.window, begins_ms).ends_ms;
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
      spends.push_back({.ledger = {.limit = name, .key = {}},
                        .implicit = {},
                        .amount = {},
                        .window = bucket::window_at(config->spec.window, wall_ms).begins_ms});
    }
  }
}

}  // namespace brigade::node
