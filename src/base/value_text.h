// The one grammar of numbers, sizes, booleans and rates that people write in files, flags, HTTP
// requests and environment variables (docs/reference/input.md). Durations: duration_text.h.
//
// An error says what was expected and quotes the text. For an ambiguous text it gives both
// readings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "base/tokens.h"

namespace brigade::base {

// "1500", "1_500", "1.5k", "1.5e3". The error for a text that is no number begins with "expected "
// and `what`.
Result<double> parse_number(std::string_view text, std::string_view what = "a number");
Result<std::int64_t> parse_whole(std::string_view text, std::int64_t least, std::int64_t most);
// An amount >= 0, rounded to a micro-token.
Result<Tokens> parse_tokens(std::string_view text);
// "0.85" or "85%".
Result<double> parse_fraction(std::string_view text);
// A factor's number: "2" of "2x", "x2" or "2 times".
std::string_view without_times(std::string_view text);
// In bytes: "512MiB", "1.5G", "500 MB".
Result<std::uint64_t> parse_size(std::string_view text);
// "true", "Yes", "off", "1".
Result<bool> parse_boolean(std::string_view text);

struct WrittenRate {
  Tokens amount;
  Duration period;
};
// "100/s", "5 per hour", "10r/m", "1k/1h30m", "20 rps". "0" is no tokens in a second.
Result<WrittenRate> parse_rate(std::string_view text);

// "10.000" is ten, but its writer may mean ten thousand. Returns a warning that names both readings
// of such a number or rate, or "".
std::string point_warning(std::string_view text);
// Whether some part of a long text may deserve that warning.
bool has_doubtful_point(std::string_view text);

// What command-line parsers in the tradition of C make of a number with a leading zero, if that
// differs from the decimal reading: 8 for "010".
std::optional<std::int64_t> octal_reading(std::string_view text);

// Whether a spreadsheet may take the text for a number, and write that number in another way:
// "00042", "1,042", "5%". False for "1042" and for words.
bool is_odd_number(std::string_view text);

// ---- for other parsers ----

// No value is longer. This bounds the work on a text of any size.
constexpr std::size_t kLongestValue = 1024;

// Says what is wrong with an override's amount that begins with `+`, or nothing. Other values may
// have the sign, but this one would be taken for an addition.
std::string sign_error(std::string_view text);

// Without blanks at either end.
std::string_view trim_blanks(std::string_view text);
std::string ascii_lower(std::string_view text);
// "expected WHAT, got 'TEXT'"; a long text is cut.
Error expected_error(std::string_view what, std::string_view text);
// "'TEXT' is ambiguous: write ONE or OTHER".
Error ambiguous_error(std::string_view text, const std::string& one, const std::string& other);

}  // namespace brigade::base
