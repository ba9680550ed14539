// What has been measured of one queue, at one moment. judge() decides by nothing else.
// Times are in seconds.
#pragma once

#include <optional>

#include "adapt/answers.h"
#include "adapt/overtaking.h"
#include "adapt/rise.h"
#include "adapt/spacing.h"

namespace brigade::adapt {

// What a queue is told about its limit, its server, and the other routes.
struct Surroundings {
  double acceptable = 0;   // a latency that is no trouble
  double began = 0;        // the first admission of the ceiling
  bool has_lower = false;  // a lower class has asked lately, on any route
  bool is_cpu_full = false;
  bool is_shared = false;   // it has the slow answers of all routes, and no quick ones
  bool is_process = false;  // it has the few answers of one process

  bool shared_refuses = false;  // so the present latency may not be the usual one
  bool is_delayed = false;      // the shared queue has found a delay
  bool has_crowd = false;       // a waiting route has a flood of many visitors
  bool others_pass = false;     // only some visitors of this route are slow
  int waiting_routes = 0;       // their latency has risen as that of the shared queue has
  int bounded_routes = 0;       // those of them that refuse requests for a queue of their own
  double bounded_work = 0;      // the longest usual latency among those
  double timeout = 0;           // at which the requests in some route's queue end; 0: none do

  [[nodiscard]] bool routes_wait() const { return waiting_routes > 1; }
};

struct Evidence {
  Surroundings around;

  // The answers.
  Typical newest;
  Answer last_served;
  CutShort cut_short = CutShort::kFew;
  bool are_all_cut_short = false;
  double in_flight = 0;

  // What is known of calmer times.
  double usual_latency = 0;
  double usual_ahead = 0;
  double calm_pace = 0;  // requests a second that needed a worker
  double work = 0;       // the latency without a queue
  double allowed_latency = 0;
  bool was_proven = false;  // a bound has lately shown that this is a queue

  // Symptoms. A dependency that keeps getting slower has them too.
  std::optional<Typical> half_queue;  // QueueSigns: the answers from when it was half as long
  std::optional<double> first_rise;   // FirstAnswers: of the latency, in seconds a second

  // What tells a queue from such a delay. The first two are measured only beside a symptom.
  Spacing::Finding spacing;
  Overtaking::Finding overtaking = Overtaking::Finding::kNone;
  Rise rise;
  bool is_paced = false;    // the requests come at equal distances
  bool is_flooded = false;  // the demand is well above the usual one
  bool is_delayed = false;  // a delay was found, and the latency has stayed high since

  // What tells it from one visitor's slow requests.
  bool is_overtaken = false;
  bool is_passed = false;
  bool is_bypassed = false;
  bool may_be_one_visitor = false;
};

}  // namespace brigade::adapt
