// Moves a number of slots between its floor and its ceiling, so that the service behind it is busy
// but has only a short queue. Counts and outcomes go in, and a number comes out.
//
// It works in rounds: it collects outcomes until their mean can be trusted, compares that with
// the Baseline, and lets Steering or a Probe choose the next limit. It never allocates.
#pragma once

#include <cstdint>
#include <optional>

#include "adapt/baseline.h"
#include "adapt/probe.h"
#include "adapt/round.h"
#include "adapt/settings.h"
#include "adapt/status.h"
#include "adapt/steering.h"
#include "base/time.h"

namespace brigade::adapt {

// What is worth keeping when a leader is lost.
struct Learned {
  double limit = 0;
  double unloaded_latency = 0;  // seconds
  double variation = 0;
  double usual_overload_part = 0;
  friend bool operator==(const Learned&, const Learned&) = default;

  // False if a value is negative, huge or NaN.
  [[nodiscard]] bool plausible() const;
};

// All that a controller knows. It holds lengths of time in seconds and no clock reading, so another
// node can continue from it.
struct State {
  double limit = 0;
  Baseline baseline;
  Steering steering;
  std::optional<Probe> probe;
  std::int32_t rounds_to_probe = 3;  // counts only rounds at the limit
  double peak = 0;                   // the largest effective limit since the last probe

  // The unfinished round. It begins when the requests admitted under an earlier limit have ended.
  Tally tally;
  double age = 0;  // negative before it begins
  // These three are unused. They are a part of the released Handover.
  double reported = 0;
  double recent_admitted = 0;
  double recent_outcomes = 0;

  // Of the last round.
  double latency = 0;
  double allowed_latency = 0;
  double overload_part = 0;

  Reason reason = Reason::kStart;
  double since_move = 0;
  std::optional<double> since_outcome;
  std::uint64_t probes = 0;
  friend bool operator==(const State&, const State&) = default;
};

class Controller {
 public:
  // Starts low, because a first crowd would flood the service at the ceiling.
  Controller(const Settings& settings, base::TimePoint now);
  // Continues where another controller was. A state that makes no sense is ignored.
  Controller(const Settings& settings, const State& state, base::TimePoint now);
  // Starts from what a lost leader had learned. Values that make no sense are ignored.
  Controller(const Settings& settings, const Learned& learned, base::TimePoint now);

  // Requests and outcomes of the `span` that ends now. Ends the round if it is complete.
  void observe(base::TimePoint now, const Tally& tally, base::Duration span = {});

  // Keeps what it has learned.
  void configure(const Settings& settings, base::TimePoint now);
  // Multiplies every number of slots that it remembers. The reason for the last move stays.
  void rescale(const Settings& settings, double by);
  // Holds the limit at this value, which may be below the floor but not above the ceiling. With no
  // value, the limit adapts again from where it was pinned.
  void pin(std::optional<double> limit, base::TimePoint now);

  // While this is set, rounds may cut the limit but do not raise it.
  void suspect_stall(bool suspected) { stall_suspected_ = suspected; }

  // In floor..ceiling whatever the input was, unless it is pinned.
  [[nodiscard]] double limit() const;
  // Whether cuts have brought it down to about its floor. A limit that only began there is not.
  [[nodiscard]] bool at_floor() const;
  [[nodiscard]] bool pinned() const { return pinned_.has_value(); }
  [[nodiscard]] bool has_outcomes() const { return state_.since_outcome.has_value(); }
  [[nodiscard]] base::Duration unloaded_latency() const;
  // A request this old has probably lost its client. Empty while the latency is unknown.
  [[nodiscard]] std::optional<base::Duration> abandoned_after() const;
  [[nodiscard]] Status status(base::TimePoint now) const;
  // Empty before the first round. Its latency is 0 if no request has succeeded yet.
  [[nodiscard]] std::optional<Learned> learned() const;
  [[nodiscard]] State state(base::TimePoint now) const;
  [[nodiscard]] const Settings& settings() const { return settings_; }

 private:
  void pass_time(base::TimePoint now);
  void begin_round(double after);
  void advance();
  [[nodiscard]] bool silent() const;
  [[nodiscard]] Round measure() const;
  [[nodiscard]] bool conclusive(const Round& round) const;
  void end_round(const Round& round);
  void steer(const Diagnosis& seen);
  bool probe_is_due(const Diagnosis& seen);
  void continue_probe(const Round& round);
  void abandon_probe();
  void move_to(double limit, Reason reason);

  Settings settings_;
  State state_;
  base::TimePoint now_;  // the times in `state_` are as of this moment
  std::optional<double> pinned_;
  bool stall_suspected_ = false;
};

}  // namespace brigade::adapt
