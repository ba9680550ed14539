// What a client asks and what it is told, whichever protocol it came by.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/key_hash.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/ban_spec.h"
#include "bucket/outcome.h"
#include "node/types/arrival.h"
#include "node/types/reason.h"
#include "node/types/reservation_id.h"

namespace brigade::node {

// The most limits that one request may name.
inline constexpr std::size_t kRequestLimitsMax = 32;

using base::Duration;
using base::Tokens;

// The requester's own name for an answer it waits for; unique for the life of its process.
using Ticket = std::uint64_t;

struct Queueing;

// Where the tokens came from.
enum class Source : std::uint8_t { kLocal, kBorrowed, kHome, kStrict, kShadow };

enum class Verdict : std::uint8_t {
  kAdmitted,
  kRefused,         // not enough tokens; retry_after says when
  kNever,           // cost > burst x (1 - reserve of its class), or a blocked limit: no time helps
  kUnknownLimit,    // no such limit is declared
  kBadRequest,      // a cost below 0
  kNoRights,        // no rights and no way to get any now (isolated, starting): nothing was taken
  kTooManyKeys,     // a refusal too: max_keys is reached and no key can be dropped
  kTooManyWaiting,  // the node holds too many requests: nothing was taken
  // Said by the node that was asked, never by another:
  kUncertain,        // who decides was asked and did not answer: it may have been charged
  kDraining,         // it hands its rights back and admits nothing
  kKeyMissing,       // the limit is per key
  kKeyUnwanted,      // the limit has one bucket for all
  kUnknownPriority,  // none of the limit's classes
  kIdUnwanted,       // only strict limits know ids
  kChargeUnwanted,   // only with `overdraft: charge`
  kOverloaded,       // turned away before the node began it: nothing was taken
  kIdCostlier,       // the quota has admitted this id with a smaller cost: nothing was taken
};

// Whether the limit does not exist, or the request does not fit it. No retry and no other node can
// help, but the request's other limits can still be decided.
constexpr bool is_mistake(Verdict verdict) {
  return verdict == Verdict::kUnknownLimit || verdict == Verdict::kKeyMissing ||
         verdict == Verdict::kKeyUnwanted || verdict == Verdict::kUnknownPriority ||
         verdict == Verdict::kIdUnwanted || verdict == Verdict::kChargeUnwanted;
}

// The answer to a held call that its client must now send, without a wait.
inline constexpr Verdict kSendAtOnce = Verdict::kOverloaded;

// What a client that holds calls itself tells of one (protocol 15.10).
struct Holding {
  std::uint64_t line = 0;  // names its connection, if it has a tag; otherwise 0
  Duration age{0};         // since the call began
  bool was_held = false;   // a node has counted it, so `max_waiting` does not refuse it again
};

// One acquire. Views live only for the call.
struct AcquireRequest {
  std::string_view limit;
  std::string_view key;  // empty: none; needed exactly by limits with `per: key`
  Tokens cost = Tokens::whole(1);
  Duration wait{0};  // how long to wait for tokens still to be minted; capped by queue.max_wait
  std::string_view priority;
  bool reserve = false;  // keep the unused part refundable until settled
  bool peek = false;     // answer as if, take nothing
  std::string_view id;   // strict limits: exactly one effect per id; empty: the node makes one
  // It was used already: taken in full, also below zero. Not with others, `wait` or `reserve`.
  bool charge = false;
  // A proxy's own id of the request, to settle its slot by. Limits with slots treat every acquire
  // as one with `reserve`.
  std::string_view slot_name = {};
  std::uint64_t user = 0;      // who alone may settle or report it (access::Caller::number)
  std::string_view call = {};  // a client's random name for this one request, to report it by
  bool remote = false;         // it is not for this node's server, so no ceiling here applies
  // A proxy may repeat it with the same `id` or `call`. Only for acquire_all() (protocol 6.29).
  bool repeatable = false;
  bool is_hold = false;  // only MultiAcquires sets it: no client will settle its reservation
  const Queueing* queueing = nullptr;  // only Waiters sets it
  Arrival arrival = {};
  Duration waited{0};  // at a node that has sent it away or has died; it keeps its place
  Holding holding = {};
};

// Adds a part's limit, key and class to the hash that names a request's buckets. That begins at 0.
std::uint64_t with_bucket(std::uint64_t hash, const AcquireRequest& part);

// Refuses all requests of a limit, or of one key, for a while. Views live only for the call.
struct PauseRequest {
  std::string_view limit;
  std::string_view key;
  Duration lasts{0};  // above 0; capped by `max_pause`
};

struct Decision {
  Verdict verdict = Verdict::kRefused;
  Source source = Source::kLocal;
  Reason reason = Reason::kNone;  // set only if the other fields do not tell it: read why()
  bool exempt = false;            // the key is exempt from the limit, and nothing was taken
  bool repeated = false;          // another request with its id was counted, and this one is not
  bool called_off = false;        // its owner was told to give back what it may have taken
  bool has_place = false;         // as in DecisionReply
  bool is_held_up = false;        // refused, but it would fit without the key's open reservations
  Tokens remaining;               // the deciding bucket's level afterwards; below zero: in debt
  // kRefused: until the missing tokens are there, unless others take them. See wait_to_tell().
  Duration retry_after{0};
  Tokens burst;  // the limit's configured burst and rate, for headers
  base::Rate rate;
  Tokens extra;               // of a quota: the key's credit and overage in this window
  Tokens own_burst;           // of a spread limit: what the deciding node has of it; zero: all
  ReservationId reservation;  // sequence 0 unless asked for and admitted
  // The deciding bucket's rights end here on this machine's fast line. Whoever delivers an
  // admission reads the clock first, and refuses when it is past: the tokens died with the session
  // (protocol 3.5).
  base::TimePoint valid_until = base::kNever;
  std::uint32_t refused_by = 0;  // several limits: index of the one with the longest wait
  // Several limits: each one's own decision, in request order; empty for a single one. In a
  // refusal none is admitted: a limit that had enough has kRefused and no retry_after.
  std::vector<Decision> each;

