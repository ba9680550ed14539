#include "recording/table_layout.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/value_text.h"
#include "recording/cost_choice.h"
#include "recording/csv_row.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

using Header = TableFinder::Header;
using Column = std::optional<std::size_t>;
constexpr std::array kRoles{Role::kTime, Role::kKey, Role::kAmount, Role::kPriority};
// An amount may have several columns.
constexpr std::array kSingleRoles{Role::kTime, Role::kKey, Role::kPriority};
constexpr std::size_t kColumnsMax = 10'000;
constexpr std::string_view kFieldsDirective = "#Fields:";

// The cells of one line as the names of fields. Empty cells at the end are left out.
std::vector<Field> cells_of(std::string_view line, char separator) {
  CsvRow row(separator);
  row.add_line(line);
  std::vector<Field> cells(std::min(row.filled_size(), kColumnsMax));
  for (std::size_t i = 0; i < cells.size(); ++i) {
    cells[i].name = row.cell(i);
  }
  return cells;
}

bool is_comment(std::string_view line) {
  return line == "#" || line.starts_with("# ");
}

bool is_empty_row(std::string_view line) {
  return line.find_first_not_of(",;\t| \"") == std::string_view::npos &&
         std::count(line.begin(), line.end(), '"') % 2 == 0;
}

struct Columns {
  Column time;
  Column time_of_day;  // where `time` has only the date
  Column key;
  std::vector<std::size_t> amounts;
  Column priority;

  Column& of(Role role) { return role == Role::kTime ? time : role == Role::kKey ? key : priority; }
  [[nodiscard]] bool has(std::size_t index) const {
    return time == index || time_of_day == index || key == index || priority == index ||
           std::ranges::contains(amounts, index);
  }
};

Column column_for(Role role, const Header& header, const FieldChooser& chooser) {
  if (const auto match = header.line ? chooser.find(role, header.columns) : std::nullopt) {
    return match->index;
  }
  if (!chooser.named(role).empty()) {
    const Column position = position_in(chooser.named(role));
    return position && *position < header.columns.size() ? position : Column();
  }
  if (header.line || role == Role::kPriority || (chooser.names_any() && role != Role::kTime)) {
    return {};
  }
  if (chooser.content() == Content::kSeries) {
    return role == Role::kKey ? Column() : Column(role == Role::kTime ? 0 : 1);
  }
  return static_cast<std::size_t>(role);
}

base::Result<std::vector<std::size_t>> amounts_of(const Header& header,
                                                  const FieldChooser& chooser) {
  if (!chooser.named(Role::kAmount).empty()) {
    // Without a header, the columns have the first row's values as their names.
    std::vector<Field> columns = header.columns;
    for (std::size_t i = 0; i < columns.size() && !header.line; ++i) {
      columns[i].name = std::to_string(i + 1);
    }
    return chooser.named_amounts(columns, columns.size());
  }
  if (header.line && chooser.content() == Content::kTrace) {
    return guess_cost(header.columns);
  }
  const Column column = column_for(Role::kAmount, header, chooser);
  return column ? std::vector{*column} : std::vector<std::size_t>();
}

Columns columns_of(const Header& header, std::vector<std::size_t> amounts,
                   const FieldChooser& chooser) {
  Columns columns;
  columns.amounts = std::move(amounts);
  for (const Role role : kSingleRoles) {
    columns.of(role) = column_for(role, header, chooser);
  }
  const std::vector<Field>& all = header.columns;
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (columns.has(i)) {
      continue;
    }
    if (columns.time && !columns.time_of_day &&
        is_date_and_time(all[*columns.time].value, all[i].value)) {
      columns.time_of_day = i;
    } else if (!all[i].name.empty() && (all[i].value.empty() || is_number(all[i].value))) {
      others.push_back(i);
    }
  }
  // The only other column of numbers is a series' value, whatever it is called.
  if (chooser.content() == Content::kSeries && columns.amounts.empty() && others.size() == 1) {
    columns.amounts = others;
  }
  return columns;
}

