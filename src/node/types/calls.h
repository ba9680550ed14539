// How requests, settlements and reports name one call of a quota (protocol 6.27).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "base/tokens.h"

namespace brigade::node {

// An application says what an undecided call has cost.
struct UseReport {
  base::Tokens used = {};
  base::Duration age{0};
  bool uncharged = false;   // the call took nothing, and no earlier report of it can have arrived
  std::int64_t window = 0;  // the number of the call's window; the leader adds it
  friend bool operator==(const UseReport&, const UseReport&) = default;
};

struct CallName {
  // Tells the requests with one id apart, and is the secret of a reservation. 0: the owner does not
  // keep the call, as before cluster version 11.
  std::uint64_t number = 0;
  std::uint64_t user = 0;  // who alone may settle it (access::Caller::number)
  friend bool operator==(const CallName&, const CallName&) = default;
};

// What a message does to the reservation that it names (protocol 6.11).
struct CallStep {
  enum class Act : std::uint8_t {
    kSettle,
    kRenew,
    kRenewWithCost,  // its `actual` is the cost so far
    kLapse,          // the leader settles an abandoned one at its last report
    kNote  // the log remembers the cost that an owner has taken, and with a `settler` the end
  };
  Act act = Act::kSettle;
  // From the reservation's id. With it, an owner that has lost the reservation takes it up again.
  std::optional<base::Tokens> estimate = {};
  bool is_old = false;  // by that id, it has expired unless it was renewed
  friend bool operator==(const CallStep&, const CallStep&) = default;

  [[nodiscard]] bool renews() const { return act == Act::kRenew || act == Act::kRenewWithCost; }
  [[nodiscard]] std::optional<base::Tokens> cost_so_far(base::Tokens actual) const {
    return act == Act::kRenewWithCost ? std::optional(actual) : std::nullopt;
  }
};

// The tries of a request that waits have one number but for its last 16 bits, which count them.
constexpr std::uint64_t kTryBits = 0xffff;
[[nodiscard]] constexpr std::uint64_t number_of_try(std::uint64_t first, std::uint16_t tries) {
  return (first & ~kTryBits) | ((first + 2 * std::uint64_t{tries}) & kTryBits);
}
[[nodiscard]] constexpr bool is_other_try(std::uint64_t number, std::uint64_t other) {
  return number != other && (number | kTryBits) == (other | kTryBits);
}
// Requires: both are tries of one request.
[[nodiscard]] constexpr bool is_later_try(std::uint64_t number, std::uint64_t other) {
  return static_cast<std::int16_t>((number - other) & kTryBits) > 0;
}

// A settlement with such a number refunds the call, whichever try was billed (protocol 6.29).
[[nodiscard]] constexpr std::uint64_t every_try_of(std::uint64_t number) {
  return number & ~kTryBits;
}
[[nodiscard]] constexpr bool is_every_try(std::uint64_t number) {
  return number != 0 && number == every_try_of(number);
}

// The requests that were told of a call's admission and have not withdrawn, if its id was repeated.
struct ToldRequests {
  static constexpr std::size_t kMost = 8;  // beyond that, the call stays charged

  std::vector<std::uint64_t> numbers = {};
  friend bool operator==(const ToldRequests&, const ToldRequests&) = default;

  // `first` is the number of the call's own request.
  void add(std::uint64_t first, std::uint64_t number) {
    if (numbers.empty()) {
      numbers.push_back(first);
    }
    if (!std::ranges::contains(numbers, number) && numbers.size() <= kMost) {
      numbers.push_back(number);
    }
  }
  // Returns whether it was the last one, so that the call is to be refunded.
  bool withdraw(std::uint64_t first, std::uint64_t number) {
    return numbers.empty()
               ? number == first
               : numbers.size() <= kMost && std::erase(numbers, number) > 0 && numbers.empty();
  }
};

// How a call ended whose id a strict quota remembers.
struct CallEnd {
  enum class By : std::uint8_t {
    kNobody,      // its cost stands, unless its node calls it off or a report corrects it
    kNode,        // called off
    kSettlement,  // of a client
    kReport,
    kLapse,  // its reservation was dropped for lack of room
    kDoubt   // as kReport, but it went to the bill's error
  };
  By by = By::kNobody;
  bool only_use = false;  // as in its CounterMark
  base::Tokens used = {};
  base::Tokens refunded = {};
  std::uint64_t settler = 0;  // as in SettlementRequest
  base::Duration age{0};      // of the call, when its record was made
  friend bool operator==(const CallEnd&, const CallEnd&) = default;

  [[nodiscard]] bool is_reported() const { return by == By::kReport || by == By::kDoubt; }
  // Nothing is billed for the call, so its id counts anew.
  [[nodiscard]] bool is_void() const { return by != By::kNobody && used == base::Tokens{}; }
};

}  // namespace brigade::node
