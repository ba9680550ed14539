#include "recording/altered_keys.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <initializer_list>
#include <optional>
#include <set>

#include "base/value_text.h"

namespace brigade::recording {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::size_t kDigitsKept = 15;
constexpr std::size_t kDigitsShown = 11;  // a longer whole number gets an exponent

// 0.DIGITS times ten to the power of `point`. The digits have no zero at either end.
struct Decimal {
  bool negative = false;
  std::string digits;
  int point = 0;

  [[nodiscard]] std::string text() const {
    const std::size_t size = digits.find_last_not_of('0') + 1;
    return size == 0 ? "0"
                     : (negative ? "-" : "") + digits.substr(0, size) + 'e' + std::to_string(point);
  }
  [[nodiscard]] double fraction() const {
    const std::string written = "0." + digits + '0';
    double value = 0;
    std::from_chars(written.data(), written.data() + written.size(), value);
    return value;
  }
};

bool has_only_digits(std::string_view text) {
  return text.find_first_not_of(kDecimalDigits) == std::string_view::npos;
}

// Returns whether it was a minus.
bool take_sign(std::string_view& text) {
  const bool negative = text.starts_with('-');
  text.remove_prefix(negative || text.starts_with('+') ? 1 : 0);
  return negative;
}

// Without the marks between its thousands. Nullopt: it has others.
std::optional<std::string> ungrouped(const std::string& whole) {
  for (const std::string_view mark : {",", ".", " ", "'", "\xC2\xA0", "\xE2\x80\xAF"}) {
    std::string digits = whole;
    for (std::size_t after = 3; digits.size() > after + mark.size(); after += 3) {
      const std::size_t at = digits.size() - after - mark.size();
      if (digits.compare(at, mark.size(), mark) != 0) {
        break;
      }
      digits.erase(at, mark.size());
    }
    if (has_only_digits(digits)) {
      return digits;
    }
  }
  return std::nullopt;
}

std::optional<Decimal> decimal_in(std::string_view text, char decimal_mark) {
  text = base::trim_blanks(text);
  Decimal number{.negative = take_sign(text), .digits = {}};
  if (const std::size_t at = text.find_first_of("eE"); at != std::string_view::npos) {
    std::string_view exponent = text.substr(at + 1);
    const bool negative = take_sign(exponent);
    if (exponent.empty() || exponent.size() > 3 || !has_only_digits(exponent)) {
      return std::nullopt;
    }
    std::from_chars(&exponent.front(), &exponent.back() + 1, number.point);
    number.point *= negative ? -1 : 1;
    text = text.substr(0, at);
  }
  const std::size_t mark = std::min(text.find(decimal_mark), text.size());
  const std::string_view fraction = text.substr(std::min(mark + 1, text.size()));
  const auto whole = ungrouped(std::string(text.substr(0, mark)));
  if (!whole || !has_only_digits(fraction) || (whole->empty() && fraction.empty())) {
    return std::nullopt;
  }
  const std::string all = *whole + std::string(fraction);
  const std::size_t zeros = std::min(all.find_first_not_of('0'), all.size());
  number.digits = all.substr(zeros);
  number.digits.resize(number.digits.find_last_not_of('0') + 1);
  number.point += static_cast<int>(whole->size()) - static_cast<int>(zeros);
  return number;
}

std::vector<Decimal> decimals_in(std::string_view text) {
  std::vector<Decimal> all;
  for (const char mark : {'.', ','}) {
    if (const auto one = decimal_in(text, mark);
        one && (all.empty() || all.front().text() != one->text())) {
      all.push_back(*one);
    }
  }
  return all;
}

// Removes the first of these signs that stands at either end, and returns it.
std::string_view take_mark(std::string_view& text, std::initializer_list<std::string_view> marks) {
  for (const std::string_view mark : marks) {
    if (text.starts_with(mark) || text.ends_with(mark)) {
      text = base::trim_blanks(
          text.substr(text.starts_with(mark) ? mark.size() : 0, text.size() - mark.size()));
      return mark;
    }
  }
  return {};
}

// A number as a cell's format shows it: $12, 5%, 1 1/2, or (12) and 12- for -12.
struct Amount {
  std::string_view unit;
  std::vector<Decimal> values;
};

// "1 1/2" as "1.5". Any other text stays.
std::string without_fraction(std::string_view text) {
  constexpr std::size_t kSizeMax = 12;
  const std::size_t blank = text.find(' ');
  const std::size_t slash = text.find('/');
  if (text.size() > kSizeMax || slash == std::string_view::npos || blank > slash) {
    return std::string(text);
  }
  const auto whole = [&](std::size_t begin, std::size_t end) {
    const auto value = base::parse_whole(text.substr(begin, end - begin), 0, INT32_MAX);
    return value ? static_cast<double>(*value) : std::nan("");
  };
  std::array<char, 32> written{};
  std::to_chars(written.data(), &written.back(),
                whole(0, blank) + whole(blank + 1, slash) / whole(slash + 1, text.size()));
  return written.data();
}

Amount amount_in(std::string_view text) {
  const bool has_brackets = text.starts_with('(') && text.ends_with(')');
  text = has_brackets ? text.substr(1, text.size() - 2) : text;
  const bool negative = take_mark(text, {"-", "+"}) == "-" || has_brackets;
  // The signs of the euro, the pound and the yen.
  const std::string_view unit = take_mark(text, {"%", "$", "\xE2\x82\xAC", "\xC2\xA3", "\xC2\xA5"});
  Amount amount{.unit = unit, .values = decimals_in(without_fraction(text))};
  for (Decimal& one : amount.values) {
    one.negative = one.negative != negative;
    one.point -= unit == "%" ? 2 : 0;
  }
  return amount;
}

// Whether `cell` has the value of `key` in another format, or as a floating-point number has it:
// 0.0049999999999999999999 for 0.5%.
bool has_same_amount(std::string_view cell, std::string_view key) {
  const Amount got = amount_in(cell);
  const Amount wanted = amount_in(key);
  const auto is_same = [](const Decimal& one, const Decimal& other) {
    constexpr double kNoise = 5e-15;
    const double scaled = one.fraction() * std::pow(10.0, one.point - other.point);
    const bool is_inexact = static_cast<int>(one.digits.size()) > one.point &&
                            one.digits.size() >= kDigitsKept && one.negative == other.negative;
    return one.text() == other.text() ||
           (is_inexact && std::abs(scaled - other.fraction()) < kNoise);
  };
  return (got.unit.empty() || got.unit == wanted.unit) &&
         std::ranges::find_first_of(got.values, wanted.values, is_same) != got.values.end();
}

bool is_truth_value(const std::string& lower) {
  constexpr std::array<std::string_view, 12> kWords{"true",      "false", "wahr",   "falsch",
                                                    "vrai",      "faux",  "vero",   "falso",
                                                    "verdadero", "waar",  "onwaar", "verdadeiro"};
  return std::ranges::contains(kWords, lower);
}

// The numbers in a date, a time or an amount, with a month's name as one and years without their
// century. Nullopt: it has a word that none of those has, or no digit.
std::optional<std::multiset<std::string>> parts_of_value(std::string_view lower) {
  constexpr std::array<std::string_view, 12> kMonths{
      "january", "february", "march",     "april",   "may",      "june",
      "july",    "august",   "september", "october", "november", "december"};
  constexpr std::array<std::string_view, 5> kMarks{"am", "pm", "t", "z", "e"};
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";
  if (lower.find_first_of(kDecimalDigits) == std::string_view::npos) {
    return std::nullopt;
  }
  std::multiset<std::string> parts;
  while (!lower.empty()) {
    std::string_view digits = lower.substr(0, lower.find_first_not_of(kDecimalDigits));
    const std::string_view word = lower.substr(0, lower.find_first_not_of(kLetters));
    lower.remove_prefix(std::max<std::size_t>(1, digits.size() + word.size()));
    const auto* const month = std::ranges::find_if(
        kMonths, [&](std::string_view name) { return word.size() >= 3 && name.starts_with(word); });
    if (!digits.empty()) {
      const bool is_year =
          digits.size() == 4 && (digits.starts_with("19") || digits.starts_with("20"));
      digits.remove_prefix(is_year ? 2 : 0);
      parts.emplace(digits.substr(std::min(digits.find_first_not_of('0'), digits.size())));
    } else if (month != kMonths.end()) {
      parts.insert(std::to_string(month - kMonths.begin() + 1));
    } else if (!word.empty() && (parts.empty() || !std::ranges::contains(kMarks, word))) {
      return std::nullopt;
    }
  }
  return parts;
}

// "3:30 pm" as "15:30". Any other text stays.
std::string in_24_hours(const std::string& lower) {
  constexpr int kNoon = 12;
  std::string_view time = lower;
  const std::string_view half = take_mark(time, {"am", "pm"});
  const std::size_t end = std::min(time.find(':'), time.size());
  const std::size_t begin = time.substr(0, end).find_last_not_of(kDecimalDigits) + 1;
  const auto hour = base::parse_whole(time.substr(begin, end - begin), 1, kNoon);
  if (half.empty() || !hour) {
    return lower;
  }
  return std::string(time.substr(0, begin)) +
         std::to_string(*hour % kNoon + (half == "pm" ? kNoon : 0)) +
         std::string(end == time.size() ? ":00" : time.substr(end));
}

// `cell` has fewer digits of `key`, as a narrow column or a floating-point number has.
bool is_rounded(const Decimal& cell, const Decimal& key, bool has_exponent) {
  // Beyond the digits that are kept, it has zeros or an exponent.
  const bool is_cut = key.digits.size() > kDigitsKept && cell.digits.size() < key.digits.size();
  if (cell.negative != key.negative || !(has_exponent || is_cut)) {
    return false;
  }
  const std::size_t exact = has_exponent ? std::min(cell.digits.size(), kDigitsKept) : kDigitsKept;
  const double scaled = cell.fraction() * std::pow(10.0, cell.point - key.point);
  return std::abs(scaled - key.fraction()) < 2 * std::pow(10.0, -static_cast<double>(exact));
}

}  // namespace