  // Of a charge that was decided: what was not taken, since no debt is deeper than a burst. A
  // refusal says that it was above what was left.
  std::optional<Tokens> overdraft;

  // With calendar windows: until the next one. With a sliding one: until `remaining` grows.
  Duration window_left{0};
  Duration empty_in{0};  // of a sliding window: until its newest entry ends
  Duration ban_left{0};  // of a ban, a pause or a timed block, if its leader was asked
  Duration waited{0};    // in a queue

  base::NodeId decided_by;  // zero: this node

  bool wants_report = false;  // admitted by a limit that follows the requests' outcomes
  // That report is due at the first byte, with the route. A settlement does not replace it.
  bool wants_first_byte = false;

  // Of a limit with slots: how many it allows now, and how many of them are free. If it has no
  // rate, `burst` and `remaining` say the same.
  std::uint32_t slots = 0;
  std::uint32_t free_slots = 0;

  [[nodiscard]] bool admitted() const { return verdict == Verdict::kAdmitted; }
  // Refused for now: retry_after says when to come back.
  [[nodiscard]] bool refused() const {
    return verdict == Verdict::kRefused || verdict == Verdict::kTooManyKeys;
  }
  // No limit was asked, or none answered. Clients serve such a request by default.
  [[nodiscard]] bool is_undecided() const {
    return verdict == Verdict::kNoRights || verdict == Verdict::kUncertain ||
           verdict == Verdict::kTooManyWaiting || verdict == Verdict::kOverloaded;
  }
  // Of an element of `each` in a refusal: this limit is not one that refused.
  [[nodiscard]] bool had_enough() const {
    return verdict == Verdict::kRefused && retry_after == Duration::zero();
  }
  // Why it was refused, or why a shadow limit would have refused it. Otherwise kNone.
  [[nodiscard]] Reason why() const;
  // Until the limit is full again if nothing more is taken, as far as this node can tell, likewise.
  [[nodiscard]] Duration reset_after() const {
    if (reason == Reason::kBanned || reason == Reason::kPaused ||
        (reason == Reason::kBlocked && retry_after > Duration::zero()) ||
        (slots > 0 && rate == base::Rate{})) {
      return retry_after;
    }
    if (window_left > Duration::zero() && remaining < burst) {
      return empty_in > Duration::zero() ? empty_in : window_left;
    }
    const Tokens full = own_burst > Tokens{} ? own_burst : burst;
    const Tokens missing = std::max(Tokens{}, full - remaining);
    return rate.time_for(full == burst ? missing : missing.scaled(burst.micro(), full.micro()));
  }
};

// The wait that a client is told, where the declared rate needs `minting` for what is missing.
// Buckets mint as if their clock were fast, and that clock may be slow (protocol 6.6).
Duration wait_to_tell(Duration minting, base::Drift drift);

// Tells a request that is held up by open reservations to retry soon, since their settlements may
// come at any time. Queues need the true wait, so this is only for the client.
void shorten_held_up_waits(Decision& decision);

// What a limit that only counts (`shadow`) makes of its own refusal, whatever the reason: an
// admission that took nothing. False when it is no refusal of the limit: then nothing changes.
bool cast_shadow(Decision& decision);

// An implicit keyed limit, as CL.THROTTLE names it: identity is (key, max_burst, count, period).
struct ThrottleRequest {
  std::string_view key;
  std::int64_t max_burst = 0;  // >= 0; the bucket holds max_burst + 1
  std::int64_t count = 1;      // > 0 tokens ...
  std::int64_t period_s = 1;   // ... per this many seconds, > 0
  std::int64_t quantity = 1;   // >= 0; 0 peeks
  bool peek = false;           // answer as if, take nothing
  bool charge = false;         // used already: takes what is there of it
  bucket::BanSpec ban = {};
  Duration block{0};  // bans the key at once, for this long

