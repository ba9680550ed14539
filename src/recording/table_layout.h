// Tables: CSV with commas, semicolons, tabs, bars or blanks, with or without a header, and perhaps
// with titles above it.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "recording/layout.h"

namespace brigade::recording {

// Is shown the lines of a sample in their order, until one of them is a row.
class TableFinder {
 public:
  // Requires: both outlive this.
  TableFinder(std::span<const std::string> sample, const FieldChooser& chooser)
      : sample_(sample), chooser_(chooser) {}

  // Remembers the line if it is the best header so far: it names a time, and most other roles.
  void consider_header(std::size_t index);
  [[nodiscard]] bool has_header() const { return header_ && header_->separator != ' '; }
  bool is_row_below_header(std::size_t index);
  bool is_row_without_header(std::size_t index);

  // Requires: a row was found, or has_header().
  [[nodiscard]] LayoutResult layout() const;

  struct Header {
    std::optional<std::size_t> line;  // its index in the sample; none: columns go by position
    char separator = ',';
    std::vector<Field> columns;  // with the values of the first row, once that is found
    std::size_t roles = 0;       // how many it has a column for
    std::string directive = {};  // the line, if it is the #Fields: of a W3C log
  };

 private:
  [[nodiscard]] std::optional<Header> header_in(std::size_t index) const;
  [[nodiscard]] std::optional<Header> header_above(std::size_t index, const Header& row) const;

  std::span<const std::string> sample_;
  const FieldChooser& chooser_;
  std::optional<Header> header_;
  std::size_t first_row_ = 0;
};

}  // namespace brigade::recording
