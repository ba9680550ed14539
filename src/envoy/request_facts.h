// The entries `brigade.*` of a descriptor. They tell about one request, and choose no rule
// (docs/reference/envoy.md, Requests in flight).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "bucket/outcome.h"
#include "envoy/messages.h"
#include "envoy/saved_descriptor.h"
#include "node/types/arrival.h"

namespace brigade::envoy {

struct RequestFacts {
  std::string id;                                    // names the request's slots
  bool done = false;                                 // the request has ended
  bucket::Outcome outcome = bucket::Outcome::kLeft;  // Envoy has no status if the visitor left
  std::optional<base::Duration> latency;
  node::RequestRoute route = {};
  bool may_be_refused = false;           // nothing shows that the request was admitted
  std::string save_as;                   // the field of Envoy's metadata to save the descriptor in
  std::optional<SavedDescriptor> saved;  // replaces the descriptor's own entries
  bool unreadable = false;               // what was sent as `saved`

  [[nodiscard]] static bool is_fact(const Entry& entry);
  // Reads these entries and removes them. A value that makes no sense gives the outcome `ignore`,
  // so that the slot is freed all the same.
  static RequestFacts take_from(std::vector<Entry>& entries);
};

}  // namespace brigade::envoy
