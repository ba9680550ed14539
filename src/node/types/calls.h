// How requests, settlements and reports name one call of a quota (protocol 6.27).
#pragma once

#include <cstdint>
#include <optional>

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

// How a call ended whose id a strict quota remembers.
struct CallEnd {
  enum class By : std::uint8_t {
    kNobody,      // its cost stands, unless its node calls it off or a report corrects it
    kNode,        // called off
    kSettlement,  // of a client
    kReport,
    kLapse  // its reservation was dropped for lack of room
  };
  By by = By::kNobody;
  bool repeated = false;  // another request was told of its admission
  bool only_use = false;  // as in its CounterMark
  base::Tokens used = {};
  base::Tokens refunded = {};
  std::uint64_t settler = 0;  // as in SettlementRequest
  base::Duration age{0};      // of the call, when its record was made
  friend bool operator==(const CallEnd&, const CallEnd&) = default;

  // Nothing is billed for the call, so its id counts anew.
  [[nodiscard]] bool is_void() const { return by != By::kNobody && used == base::Tokens{}; }
};

}  // namespace brigade::node