std::string table_format(char separator) {
  switch (separator) {
    case ';':
      return "CSV with semicolons";
    case '\t':
      return "CSV with tabs";
    case '|':
      return "CSV with bars";
    case ' ':
      return "a table with blanks";
    default:
      return "CSV";
  }
}

Layout::Traits table_traits(const Header& header, const Columns& columns,
                            const FieldChooser& chooser) {
  const auto name = [&](const Column& column) {
    return !column ? "" : header.line ? header.columns[*column].name : std::to_string(*column + 1);
  };
  Layout::Traits traits{.format = table_format(header.separator),
                        .names = {.time = name(columns.time),
                                  .key = name(columns.key),
                                  .amounts = {},
                                  .priority = name(columns.priority),
                                  .time_of_day = name(columns.time_of_day)},
                        .is_table = true,
                        .has_address_keys = is_address_field(name(columns.key)),
                        .may_have_decimal_commas = header.separator != ','};
  for (const std::size_t column : columns.amounts) {
    traits.names.amounts.push_back(name(column));
  }
  if (!header.line) {
    traits.format += " without a header";
    traits.is_native =
        header.separator == ',' && !chooser.names_any() && is_number(header.columns.front().value);
    return traits;
  }
  std::vector<Field> unused;
  for (std::size_t i = 0; i < header.columns.size(); ++i) {
    if (!columns.has(i) && !header.columns[i].name.empty()) {
      unused.push_back(header.columns[i]);
    }
  }
  const auto is_usual = [&](const std::string& one, Role role) {
    return one.empty() || name_stem(one) == chooser.word(role);
  };
  traits.unused = listed_names(unused);
  traits.is_native = unused.empty() && name_stem(traits.names.time) == "t" &&
                     is_usual(traits.names.key, Role::kKey) &&
                     std::ranges::all_of(traits.names.amounts, [&](const std::string& one) {
                       return is_usual(one, Role::kAmount);
                     });
  return traits;
}

// Python and Java begin the lines of a log as in "2026-12-25 21:00:00,123 INFO".
bool has_comma_in_time(std::string_view line) {
  const std::size_t comma = line.find(',');
  constexpr std::size_t kToBlank = 4;
  return comma != std::string_view::npos && line.find(' ', comma) == comma + kToBlank &&
         parse_date(line.substr(0, comma + kToBlank)) && is_digit(line[comma + 1]);
}

class TableLayout : public Layout {
 public:
  TableLayout(Header header, const Columns& columns, std::size_t first_row,
              const FieldChooser& chooser)
      : header_(std::move(header)),
        columns_(columns),
        first_row_(header_.line ? *header_.line + 1 : first_row),
        row_(header_.separator) {
    traits_ = table_traits(header_, columns, chooser);
    for (const Column& column :
         {columns.time, columns.time_of_day, columns.key, columns.priority}) {
      cells_least_ = std::max(cells_least_, column ? *column + 1 : 0);
    }
    for (const std::size_t column : columns.amounts) {
      cells_least_ = std::max(cells_least_, column + 1);
    }
    // Without a header and without flags, a trace's key and cost may be left out.
    const bool by_position = !header_.line && !chooser.names_any();
    cells_most_ = by_position ? cells_least_ : header_.line ? header_.columns.size() : kColumnsMax;
    if (by_position && chooser.content() == Content::kTrace) {
      cells_least_ = 1;
    }
  }

  std::optional<Problem> read(std::size_t number, std::string_view line,
                              RecordTexts& texts) override {
    if (number == 1) {
      row_ = CsvRow(header_.separator);
    }
    if (!row_.is_open()) {
      if (is_empty_row(line) || header_.line == number - 1) {
        return Problem{};
      }
      if (!header_.directive.empty() && line.starts_with('#')) {
        return line.starts_with(kFieldsDirective) && line != header_.directive
                   ? Problem{Problem::Kind::kFatal, "the fields change here: split the file"}
                   : Problem{};
      }
      // A key may begin with '#', but a line that was commented out is no row.
      has_hash_ = line.starts_with('#');
      if (number <= first_row_ || is_comment(line) ||
          (has_hash_ && (columns_.time == 0U || std::ranges::contains(columns_.amounts, 0U)))) {
        return skipped(line);
      }
    }
    const CsvRow::State state = row_.add_line(line);
    if (state != CsvRow::State::kWhole) {
      return state == CsvRow::State::kOpen ? Problem{}
                                           : Problem{Problem::Kind::kFatal, "a quote does not end"};
    }
    return read_row(line, texts);
  }

