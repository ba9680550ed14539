// How the lines of one file hold their records: as a table or as a log. The first lines decide.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "recording/field_choice.h"

namespace brigade::recording {

// The key of a log's requests that name no client.
inline constexpr std::string_view kNoClient = "-";
inline constexpr const char* kExpectedTime =
    "expected seconds, a Unix time or a date such as 2026-12-25T21:00:00Z";

// Why a line gives no record.
struct Problem {
  enum class Kind {
    kNothing,   // an empty line, a header, or the beginning of a row with several lines
    kNoRecord,  // a title, a comment or an error message: skipped and told
    kBadValue,  // skipped and told in a log; an error in a table
    kFatal,
  };
  Kind kind = Kind::kNothing;
  std::string what = {};
};

// The texts of one record, valid until the next line is read.
struct RecordTexts {
  std::string_view time;
  std::string_view key;
  std::vector<std::string_view> amounts;  // to be added; an empty one is missing
  std::string_view priority = {};
  // An earlier record of the same request, by its index. This one only brings its cost.
  std::optional<std::size_t> replaces = {};
};

// The names of the chosen fields; empty where there is none.
struct FieldNames {
  std::string time;
  std::string key;
  std::vector<std::string> amounts;
  std::string priority = {};
  std::string time_of_day = {};  // where `time` has only the date
};

class Layout {
 public:
  struct Traits {
    std::string format;  // "CSV"
    FieldNames names;
    std::string unused = {};  // the names of the other columns, or of a log's other numbers
    bool is_table = false;
    bool has_address_keys = false;         // which may have ports, or be lists
    bool may_have_decimal_commas = false;  // so that 1.500 is ambiguous
    bool is_native = false;                // it has only the columns that Brigade documents
  };

  virtual ~Layout() = default;

  // Takes the file's lines one by one. `number` counts from 1, and may begin at 1 again.
  virtual std::optional<Problem> read(std::size_t number, std::string_view line,
                                      RecordTexts& texts) = 0;
  // The last line has become the record with this index.
  virtual void taken(std::size_t /*index*/) {}
  // Whether the last line ended inside quotes.
  [[nodiscard]] virtual bool is_within_record() const { return false; }
  [[nodiscard]] const Traits& traits() const { return traits_; }

 protected:
  Traits traits_;
};

using LayoutResult = base::Result<std::unique_ptr<Layout>>;

// `sample` has the first lines of the file. An error begins with a line's number and a colon.
LayoutResult detect_layout(std::span<const std::string> sample, const FieldChooser& chooser);

base::Error error_at(std::size_t index, const std::string& what);

}  // namespace brigade::recording
