// The rules for the record that a quota keeps of each call that may wait or comes from a proxy, so
// that the call is billed once although it is asked for again (protocol 15.8, 6.29).
#pragma once

#include <cstdint>
#include <optional>

#include "node/types/quota_calls.h"

namespace brigade::node {

// The same for all tries of a call, and for its report.
[[nodiscard]] KeyHash waited_id(const KeyHash& key, const CallName& name);

[[nodiscard]] inline bool is_billed(const WaitedCall& call) {
  return call.end != CallEnd::By::kNode && !CallEnd{.by = call.end}.is_reported();
}

// Where the counter stood after the call. Nullopt: it has ended, or its window is not known.
[[nodiscard]] std::optional<bucket::CounterMark> mark_of(const WaitedCall& call,
                                                         const QuotaKey& key);

// Corrects the bill to what the call has used, and ends it. False: it has no mark.
bool correct(WaitedCall& call, const QuotaKey& key, const Reservations& reservations, Tokens used,
             CallEnd::By by);

}  // namespace brigade::node
