#include "base/value_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/duration_text.h"
#include "base/number.h"
#include "base/printable.h"

namespace brigade::base {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

bool digit_at(std::string_view text, std::size_t at) {
  return at < text.size() && text[at] >= '0' && text[at] <= '9';
}

std::size_t digits_from(std::string_view text, std::size_t at) {
  return std::min(text.find_first_not_of(kDecimalDigits, at), text.size()) - at;
}

std::string quoted_value(std::string_view text) {
  return "'" + shortened(text, 43) + "'";
}

// The length of a mark that groups digits at `at`, or 0. All but `_` need a group of three digits.
std::size_t group_mark_at(std::string_view text, std::size_t at) {
  if (at == 0 || !digit_at(text, at - 1)) {
    return 0;
  }
  if (text[at] == '_') {
    return digit_at(text, at + 1) ? 1 : 0;
  }
  for (const std::string_view mark : {" ", "'", "\u00a0", "\u202f", "\u2009"}) {
    if (text.substr(at).starts_with(mark) && digits_from(text, at + mark.size()) == 3) {
      return mark.size();
    }
  }
  return 0;
}

// Commas group thousands only where they cannot be decimal commas: "1,000,000", "1,000.5".
Result<std::string> without_commas(std::string digits, std::string_view text) {
  const std::size_t first = digits.find(',');
  if (first == std::string::npos || first == 0 || !digit_at(digits, first - 1) ||
      !digit_at(digits, first + 1)) {
    return digits;
  }
  std::size_t end = first;
  while (end < digits.size() && digits[end] == ',' && digits_from(digits, end + 1) == 3) {
    end += 4;
  }
  const bool grouped = end > first && first <= 3 && digits.front() != '0' &&
                       digits_from(digits, 0) == first &&
                       digits.find(',', end) == std::string::npos;
  std::string whole = digits;
  std::erase(whole, ',');
  if (grouped && (end > first + 4 || digits.contains('.'))) {
    return whole;
  }
  if (digits.find_first_of(",.", first + 1) != std::string::npos || digits.find('.') < first) {
    return digits;
  }
  digits[first] = '.';
  if (grouped) {
    return ambiguous_error(text, whole + " if the comma separates thousands",
                           digits + " if it is a decimal comma");
  }
  return expected_error("a decimal point, as in " + digits, text);
}

// Whether the point at `at` has one to three digits before it, without a leading zero, and three
// after it.
bool may_group_thousands(std::string_view text, std::size_t at) {
  std::size_t begin = at;
  while (begin > 0 && at - begin <= 3 && digit_at(text, begin - 1)) {
    --begin;
  }
  return begin < at && at - begin <= 3 && text[begin] != '0' &&
         (begin == 0 || text[begin - 1] != '.') && digits_from(text, at + 1) == 3;
}

// Several points can only group thousands: "1.000.000".
std::string without_group_points(std::string digits) {
  const std::size_t first = digits.find('.');
  if (first != digits_from(digits, 0) || !may_group_thousands(digits, first)) {
    return digits;
  }
  std::size_t end = first;
  while (end < digits.size() && digits[end] == '.' && digits_from(digits, end + 1) == 3) {
    end += 4;
  }
  if (end == digits.size() && end > first + 4) {
    std::erase(digits, '.');
  }
  return digits;
}

// A number in front of its unit. `digits` is in the form that read_number takes, if it is valid.
struct NumberAndUnit {
  std::string digits;
  std::string_view unit;
};

Result<NumberAndUnit> split_unit(std::string_view whole) {
  std::string_view text = trim_blanks(whole.size() > kLongestValue ? "" : whole);
  text.remove_prefix(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
  std::string digits;
  std::size_t at = 0;
  while (at < text.size()) {
    const char c = text[at];
    const bool exponent = (c == 'e' || c == 'E') && at > 0;
    if (const std::size_t mark = group_mark_at(text, at); mark > 0) {
      at += mark;
    } else if (digit_at(text, at) || exponent || c == '.' || c == ',' || c == '-' || c == '+') {
      digits += text[at++];
    } else {
      break;
    }
  }
  auto plain = without_commas(without_group_points(std::move(digits)), whole);
  if (!plain) {
    return plain.error();
  }
  return NumberAndUnit{.digits = std::move(plain).value(), .unit = trim_blanks(text.substr(at))};
}

std::optional<double> hexadecimal(std::string_view text) {
  if (!text.starts_with("0x") && !text.starts_with("0X")) {
    return std::nullopt;
  }
  const std::string digits(text.substr(2));
  std::uint64_t value = 0;
  const char* const end = digits.data() + digits.size();
  const auto [parsed, error] = std::from_chars(digits.data(), end, value, 16);
  return error == std::errc() && parsed == end ? std::optional(static_cast<double>(value))
                                               : std::nullopt;
}

// Whether `text` ends with `word` in any case. If so, the word is removed.
bool take_suffix(std::string_view& text, std::string_view word) {
  if (text.size() < word.size() || ascii_lower(text.substr(text.size() - word.size())) != word) {
    return false;
  }
  text.remove_suffix(word.size());
  return true;
}

struct RateParts {
  std::string_view amount;
  std::string_view period;
};

std::optional<RateParts> split_rate(std::string_view text) {
  const std::string lower = ascii_lower(text);
  for (const std::string_view word : {"/", " per ", " every ", " each ", " in ", " a ", " an "}) {
    if (const std::size_t at = lower.find(word); at != std::string::npos) {
      RateParts parts{.amount = trim_blanks(text.substr(0, at)),
                      .period = trim_blanks(text.substr(at + word.size()))};
      for (const std::string_view noun : {"requests", "request", "reqs", "req", "tokens", "token",
                                          "calls", "call", "hits", "hit", "r"}) {
        if (take_suffix(parts.amount, noun)) {
          break;
        }
      }
      return parts;
    }
  }
  for (const std::string_view word :
       {"rps", "rpm", "rph", "rpd", "qps", "qpm", "qph", "qpd", "tps", "tpm", "tph", "tpd"}) {
    if (take_suffix(text, word)) {
      return RateParts{.amount = text, .period = word.substr(2)};
    }
  }
  return std::nullopt;
}

// Why a rate cannot have this period, if the reason is the calendar.
std::optional<Error> calendar_error(std::string_view text, const RateParts& parts) {
  const std::size_t name =
      std::min(parts.period.find_first_not_of("0123456789. "), parts.period.size());
  const std::string_view word = parts.period.substr(name);
  const std::string amount(trim_blanks(parts.amount));
  if (word == "M") {
    return ambiguous_error(
        text, amount + "/" + std::string(parts.period.substr(0, name)) + "min for minutes",
        "`window: month` and `burst: " + amount + "` for a monthly quota");
  }
  const auto unit = time_unit(word);
  if (unit != TimeUnit::kMonth && unit != TimeUnit::kYear) {
    return std::nullopt;
  }
  const bool month = unit == TimeUnit::kMonth;
  const std::string period = month ? "month" : "year";
  return Error{"a " + period + " has no fixed length: for a calendar quota write `window: " +
               period + "` and `burst: " + amount + "` without a rate, or for an even refill " +
               amount + (month ? "/30d" : "/365d") + "; got " + quoted_value(text)};
}

}  // namespace

std::string_view trim_blanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n\v\f";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

bool is_odd_number(std::string_view text) {
  constexpr std::size_t kDigitsKept = 15;
  if (text.find_first_not_of(kDecimalDigits) == std::string_view::npos) {
    return text.size() > kDigitsKept || (text.size() > 1 && text.front() == '0');
  }
  const auto is_of_word = [](char c) { return c >= 'a' && c <= 'z' && c != 'e'; };
  return text.find_first_of(kDecimalDigits) != std::string_view::npos &&
         std::ranges::none_of(ascii_lower(text), is_of_word);
}

std::string ascii_lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  return lower;
}

