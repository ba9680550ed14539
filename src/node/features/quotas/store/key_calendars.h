// Keeps the counter of each key in the calendar that the key's record gives it (protocol 6.21).
//
// It lives for one entry. Each function does nothing for a limit that has no counters.
#pragma once

#include <set>
#include <string>

#include "node/store/strict_limits.h"

namespace brigade::node {

// The limits of which `change` may give any key another calendar.
std::set<std::string> whole_limits_of(const Configure& change);
// Those, and the limits of the keys that it names.
std::set<std::string> limits_of(const Configure& change);

class KeyCalendars {
 public:
  KeyCalendars(StrictLimits& strict, const StrictLimits::Context& shard)
      : strict_(strict), shard_(shard) {}

  // Whether the limit has a place for the calendar of a key with this record.
  [[nodiscard]] bool has_room(const KeyRecord& record) const;
  // The key's record has changed, or is gone.
  void follow(const LedgerId& key) const;
  // The limit has got its counters, or has lost its keys.
  void follow_all(const std::string& limit) const;
  // New calendars keep the time of the change, so that any leader logs the same first window.
  void note_change(const Configure& change) const;

 private:
  StrictLimits& strict_;
  StrictLimits::Context shard_;
};

}  // namespace brigade::node