  [[nodiscard]] bool is_within_record() const override { return row_.is_open(); }

 private:
  static Problem skipped(std::string_view line) {
    return {Problem::Kind::kNoRecord, excerpt(line)};
  }

  std::optional<Problem> read_row(std::string_view line, RecordTexts& texts) {
    texts.time = row_.cell(*columns_.time);
    // A row of units or totals, the header again, or a spreadsheet's error such as #N/A.
    if (std::none_of(texts.time.begin(), texts.time.end(), is_digit) ||
        (has_hash_ && !is_time(texts.time))) {
      return skipped(line);
    }
    if (row_.size() < cells_least_ || row_.filled_size() > cells_most_) {
      const std::size_t expected =
          row_.size() < cells_least_ && !header_.line ? cells_least_ : cells_most_;
      return Problem{Problem::Kind::kBadValue,
                     "expected " + std::to_string(expected) + " fields, got " +
                         std::to_string(row_.size()) + " in " + excerpt(line) +
                         (header_.line ? "" : "; a header or --time-field can say which is which")};
    }
    if (columns_.time_of_day) {
      joined_time_.assign(texts.time).append(" ").append(row_.cell(*columns_.time_of_day));
      texts.time = joined_time_;
    }
    texts.key = columns_.key ? row_.cell(*columns_.key) : "";
    texts.amounts.clear();
    for (const std::size_t column : columns_.amounts) {
      texts.amounts.push_back(row_.cell(column));
    }
    texts.priority = columns_.priority ? row_.cell(*columns_.priority) : "";
    return std::nullopt;
  }

  Header header_;
  Columns columns_;
  std::size_t first_row_;  // its index
  std::size_t cells_least_ = 0;
  std::size_t cells_most_ = 0;
  CsvRow row_;
  bool has_hash_ = false;
  std::string joined_time_;
};

void set_values(Header& header, const std::vector<Field>& row) {
  for (std::size_t i = 0; i < header.columns.size(); ++i) {
    header.columns[i].value = i < row.size() ? row[i].name : "";
  }
}

}  // namespace

std::optional<Header> TableFinder::header_in(std::size_t index) const {
  std::optional<Header> best;
  std::string_view line = sample_[index];
  const bool is_directive = line.starts_with(kFieldsDirective);
  line.remove_prefix(is_directive ? kFieldsDirective.size() : 0);
  if (line.starts_with('#') || position_in(chooser_.named(Role::kTime))) {
    return best;
  }
  for (const char separator : {',', ';', '\t', '|', ' '}) {
    Header header{.line = index,
                  .separator = is_directive ? ' ' : separator,
                  .columns = cells_of(line, is_directive ? ' ' : separator),
                  .directive = is_directive ? sample_[index] : ""};
    // "Date,2026-12-25" is a remark above the table.
    const bool has_date =
        std::any_of(header.columns.begin(), header.columns.end(),
                    [](const Field& one) { return parse_date(one.name).has_value(); });
    if (has_date || !chooser_.find(Role::kTime, header.columns)) {
      continue;
    }
    for (const Role role : kRoles) {
      header.roles += chooser_.find(role, header.columns) ? 1U : 0U;
    }
    // The name "Time (UTC)" has a blank that separates nothing.
    const bool has_more_columns =
        best && separator != ' ' && header.columns.size() > best->columns.size();
    if (!best || header.roles > best->roles || (header.roles == best->roles && has_more_columns)) {
      best = std::move(header);
    }
  }
  return best;
}

void TableFinder::consider_header(std::size_t index) {
  if (auto header = header_in(index); header && (!header_ || header->roles >= header_->roles)) {
    header_ = std::move(header);
  }
}

