// What a key of a sliding window was admitted at one time (protocol 6.33).
#pragma once

#include "node/types/rights.h"

namespace brigade::node {

// The record that is stored. A backup has the same, with `ends` counted from its own time.
struct WindowEntry {
  LedgerId id;
  ShardTime ends{0};
  Duration length{0};
  Tokens cost;
  friend bool operator==(const WindowEntry&, const WindowEntry&) = default;
};

}  // namespace brigade::node
