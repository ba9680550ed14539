// What this node has told its clients lately: the last refusal of each limit and key, for
// `brigade explain`, and the largest users, for `brigade usage`. It is memory only, and no decision
// depends on it. Peeks do not count.
//
// Threads: single-threaded (owner: node). Limits: those of LastRefusals and LargestUsers. Keys that
// have their first kKeyBytes bytes in common count as one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/decide/local_limits.h"
#include "node/decide/stage.h"
#include "node/features/quotas/decide/largest_users.h"
#include "node/types/gate_refusals.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class DecisionHistory {
 public:
  static constexpr std::size_t kKeyBytes = bucket::kKeyMax + 1;

  // `limits` and `clock` must outlive this.
  DecisionHistory(const NodeContext& node, LocalLimits& limits, const WallClock& clock);

  // ---- answers ----

  void note(ServedLimit& served, const AcquireRequest& request, const Decision& decision,
            Instant now) {
    if (!request.peek) {
      note(served.history, served.keys.named(request.limit),
           {.key = request.key, .cost = request.cost, .priority = request.priority}, decision, now);
    }
  }
  void note(const ThrottleRequest& request, const Decision& decision, Instant now) {
    if (!request.peek && request.quantity > 0) {
      note(throttle_, throttle_name_, {.key = request.key, .cost = Tokens::whole(request.quantity)},
           decision, now);
    }
  }
  void note(const OpenRequest& open, const Decision& decision, Instant now);
  void note_gate(std::string_view limit, const GateRefusals& gate, Instant now);

  // ---- surveys ----

  // How a survey names a key. Zero for the empty key, which stands for any key of the limit.
  [[nodiscard]] static std::uint64_t id_of(const base::HashedName& limit, std::string_view key);
  // Without the shares.
  [[nodiscard]] ExplainReport last_refusal(std::string_view limit, std::uint64_t key, Instant now);
  [[nodiscard]] UsersReport largest_users(std::string_view limit, std::int64_t since_ms,
                                          Instant now);
  [[nodiscard]] const RequestCounts& throttle_requests() const { return throttle_.requests; }

 private:
  struct Use {
    std::string_view key;
    Tokens cost;
    std::string_view priority = {};
  };
  // The key of the part that refused a request, for the refusal with this id and time.
  struct OtherKey {
    std::uint64_t id = 0;
    TimePoint at;
    std::string key;
  };
  static constexpr std::size_t kOtherKeys = 1024;

  void note(LimitHistory& history, const base::HashedName& limit, const Use& use,
            const Decision& decision, Instant now) {
    const bool plain =
        decision.admitted() && decision.source != Source::kShadow && !decision.overdraft;
    if (!plain) [[unlikely]] {
      note_unusual(history, limit, use, decision, now);
      return;
    }
    ++history.requests.admitted;
    if (history.counts_keys && !history.sampler.skips(use.cost, now.slow)) [[unlikely]] {
      sample(history, limit, use, now);
    }
  }
  // A refusal, also in shadow mode, or a charge.
  void note_unusual(LimitHistory& history, const base::HashedName& limit, const Use& use,
                    const Decision& decision, Instant now);
  void note_by_other(std::uint64_t id, const Use& use, const AcquireRequest& other, Reason reason,
                     Instant now);
  void sample(LimitHistory& history, const base::HashedName& limit, const Use& use, Instant now);
  // A redacted key goes by its bucket's hash, since `explain` may be given the secret itself.
  [[nodiscard]] std::uint64_t refusal_id(const base::HashedName& limit, std::string_view key);
  // Null: this node does not know the limit.
  [[nodiscard]] const LimitHistory* history_of(std::string_view limit);

  LocalLimits& limits_;
  const WallClock& clock_;
  TimePoint started_;
  base::Prng rng_;  // its own, so that sampling changes no other random choice
  base::HashedName throttle_name_{bucket::kThrottleName};
  LimitHistory throttle_{.counts_keys = true};
  LastRefusals refusals_;
  std::vector<OtherKey> other_keys_ = std::vector<OtherKey>(kOtherKeys);  // by id
  LargestUsers users_;
};

}  // namespace brigade::node
