// What a node reports in a survey about its recent decisions, and a leader about its shares.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "adapt/ceiling_status.h"
#include "bucket/purse.h"
#include "bucket/sizing.h"
#include "node/types/advances.h"
#include "node/types/reason.h"
#include "node/types/rights.h"

namespace brigade::node {

// The decided requests of one limit at one node, since its process started. Peeks do not count.
struct RequestCounts {
  std::uint64_t admitted = 0;
  std::uint64_t refused = 0;
  std::uint64_t would_refuse = 0;  // admitted only by shadow mode
  std::uint64_t undecided = 0;
  friend bool operator==(const RequestCounts&, const RequestCounts&) = default;
};

struct LastRefusal {
  Reason reason = Reason::kNone;  // kNone: no refusal is known
  bool shadow = false;            // the limit let the request through
  bool at_gate = false;           // the server was busy at a client's gate, which knows no cost
  Tokens cost;
  base::Duration ago{0};
  // The limit that refused, if it was for another part of the request.
  std::string by = {};
  std::string by_key = {};    // the key of that part, if it is another one and is still known
  std::string priority = {};  // of the request, if the limit keeps tokens from it

  // Stands for a limit that is deleted, or that the user may not see. No limit can have this name.
  static constexpr const char* kUnnamed = "?";
};

// What set the size that the leader plans for a node's share. The numbers are sent between nodes.
enum class ShareCause : std::uint8_t {
  kDemand,        // the limit has enough for all
  kIdle,          // the limit is hardly used
  kProportional,  // the limit is overloaded, and divided by this fairness
  kMaxMin,
  kPinned,  // by an override, as are the next three
  kFrozen,
  kOverrideMin,
  kOverrideMax,
  kLimitMin,  // by the limit's `bucket`
  kLimitMax,
  kPressed,   // the node is too busy to get more
  kPriority,  // the limit is overloaded, and a higher class gets its demand first
  kCeiling,   // the node admits no more than its ceiling
};

struct PlannedShare {
  NodeId node;
  ShareCause cause = ShareCause::kDemand;
  bool has_rest = false;  // it also holds what no node needs
  Tokens size;
  Rate demand;                        // what the plan assumes
  std::optional<Rate> forecast = {};  // the demand that the node expects, if it predicts
};

// What made the leader change a share. The numbers are sent between nodes.
enum class ResizeTrigger : std::uint8_t {
  kPlan,  // none of the others: the ShareCause tells
  kFirst,
  kAboveHigh,  // its demand was above `threshold_high` of its rate
  kForecast,   // only its forecast was
  kBelowLow,   // its demand was below `threshold_low`, and another node lacked
  kNeededElsewhere,
  kLowered,  // the limit was
  kEvened,   // an idle limit is divided evenly
  kRest,     // it got what no node needs
  kRoom,     // its size followed its rate, which had moved while tokens were on loan
};

// The last change of a node's share.
struct ShareResize {
  NodeId node;
  ResizeTrigger trigger = ResizeTrigger::kPlan;
  ShareCause cause = ShareCause::kDemand;
  Tokens from;
  Tokens to;
  Rate rate;                       // of the share, before
  Rate demand;                     // with kForecast: the forecast
  bucket::Permille threshold = 0;  // that was crossed, if any
  base::Duration ago{0};
  // With a threshold: the size that its rule gave, before the shares were fitted into the limit.
  bucket::SizingRule rule = bucket::SizingRule::kNone;
  bucket::Permille factor = 0;  // `growth` or `shrink`
  Tokens wanted = {};
};

struct ExplainReport {
  bool answered = false;  // the survey has asked for it
  LastRefusal last;
  base::Duration sees_back{0};             // the node has forgotten no refusal that is younger
  std::vector<PlannedShare> shares;        // from the leader of a spread limit's shard
  bucket::Purse purse = {};                // from the leader of the key's shard
  std::vector<OpenAdvance> advances = {};  // likewise
  std::vector<ShareResize> resizes = {};   // that this node made as a leader, now or earlier
};

// A node's ceiling of a limit with `adapt: {per: node}`.
struct CeilingReport {
  adapt::CeilingStatus status;
  std::uint64_t refused = 0;  // requests, with `server_busy`, since the node started
  std::string problem = {};   // why the node has no sample of the service in `watch`
};

// A key was refused so often at most, and at least so often less `over`.
struct RefusedKey {
  std::string key;
  std::uint64_t refused = 0;
  std::uint64_t over = 0;
};
struct RefusedReport {
  std::vector<RefusedKey> keys;
  std::uint64_t others = 0;  // so often at most any other key
};

// The tokens that one key was admitted with, apart from the error of sampling.
struct KeyCount {
  std::uint64_t id = 0;
  std::string key;
  bool cut = false;  // `key` is the beginning of a longer text
  double at_least = 0;
  double at_most = 0;
};

struct UsersReport {
  bool answered = false;  // the survey has asked for it
  bool crowded = false;   // for a time, the node had no room to count this limit
  base::Duration uptime{0};
  std::vector<KeyCount> keys;
  double others = 0;  // the most that any other key has
  double step = 0;    // the largest mean distance between samples, in tokens; 0: all were counted
};

}  // namespace brigade::node
