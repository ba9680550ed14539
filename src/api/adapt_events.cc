#include "api/adapt_events.h"

#include <utility>

#include "adapt/round.h"
#include "api/rounded_text.h"

namespace brigade::api {
namespace {

// A limit that a new leader finds at its floor for this long was reported by an earlier leader.
constexpr base::Duration kOldNews = base::seconds(3);

std::string unloaded_text(base::Duration latency) {
  return "unloaded latency " + rounded_text(1000 * adapt::to_seconds(latency)) + " ms";
}

node::ChangeEvent floor_event(const node::AdaptStatus& status) {
  const std::string keys = status.controllers > 1
                               ? " for " + std::to_string(status.at_floor) + " of " +
                                     std::to_string(status.controllers) + " keys at this node"
                               : "";
  if (status.at_floor > 0) {
    return {.limit = status.limit, .from = "above its floor", .to = "at its floor" + keys};
  }
  return {.limit = status.limit, .from = "at its floor", .to = "above its floor"};
}

bool differ_by_a_quarter(base::Duration a, base::Duration b) {
  return a > b + b / 4 || b > a + a / 4;
}

}  // namespace

std::vector<node::ChangeEvent> AdaptEvents::follow(const std::vector<node::AdaptStatus>& statuses,
                                                   base::TimePoint now) {
  std::map<std::string, node::AdaptStatus> by_limit;
  for (const node::AdaptStatus& status : statuses) {
    if (const auto [known, is_new] = by_limit.try_emplace(status.limit, status); !is_new) {
      known->second.merge(status);
    }
  }
  std::erase_if(told_, [&](const auto& one) { return !by_limit.contains(one.first); });

  std::vector<node::ChangeEvent> events;
  for (const auto& [name, status] : by_limit) {
    const bool at_floor = status.at_floor > 0;
    Told& told =
        told_.try_emplace(name, Told{.at_floor = at_floor && status.lowest.since_move > kOldNews})
            .first->second;
    if (at_floor != told.at_floor && now >= told.floor_quiet_until) {
      events.push_back(floor_event(status));
      told.at_floor = at_floor;
      told.floor_quiet_until = now + kQuiet;
    }
    // Of several keys, the status shows now one and now another.
    const base::Duration unloaded = status.lowest.unloaded_latency;
    if (told.unloaded_latency == base::Duration::zero() || status.controllers > 1) {
      told.unloaded_latency = unloaded;
    } else if (unloaded > base::Duration::zero() &&
               differ_by_a_quarter(unloaded, told.unloaded_latency) &&
               now >= told.latency_quiet_until) {
      events.push_back({.limit = name,
                        .from = unloaded_text(std::exchange(told.unloaded_latency, unloaded)),
                        .to = unloaded_text(unloaded)});
      told.latency_quiet_until = now + kQuiet;
    }
  }
  return events;
}

}  // namespace brigade::api
