#include "recording/plan_file.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <optional>
#include <unordered_set>

#include "base/did_you_mean.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "bucket/key_terms.h"
#include "recording/csv_row.h"
#include "recording/field_choice.h"
#include "recording/line_source.h"

namespace brigade::recording {
namespace {

constexpr std::size_t kNotesShown = 20;
constexpr std::size_t kTitleLinesMax = 1000;
constexpr std::size_t kPlanLinesMax = 2'000'000;
constexpr std::size_t kPlanCellMax = 128;  // bytes, of all but the key

enum PlanColumn : std::uint8_t { kKey, kPlan, kStartsOn, kTimeZone, kOnlyIn, kEncodedKey };
constexpr std::array<std::string_view, 6> kPlanColumns{"key",       "plan",    "starts_on",
                                                       "time_zone", "only_in", "encoded_key"};

// "Time Zone" and "time_zone" give the same.
std::string bare_name(std::string_view name) {
  std::string bare = base::ascii_lower(name);
  std::erase_if(bare, [](unsigned char c) { return std::isalnum(c) == 0; });
  return bare;
}

std::optional<std::size_t> plan_column_named(std::string_view name) {
  const auto* const found = name.empty()
                                ? kPlanColumns.end()
                                : std::ranges::find(kPlanColumns, bare_name(name), bare_name);
  return found == kPlanColumns.end() ? std::nullopt
                                     : std::optional<std::size_t>(found - kPlanColumns.begin());
}

// Without the no-break and zero-width spaces that come with text from a web page, and without the
// formula ="0042" by which an export keeps zeros.
std::string_view cell_text(std::string_view cell) {
  for (std::size_t size = 0; size != cell.size();) {
    size = cell.size();
    for (const std::string_view space : {"\xC2\xA0", "\xE2\x80\xAF", "\xE2\x80\x8B"}) {
      cell.remove_prefix(cell.starts_with(space) ? space.size() : 0);
      cell.remove_suffix(cell.ends_with(space) ? space.size() : 0);
    }
  }
  const bool is_formula = cell.size() > 2 && cell.starts_with("=\"") && cell.ends_with('"');
  return is_formula ? cell.substr(2, cell.size() - 3) : cell;
}

// Such as 1.23457E+11 or #N/A.
bool is_spreadsheets_doing(std::string_view key) {
  constexpr std::array<std::string_view, 7> kErrors{"#N/A",    "#REF!", "#VALUE!", "#NAME?",
                                                    "#DIV/0!", "#NUM!", "#NULL!"};
  const std::size_t exponent = key.find("E+");
  const auto has_only = [](std::string_view text, std::string_view signs) {
    return !text.empty() && text.find_first_not_of(signs) == std::string_view::npos;
  };
  return std::ranges::find(kErrors, key) != kErrors.end() ||
         (exponent != std::string_view::npos && has_only(key.substr(0, exponent), "0123456789.,") &&
          has_only(key.substr(exponent + 2), "0123456789"));
}

bool is_doubtful_key(std::string_view key) {
  return key.starts_with('\'') || base::trim_blanks(key) != key || base::escaped(key) != key;
}

std::optional<std::string> decoded_key(std::string_view text) {
  std::string key;
  for (; !text.empty(); text.remove_prefix(text.front() == '%' ? 3 : 1)) {
    auto byte = static_cast<unsigned char>(text.front());
    if (byte == '%' && (text.size() < 3 ||
                        std::from_chars(&text[1], &text[2] + 1, byte, 16).ptr != &text[2] + 1)) {
      return std::nullopt;
    }
    key += static_cast<char>(byte);
  }
  return key;
}

class PlanReader {
 public:
  PlanReader(std::istream& in, const std::string& source)
      : lines_(in), mistakes_(source), doubts_(source) {}