bool TableFinder::is_row_below_header(std::size_t index) {
  if (!header_ || is_comment(sample_[index]) || is_empty_row(sample_[index])) {
    return false;
  }
  Header header = *header_;
  set_values(header, cells_of(sample_[index], header.separator));
  if (!is_time(header.columns[chooser_.find(Role::kTime, header.columns)->index].value)) {
    return false;
  }
  header_ = std::move(header);
  return true;
}

// A line of names right above a row is its header, also if none of them is the name of a time. In
// a comment it counts only if every name has a role: NumPy writes its header so.
std::optional<Header> TableFinder::header_above(std::size_t index, const Header& row) const {
  while (index > 0 && is_empty_row(sample_[index - 1])) {
    --index;
  }
  if (index-- == 0) {
    return std::nullopt;
  }
  const std::string_view line = sample_[index];
  const bool is_remark = line.starts_with('#');
  Header header{.line = index,
                .separator = row.separator,
                .columns = cells_of(line.substr(is_remark ? 1 : 0), row.separator)};
  for (const Role role : kRoles) {
    header.roles += chooser_.find(role, header.columns) ? 1U : 0U;
  }
  const std::size_t size = header.columns.size();
  if (is_remark ? header.roles != size || size != row.columns.size() ||
                      !chooser_.find(Role::kTime, header.columns)
                : size < std::max<std::size_t>(2, row.columns.size())) {
    return std::nullopt;
  }
  set_values(header, row.columns);
  return header;
}

bool TableFinder::is_row_without_header(std::size_t index) {
  const std::string& line = sample_[index];
  const bool is_title =
      index + 1 < sample_.size() && header_in(index + 1).value_or(Header{}).roles > 1;
  if (has_header() || line.starts_with('#') || is_title) {
    return false;
  }
  // A comma before a tab or a semicolon may be a decimal comma. A key may have a bar in it.
  for (const char separator : {'\t', ';', ',', '|'}) {
    Header row{.line = std::nullopt, .separator = separator, .columns = cells_of(line, separator)};
    const std::size_t time = position_in(chooser_.named(Role::kTime)).value_or(0);
    const bool is_separated = line.contains(separator);
    if (time >= row.columns.size() || !is_time(row.columns[time].name) ||
        (separator == ',' ? has_comma_in_time(line) : !is_separated)) {
      continue;
    }
    header_ = header_above(index, row);
    if (!header_) {
      set_values(row, row.columns);
      header_ = std::move(row);
    }
    first_row_ = index;
    return true;
  }
  return false;
}

LayoutResult TableFinder::layout() const {
  const std::vector<Field>& all = header_->columns;
  const std::size_t line = header_->line.value_or(first_row_);
  const auto amounts = amounts_of(*header_, chooser_);
  Columns columns = columns_of(*header_, amounts ? *amounts : std::vector<std::size_t>(), chooser_);
  const Column amount = columns.amounts.empty() ? Column() : columns.amounts.front();
  for (const Role role : kRoles) {
    if (role == Role::kAmount && !amounts) {
      return error_at(line, amounts.error().message);
    }
    const Column column = role == Role::kAmount ? amount : columns.of(role);
    const bool is_needed = role == Role::kAmount
                               ? chooser_.content() == Content::kSeries
                               : role == Role::kTime || !chooser_.named(role).empty();
    if (!column && is_needed) {
      return error_at(line, chooser_.missing(role, all));
    }
    const auto has_same_name = [&](const Field& one) {
      return base::ascii_lower(one.name) == base::ascii_lower(all[*column].name);
    };
    if (column && header_->line && chooser_.named(role).empty() &&
        std::count_if(all.begin(), all.end(), has_same_name) > 1) {
      return error_at(line, "column " + excerpt(all[*column].name) +
                                " is there twice: give the position of one with --" +
                                chooser_.word(role) + "-field");
    }
  }
  return {std::make_unique<TableLayout>(*header_, columns, first_row_, chooser_)};
}

}  // namespace brigade::recording
