// A limit as its owner declares it (protocol 6.5): the policy, nothing that moves at run time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/ban_spec.h"
#include "bucket/key_terms.h"
#include "bucket/patterns.h"
#include "bucket/window.h"

namespace brigade::bucket {

// A fraction in thousandths: 850 is 0.85. Integers, so that every node decides alike.
using Permille = std::int32_t;
constexpr Permille kOne = 1000;

enum class Mode : std::uint8_t { kShared, kStrict };
// kUnused acts as kMaxMin: see LimitSpec::forget_unused().
enum class Fairness : std::uint8_t { kProportional, kMaxMin, kUnused };
// Whether every node has a share of it (protocol 6.2).
// kOnRequest is never declared or shown: a node override or a transfer needed shares.
enum class Spread : std::uint8_t { kBySize, kYes, kNo, kOnRequest };

// How the sizing service moves a node's share (protocol 7.2).
struct SizingSpec {
  base::Tokens min;  // a node's smallest and largest size; max 0 means "the whole burst"
  base::Tokens max;
  Permille threshold_high = 850;
  Permille threshold_low = 500;
  Permille growth = 1500;
  Permille shrink = 700;
  bool predict = false;  // nodes ask for their shares before periodic load comes (protocol 7.5)
  friend bool operator==(const SizingSpec&, const SizingSpec&) = default;
};

// Fields that a declaration gives their default values, and that mean more than unset ones.
struct StatedDefaults {
  bool fairness = false;  // only declared and shown: see fair_in_overload
  bool growth = false;
  bool shrink = false;
  friend bool operator==(const StatedDefaults&, const StatedDefaults&) = default;
};

struct LendSpec {
  bool enabled = true;
  base::Tokens reserve;  // never lent below this level
  Permille unused_share = 500;
  friend bool operator==(const LendSpec&, const LendSpec&) = default;
};

// A class may spend only while the level stays above `reserved` of the bucket's size.
struct PrioritySpec {
  std::string name;
  Permille reserved = 0;
  friend bool operator==(const PrioritySpec&, const PrioritySpec&) = default;
};

struct QueueSpec {
  base::Duration max_wait{0};  // the longest wait a request may ask for; 0: no waiting
  std::uint32_t max_waiting = 1000;
  friend bool operator==(const QueueSpec&, const QueueSpec&) = default;
};

// `adapt`: the limit follows the service's load, from its declared value down to a floor. It moves
// the slots of a limit that has some, and else the rate. With `per: node` it moves neither, and
// each node has a ceiling instead (protocol 10.4).
struct AdaptSpec {
  std::uint32_t min_slots = 0;  // `min` with `in_flight`
  DeclaredRate min_rate;        // `min` without
  base::Duration latency{0};    // acceptable whatever the unloaded latency is; 0: not declared
  std::string watch;            // the name of a service that nodes sample; empty: none
  bool per_node = false;        // `min_rate` is then each node's floor, and may be missing
  friend bool operator==(const AdaptSpec&, const AdaptSpec&) = default;
};

constexpr std::size_t kThresholdsMax = 8;      // in `notify_at`
constexpr std::uint16_t kCreditThreshold = 0;  // stands for `credit` there
constexpr std::uint16_t kWholeQuota = 100;     // percent
constexpr std::uint16_t kThresholdMax = 1000;

constexpr std::uint32_t kInFlightMax = 100'000;
constexpr base::Duration kHoldMin = base::milliseconds(10);
constexpr base::Duration kHoldMax = base::seconds(600);  // as long as a reservation lasts

constexpr base::Duration kPauseMax = base::seconds(86'400);

// The limits of CL.THROTTLE, which nobody declares, have names that begin like this.
constexpr std::string_view kImplicitNames = "cl.throttle/";
// Operators see all of them together under this name.
constexpr std::string_view kThrottleName = "cl.throttle";

struct LimitSpec {
  std::string name;  // 1..128 bytes of [A-Za-z0-9._:/-]
  base::Rate rate;   // 0: the limit is blocked, or has no tokens
  DeclaredRate declared;
  base::Tokens burst;
  bool per_key = false;
  Mode mode = Mode::kShared;
  Spread spread = Spread::kBySize;
  SizingSpec sizing;
  LendSpec lend;
  Fairness fairness = Fairness::kProportional;
  std::vector<PrioritySpec> priorities;
  QueueSpec queue;
  bool shadow = false;
  // The burst is there again when a window begins, and nothing comes in between: `rate` is what
  // that is on average.
  Window window = Window::kNone;
  WindowStart window_start = {};
  bool sliding = false;  // `window: sliding`: a strict limit without calendar windows
  bool charges = false;  // `overdraft: charge`: a cost known only afterwards is taken below zero
  bool frees = false;    // `overdraft: free`. Only declared and shown: see charges_excess
  bool unused_keep = false;
  std::int64_t max_keys = 1'000'000;
  // By key. Only as it is declared and shown: each shard has the terms of its own keys.
  std::vector<NamedKeyTerms> keys = {};
  std::uint32_t in_flight = 0;              // slots, of the limit or of each key; 0: none
  base::Duration hold = base::seconds(30);  // a slot that nobody settles ends at this age
  AdaptSpec adapt = {};
  BanSpec ban = {};
  base::Duration max_pause{0};  // the longest for which a client may pause it or a key; 0: none may
  Plans plans = {};
  Patterns match = {};
  bool keep_keys = true;      // the text of a key is stored beside its use and its ban
  base::Tokens overage = {};  // of a quota: served in each window beyond quota and credit
  // Of a quota: the percentages whose use gives a notice, in ascending order.
  std::vector<std::uint16_t> notify_at = {};
  bool count_all = false;       // of a quota: exempt and shadow requests count as use too
  bool regional = false;        // other regions decide its keys from advances (protocol 6.24)
  bool protect = false;         // no command deletes it, or takes away its keys or its use
  bool client_reset = false;    // whoever may acquire a key may reset it
  bool keep_in_memory = false;  // it declines slow_below_one
  // Rates below kInMemoryFrom are slow, however soon they refill. Never declared or shown: see
  // limit_defaults.h.
  bool slow_below_one = false;
  // With neither `overdraft`: a settlement above its estimate is charged. Set like slow_below_one.
  bool charges_excess = false;
  // Without `fairness`: lasting overload is divided equally (protocol 7.6). Set likewise.
  bool fair_in_overload = false;
  StatedDefaults stated = {};
  bool exempt = false;     // only in a key's policy (key_policy.h): never declared or sent
  std::uint32_t plan = 0;  // likewise: the plan_id() of the key's plan
  friend bool operator==(const LimitSpec&, const LimitSpec&) = default;

  // Stored limits may have the unused values, and replicas must go on comparing them alike. Users
  // neither declare nor see them.
  void forget_unused() {
    fairness = is_max_min() ? Fairness::kMaxMin : fairness;
    lend.unused_share = LendSpec().unused_share;
    unused_keep = false;
  }

  [[nodiscard]] bool has_slots() const { return in_flight > 0; }
  // These two have no rate and no burst.
  [[nodiscard]] bool has_only_slots() const { return has_slots() && burst == base::Tokens{}; }
  [[nodiscard]] bool has_only_ceilings() const { return has_ceilings() && burst == base::Tokens{}; }
  [[nodiscard]] bool has_tokens() const { return !has_only_slots() && !has_only_ceilings(); }
  // Requests may have a key, which names the tenant that the slot counts for.
  [[nodiscard]] bool has_tenants() const { return has_slots() && !per_key && is_max_min(); }
  [[nodiscard]] bool adapts_slots() const { return adapt.min_slots > 0; }
  [[nodiscard]] bool adapts_rate() const {
    return adapt.min_rate.period > base::Duration::zero() && !adapt.per_node;
  }
  [[nodiscard]] bool has_ceilings() const { return adapt.per_node; }
  // Whether clients should report how its requests end.
  [[nodiscard]] bool takes_reports() const { return adapts_rate() || has_ceilings(); }
  [[nodiscard]] bool pauses() const { return max_pause > base::Duration::zero(); }
  // A pause is kept and enforced as a ban.
  [[nodiscard]] bool has_bans() const { return ban.enabled() || pauses(); }
  [[nodiscard]] bool is_max_min() const { return fairness != Fairness::kProportional; }
  // Of a limit as it is declared or shown.
  [[nodiscard]] bool states_fairness() const { return is_max_min() || stated.fairness; }
  // A factor that is stated bounds each step of a share (protocol 7.3).
  [[nodiscard]] bool states_growth() const {
    return stated.growth || sizing.growth != SizingSpec().growth;
  }
  [[nodiscard]] bool states_shrink() const {
    return stated.shrink || sizing.shrink != SizingSpec().shrink;
  }
  // Whether it sets `bucket`, `lend` or `fairness`, which are about the shares of nodes.
  [[nodiscard]] bool tunes_shares() const {
    return sizing != SizingSpec() || lend != LendSpec() || is_max_min();
  }
  [[nodiscard]] bool has_windows() const { return window != Window::kNone; }
  // Whether a key's owner needs the key's text, and not only its hash.
  [[nodiscard]] bool needs_key_text() const {
    return ban.enabled() || !match.empty() || (per_key && has_windows() && keep_keys);
  }
  [[nodiscard]] Calendar calendar() const { return Calendar::of(window, window_start); }
  // Whether their windows begin at the same times.
  [[nodiscard]] bool has_windows_of(const LimitSpec& other) const {
    return window == other.window && window_start == other.window_start;
  }
  // Of what has windows, which have no other rate.
  void set_quota(base::Tokens quota) {
    burst = quota;
    set_rate({.amount = quota, .period = usual_length(window)});
  }
  // What its buckets mint between windows, too.
  [[nodiscard]] base::Rate steady_rate() const { return has_windows() ? base::Rate{} : rate; }
  // Requires: a period above 0.
  void set_rate(const DeclaredRate& to) {
    declared = to;
    rate = base::Rate::of(to.amount, to.period);
  }
  // Its position among the classes, from 1; 0: the empty or an unknown class.
  [[nodiscard]] std::size_t class_of(std::string_view priority) const {
    for (std::size_t i = 0; i < priorities.size(); ++i) {
      if (priorities[i].name == priority) {
        return i + 1;
      }
    }
    return 0;
  }
  // The reserved fraction of a class; class 0 reserves nothing.
  [[nodiscard]] Permille reserved(std::string_view priority) const {
    const std::size_t index = class_of(priority);
    return index == 0 ? 0 : priorities[index - 1].reserved;
  }
  // What of a bucket of this size a class leaves to others.
  [[nodiscard]] base::Tokens kept_from(std::string_view priority, base::Tokens size) const {
    return priority.empty() ? base::Tokens{} : size.scaled(reserved(priority), kOne);
  }
  // The largest cost that a class can ever be admitted with: burst x (1 - its reserve).
  [[nodiscard]] base::Tokens largest_cost(std::string_view priority) const {
    return priority.empty() ? burst : burst.scaled(kOne - reserved(priority), kOne);
  }

  // Whether a cost above a reservation takes tokens (protocol 6.12).
  [[nodiscard]] bool takes_excess() const { return charges || charges_excess; }
  // Whether that may leave a bucket in debt. Otherwise it takes only what is left.
  [[nodiscard]] bool may_owe() const { return charges || (charges_excess && owes_by_default()); }
  [[nodiscard]] bool owes_by_default() const;
  // How far below zero a bucket may fall: a burst, but no more than can be counted.
  [[nodiscard]] base::Tokens debt() const {
    return may_owe() ? std::min(burst, base::Tokens::micro(base::Tokens::kMaxMicro) - burst)
                     : base::Tokens{};
  }
  // What must be there for this cost. Looking takes nothing, but needs more than an empty bucket
  // where there may be debt.
  [[nodiscard]] base::Tokens needed(base::Tokens cost) const {
    return charges ? std::max(cost, base::Tokens::micro(1)) : cost;
  }

  // `rate: 0`: it refuses everything.
  [[nodiscard]] bool blocked() const { return rate == base::Rate{} && has_tokens(); }
};

// Whether the character may be part of a limit's name.
[[nodiscard]] bool is_name_char(char c);

// Whether a part of it is kept from some class.
[[nodiscard]] bool reserves(const LimitSpec& spec);

// Says what is senseless about a key's own terms.
base::Status validate(const KeyTerms& terms);

// Says what is senseless about a limit: empty or odd name, rate or burst out of range, thresholds
// that would flap (protocol 7.2), fractions outside 0..1. ok() when nothing is.
base::Status validate(const LimitSpec& spec);

// Says which field means nothing for a limit of this kind, of one that is valid: what its owner
// believes to have declared would silently not be so. A field at its default declares nothing.
base::Status meaningful(const LimitSpec& spec);

[[nodiscard]] inline bool notifies_of_credit(const LimitSpec& spec) {
  return !spec.notify_at.empty() && spec.notify_at.front() == kCreditThreshold;
}

}  // namespace brigade::bucket