Error expected_error(std::string_view what, std::string_view text) {
  return {"expected " + std::string(what) + ", got " +
          (text.empty() ? "nothing" : quoted_value(text))};
}

Error ambiguous_error(std::string_view text, const std::string& one, const std::string& other) {
  return {quoted_value(text) + " is ambiguous: write " + one + ", or " + other};
}

std::string sign_error(std::string_view text) {
  return trim_blanks(text).starts_with('+')
             ? "expected no sign, got " + quoted_value(text) +
                   ": write the whole value, since an override adds nothing to the present one"
             : "";
}

Result<double> parse_number(std::string_view text, std::string_view what) {
  // As exponents, so that 1.1k is exactly 1100.
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kFactors{
      {{"", ""},
       {"k", "e3"},
       {"thousand", "e3"},
       {"m", "e6"},
       {"million", "e6"},
       {"g", "e9"},
       {"billion", "e9"}}};
  if (const auto value = hexadecimal(trim_blanks(text))) {
    return *value;
  }
  const auto split = split_unit(text);
  if (!split) {
    return split.error();
  }
  const std::string unit = ascii_lower(split->unit);
  for (const auto& [name, exponent] : kFactors) {
    const auto value =
        name == unit ? read_number(split->digits + std::string(exponent)) : std::nullopt;
    if (value && split->unit == "m") {
      return ambiguous_error(text, split->digits + "M for millions",
                             split->digits + "e-3 for thousandths");
    }
    if (value) {
      return *value;
    }
  }
  return expected_error(what, text);
}

