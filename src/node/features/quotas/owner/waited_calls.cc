#include "node/features/quotas/owner/waited_calls.h"

#include <string>

#include "base/endian.h"
#include "node/features/quotas/store/strict_calls.h"

namespace brigade::node {

KeyHash waited_id(const KeyHash& key, const CallName& name) {
  std::string bytes;
  for (const std::uint64_t part : {key.high, key.low, name.number | kTryBits}) {
    base::append_le(bytes, part);
  }
  return nodes_id(base::hash_key(bytes, name.user));
}

std::optional<bucket::CounterMark> mark_of(const WaitedCall& call, const QuotaKey& key) {
  const bool is_open = call.end == CallEnd::By::kLapse;
  auto made = is_open || call.end == CallEnd::By::kNobody
                  ? mark_at(key.table, key.counter, call.counted)
                  : std::nullopt;
  if (made) {
    made->only_use = call.only_use;
    made->drawn = call.drawn;
    made->open = is_open;
  }
  return made;
}

bool correct(WaitedCall& call, const QuotaKey& key, const Reservations& reservations, Tokens used,
             CallEnd::By by) {
  const std::optional<bucket::CounterMark> made = mark_of(call, key);
  if (made) {
    key.bill(reservations).settle(*made, call.cost, used);
    call.end = by;
  }
  return made.has_value();
}

}  // namespace brigade::node
