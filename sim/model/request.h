// What a client asks and is told, and what was possible in between.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/model/balance.h"

namespace brigade::sim::model {

using RequestId = std::uint64_t;

// A wait is told for a client whose clock is fast, so it is longer than its owner reckons.
constexpr double kWaitStretch = 1.005;

struct Ask {
  double cost = 1;
  bool low_priority = false;
  bool peek = false;
  bool charge = false;
  bool reserves = false;
  bool returnable = false;   // it gives its tokens back if it comes to nothing
  bool with_others = false;  // its node closes it after the answer, unless it reserves
  bool retakes = false;      // it takes its tokens again if its answer is late (W5)
  bool repeats = false;      // it has the id of a request that was admitted
  bool costlier = false;     // than that one
  bool retries = false;      // an earlier attempt with its id may have been admitted
  bool stays_open = false;   // a quota keeps it as a reservation until its client has the answer
  bool remote = false;       // it is not for the server of the node that is asked
  double pause = 0;          // a peek that pauses its key for so many seconds
};

struct Told {
  // "admitted", "exempt", a reason for a refusal as clients see it, "unknown_limit", "rejected" for
  // a request that does not fit its limit, "costlier" for one that does not fit its id,
  // "returned" if another limit of the request refused, and "unasked" if a ceiling did so at once.
  std::string outcome = "unavailable";
  bool shadow = false;  // it was let through in spite of its outcome
  std::optional<double> remaining = {};
  std::optional<double> burst = {};
  double ban_left = 0;
  double window_left = 0;
  double empty_in = 0;
  std::optional<double> retry_after = {};
  bool borrowed = false;                 // from a lease or an advance
  bool nearly_waited = false;            // its owner may have expected it to wait
  bool first_try = false;                // it names one limit, and has not waited
  std::optional<double> overdraft = {};  // of a charge that was decided: what was not taken
  std::optional<bool> repeated = {};     // its id was counted before
  bool at_once = false;                  // its node answered without any wait
  double healthy_for = kEndless;         // seconds: the server beside that node
  bool lacked_memory = false;            // the requests that waited there may have left it no room
  bool was_held = false;                 // its client had not sent it, so no owner has seen it
  double calm_for = kEndless;            // seconds since the aftermath of the last fault
};

// The requests that may wait at one node, each counted once for every limit that it names.
struct Company {
  double all = 0;       // with the request itself
  double of_limit = 0;  // the others that name one of its limits
  double of_key = 0;    // and one of its keys there

  // Whether they can leave it no room under this `--memory-max` (protocol 15.4).
  [[nodiscard]] bool may_fill(double memory_max) const;
};

// Everything that may have held at some moment between a request and its answer.
struct Outlook {
  enum May : std::uint16_t {
    kAbsent = 1U << 0U,
    kBlocked = 1U << 1U,
    kExempt = 1U << 2U,
    kLimited = 1U << 3U,
    kShadow = 1U << 4U,
    kEnforced = 1U << 5U,
    kBeFull = 1U << 6U,      // so that refill was wasted
    kHideLevel = 1U << 7U,   // an answer does not tell the whole bucket's level
    kLackTokens = 1U << 8U,  // although the bucket has them, at the node that was asked
    kLackSlots = 1U << 9U,   // although some are free
    kLackRoom = 1U << 10U,
    kQueue = 1U << 11U,
    kCharge = 1U << 12U,
    kCache = 1U << 13U,   // the node that was asked refuses by an earlier answer
    kChange = 1U << 14U,  // a command was under way
    kTrouble = 1U << 15U,
  };
  std::uint16_t may = 0;
  Range left = Range::none();   // without the request's own cost
  Range burst = Range::none();  // 0: there is no bucket
  Range kept = Range::none();   // the part that the request's class must leave
  Range slots = Range::none();
  Range room = Range::none();  // of the quota alone
  Pots pots = {Range::none(), Range::none(), Range::none()};
  Range credit = Range::none();  // as a listing shows them
  Range overage = Range::none();
  Range used = Range::none();
  Range previous = Range::none();
  Billing billing;
  Billing previous_billing;
  Range open = Range::none();         // what reservations add to the error of this window
  double previously_open = kEndless;  // the least of the one before
  Range window_ends = Range::none();
  double fastest_rate = 0;
  double refill = 0;  // the most since the request was made; a slot's answer may wait for the log
  double most_in_flight = 0;  // without the request's own slot
  double charged = 0;         // by other requests, which may have gone below zero
  bool counts_all = true;     // its limit has had `count_all` throughout
  bool keeps_calls = true;    // it has been a quota throughout
  bool takes_excess = true;
  double debt = kEndless;  // that its terms surely allow
  bool reaches_back = false;
  bool strict = true;       // throughout
  bool priced = false;      // it may have taken more than its cost
  bool ceilings = false;    // its limit may have had them
  bool new_leader = false;  // that may repeat a slot's grant, with the level as it is then
  Era first = kLatestEra;
  Era last;

  // `level`: what is left. `in_flight`: the cost of the key's other requests that are under way.
  void add(const Balance& balance, Range level, const Ask& ask, double in_flight);
  void add_pots(const Balance& balance, double in_flight, bool is_refunding);
  // The request is billed in that window, and draws whatever that has left.
  void reach_back(Era era);
  // What a request may have drawn of so many tokens that were left.
  [[nodiscard]] Pots drawn(Range covered) const;
  [[nodiscard]] bool may_draw() const { return total(pots).most > 0; }
  [[nodiscard]] bool may_be(May what) const { return (may & what) != 0; }
  [[nodiscard]] bool is_surely_limited() const {
    return (may & (kAbsent | kBlocked | kExempt | kLimited)) == kLimited;
  }
};

// Takes `drawn` from the purse, and returns the part of `taken` that the quota is left with.
Range draw(Balance& balance, const Outlook& outlook, const Pots& drawn, Range taken);
// Says why the burst or the level that an answer tells is wrong. Empty if they may be right.
std::string judge_level(const Ask& ask, const Outlook& outlook, const Told& told);
// The same for the end of a calendar window. `asked` and `asked_wall`: when the request was made.
std::string judge_window(const Outlook& outlook, const Told& told, const Conditions& conditions,
                         double asked, double asked_wall);
// Says why this answer is wrong, as far as terms and tokens go. Empty if it may be right.
std::string judge(const Ask& ask, const Outlook& outlook, const Told& told);

}  // namespace brigade::sim::model