bool reads_as_value(std::string_view key) {
  // pandas reads these as missing, and writes an empty cell.
  constexpr std::array<std::string_view, 5> kMissing{"na", "n/a", "nan", "null", "none"};
  const std::string lower = base::ascii_lower(key);
  if (has_only_digits(key)) {
    return key.size() > kDigitsShown || (key.size() > 1 && key.front() == '0');
  }
  return is_truth_value(lower) || parts_of_value(lower) || std::ranges::contains(kMissing, lower);
}

std::vector<std::string> numbers_in(std::string_view key) {
  std::vector<std::string> all;
  for (const Decimal& one : decimals_in(key)) {
    all.push_back(one.text());
  }
  return all;
}

std::vector<std::string> numbers_made_of(std::string_view key) {
  std::vector<std::string> all;
  for (Decimal& one : amount_in(key).values) {
    all.push_back(one.text());
    if (one.digits.size() > kDigitsKept) {
      one.digits.resize(kDigitsKept);
      all.push_back(one.text());
    }
  }
  return all;
}

Likeness likeness(std::string_view cell, std::string_view key) {
  const std::string lower = base::ascii_lower(cell);
  const std::string lower_key = base::ascii_lower(key);
  if (is_truth_value(lower) && is_truth_value(lower_key)) {
    return lower == lower_key ? Likeness::kSame : Likeness::kPerhaps;
  }
  const std::vector<Decimal> wanted = decimals_in(key);
  Likeness best = Likeness::kNone;
  for (const Decimal& one : decimals_in(cell)) {
    for (const Decimal& other : wanted) {
      const bool rounded = is_rounded(one, other, lower.contains('e'));
      best = std::max(best, one.text() == other.text() ? Likeness::kSame
                            : rounded                  ? Likeness::kPerhaps
                                                       : Likeness::kNone);
    }
  }
  const auto parts = parts_of_value(in_24_hours(lower));
  const auto key_parts = parts_of_value(in_24_hours(lower_key));
  const bool is_address = std::ranges::count(key, '.') > 2;
  const bool is_date = !is_address && parts && key_parts && key_parts->size() > 1 &&
                       std::ranges::includes(*parts, *key_parts);
  return std::max(best,
                  is_date || has_same_amount(cell, key) ? Likeness::kPerhaps : Likeness::kNone);
}

}  // namespace brigade::recording
