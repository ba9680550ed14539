#include "node/decide/throttle_traffic.h"

#include "base/key_hash.h"

namespace brigade::node {

[[gnu::noinline]] void ThrottleTraffic::count_refusal(const Decision& decision, Tokens cost,
                                                      std::string_view key, base::TimePoint now) {
  if (decision.is_undecided()) {
    return;
  }
  const Tokens refused = decision.overdraft.value_or(cost);
  add(admitted_, cost - refused);
  add(refused_, refused);
  if ((decision.verdict == Verdict::kRefused || decision.verdict == Verdict::kNever) &&
      !decision.overdraft) {
    // A key counts as one, whatever arguments it comes with.
    refused_keys_.note(bucket::kThrottleName, base::hash_key(key, 0), key, now);
  }
}

}  // namespace brigade::node
