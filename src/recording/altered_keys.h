// What spreadsheets and other tools for tables make of keys that look like numbers, dates or truth
// values: 00042 comes back as 42, 1042 as 1042.0, and 1-2 as 2-Jan.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace brigade::recording {

// Whether such a tool may take the key for a value, and write it in another way.
[[nodiscard]] bool reads_as_value(std::string_view key);

// One text for each value that the key may stand for: 1.042 has two, and what is no number has
// none. 42, 00042, 42.0 and 4.2e+01 have the same.
[[nodiscard]] std::vector<std::string> numbers_in(std::string_view key);
// The same, also of an amount such as $12 or 5%, and with only the 15 digits that a spreadsheet
// keeps.
[[nodiscard]] std::vector<std::string> numbers_made_of(std::string_view key);

enum class Likeness : std::uint8_t {
  kNone,
  kPerhaps,  // rounded, or a date or an amount in another form
  kSame,
};
// Whether such a tool may have made `cell` of `key`.
[[nodiscard]] Likeness likeness(std::string_view cell, std::string_view key);

}  // namespace brigade::recording
