// Circuit breaker of one peer: stops asking a peer that does not answer (protocol 5.5).
//
// Closed: requests pass. Opens on N failures in a row, or when more than half of at least 4 N
// requests of the last 10 s failed, or when more than 1 % of at least 20 N of them took longer than
// the timeout. Open: nothing passes until the back-off is over, which doubles at each opening.
// Half-open: one probe passes; its success closes, its failure opens again.
// "No surplus" is an answer, not a failure: the caller reports success.
//
// Threads: single-threaded (owner: whoever asks). Time: never goes backwards. Source: Nygard,
// Release It!, "Circuit Breaker".
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"

namespace brigade::base {

struct BreakerSettings {
  std::uint32_t failures = 5;         // N
  Duration open = milliseconds(100);  // the first back-off
  Duration open_max = seconds(10);    // the longest; at least `open`
};

class Breaker {
 public:
  static constexpr std::size_t kWindows = 10;
  static constexpr Duration kWindow = seconds(1);

  enum class State : std::uint8_t { kClosed, kOpen, kHalfOpen };

  explicit Breaker(Duration timeout, const BreakerSettings& settings = {})
      : timeout_(timeout), settings_(settings) {}

  // True if a request may be sent now. In half-open this hands out the probe, so call it only to
  // send, and report what became of it. A probe never reported is replaced after one back-off.
  [[nodiscard]] bool allow(TimePoint now);
  // A request was answered after `latency`.
  void succeeded(Duration latency, TimePoint now);
  // A request failed or was not answered in time.
  void failed(TimePoint now);

  // Hands out nothing: what allow() would meet.
  [[nodiscard]] State state(TimePoint now) const;
  [[nodiscard]] bool closed() const { return state_ == State::kClosed; }
  // Until the next probe; zero unless it is open.
  [[nodiscard]] Duration open_for(TimePoint now) const {
    return state(now) == State::kOpen ? retry_at_ - now : Duration::zero();
  }

 private:
  struct Window {
    std::int64_t number = -1;  // of the second it counts
    std::uint32_t requests = 0;
    std::uint32_t failures = 0;
    std::uint32_t slow = 0;
  };

  Window& window(TimePoint now);
  [[nodiscard]] bool too_bad(TimePoint now) const;
  void open(TimePoint now);
  void close(TimePoint now);

  Duration timeout_;
  BreakerSettings settings_;
  State state_ = State::kClosed;
  std::uint32_t in_a_row_ = 0;
  std::array<Window, kWindows> windows_;
  Duration backoff_{0};
  TimePoint retry_at_;  // open: end of the back-off; half-open: when the probe counts as lost
  TimePoint closed_at_;
};

}  // namespace brigade::base
