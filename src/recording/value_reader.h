// Reads the times and numbers of one file. All of them must follow the same conventions: one
// decimal mark, one order of day and month, one unit. A value that could mean two things is
// refused.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "recording/layout.h"

namespace brigade::recording {

// Times are at most this far from 0, some 285 years, so that nanoseconds fit into 64 bits.
constexpr std::int64_t kSecondsMax = 9'000'000'000;

class ValueReader {
 public:
  ValueReader(const ReadOptions& options, const Layout::Traits& traits);

  // Learns the conventions from a record, before the first one is read.
  void observe(const RecordTexts& texts);

  std::optional<Problem> read_time(std::string_view text, base::Duration& time);
  // Leaves a result of plain_number in `plain`. `what` names the field in a problem.
  std::optional<Problem> read_number(std::string_view text, const char* what, std::string& plain);

  // "in milliseconds", if the times are numbers of another unit than seconds; otherwise empty.
  [[nodiscard]] std::string unit_text() const;
  // Whether the times are numbers that count as seconds only because nothing tells their unit.
  [[nodiscard]] bool assumes_seconds() const { return assumes_seconds_; }
  // See ReadReport::resolution.
  [[nodiscard]] base::Duration resolution() const { return resolution_; }

 private:
  enum class TimeForm { kUnknown, kNumber, kLocalDate, kZonedDate };

  void observe_number(std::string_view text);
  std::optional<Problem> read_date(std::string_view text, const WrittenDate& date,
                                   base::Duration& time);
  std::optional<Problem> read_count(std::string_view text, base::Duration& time);
  void note_resolution(base::Duration time, base::Duration written);
  std::optional<Problem> keep_form(TimeForm form, std::string_view text);

  char mark_;
  bool may_have_decimal_commas_;
  DateOrder order_;
  base::Duration unit_;  // 0 until the first time that is a number is read
  base::Duration named_unit_;
  bool is_date_column_;
  bool has_unit_in_name_;
  bool assumes_seconds_ = false;
  base::Duration resolution_ = std::chrono::days(1);
  bool is_epoch_ = false;  // the size of the first time has shown a unit below a second
  TimeForm form_ = TimeForm::kUnknown;
  std::string first_time_;
  std::string plain_time_;
  std::string other_reading_;
};

}  // namespace brigade::recording
