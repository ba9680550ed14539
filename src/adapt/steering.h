// How far a limit is cut or raised after a round, outside probes.
#pragma once

#include "adapt/baseline.h"
#include "adapt/round.h"
#include "adapt/settings.h"

namespace brigade::adapt {

// A round compared with the baseline.
struct Diagnosis {
  Diagnosis(const Round& measured, const Baseline& baseline, const Settings& settings);

  Round round;
  double allowed;        // latency
  double comfortable;    // halfway from the baseline to the allowed latency
  double capacity;       // requests per second that the service handled, its usual errors included
  double accepted_part;  // of the outcomes: those that were `ok` or usual errors
  bool failing;          // more overload outcomes than usual

  [[nodiscard]] bool slow() const { return round.latency > allowed; }
  [[nodiscard]] bool queued() const { return round.latency >= comfortable; }
};

// Remembers where the service was last overloaded, and approaches that point carefully.
struct Steering {
  double knee = 0;                  // in slots; 0: not known
  bool knee_from_overload = false;  // errors marked it, with no rise in latency to warn of them
  bool cutting = false;             // the last round was too much for the service
  friend bool operator==(const Steering&, const Steering&) = default;

  // The limit for the next round. The caller keeps it between floor and ceiling.
  double next_limit(double limit, const Diagnosis& seen);

 private:
  double cut(double limit, const Diagnosis& seen);
  [[nodiscard]] double raise(double limit, const Diagnosis& seen) const;
};

// The part of a limit that matters: no more than the headroom above what is in use.
double effective_limit(double limit, const Round& round);

}  // namespace brigade::adapt
