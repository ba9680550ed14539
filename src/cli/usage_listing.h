// Turns the pages of GET /v1/usage into a table, CSV or one JSON document, with bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/api_call.h"

namespace brigade::cli {

class UsageListing {
 public:
  enum class Format : std::uint8_t { kTable, kCsv, kJson };
  // Keys are held back, and sorted by use, until there are this many.
  static constexpr std::size_t kSortedMax = 10'000;

  // `filtered`: the pages lack the keys below some use.
  explicit UsageListing(Format format, bool filtered = false)
      : format_(format), filtered_(filtered) {}

  // Returns what can be printed now.
  std::string add(json page);
  // The rest, after the last page.
  Outcome finish();
  [[nodiscard]] bool has_printed() const { return printed_ > 0; }

 private:
  std::string flush();
  [[nodiscard]] std::string opening() const;
  [[nodiscard]] std::string table() const;
  [[nodiscard]] std::string csv_line(const json& key) const;

  Format format_;
  bool filtered_;
  json head_;  // the first page without its keys
  bool exact_ = true;
  std::vector<std::string> notes_;
  std::vector<json> keys_;
  std::size_t printed_ = 0;
};

// A quoted CSV field that a spreadsheet takes for text, whatever the key is.
std::string csv_key(std::string_view key);

}  // namespace brigade::cli
