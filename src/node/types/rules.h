// The times that all nodes of a cluster rely on: how long a session lasts, how far clocks may
// drift.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace brigade::node {

// Only code that names a bug includes injected_bugs.h, which changes often. Bug{} is none.
enum class Bug : std::uint8_t;

// The same at all nodes. Only tests change it.
struct Rules {
  base::Duration tau = base::seconds(3);  // length of a session
  base::Drift drift;
  // How long a proxy uses what it was assigned, and how long that may be on its way to it.
  base::Duration assignment = base::seconds(15);
  base::Duration assignment_way = base::seconds(5);
  // No message is under way for so long: a leader may then forget a silent sender.
  base::Duration senders_kept = std::chrono::hours(1);
  Bug bug = {};
};

}  // namespace brigade::node