Result<std::int64_t> parse_whole(std::string_view text, std::int64_t least, std::int64_t most) {
  constexpr double kExact = 9'007'199'254'740'992.0;  // 2^53
  const std::string what =
      "a whole number from " + std::to_string(least) + " to " + std::to_string(most);
  const auto value = parse_number(text, what);
  if (!value) {
    return value.error();
  }
  if (*value != std::floor(*value) || std::abs(*value) > kExact ||
      static_cast<std::int64_t>(*value) < least || static_cast<std::int64_t>(*value) > most) {
    return expected_error(what, text);
  }
  return static_cast<std::int64_t>(*value);
}

Result<Tokens> parse_tokens(std::string_view text) {
  constexpr std::string_view kWhat = "a number of tokens from 0 to 1.1e12";
  constexpr double kMost = static_cast<double>(Tokens::kMaxMicro) / Tokens::kMicro;
  const auto value = parse_number(text, kWhat);
  if (!value) {
    return value.error();
  }
  if (*value < 0 || *value > kMost) {
    return expected_error(kWhat, text);
  }
  // A double would round the product, and a large amount would change each time that it is read.
  const Tokens amount =
      Tokens::micro(std::llround(static_cast<long double>(*value) * Tokens::kMicro));
  if (amount == Tokens{} && *value > 0) {
    return expected_error("0, or at least 0.000001 tokens", text);
  }
  return amount;
}

Result<double> parse_fraction(std::string_view text) {
  std::string_view number = trim_blanks(text);
  const bool percent = take_suffix(number, "%");
  const auto value = parse_number(number, "a number such as 0.85 or 85%");
  return value && percent ? Result<double>(*value / 100) : value;
}

std::string_view without_times(std::string_view text) {
  text = trim_blanks(text);
  for (const std::string_view sign : {"x", "\u00d7", "times"}) {
    if (take_suffix(text, sign)) {
      break;
    }
    if (ascii_lower(text.substr(0, sign.size())) == sign) {
      return text.substr(sign.size());
    }
  }
  return text;
}

Result<std::uint64_t> parse_size(std::string_view text) {
  constexpr long double kTooLarge = 18'446'744'073'709'551'616.0L;  // 2^64
  const auto split = split_unit(text);
  if (!split) {
    return split.error();
  }
  const std::string unit = ascii_lower(split->unit);
  const std::size_t letter = unit.empty() ? unit.npos : std::string_view("kmgt").find(unit.front());
  const std::string rest = letter == unit.npos ? unit : unit.substr(1);
  const bool decimal = rest == "b" || rest == "byte" || rest == "bytes";
  const bool binary = rest.empty() || (letter != unit.npos && (rest == "i" || rest == "ib"));
  const auto count = read_number(split->digits);
  long double bytes = count.value_or(-1);
  for (std::size_t i = 0; letter != unit.npos && i <= letter; ++i) {
    bytes *= decimal ? 1000 : 1024;
  }
  const bool part_of_a_byte = letter == unit.npos && bytes != std::floor(bytes);
  bytes = std::round(bytes);
  if ((!decimal && !binary) || count.value_or(-1) < 0 || bytes >= kTooLarge || part_of_a_byte) {
    return expected_error("a size such as 512MiB or 2GiB", text);
  }
  return static_cast<std::uint64_t>(bytes);
}

