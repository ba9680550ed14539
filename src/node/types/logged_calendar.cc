#include "node/types/logged_calendar.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// Counter::cleared must hold it.
std::uint16_t raised(std::uint16_t count, int more) {
  return static_cast<std::uint16_t>(std::min(count + more, int{INT16_MAX}));
}

// What crashes have cost in a window after the skip also holds for the one before it.
BeforeSkip with_losses_of(const LoggedCalendar& calendar) {
  BeforeSkip kept = *calendar.before_skip;
  if (calendar.age.period != kept.age.period) {
    kept.age.lost = raised(kept.age.lost, calendar.age.lost);
    const std::uint16_t omitted = raised(kept.present.omitted, calendar.present.omitted);
    kept.present.add_doubts(calendar.present);
    kept.present.omitted = omitted;
  }
  return kept;
}

base::Tokens sum_of(base::Tokens a, base::Tokens b) {
  return std::min(a + b, base::Tokens::micro(base::Tokens::kMaxMicro));
}

}  // namespace

std::int64_t LoggedCalendar::before(bucket::Window window, std::int64_t number) const {
  return bucket::Calendar{.window = window, .starts_on = start.day}.numbered(number - 1).number;
}

int LoggedCalendar::begin(bucket::Window window, std::int64_t number, ShardTime now) {
  if (present.number == 0) {
    present.number = number;
    changed_ms = 0;
    return 0;
  }
  if (before_skip) {
    before_skip.set(with_losses_of(*this));
  }
  const bool skips = skips_to(window, number);
  previous = skips ? CountedWindow{.number = before(window, number)} : present;
  present = {.number = number};
  age.period += skips ? 2 : 1;
  age.lost = 0;
  since = now;
  return skips ? 2 : 1;
}

void LoggedCalendar::undo_skip(ShardTime now) {
  const BeforeSkip kept = with_losses_of(*this);
  age = kept.age;
  present = kept.present;
  previous = kept.previous;
  previous_open = false;
  since = now;
  before_skip = {};
}

void LoggedCalendar::withhold(int parts) {
  age.lost = raised(age.lost, parts);
}

void LoggedCalendar::lose_spends(int omitted) {
  present.omitted = raised(present.omitted, omitted);
  if (std::exchange(previous_open, false)) {
    previous.omitted = raised(previous.omitted, omitted);
  }
}

std::uint32_t LoggedCalendar::merge(bucket::Window window, const LoggedCalendar& other) {
  std::uint32_t behind = 0;
  if (other.present.number != 0 && other.present.number != present.number) {
    behind = other.present.number == before(window, present.number) ? 1 : 2;
  }
  if (behind == 0) {
    age.lost = std::max(age.lost, other.age.lost);
    present.add_doubts(other.present);
  }
  if (behind < 2) {
    const CountedWindow& last = behind == 0 ? other.previous : other.present;
    previous.number = std::max(previous.number, last.number);
    previous.add_doubts(last);
  }
  return behind;
}

bucket::Counter with_later_use(bucket::Counter kept, const bucket::Counter& later) {
  kept.used = sum_of(kept.used, later.used);
  kept.spent = sum_of(kept.spent, later.spent);
  kept.debt = sum_of(kept.debt, later.debt);
  kept.group = later.group != 0 ? later.group : kept.group;
  kept.keeps_ended = kept.keeps_ended || later.keeps_ended;
  if (kept.terms() == bucket::BilledTerms()) {
    kept.quota = later.quota;
    kept.plan = later.plan;
  }
  bucket::Purse purse = *kept.purse;
  const bucket::Purse& more = *later.purse;
  purse.credit = more.credit;  // it lasts, so the later counter has it all
  purse.credit_noticed = more.credit_noticed;
  purse.window_credit = sum_of(purse.window_credit, more.window_credit);
  purse.drawn = {.window_credit = sum_of(purse.drawn.window_credit, more.drawn.window_credit),
                 .credit = sum_of(purse.drawn.credit, more.drawn.credit),
                 .overage = sum_of(purse.drawn.overage, more.drawn.overage)};
  purse.advanced = sum_of(purse.advanced, more.advanced);
  purse.calls.open = sum_of(purse.calls.open, more.calls.open);
  purse.calls.uncharged = sum_of(purse.calls.uncharged, more.calls.uncharged);
  purse.calls.unpaid = sum_of(purse.calls.unpaid, more.calls.unpaid);
  purse.calls.revoked.credit = more.calls.revoked.credit;
  kept.purse.set(purse);
  return kept;
}

bucket::Counter moved(const bucket::Counter& counter, const LoggedCalendar& from,
                      const LoggedCalendar& to, std::uint16_t id) {
  bucket::Counter next = counter.at(from.age);
  next.calendar = id;
  next.period = to.age.period;
  const int withheld = std::clamp(from.age.lost - next.cleared, 0, int{INT16_MAX});
  next.cleared = static_cast<std::int16_t>(to.age.lost - withheld);
  bucket::CounterPast past = *next.past;
  if (past.began.number == 0 && next.used + next.previous > Tokens{}) {
    past.began = {.number = from.present.number, .start = from.start};
  }
  if (past.previous_began.number == 0 && next.previous > Tokens{}) {
    past.previous_began = {.number = from.previous.number, .start = from.start};
  }
  next.past.set(past);
  return next;
}

bucket::CounterMark moved(bucket::CounterMark mark, const LoggedCalendar& from,
                          const LoggedCalendar& to, std::uint16_t id) {
  mark.period = to.age.period - std::min(from.age.period - mark.period, 2U);
  mark.calendar = id;
  return mark;
}

}  // namespace brigade::node
