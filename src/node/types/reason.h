// Why a request was refused. Clients see it beside the verdict, in every protocol.
#pragma once

#include <cstdint>
#include <string_view>

namespace brigade::node {

// The numbers are sent between nodes.
enum class Reason : std::uint8_t {
  kNone,         // not refused, or not stated
  kEmpty,        // too few tokens for now
  kBlocked,      // the limit or the key has `rate: 0`
  kBanned,       // the key was refused too often; the verdict is kRefused, with the ban's rest
  kTooCostly,    // the cost is more than the bucket can ever hold
  kNoSlot,       // no slot is free for this request
  kTooManyKeys,  // `max_keys` is reached
  kQueueFull,    // too many requests wait already
  kUnavailable,  // no node could decide
  kServerBusy,   // the node's ceiling: its server is in trouble, and another may not be
  kPaused,       // a client has paused the limit or the key; otherwise like kBanned
};

// The name that clients see. Empty for kNone.
constexpr std::string_view to_text(Reason reason) {
  switch (reason) {
    case Reason::kNone:
      break;
    case Reason::kEmpty:
      return "empty";
    case Reason::kBlocked:
      return "blocked";
    case Reason::kBanned:
      return "banned";
    case Reason::kTooCostly:
      return "too_costly";
    case Reason::kNoSlot:
      return "no_slot";
    case Reason::kTooManyKeys:
      return "too_many_keys";
    case Reason::kQueueFull:
      return "queue_full";
    case Reason::kUnavailable:
      return "unavailable";
    case Reason::kServerBusy:
      return "server_busy";
    case Reason::kPaused:
      return "paused";
  }
  return {};
}

}  // namespace brigade::node
