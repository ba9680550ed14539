#include "recording/plan_file.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <optional>

#include "base/did_you_mean.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "bucket/key_terms.h"
#include "recording/altered_keys.h"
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

// Such as 1.23457E+11, 1e+05 or #N/A.
bool is_spreadsheets_doing(std::string_view key) {
  constexpr std::array<std::string_view, 7> kErrors{"#N/A",    "#REF!", "#VALUE!", "#NAME?",
                                                    "#DIV/0!", "#NUM!", "#NULL!"};
  const std::size_t exponent = std::min(key.find("E+"), key.find("e+"));
  const auto has_only = [](std::string_view text, std::string_view signs) {
    return !text.empty() && text.find_first_not_of(signs) == std::string_view::npos;
  };
  return std::ranges::contains(kErrors, key) ||
         (exponent != std::string_view::npos && has_only(key.substr(0, exponent), "0123456789.,") &&
          has_only(key.substr(exponent + 2), "0123456789"));
}

bool is_doubtful_key(std::string_view key) {
  return key.starts_with('\'') || base::trim_blanks(key) != key || base::escaped(key) != key;
}

constexpr std::string_view kFormulaSigns = "=+-@";

// The key without the apostrophes that follow its semicolons.
std::string without_inner_guards(std::string_view key) {
  std::string bare;
  for (const char c : key) {
    if (c != '\'' || !bare.ends_with(';')) {
      bare += c;
    }
  }
  return bare;
}

// If guard_formulas() seems to have written the key, returns the formula. Otherwise it is empty.
std::string_view guarded_formula(std::string_view key) {
  while (!key.starts_with('\'') || key.find_first_of(kFormulaSigns) != 1) {
    const std::size_t semicolon = key.find(';');
    if (semicolon == std::string_view::npos) {
      return {};
    }
    key.remove_prefix(semicolon + 1);
  }
  return key.substr(1);
}

// pandas and R write whole numbers so if their column has an empty cell.
bool has_needless_decimals(std::string_view key) {
  return key.size() > 2 && key.ends_with(".0") &&
         key.find_first_not_of("0123456789") == key.size() - 2;
}

// Without what `plan list` adds to keep a formula from running, and what an editor may drop.
std::string bare_key(std::string_view key) {
  key = base::trim_blanks(cell_text(key));
  key.remove_prefix(std::min(key.find_first_not_of("' "), key.size()));
  std::string bare = without_inner_guards(base::escaped(key));
  std::erase(bare, '\\');
  return bare;
}

