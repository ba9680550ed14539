// A descriptor that Envoy keeps in its dynamic metadata from a request's first call to its second
// (docs/reference/envoy.md, Saved descriptors). Routing may change the headers that it was built
// from.
//
// As text it is "SLOT&KEY=VALUE&...", where SLOT may be empty. Keys and values are percent-encoded:
// Envoy drops a whole answer whose metadata is not UTF-8.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "envoy/messages.h"
#include "node/types/decision.h"

namespace brigade::envoy {

struct SavedDescriptor {
  node::ReservationId slot;  // sequence 0: the request took none
  std::vector<std::pair<std::string, std::string>> pairs;

  // Nullopt if Brigade has not written this text.
  static std::optional<SavedDescriptor> read(std::string_view text);
  // The views point into this.
  [[nodiscard]] std::vector<Entry> entries() const;
};

// The text from the first `&` on.
std::string saved_entries(std::span<const Entry> entries);
// Percent-encodes all but printable ASCII, and `%`, `&` and `=`.
std::string saved_text(std::string_view text);

}  // namespace brigade::envoy
