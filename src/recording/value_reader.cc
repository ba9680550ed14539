#include "recording/value_reader.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "recording/number_text.h"

namespace brigade::recording {
namespace {

constexpr base::Wide kBillion = 1'000'000'000;
constexpr base::Wide kEarliest = 500'000'000;  // of Unix times, in seconds

Problem bad_value(const std::string& what, std::string_view text, const std::string& why) {
  return {Problem::Kind::kBadValue, what + " " + excerpt(text) + ": " + why};
}

Problem ambiguous(const std::string& what, std::string_view text, const std::string& readings) {
  return {Problem::Kind::kFatal, what + " " + excerpt(text) + " is ambiguous: " + readings};
}

// The unit in which this number is a Unix time after 1985, or else seconds.
base::Duration epoch_unit(base::Wide count) {
  for (const base::Wide per_second : {kBillion, base::Wide{1'000'000}, base::Wide{1000}}) {
    if (count >= kEarliest * per_second && count <= kSecondsMax * per_second) {
      return base::Duration(static_cast<std::int64_t>(kBillion / per_second));
    }
  }
  return base::seconds(1);
}

}  // namespace

ValueReader::ValueReader(const ReadOptions& options, const Layout::Traits& traits)
    : mark_(options.decimal_mark),
      may_have_decimal_commas_(traits.may_have_decimal_commas),
      order_(options.date_order),
      unit_(options.time_unit),
      named_unit_(unit_in_name(traits.names.time)),
      is_date_column_(name_stem(traits.names.time) == "date" ||
                      name_stem(traits.names.time) == "day"),
      has_unit_in_name_(named_unit_.count() != 0 || name_stem(traits.names.time) == "seconds") {
  // Without a header, the first column is t_s.
  if (position_in(traits.names.time)) {
    named_unit_ = base::seconds(1);
  }
}

void ValueReader::observe_number(std::string_view text) {
  if (mark_ == 0) {
    const bool with_point = plain_number(text, '.', other_reading_);
    if (with_point != plain_number(text, ',', other_reading_)) {
      mark_ = with_point ? '.' : ',';
    }
  }
}

void ValueReader::observe(const RecordTexts& texts) {
  observe_number(texts.time);
  for (const std::string_view amount : texts.amounts) {
    observe_number(amount);
  }
  if (order_ == DateOrder::kUnknown) {
    const bool day_first = parse_date(texts.time, DateOrder::kDayFirst).has_value();
    if (day_first != parse_date(texts.time, DateOrder::kMonthFirst).has_value()) {
      order_ = day_first ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
    }
  }
}

std::optional<Problem> ValueReader::read_number(std::string_view text, const char* what,
                                                std::string& plain) {
  if (mark_ == 0 && text.find_first_of(".,") != std::string_view::npos) {
    observe_number(text);
    if (mark_ == 0 && plain_number(text, '.', plain) && plain_number(text, ',', other_reading_)) {
      if (may_have_decimal_commas_ || text.contains(',')) {
        return ambiguous(what, text,
                         "it is " + plain + " with --decimal point, and " + other_reading_ +
                             " with --decimal comma");
      }
      mark_ = '.';
    }
  }
  if (plain_number(text, mark_ == 0 ? '.' : mark_, plain)) {
    return std::nullopt;
  }
  return bad_value(what, text,
                   !is_number(text) ? "expected a number"
                   : mark_ == '.'   ? "expected a decimal point, as in the other numbers"
                                    : "expected a decimal comma, as in the other numbers");
}

std::optional<Problem> ValueReader::keep_form(TimeForm form, std::string_view text) {
  if (form_ == TimeForm::kUnknown) {
    form_ = form;
    first_time_ = text;
  }
  if (form == form_) {
    return std::nullopt;
  }
  const char* const expected = form_ == TimeForm::kNumber      ? "a number"
                               : form_ == TimeForm::kZonedDate ? "a date with a time zone"
                                                               : "a date without a time zone";
  return bad_value(
      "time", text,
      std::string("expected ") + expected + ", as in the first time, " + excerpt(first_time_));
}

void ValueReader::note_resolution(base::Duration time, base::Duration written) {
  const bool is_whole = time % base::seconds(1) == base::Duration(0);
  resolution_ = std::min(resolution_, is_whole ? written : base::Duration(0));
}

std::optional<Problem> ValueReader::read_time(std::string_view text, base::Duration& time) {
  if (const auto date = parse_date(text, order_)) {
    return read_date(text, *date, time);
  }
  if (is_number(text)) {
    return read_count(text, time);
  }
  return bad_value(
      "time", text,
      parse_date(text) ? "day and month are not in the order of the other dates" : kExpectedTime);
}

std::optional<Problem> ValueReader::read_date(std::string_view text, const WrittenDate& date,
                                              base::Duration& time) {
  if (date.needs_order && order_ == DateOrder::kUnknown) {
    return ambiguous(
        "time", text,
        "say --date-order dmy if the day is first, or --date-order mdy if the month is");
  }
  time = date.since_epoch;
  note_resolution(time, date.resolution);
  return keep_form(date.has_zone ? TimeForm::kZonedDate : TimeForm::kLocalDate, text);
}

std::optional<Problem> ValueReader::read_count(std::string_view text, base::Duration& time) {
  if (auto problem = read_number(text, "time", plain_time_)) {
    return problem;
  }
  if (auto problem = keep_form(TimeForm::kNumber, text)) {
    return problem;
  }
  const base::Wide limit = kSecondsMax * kBillion;
  const base::Wide billionths = scaled_number(plain_time_, 9).value_or(2 * limit * kBillion);
  const base::Wide count = billionths / kBillion;
  if (unit_.count() == 0) {
    // Spreadsheets count days from 1900: these are the years 2000 to 2099.
    const bool may_be_days =
        (count >= 36'526 && count < 73'051) || (is_date_column_ && count < 100'000'000);
    if (may_be_days && named_unit_.count() == 0) {
      return ambiguous("time", text,
                       "say --time-unit d for a spreadsheet's days, or --time-unit s for seconds");
    }
    const bool by_size = named_unit_.count() == 0 || named_unit_ == base::seconds(1);
    unit_ = by_size ? epoch_unit(count) : named_unit_;
    is_epoch_ = by_size && unit_ < base::seconds(1);
    assumes_seconds_ = !has_unit_in_name_ && count < kEarliest;
  }
  const base::Wide most = limit / unit_.count();
  if (count >= most || count <= -most) {
    return bad_value("time", text,
                     "out of range for a time " +
                         (unit_text().empty() ? "in seconds" : unit_text()) +
                         "; --time-unit sets the unit");
  }
  // A file of epoch milliseconds has no time near 1970: that one is in another unit.
  if (is_epoch_ && epoch_unit(count) != unit_) {
    return bad_value(
        "time", text,
        "expected a Unix time " + unit_text() + ", as in the first time, " + excerpt(first_time_));
  }
  time = base::Duration(static_cast<std::int64_t>(billionths * unit_.count() / kBillion));
  note_resolution(time, base::seconds(1));
  return std::nullopt;
}

std::string ValueReader::unit_text() const {
  constexpr std::array<std::pair<base::Duration, const char*>, 6> kUnitTexts{{
      {base::Duration(1), "in nanoseconds"},
      {std::chrono::microseconds(1), "in microseconds"},
      {std::chrono::milliseconds(1), "in milliseconds"},
      {std::chrono::minutes(1), "in minutes"},
      {std::chrono::hours(1), "in hours"},
      {std::chrono::hours(24), "in days"},
  }};
  for (const auto& [unit, text] : kUnitTexts) {
    if (unit == unit_ && form_ == TimeForm::kNumber) {
      return text;
    }
  }
  return "";
}

}  // namespace brigade::recording
