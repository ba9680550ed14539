// From load to changes of one limit's shares: what each node should have, and the next safe steps
// there (protocol 4 and 7).
//
// Pure arithmetic over the ledger and the reports; the allocator proposes the steps. A share moves
// only when somebody lacks it: token leases cover what is short until then. Sizes follow rates, so
// that every bucket takes as long to fill as the limit.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "bucket/limit_spec.h"
#include "bucket/sizing.h"
#include "node/types/ledger.h"
#include "node/types/messages.h"

namespace brigade::node {

// What is known of an account's load.
struct Reported {
  bucket::BucketState own;
  bool pressed = false;  // too busy to be given more
  base::TimePoint at;    // of the latest report, slow line
  Rate load;             // its demand, smoothed; follows at once when it doubles or halves
  base::TimePoint jumped = base::TimePoint::min();  // when it last did
  Rate predicted;                                   // what to plan for
  std::vector<Rate> classes = {};     // the load of each priority class; empty: not told
  std::optional<Rate> forecast = {};  // the node's own
  std::optional<Rate> ceiling = {};   // the most that the node admits
  Tokens unit = {};                   // what its requests cost when it last borrowed
  const OverrideRule* rule = nullptr;
  bool for_proxies = false;  // a quota session, which neither lends nor borrows
  bool begins = false;       // its first share comes in parts, and lacks some
  bool claims_part = false;  // as in DemandReport
  base::TimePoint stepped = base::TimePoint::min();  // when its last change was proposed
};
// Takes over what an account says of its bucket. `rate`: the limit's, beside which small changes
// are no jump. True: its load has changed noticeably, or this is its first report.
bool note(Reported& reported, const bucket::BucketState& own, Rate rate, base::TimePoint now);
// The same for the classes, the forecast and the ceiling of a report.
bool note_details(Reported& reported, const DemandReport& report, Rate rate);

struct Target {
  Rate rate;
  Tokens size;
  bool exact = false;              // an operator's word, or nothing: met to the last token
  bool lacks = false;              // its share is too small for its load
  bool spares = false;             // others may have what is above the target
  bool sheds = false;              // it gives that up although nobody lacks it
  bool held_back = false;          // it is pressed, and some other node is not
  bucket::WantedSize wanted = {};  // before bounds and fitting, if the thresholds apply
};
struct SharePlan {
  std::map<Account, Target> targets;
  Account rest;  // gets what nobody needs, and lends it. Zero: the pool keeps it
  std::optional<Rate> rest_max = {};  // its share does not grow beyond this
  bool overloaded = false;            // more is asked for than the limit's rate
  bool silent = false;                // hardly anything is asked for
  bool by_class = false;              // overloaded, and higher classes got their loads first
  bool is_max_min = false;            // as in PlanInput
  bool is_bounded = false;            // targets are only the next steps that stated factors allow

  // An operator's word is to be met, and is not yet.
  [[nodiscard]] bool lacks_exactly() const {
    return std::ranges::any_of(
        targets, [](const auto& one) { return one.second.exact && one.second.lacks; });
  }
};

struct PlanInput {
  const bucket::LimitSpec& spec;
  const Ledger& ledger;
  const std::map<Account, Reported>& reports;  // live ones only
  Account leader;                              // of this shard's leader's node; zero: none
  std::size_t nodes = 1;                       // that may serve the limit
  base::TimePoint now;
  bool is_contended = false;  // its fairness is unset, and its overload lasts
  bool settles = false;       // the limit or its nodes have changed, and shares have yet to follow

  [[nodiscard]] bool is_max_min() const { return is_contended || spec.is_max_min(); }
};
// What every account with a live report should hold. Sums stay within the limit.
SharePlan plan_shares(const PlanInput& input);
// Everything comes back: the limit is deleted or has no shares any more.
SharePlan plan_return(const Ledger& ledger);

// Cuts the targets down to the steps that the limit's stated factors allow now.
void bound_steps(SharePlan& plan, const PlanInput& input);
// The next steps from the ledger towards the plan: shrinks of those who have most to spare, as far
// as somebody lacks it, and grows as far as the pool reaches. Accounts in `busy` have a change in
// flight and are left alone.
std::vector<ShareChange> plan_steps(const LedgerId& id, const Ledger& ledger, ShardTime now,
                                    const SharePlan& plan, const std::vector<Account>& busy);

}  // namespace brigade::node
