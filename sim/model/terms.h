// Which terms hold for a key, by docs/limits.md and docs/concepts.md.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/model/fields.h"
#include "sim/model/range.h"

namespace brigade::sim::model {

// Terms as a story writes them: "blocked", "exempt", the name of a plan, or "RATE,BURST,SLOTS",
// such as "10/s,100", ",500" for a quota, or ",,3".
struct Amounts {
  explicit Amounts(std::string_view text);
  friend bool operator==(const Amounts&, const Amounts&) = default;

  bool blocked = false;
  bool exempt = false;
  std::string plan;
  std::int64_t tokens = 0;  // in each period
  std::int64_t period_s = 1;
  std::int64_t burst = 0;
  std::int64_t slots = 0;
};

// The `notify_at` of a limit with `notify`, in percent.
constexpr std::array<std::uint16_t, 3> kThresholds{50, 100, 150};

struct Override {
  std::string terms;
  double until = kEndless;  // wall clock
  friend bool operator==(const Override&, const Override&) = default;
};

struct TopUp {
  double amount = 0;
  bool this_window = false;
  friend bool operator==(const TopUp&, const TopUp&) = default;
};

// What operators have declared and set for one key.
struct Settings {
  enum Layer : std::uint8_t { kPlan, kLasting, kTimed, kBlock, kLayers };

  std::shared_ptr<const Fields> limit;  // null: it is not declared
  std::array<std::optional<Override>, kLayers> layers = {};
  std::optional<Override> next_plan = {};     // it becomes the plan when it ends
  bool shares_by_hand = false;                // a node override or a transfer was asked for
  std::map<std::string, TopUp> top_ups = {};  // by id
  Fields start = {};                          // the layer `calendar`, as start_in() gives it
  friend bool operator==(const Settings&, const Settings&) = default;

  void declare(std::shared_ptr<const Fields> next);
  // Without a layer, the terms are in force at once: the layers above theirs are removed.
  void put(const Override& wanted, std::optional<Layer> only);
  void clear(std::optional<Layer> only);
  void expire(double wall);
  [[nodiscard]] double next_expiry() const;
};

struct Terms {
  enum class State : std::uint8_t { kAbsent, kBlocked, kExempt, kLimited };
  enum class Kind : std::uint8_t { kSpread, kInMemory, kSlow, kStrict, kSlotsOnly };

  State state = State::kAbsent;
  Kind kind = Kind::kSlow;
  double rate = 0;  // tokens a second; 0 for a quota
  double burst = 0;
  double slots = 0;
  double overage = 0;
  bool quota = false;
  bool sliding = false;  // no span of `burst / rate` has more than the burst
  bool charges = false;
  bool takes_excess = false;  // of a settlement, with `charges` or by default
  bool owes = false;          // it may be in debt
  bool priced = false;        // its rate adapts, so a request may take more than its cost
  bool grouped = false;       // they come from a plan or a pattern
  bool own_terms = false;     // they come from `keys` or an override

  [[nodiscard]] bool has_bucket() const { return state == State::kLimited && burst > 0; }
  // The most that a bucket can lack.
  [[nodiscard]] double depth() const { return owes ? 2 * burst : burst; }
};

// The empty key stands for the one bucket of a limit without `per`.
Terms terms_of(const Settings& settings, const std::string& key);
// The limit's own terms, and those of its plans and patterns, if they have a bucket.
std::vector<Terms> tables_of(const Fields& limit);

// Reads a key's calendar as a story writes it: "17/Etc/GMT-9", "17/" or "/Etc/GMT-9". The day is
// named after the window that it is meant for.
Fields start_in(const std::string& text, const std::string& window);
// The key's `window`, `time_zone` and `starts_on`. Requires: its limit is declared.
Fields calendar_of(const Settings& settings, const std::string& key);

// The end of the limit's calendar window that contains this Unix time. Its zone must be one of
// Etc/GMT+N or Etc/GMT-N.
double window_end(const Fields& limit, double wall);
bool same_calendar(const Fields& a, const Fields& b);
// Whether a reservation that was made under one declaration is billed alike under the other.
bool bills_alike(const std::shared_ptr<const Fields>& made,
                 const std::shared_ptr<const Fields>& now);

}  // namespace brigade::sim::model
