// Commands refuse a file that is ambiguous or partly unreadable. A node must still start with every
// file that earlier releases accepted, so it falls back to their reading and warns.
#pragma once

#include <cstdint>
#include <string>

namespace brigade::api {

enum class Reading : std::uint8_t {
  kStrict,
  // Only the first YAML document counts, texts may have any bytes, and ambiguities pass.
  kLenient,
};

// Returns the strict result of `read(Reading)`, unless only the lenient one is a success. In that
// case `warning` gets the strict reading's error.
template <class Read>
auto read_or_warn(const Read& read, std::string& warning) {
  auto strict = read(Reading::kStrict);
  if (strict) {
    return strict;
  }
  auto lenient = read(Reading::kLenient);
  if (!lenient) {
    return strict;
  }
  warning = strict.error().message +
            "; until this is fixed, the node reads files as earlier releases did, and ignores "
            "every YAML document after the first";
  return lenient;
}

}  // namespace brigade::api
