// A DecisionRequest as the owner of its bucket takes it. The views and pointers live for the call.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hashed_name.h"
#include "bucket/limit_spec.h"
#include "node/types/calls.h"
#include "node/types/rights.h"

namespace brigade::node {

// A part of a joint request is decided twice at the same moment (protocol 6.30).
enum class Pass : std::uint8_t {
  kOnly,
  kTrial,      // it is refused or must wait as usual, but an admission takes nothing
  kAfterTrial  // its trial was admitted, so it finds room although other parts have taken some
};

struct KeyRequest {
  base::HashedName limit;
  KeyHash key;
  Tokens cost;
  std::string_view priority;
  bool peek = false;
  const bucket::LimitSpec* implicit = nullptr;
  bool reserve = false;
  KeyHash id;
  bool charge = false;
  std::string_view text = {};  // as DecisionRequest::key_text, but may be set for any limit
  bool only_counts = false;
  bool advance = false;
  CallName call = {};
  const UseReport* report = nullptr;
  base::Duration in_doubt_for{0};  // not 0: a lost leader may have counted a copy within this time
  bool waits = false;              // it is a try of a request that may wait
  bool repeatable = false;         // it is a try of a proxy's check
  Pass pass = Pass::kOnly;
  bool is_hold = false;  // as in Reservation

  [[nodiscard]] bool is_trial() const { return pass == Pass::kTrial; }
  [[nodiscard]] bool has_room() const { return pass == Pass::kAfterTrial; }
};

}  // namespace brigade::node
