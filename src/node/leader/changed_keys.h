// Which keys of regional limits a change concerns, and whether it needs their advances back first
// (protocol 6.24, D8).
#pragma once

#include <set>
#include <string>

#include "node/store/token_store.h"

namespace brigade::node {

struct ChangedKeys {
  std::set<std::string> limits;  // all keys of these
  std::set<KeyHash> keys;
  std::set<std::string> limits_of_keys;
  // False: it only blocks keys, lifts their blocks, adds credit or lowers a rate.
  bool must_wait = false;

  [[nodiscard]] bool contains(const LedgerId& key) const {
    return limits.contains(key.limit) || keys.contains(key.key);
  }
};

// Call before the change is applied.
[[nodiscard]] ChangedKeys changed_keys(const Configure& change, const TokenStore& store);

}  // namespace brigade::node
