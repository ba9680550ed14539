#include "recording/date_text.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "base/value_text.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

constexpr std::array<std::string_view, 12> kMonthNames{
    "january", "february", "march",     "april",   "may",      "june",
    "july",    "august",   "september", "october", "november", "december"};
constexpr std::array<std::string_view, 7> kDayNames{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

// Each step consumes what it matches. A failed number makes the whole date invalid.
class DateScanner {
 public:
  explicit DateScanner(std::string_view text) : rest_(text) {}

  std::optional<WrittenDate> scan(DateOrder order) {
    if (name(kDayNames) != 0) {
      skip_any(", ");
    }
    std::chrono::year_month_day day = date(order);
    base::Duration time{0};
    result_.resolution = std::chrono::days(1);
    if (!rest_.empty()) {
      valid_ = (result_.has_year_last || skip_any("Tt:_, @")) && valid_;
      time = time_of_day();
      time -= zone();
    }
    if (result_.has_year_last) {
      // `date` names the local zone, as in CET, which then counts as no zone.
      skip_any(" ABCDEFGHIJKLMNOPQRSTUVWXYZ");
      day = std::chrono::year(number(4, 4)) / day.month() / day.day();
    }
    const int year = static_cast<int>(day.year());
    if (!valid_ || !rest_.empty() || !day.ok() || year < 1900 || year > 2250) {
      return std::nullopt;
    }
    result_.since_epoch = std::chrono::sys_days(day).time_since_epoch() + time;
    return result_;
  }

 private:
  [[nodiscard]] std::size_t digits_ahead() const {
    std::size_t count = 0;
    while (count < rest_.size() && is_digit(rest_[count])) {
      ++count;
    }
    return count;
  }

  int number(std::size_t least, std::size_t most) {
    const std::size_t count = std::min(digits_ahead(), most);
    valid_ = valid_ && count >= least;
    int value = 0;
    for (const char c : rest_.substr(0, count)) {
      value = value * 10 + (c - '0');
    }
    rest_.remove_prefix(count);
    return value;
  }

  bool skip(std::string_view text) {
    const bool found = rest_.starts_with(text);
    rest_.remove_prefix(found ? text.size() : 0);
    return found;
  }

  bool skip_any(std::string_view characters) {
    const std::size_t count = std::min(rest_.find_first_not_of(characters), rest_.size());
    rest_.remove_prefix(count);
    return count > 0;
  }

  // Which of the names stands here, whole or shortened, counted from 1; 0 if none does.
  int name(std::span<const std::string_view> names) {
    std::size_t length = 0;
    while (length < rest_.size() && rest_[length] >= 'A' && rest_[length] <= 'z') {
      ++length;
    }
    if (length < 3) {
      return 0;
    }
    const std::string word = base::ascii_lower(rest_.substr(0, length));
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (names[i].starts_with(word)) {
        rest_.remove_prefix(length);
        return static_cast<int>(i) + 1;
      }
    }
    return 0;
  }

  void date_separator() { valid_ = skip_any("-/., ") && valid_; }

  std::chrono::year_month_day date(DateOrder order) {
    int year = 0;
    int month = name(kMonthNames);
    int day = 0;
    bool names_month = true;
    if (month != 0) {
      date_separator();
      day = number(1, 2);
    } else if (digits_ahead() == 8 && rest_.substr(8).starts_with('T')) {
      year = number(4, 4);
      month = number(2, 2);
      return std::chrono::year(year) / month / number(2, 2);
    } else if (digits_ahead() == 4) {
      year = number(4, 4);
      const std::string_view separator = rest_.substr(0, 1);
      valid_ = separator == "-" || separator == "/" || separator == ".";
      skip(separator);
      month = number(1, 2);
      valid_ = skip(separator) && valid_;
      return std::chrono::year(year) / month / number(1, 2);
    } else {
      day = number(1, 2);
      const bool has_dots = rest_.starts_with('.');
      const bool has_slashes = rest_.starts_with('/') || rest_.starts_with('-');
      date_separator();
      if (month = name(kMonthNames); month == 0) {
        names_month = false;
        month = number(1, 2);
        valid_ = valid_ && (has_dots || has_slashes);
        result_.needs_order = has_slashes;
      }
      if (result_.needs_order &&
          (order == DateOrder::kMonthFirst || (order == DateOrder::kUnknown && month > 12))) {
        std::swap(day, month);
      }
    }
    date_separator();
    result_.has_year_last = names_month && is_time_of_day(rest_);
    return std::chrono::year(result_.has_year_last ? 0 : number(4, 4)) / month / day;
  }

  base::Duration time_of_day() {
    int hour = number(1, 2);
    const bool has_colons = skip(":");
    const int minute = number(2, 2);
    const bool has_second = skip(":") || (!has_colons && digits_ahead() > 0);
    const int second = has_second ? number(2, 2) : 0;
    result_.resolution = base::seconds(has_second ? 1 : 60);
    std::int64_t nanoseconds = 0;
    if (skip(".") || skip(",")) {
      for (int place = 0; place < 9; ++place) {
        nanoseconds = nanoseconds * 10 + number(place == 0 ? 1 : 0, 1);
      }
      skip_any("0123456789");
    }
    skip("\u202F");
    skip_any(" ");
    const bool afternoon = skip("PM") || skip("pm");
    if (afternoon || skip("AM") || skip("am")) {
      valid_ = valid_ && hour >= 1 && hour <= 12;
      hour = hour % 12 + (afternoon ? 12 : 0);
    }
    valid_ = valid_ && hour <= 23 && minute <= 59 && second <= 60;
    return base::seconds((hour * 60 + minute) * 60 + second) + base::Duration(nanoseconds);
  }

  // How far the time is ahead of UTC. Names such as CST stand for several zones and are not read.
  base::Duration zone() {
    skip_any(" ");
    result_.has_zone = skip("Z") || skip("z") || skip("UTC") || skip("GMT");
    const bool behind = skip("-");
    if (!behind && !skip("+")) {
      return base::Duration(0);
    }
    result_.has_zone = true;
    const int hours = number(2, 2);
    const int minutes = skip(":") || digits_ahead() > 0 ? number(2, 2) : 0;
    valid_ = valid_ && hours <= 23 && minutes <= 59;
    if (skip(" ")) {
      skip_any("ABCDEFGHIJKLMNOPQRSTUVWXYZ");  // Go writes "+0100 CET"
    }
    if (rest_.starts_with('(') && rest_.find(')') == rest_.size() - 1) {
      rest_ = {};  // JavaScript writes "GMT+0100 (Central European Standard Time)"
    }
    return std::chrono::minutes((hours * 60 + minutes) * (behind ? -1 : 1));
  }

  std::string_view rest_;
  bool valid_ = true;
  WrittenDate result_;
};

}  // namespace

std::optional<WrittenDate> parse_date(std::string_view text, DateOrder order) {
  if (text.starts_with('[') && text.ends_with(']')) {
    text = text.substr(1, text.size() - 2);
  }
  constexpr std::size_t kShortest = 8;  // 1.2.2026
  return text.size() < kShortest ? std::nullopt : DateScanner(text).scan(order);
}

bool is_time_of_day(std::string_view text) {
  const std::size_t colon = text.substr(0, 3).find(':');
  return colon != std::string_view::npos && colon > 0 && is_digit(text.front()) &&
         text.size() > colon + 2 && is_digit(text[colon + 1]) && is_digit(text[colon + 2]);
}

bool is_date_and_time(std::string_view date, std::string_view time) {
  return is_time_of_day(time) && !date.contains(':') &&
         parse_date(std::string(date).append(" ").append(time));
}

}  // namespace brigade::recording