// Whether the cell `key` can be what `plan list` wrote for the key in `encoded_key`.
Likeness likeness_of_cell(std::string_view cell, std::string_view key) {
  const std::string bare = bare_key(cell);
  return cell.empty() || bare == bare_key(key) || bare == bare_key(base::escaped(key))
             ? Likeness::kSame
             : likeness(bare, key);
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
  PlanReader(std::istream& in, const std::string& source, const PlanTitles& titles)
      : lines_(in),
        mistakes_(source),
        doubts_(source),
        named_{titles.key, titles.plan, titles.starts_on, titles.time_zone} {}

  base::Result<PlanFile> read() {
    while (read_line()) {
    }
    if (mistakes_.empty() && row_ && row_->is_open()) {
      mistakes_.add(row_line_, "a quote does not end");
    }
    if (mistakes_.empty() && !row_) {
      mistakes_.add(
          std::max<std::size_t>(1, first_line_),
          "expected a header with the columns " + title_of(kKey) + " and " + title_of(kPlan) +
              ", and perhaps starts_on and time_zone" +
              (header_.empty() ? ""
                               : ", got " + excerpt(header_) +
                                     "; --key-column and --plan-column name other columns"));
    }
    if (!mistakes_.empty()) {
      return mistakes_.error();
    }
    file_.warnings = doubts_.all();
    return std::move(file_);
  }

 private:
  [[nodiscard]] std::string title_of(std::size_t column) const {
    return named_.at(column).empty() ? std::string(kPlanColumns.at(column)) : named_.at(column);
  }

  // What the user has named comes first: `--key-column plan` must work too.
  [[nodiscard]] std::optional<std::size_t> plan_column_named(std::string_view cell) const {
    const std::string lower = base::ascii_lower(base::trim_blanks(cell_text(cell)));
    for (std::size_t i = 0; i < named_.size(); ++i) {
      if (!named_.at(i).empty() && lower == base::ascii_lower(named_.at(i))) {
        return i;
      }
    }
    for (std::size_t i = 0; i < named_.size(); ++i) {
      if (named_.at(i).empty() && bare_name(cell) == bare_name(kPlanColumns.at(i))) {
        return i;
      }
    }
    return std::nullopt;
  }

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
      if (line == header_ || line == "\x1A" || is_remark(line)) {
        return true;
      }
    }
    const CsvRow::State state = row_->add_line(line);
    return state == CsvRow::State::kBroken ? stop(row_line_, "a quote does not end")
                                           : state == CsvRow::State::kOpen || read_row();
  }

  // A spreadsheet saves the key "# 17" without quotes, so that its row looks like a remark.
  bool is_remark(std::string_view line) {
    if (line != "#" && !line.starts_with("# ")) {
      return false;
    }
    CsvRow row(separator_);
    row.add_line(line);
    const auto has = [&](PlanColumn column) {
      const std::optional<std::size_t>& place = places_.at(column);
      return place && !row.cell(*place).empty();
    };
    if (has(kEncodedKey) && places_[kKey] == 0 &&
        decoded_key(row.cell(places_[kEncodedKey].value_or(0))).value_or("").starts_with('#')) {
      return false;
    }
    if (has(kKey) && has(kPlan)) {
      doubts_.add(
          number_,
          excerpt(line) +
              " is skipped as a remark; if it is a customer's row, put its first cell in quotes");
    }
    return true;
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
        separator_ = separator;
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
      if (!named_.at(column).empty() && !places_.at(column)) {
        return stop(number_, "no column is named " + excerpt(named_.at(column)));
      }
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
    const std::string& kept = *file_.keys->insert(*key).first;
    if (file_.keys->size() > bucket::kPlanKeysMax) {
      return stop(row_line_, "expected at most " + std::to_string(bucket::kPlanKeysMax) +
                                 " keys: so many of a limit can have a plan");
    }
    if (const std::string doubt = doubt_in_key(kept); !doubt.empty()) {
      doubts_.add(row_line_, doubt);
    }
    const auto text = [&](PlanColumn column) -> const std::string& {
      return *file_.other_cells->emplace(cell(column)).first;
    };
    file_.lines.push_back({.line = row_line_,
                           .is_encoded = !cell(kEncodedKey).empty(),
                           .key = kept,
                           .plan = text(kPlan),
                           .starts_on = text(kStartsOn),
                           .time_zone = text(kTimeZone),
                           .only_in = text(kOnlyIn)});
    return true;
  }

  [[nodiscard]] std::string doubt_in_key(const std::string& key) const {
    if (!cell(kEncodedKey).empty()) {
      return likeness_of_cell(cell(kKey), key) == Likeness::kSame
                 ? ""
                 : "the key " + excerpt(cell(kKey)) + " is taken for " + excerpt(key) +
                       ", as encoded_key says";
    }
    if (has_needless_decimals(key)) {
      return "the key " + excerpt(key) + " is taken as it is, with its .0";
    }
    return is_doubtful_key(key)
               ? "the key " + excerpt(key) +
                     " is taken as it is, with its blanks, apostrophe or invisible characters"
               : "";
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
    if (const auto formula = guarded_formula(key); cell(kEncodedKey).empty() && !formula.empty()) {
      return "key: an export has put an apostrophe before " + excerpt(formula) +
             ": remove it, or give the key in encoded_key";
    }
    if (!cell(kEncodedKey).empty() && likeness_of_cell(cell(kKey), key) == Likeness::kNone) {
      return "key is " + excerpt(cell(kKey)) + ", but encoded_key is " + excerpt(key) +
             ": empty the cell that is wrong";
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
  std::array<std::string, kPlanColumns.size()> named_;  // by the user; empty: the usual title
  std::size_t number_ = 0;                              // of the last line
  std::size_t first_line_ = 0;                          // that is not empty
  std::size_t row_line_ = 0;                            // where the last row began
  std::string header_;                                  // until it is found, the first line
  std::optional<CsvRow> row_;                           // set once the header is found
  char separator_ = ',';
  std::size_t width_ = 0;
  std::array<std::optional<std::size_t>, kPlanColumns.size()> places_;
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

base::Result<PlanFile> read_plan_file(std::istream& in, const std::string& source,
                                      const PlanTitles& titles) {
  return PlanReader(in, source, titles).read();
}

std::string guard_formulas(std::string_view text) {
  std::string guarded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i == 0 || text[i - 1] == ';') {
      // After a semicolon, a reader takes the field's doubled quotes for an empty quoted text.
      const std::size_t first = text.find_first_not_of(i == 0 ? " " : " \"", i);
      if (first != std::string_view::npos &&
          (text[first] == '\'' || kFormulaSigns.find(text[first]) != std::string_view::npos)) {
        guarded += '\'';
      }
    }
    guarded += text[i];
  }
  return guarded;
}

bool is_plain_key(std::string_view key) {
  return cell_text(key) == key && !is_spreadsheets_doing(key) && !is_doubtful_key(key) &&
         !reads_as_value(key) && !key.starts_with('#') && guard_formulas(key) == key;
}

}  // namespace brigade::recording