Result<bool> parse_boolean(std::string_view text) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 8> kWords{
      {{"true", "false"},
       {"yes", "no"},
       {"on", "off"},
       {"1", "0"},
       {"t", "f"},
       {"y", "n"},
       {"enable", "disable"},
       {"enabled", "disabled"}}};
  const std::string word = ascii_lower(trim_blanks(text));
  for (const auto& [yes, no] : kWords) {
    if (word == yes || word == no) {
      return word == yes;
    }
  }
  return expected_error("true or false", text);
}

Result<WrittenRate> parse_rate(std::string_view text) {
  constexpr std::string_view kWhat = "a rate such as 1000/s, 600/m, 100/d or 90/30s, or 0 to block";
  const auto parts = text.size() > kLongestValue ? std::nullopt : split_rate(trim_blanks(text));
  if (!parts) {
    const auto number = parse_number(text, kWhat);
    if (number && *number == 0) {
      return WrittenRate{.amount = {}, .period = seconds(1)};
    }
    const std::string amount(trim_blanks(text));
    return number && *number > 0
               ? expected_error(
                     "a rate with its time, such as " + amount + "/s or " + amount + "/m", text)
               : expected_error(kWhat, text);
  }
  const auto amount = parse_tokens(parts->amount);
  if (!amount) {
    // What is wrong with a number is more helpful than examples of rates.
    const bool numeric = digit_at(parts->amount, 0);
    return numeric ? amount.error() : expected_error(kWhat, text);
  }
  if (auto error = calendar_error(text, *parts)) {
    return *std::move(error);
  }
  const auto period = read_period(parts->period);
  if (!period) {
    return digit_at(parts->period, 0) ? period.error() : expected_error(kWhat, text);
  }
  if (*period < milliseconds(1) || *period > seconds(1'000'000'000)) {
    return expected_error("a rate whose time is between 1ms and 31 years", text);
  }
  return WrittenRate{.amount = *amount, .period = *period};
}

std::string point_warning(std::string_view text) {
  text = trim_blanks(text);
  text.remove_prefix(text.starts_with('+') ? 1 : 0);
  const std::size_t point = digits_from(text, 0);
  if (!text.substr(point).starts_with('.') || !may_group_thousands(text, point)) {
    return {};
  }
  const std::string_view unit = text.substr(point + 4);
  // Nobody groups thousands in 1.250k or 1.250e3.
  const auto rate = parse_rate("1" + std::string(unit));
  const bool is_rate = rate && rate->amount == Tokens::whole(1) && !unit.starts_with('.');
  if (!unit.empty() && !is_rate) {
    return {};
  }
  const std::string whole(text.substr(0, point));
  const std::string part(text.substr(point + 1, 3));
  const std::string kept = part.substr(0, part.find_last_not_of('0') + 1);
  const std::string read = whole + (kept.empty() ? "" : "." + kept) + std::string(unit);
  const bool is_shortest = kept == part;
  return quoted_value(text) + " is read as " + (is_shortest ? "a fraction" : read) + ": write " +
         whole + part + std::string(unit) + " if the point separates thousands, or " +
         (is_shortest ? whole + "." + part + "0" + std::string(unit) : read) + " if it does not";
}

bool has_doubtful_point(std::string_view text) {
  for (std::size_t at = text.find('.'); at != text.npos; at = text.find('.', at + 1)) {
    if (may_group_thousands(text, at) && !text.substr(at + 4).starts_with('.')) {
      return true;
    }
  }
  return false;
}

std::optional<std::int64_t> octal_reading(std::string_view text) {
  constexpr std::size_t kOctalDigitsMax = 20;
  text.remove_prefix(text.starts_with('+') ? 1 : 0);
  if (!text.starts_with('0') || text.size() > kOctalDigitsMax ||
      text.find_first_not_of("01234567") != std::string_view::npos) {
    return std::nullopt;
  }
  std::int64_t value = 0;
  for (const char digit : text) {
    value = value * 8 + (digit - '0');
  }
  return value >= 8 ? std::optional(value) : std::nullopt;
}

}  // namespace brigade::base
