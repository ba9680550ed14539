#include "node/types/logged_calendar.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// Counter::cleared must hold it.
std::uint16_t raised(std::uint16_t count, int more) {
  return static_cast<std::uint16_t>(std::min(count + more, int{INT16_MAX}));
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
  const std::int64_t last = before(window, number);
  const bool skips = last > present.number;
  previous = skips ? CountedWindow{.number = last} : present;
  present = {.number = number};
  age.period += skips ? 2 : 1;
  age.lost = 0;
  since = now;
  return skips ? 2 : 1;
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
