// A table of customers and their plans, as a spreadsheet saves it (docs/customers.md).
#pragma once

#include <cstddef>
#include <iosfwd>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace brigade::recording {

// A cell is empty if the file lacks its column.
struct PlanLine {
  std::size_t line = 0;  // where it begins, from 1
  std::string key = {};
  std::string plan = {};
  std::string starts_on = {};
  std::string time_zone = {};
  std::string only_in = {};
};
struct PlanFile {
  std::vector<PlanLine> lines = {};
  std::size_t keys = 0;  // different ones
  std::vector<std::string> warnings = {};
};

// The first few remarks about a file, and the number of the others.
class LineNotes {
 public:
  explicit LineNotes(std::string source) : source_(std::move(source)) {}

  void add(std::size_t line, const std::string& what);
  [[nodiscard]] bool empty() const { return count_ == 0; }
  // "SOURCE:LINE: WHAT"
  [[nodiscard]] std::vector<std::string> all() const;
  // A line for each.
  [[nodiscard]] base::Error error() const;

 private:
  std::string source_;
  std::vector<std::string> first_;
  std::size_t count_ = 0;
};

// It stops at the first key beyond bucket::kPlanKeysMax.
base::Result<PlanFile> read_plan_file(std::istream& in, const std::string& source);

// Whether a quoted cell `key` with this text is read as this key, without a warning.
[[nodiscard]] bool is_plain_key(std::string_view key);

}  // namespace brigade::recording
