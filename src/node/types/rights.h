// Rights: who may mint and hold how much of what (protocol 3.1 and 4.1).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/key_hash.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::node {

using base::Boot;
using base::Drift;
using base::Duration;
using base::Instant;
using base::KeyHash;
using base::NodeId;
using base::Rate;
using base::ShardId;
using base::TimePoint;
using base::Tokens;

// Account number: the log index of the Open that began the session. Never reused.
using Account = base::Id<struct AccountTag>;
// Epoch G of a rights change: the log index of the command that made it.
using Epoch = base::Id<struct EpochTag>;
// A limit's configuration version: the log index, in its shard, of the command that set it.
using Version = base::Id<struct VersionTag>;

// Shard time in nanoseconds: only the leader's derated elapsed time moves it (protocol 3.10).
using ShardTime = base::Duration;

// Names a ledger: a shared limit (zero key) or one key of a `per: key` limit.
struct LedgerId {
  std::string limit;
  KeyHash key;
  friend auto operator<=>(const LedgerId&, const LedgerId&) = default;
};

// A rights message always carries absolute values: lost, doubled and reordered ones do no harm.
struct Rights {
  LedgerId ledger;
  Rate rate;       // R: right to mint
  Tokens size;     // B: right to hold
  Tokens granted;  // C: tokens granted since the account was opened, cumulative
  Epoch epoch;     // G
};

// Where terms that were set by hand lie among those of their key, lowest first (protocol 4.9).
// kNext has no effect while it lasts. When it ends, it takes the place of kPlan.
enum class KeyLayer : std::uint8_t { kNone, kCalendar, kNext, kPlan, kOverride, kTimed, kBlock };

// The keys that a listing needs. A node may send others too.
enum class KeyFilter : std::uint8_t {
  kAll,
  kDeclared,    // or with terms of their own
  kOddNumbers,  // see base::is_odd_number()
  kUneven,      // those of a shard in which a limit lacks a key's plan (KeyLimits::is_even())
};
// Whether the layer says what its key may spend now.
constexpr bool gives_terms(KeyLayer layer) {
  return layer != KeyLayer::kCalendar && layer != KeyLayer::kNext;
}

// What an operator says about the size of one member's share (protocol 7.4), or about one key
// (protocol 4.9): wins over the algorithm, and over the limits file, inside the guarantee.
struct OverrideRule {
  std::optional<Tokens> pin;
  std::optional<Tokens> min;
  std::optional<Tokens> max;
  bool freeze = false;  // it keeps what it holds
  bool no_lend = false;
  bool no_borrow = false;
  std::optional<bucket::KeyTerms> terms = {};  // of a key, and nothing else
  std::string author;
  std::string reason;
  // Wall clock of the requester, 0: never. Only ends an override, never a right.
  std::int64_t expires_ms = 0;
  KeyLayer layer = KeyLayer::kNone;
  friend bool operator==(const OverrideRule&, const OverrideRule&) = default;
};
// What was set by hand for one key, lowest first. Each has terms (key_layers.h).
using KeyLayers = std::vector<OverrideRule>;

// What became of one limit's tokens at one node since its process started.
struct BucketTotals {
  Tokens admitted;
  Tokens refused;
  Tokens lent;
  Tokens borrowed;
};

// What all nodes together have of a spread limit that is not full.
struct ClusterLevel {
  std::string limit;
  Tokens level;
  Rate demand;  // at the other nodes
};
// The least size that an override gives a node's share.
struct AssuredShare {
  std::string limit;
  Tokens size;
};

}  // namespace brigade::node
