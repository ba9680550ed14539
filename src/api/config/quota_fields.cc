#include "api/config/quota_fields.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/value_text.h"

namespace brigade::api {
namespace {

constexpr std::string_view kThresholdForms =
    "a whole percentage from 1% to 1000%, such as 80%, or `credit`";

// "80%" and "100%" of "80 %, 100 percent". The comma of "80,5%" separates nothing.
std::vector<std::string> threshold_words(std::string_view text) {
  const auto is_digit = [&](std::size_t at) {
    return at < text.size() && text[at] >= '0' && text[at] <= '9';
  };
  std::string spaced = base::ascii_lower(text);
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_decimal = i > 0 && is_digit(i - 1) && is_digit(i + 1) && !is_digit(i + 2);
    spaced[i] = text[i] == ';' || (text[i] == ',' && !is_decimal) ? ' ' : spaced[i];
  }
  std::vector<std::string> words;
  std::istringstream stream(spaced);
  for (std::string word; stream >> word;) {
    if (!words.empty() && (word == "%" || word == "percent")) {
      words.back() += '%';
    } else if (word != "and") {
      words.push_back(word);
    }
  }
  return words;
}

bool is_fraction(const std::string& word) {
  const auto number = base::parse_number(word);
  return number && *number != std::floor(*number);
}

// A number without % is a percentage, unless it is small and stands among fractions such as 0.8.
base::Result<std::int64_t> read_threshold(const std::string& word, bool among_fractions) {
  constexpr double kWhole = bucket::kWholeQuota;
  constexpr double kRounding = 1e-9;
  if (word == "credit") {
    return bucket::kCreditThreshold;
  }
  const bool has_sign = word.ends_with('%');
  const auto number = base::parse_number(word.substr(0, word.size() - (has_sign ? 1 : 0)));
  const bool is_part = number && !has_sign && among_fractions && *number <= 2;
  if (number && !has_sign && among_fractions && !is_part &&
      *number * kWhole <= bucket::kThresholdMax) {
    const std::string as_part = std::to_string(std::llround(*number * kWhole)) + "%";
    return is_fraction(word) ? base::expected_error(kThresholdForms, word)
                             : base::ambiguous_error(word, word + "%", as_part);
  }
  const double percent = number ? *number * (is_part ? kWhole : 1) : 0;
  if (percent < 1 || percent > bucket::kThresholdMax ||
      std::abs(percent - std::round(percent)) > kRounding) {
    return base::expected_error(kThresholdForms, word);
  }
  if (!has_sign && !is_part && percent == 1) {
    return base::ambiguous_error(word, "1%", "100% for the whole quota");
  }
  if (!has_sign && !is_part && percent > 2 * kWhole) {
    return base::ambiguous_error(word, word + "%", "the part of the quota that so many tokens are");
  }
  return std::llround(percent);
}

// At least one.
std::vector<std::string> words_in(const YamlNode& item) {
  // What can be read as one percentage is one, such as "1 000%".
  const std::string whole(base::trim_blanks(item.text()));
  if (whole.size() > base::kLongestValue || read_threshold(whole, false)) {
    return {whole};
  }
  std::vector<std::string> words = threshold_words(whole);
  return words.empty() ? std::vector{whole} : words;
}

}  // namespace

YamlFields::Field notify_at_field(YamlFields& reader, bucket::LimitSpec& spec) {
  return [&](const YamlNode& node) {
    const auto items = node.is_list() || node.is_nothing() ? node.items() : std::span(&node, 1);
    const bool has_fractions = std::ranges::any_of(items, [](const YamlNode& item) {
      return std::ranges::any_of(words_in(item), is_fraction);
    });
    for (const YamlNode& item : items) {
      for (const std::string& word : words_in(item)) {
        reader.parsed(spec.notify_at.emplace_back(), "a percentage",
                      [&](std::string_view) { return read_threshold(word, has_fractions); })(item);
      }
    }
    std::ranges::sort(spec.notify_at);
  };
}

}  // namespace brigade::api
