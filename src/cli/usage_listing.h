// Turns the pages of GET /v1/usage into a table, CSV or one JSON document, with bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "cli/api_call.h"

namespace brigade::cli {

class UsageListing {
 public:
  // A bill is CSV about one window. It has no header, since several limits may share one.
  enum class Format : std::uint8_t { kTable, kCsv, kJson, kCurrentBill, kPreviousBill };
  static constexpr std::string_view kBillHeader =
      "limit,key,hash,period_begins,period_ends,used,error,credit_used,overage,plan,quota\n";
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
  [[nodiscard]] std::string bill_line(const json& key) const;
  [[nodiscard]] bool is_bill() const {
    return format_ == Format::kCurrentBill || format_ == Format::kPreviousBill;
  }
  // The key's own, or else its limit's.
  [[nodiscard]] const json& window_of(const json& key, const char* field) const {
    return at(at(key, field).is_object() ? key : head_, field);
  }
  // The field that says this of the bill's window.
  [[nodiscard]] std::string billed(const char* field) const;

  Format format_;
  bool filtered_;
  json head_;  // the first page without its keys
  bool exact_ = true;
  bool has_billed_ = false;
  std::size_t without_quota_ = 0;  // lines of the bill
  std::vector<std::string> notes_;
  std::vector<json> keys_;
  std::size_t printed_ = 0;
};

// The time that lies in the present windows of all limits of a bill. The limits are read one after
// another, so a window can end between them.
class SharedTime {
 public:
  // False if the page's window leaves none.
  [[nodiscard]] bool narrow_to(const json& page);

 private:
  double begins_ms_ = -std::numeric_limits<double>::infinity();
  double ends_ms_ = std::numeric_limits<double>::infinity();
};

// A quoted CSV field that a spreadsheet takes for text, whatever the key is. Printable text keeps
// its backslashes, because no CSV reader undoes escapes.
std::string csv_key(std::string_view key);

}  // namespace brigade::cli
