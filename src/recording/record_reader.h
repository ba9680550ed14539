// The one reader of recorded traffic, behind traces and series (docs/reference/traces.md). It finds
// the format, and reads the file in one pass, in memory that does not grow with it.
#pragma once

#include <cstddef>
#include <fstream>
#include <functional>
#include <iostream>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "recording/layout.h"

namespace brigade::recording {

struct Record {
  std::size_t line = 0;  // where it begins, from 1
  base::Duration time{0};
  std::string_view key;
  std::span<const std::string> amounts;  // results of plain_number, to be added; perhaps none
  std::string_view priority = {};
  // The index of an earlier record, which takes this one's amounts. Nothing is added then.
  std::optional<std::size_t> replaces = {};
};

// Takes a record, or says what is wrong with it.
using RecordSink = std::function<std::optional<Problem>(const Record&)>;

// `source` names the file in errors and warnings. A file without a record is an error.
base::Result<ReadReport> read_records(std::istream& in, const std::string& source,
                                      const FieldChooser& chooser, const RecordSink& sink);

// A file to read; "-" is the standard input.
class InputFile {
 public:
  base::Status open(const std::string& path);
  std::istream& stream() { return file_.is_open() ? file_ : std::cin; }
  // How messages name it.
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  std::ifstream file_;
  std::string name_ = "standard input";
};

}  // namespace brigade::recording
