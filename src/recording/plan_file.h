// A table of customers and their plans, as a spreadsheet saves it (docs/reference/input.md).
#pragma once

#include <cstddef>
#include <deque>
#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/result.h"

namespace brigade::recording {

// A cell is empty if the file lacks its column. The texts belong to the PlanFile.
struct PlanLine {
  std::size_t line = 0;     // where it begins, from 1
  bool is_encoded = false;  // the key is from `encoded_key`, which no spreadsheet alters
  const std::string& key;
  const std::string& plan;
  const std::string& starts_on;
  const std::string& time_zone;
  const std::string& only_in;
};
struct PlanFile {
  using Texts = std::unordered_set<std::string>;

  std::deque<PlanLine> lines = {};
  // Each text once: two million lines must fit into a small container's memory.
  std::unique_ptr<Texts> keys = std::make_unique<Texts>();
  std::unique_ptr<Texts> other_cells = std::make_unique<Texts>();
  std::vector<std::string> warnings = {};
};

// The titles of the columns, where they are not the usual ones.
struct PlanTitles {
  std::string key = {};
  std::string plan = {};
  std::string starts_on = {};
  std::string time_zone = {};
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
base::Result<PlanFile> read_plan_file(std::istream& in, const std::string& source,
                                      const PlanTitles& titles = {});

// Puts an apostrophe wherever a spreadsheet could see a formula begin: at the start, and after a
// semicolon, which is the separator in many locales. An apostrophe in such a place gets one too.
[[nodiscard]] std::string guard_formulas(std::string_view text);

// Whether a quoted cell `key` with this text is read as this key, without a warning, also after a
// spreadsheet has saved it.
[[nodiscard]] bool is_plain_key(std::string_view key);

}  // namespace brigade::recording