  base::Result<PlanFile> read() {
    while (read_line()) {
    }
    if (mistakes_.empty() && row_ && row_->is_open()) {
      mistakes_.add(row_line_, "a quote does not end");
    }
    if (mistakes_.empty() && !row_) {
      mistakes_.add(std::max<std::size_t>(1, first_line_),
                    "expected a header with the columns key and plan, and perhaps starts_on and "
                    "time_zone" +
                        (header_.empty() ? "" : ", got " + excerpt(header_)));
    }
    if (!mistakes_.empty()) {
      return mistakes_.error();
    }
    file_.keys = keys_.size();
    file_.warnings = doubts_.all();
    return std::move(file_);
  }

 private:
  // Each of these returns whether to go on.
  bool stop(std::size_t line, const std::string& why) {
    mistakes_.add(line, why);
    return false;
  }

  bool read_line() {
    const auto next = lines_.next();
    if (!next) {
      return stop(number_ + 1, next.error().message);
    }
    if (!*next) {
      return false;
    }
    const std::string_view line = **next;
    if (++number_ > kPlanLinesMax) {
      return stop(number_, "expected at most " + std::to_string(kPlanLinesMax) + " lines");
    }
    if (!row_) {
      return number_ <= kTitleLinesMax && look_for_header(line);
    }
    if (!row_->is_open()) {
      row_line_ = number_;
      if (line == header_ || line == "#" || line.starts_with("# ") || line == "\x1A") {
        return true;
      }
    }
    const CsvRow::State state = row_->add_line(line);
    return state == CsvRow::State::kBroken ? stop(row_line_, "a quote does not end")
                                           : state == CsvRow::State::kOpen || read_row();
  }

  bool look_for_header(std::string_view line) {
    if (first_line_ == 0 && !bare_name(line).empty()) {
      first_line_ = number_;
      header_ = line;
    }
    for (const char separator : {',', ';', '\t', '|'}) {
      CsvRow row(separator);
      row.add_line(line);
      std::array<bool, kPlanColumns.size()> has{};
      for (std::size_t i = 0; i < row.size(); ++i) {
        if (const auto column = plan_column_named(row.cell(i))) {
          has.at(*column) = true;
        }
      }
      if (has[kKey] && has[kPlan]) {
        header_ = line;
        row_.emplace(separator);
        return read_header(row);
      }
    }
    return true;
  }

  bool read_header(const CsvRow& row) {
    width_ = row.size();
    std::vector<Field> unused;
    for (std::size_t i = 0; i < width_; ++i) {
      if (const auto column = plan_column_named(row.cell(i))) {
        if (std::exchange(places_.at(*column), i)) {
          return stop(number_, "the column " + excerpt(row.cell(i)) + " is there twice");
        }
      } else if (!row.cell(i).empty()) {
        unused.emplace_back().name = row.cell(i);
      }
    }
    for (const PlanColumn column : {kStartsOn, kTimeZone}) {
      const std::array wanted{bare_name(kPlanColumns.at(column))};
      for (const Field& one : places_.at(column) ? std::vector<Field>() : unused) {
        if (!base::nearest(bare_name(one.name), wanted).empty()) {
          return stop(number_, "the column " + excerpt(one.name) + " is not known; did you mean `" +
                                   std::string(kPlanColumns.at(column)) + "`?");
        }
      }
    }
    if (!unused.empty()) {
      doubts_.add(number_, "these columns are not used: " + listed_names(unused));
    }
    return true;
  }

  [[nodiscard]] std::string_view cell(PlanColumn column) const {
    const std::optional<std::size_t>& place = places_.at(column);
    const std::string_view text = place ? cell_text(row_->cell(*place)) : "";
    return column == kKey ? text : base::trim_blanks(text);
  }