  [[nodiscard]] bool is_valid() const {
    constexpr std::int64_t kMost = Tokens::kMaxMicro / Tokens::kMicro - 2;
    constexpr std::int64_t kCentury = std::int64_t{100} * 366 * 86'400;
    return !key.empty() && max_burst >= 0 && max_burst <= kMost && count > 0 && count <= kMost &&
           period_s > 0 && period_s <= kCentury && quantity >= 0 && quantity <= kMost;
  }
};

// Ends a reservation or a slot, or reports a call. Views live only for the call.
struct SettleRequest {
  ReservationId id;  // with its `user`; if its sequence is 0, the slot is found by name
  std::string_view limit = {};
  std::string_view key = {};
  std::string_view slot_name = {};
  std::optional<Tokens> actual = {};  // may be left out for a slot: the cost was as reserved
  bucket::Outcome outcome = bucket::Outcome::kOk;
  bool renews = false;  // it keeps `id` for longer; `actual` is then the cost so far, if known

  // An undecided call of `limit` and `key` has used `actual` (protocol 6.27).
  struct Report {
    std::string_view call;
    std::string_view id = {};  // these two as in its acquire
    Tokens cost = Tokens::whole(1);
    Duration age{0};
    bool uncharged = false;  // as in UseReport
  };
  std::optional<Report> report = {};
};

enum class SettleVerdict : std::uint8_t {
  kSettled,
  kConflict,    // settled before, or being settled
  kUnknown,     // no such reservation, or its node has restarted
  kBadRequest,  // a cost below zero, or a renewal before the cluster knows those
  kNoWay,       // no leader, or not the node that keeps it, answered: it may be tried again
  // Only of a report, for which kSettled means counted, and kConflict uncounted:
  kNoQuota,     // its limit has no windows
  kUnavailable  // this node has done nothing with it
};
struct SettleReply {
  SettleVerdict verdict = SettleVerdict::kUnknown;
  Tokens refunded;
  Tokens overdraft;  // used above the reservation, and not charged
  Duration hold{0};  // of a slot's renewal: it lasts so long from when it was asked for
};

const char* to_text(Source source);

}  // namespace brigade::node