  bool read_row() {
    if (row_->filled_size() == 0) {
      return true;
    }
    const auto key = cell(kEncodedKey).empty() ? std::optional(std::string(cell(kKey)))
                                               : decoded_key(cell(kEncodedKey));
    if (const std::string mistake = key ? mistake_in_row(*key) : "encoded_key: expected %XX";
        !mistake.empty()) {
      mistakes_.add(row_line_, mistake);
      return true;
    }
    if (keys_.insert(*key).second && keys_.size() > bucket::kPlanKeysMax) {
      return stop(row_line_, "expected at most " + std::to_string(bucket::kPlanKeysMax) +
                                 " keys: so many of a limit can have a plan");
    }
    if (cell(kEncodedKey).empty() && is_doubtful_key(*key)) {
      doubts_.add(row_line_, "the key " + excerpt(*key) +
                                 " is taken as it is, with its blanks, apostrophe or invisible "
                                 "characters");
    }
    file_.lines.push_back({.line = row_line_,
                           .key = *key,
                           .plan = std::string(cell(kPlan)),
                           .starts_on = std::string(cell(kStartsOn)),
                           .time_zone = std::string(cell(kTimeZone)),
                           .only_in = std::string(cell(kOnlyIn))});
    return true;
  }

  [[nodiscard]] std::string mistake_in_row(const std::string& key) const {
    if (row_->filled_size() > width_) {
      return "expected " + std::to_string(width_) + " cells as in the header, got " +
             std::to_string(row_->filled_size()) + ": a cell with a separator in it needs quotes";
    }
    if (key.empty() || key.size() > bucket::kKeyMax) {
      return "key: expected 1 to 1024 bytes";
    }
    if (cell(kEncodedKey).empty() && !base::is_utf8(key)) {
      return "key: " + excerpt(key) + " is not UTF-8: save the file as \"CSV UTF-8\"";
    }
    if (cell(kEncodedKey).empty() && is_spreadsheets_doing(key)) {
      return "key: a spreadsheet has put " + excerpt(key) +
             " in its place: format the column as text, and export it again";
    }
    if (cell(kPlan).empty()) {
      return "the key " + excerpt(key) +
             " has no plan: fill it in, or remove the row; `brigade plan clear` ends a plan";
    }
    for (const PlanColumn column : {kPlan, kStartsOn, kTimeZone, kOnlyIn}) {
      if (cell(column).size() > kPlanCellMax) {
        return std::string(kPlanColumns.at(column)) + ": " + excerpt(cell(column)) + " is too long";
      }
    }
    return {};
  }

  LineSource lines_;
  LineNotes mistakes_;
  LineNotes doubts_;
  std::size_t number_ = 0;      // of the last line
  std::size_t first_line_ = 0;  // that is not empty
  std::size_t row_line_ = 0;    // where the last row began
  std::string header_;          // until it is found, the first line
  std::optional<CsvRow> row_;   // set once the header is found
  std::size_t width_ = 0;
  std::array<std::optional<std::size_t>, kPlanColumns.size()> places_;
  std::unordered_set<std::string> keys_;
  PlanFile file_;
};

}  // namespace

void LineNotes::add(std::size_t line, const std::string& what) {
  if (++count_ <= kNotesShown) {
    first_.push_back(source_ + ":" + std::to_string(line) + ": " + base::escaped(what));
  }
}

std::vector<std::string> LineNotes::all() const {
  std::vector<std::string> notes = first_;
  if (count_ > first_.size()) {
    notes.push_back(source_ + ": and " + std::to_string(count_ - first_.size()) + " more");
  }
  return notes;
}

base::Error LineNotes::error() const {
  base::Error error;
  for (const std::string& note : all()) {
    error.message += (error.message.empty() ? "" : "\n") + note;
  }
  return error;
}

base::Result<PlanFile> read_plan_file(std::istream& in, const std::string& source) {
  return PlanReader(in, source).read();
}

bool is_plain_key(std::string_view key) {
  return cell_text(key) == key && !is_spreadsheets_doing(key) && !is_doubtful_key(key);
}

}  // namespace brigade::recording
