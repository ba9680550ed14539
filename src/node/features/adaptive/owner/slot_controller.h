// Adapts the slots of one limit or key: feeds an adapt::Controller with what the owner sees, and
// counts the slots that weigh on the service.
//
// That count differs from the open slots, which the ceiling bounds. A slot that is much older than
// the usual latency is overdue: either its client is gone, or the service stalls. It stops counting
// only if the service has answered another request in time while the slot was late. When all slots
// that count are overdue, one more request, the scout, is admitted to find that out.
//
// A service may also answer some requests while it hangs on others. So only as many slots stop
// counting as the limit allows, and the limit does not grow meanwhile. Slots that expire while the
// service answers show a leak, and let more stop counting.
//
// A slot that ended with a quick `overload` counts a little longer: otherwise it would only make
// room for the next error.
//
// Threads: single-threaded (owner: SlotControllers).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <queue>
#include <vector>

#include "adapt/controller.h"
#include "base/time.h"
#include "bucket/limit_spec.h"
#include "bucket/outcome.h"

namespace brigade::node {

// Requires: spec.adapts_slots().
adapt::Settings slot_settings(const bucket::LimitSpec& spec);

// What the keys of a limit with `watch` share.
struct SlotWatch {
  // The slots that the watched service's load allows.
  struct Cap {
    double most = 0;
    adapt::Reason reason = adapt::Reason::kStart;
    base::TimePoint since;
  };
  std::optional<Cap> cap;
  std::uint32_t peak = 0;  // the most slots that one key had in use lately
};

class SlotController {
 public:
  // The outcomes of slots that were taken before `measures_from` are ignored. `answered` is when
  // the service last answered. `watch` must outlive this.
  SlotController(const adapt::Controller& controller, SlotWatch& watch,
                 base::TimePoint measures_from, base::TimePoint answered = base::TimePoint::min())
      : controller_(controller),
        watch_(watch),
        measures_from_(measures_from),
        answered_(answered) {}

  void configure(const adapt::Settings& settings, std::optional<double> pin, base::TimePoint now);

  // A request has arrived. One that has to wait is not admitted at once, and counts as refused.
  void asked(bool admitted_at_once, base::TimePoint now);
  // A slot was taken at this time, which is in the past for an inherited one.
  void opened(base::TimePoint taken);
  // That slot was settled, was called off, or has expired.
  void closed(base::TimePoint taken);
  // Nobody has settled that slot within `hold`.
  void expired(base::TimePoint taken, base::Duration hold, base::TimePoint now);
  // The outcome that it was settled with.
  void measure(base::TimePoint taken, bucket::Outcome outcome, base::TimePoint now);
  // Stops counting the slots whose time is over.
  void advance(base::TimePoint now);

  [[nodiscard]] std::uint32_t allowed() const;
  [[nodiscard]] std::uint32_t counted() const {
    return recent_ + static_cast<std::uint32_t>(cooling_.size());
  }
  // Whether one request may pass although counted() has reached allowed().
  [[nodiscard]] bool wants_scout() const { return stalled_since_ && !scout_; }
  // When `advance` will next lower counted(), or ask for a scout.
  [[nodiscard]] base::TimePoint next_release() const;

  [[nodiscard]] adapt::Status status(base::TimePoint now) const;
  [[nodiscard]] bool at_floor() const;
  [[nodiscard]] const adapt::Controller& controller() const { return controller_; }

 private:
  // Open slots that were taken at about the same time.
  struct Cohort {
    base::TimePoint first;
    base::TimePoint last;
    std::uint32_t open = 0;
  };

  void observe(base::TimePoint now, const adapt::Tally& tally);
  // The cohort that a slot of this time is in, or end() if it is older than all.
  std::vector<Cohort>::iterator cohort_of(base::TimePoint taken);
  // Whether the service has answered in time while a slot of this time was late.
  [[nodiscard]] bool overtaken(base::TimePoint taken, base::Duration lifetime) const;
  // How many more slots may stop counting, of such as were overtaken or not.
  [[nodiscard]] std::uint32_t abandonable(bool were_overtaken) const;
  // When the oldest cohort stops counting; kNever while it may be stuck in the service.
  [[nodiscard]] base::TimePoint first_abandoned(base::Duration lifetime) const;
  // The watched service's cap, if it decides instead of the controller.
  [[nodiscard]] std::optional<double> binding_cap() const;

  adapt::Controller controller_;
  SlotWatch& watch_;
  base::TimePoint measures_from_;
  base::TimePoint cut_at_ = base::TimePoint::min();
  base::TimePoint answered_;                      // the last `ok` of a slot that was not overdue
  std::optional<base::TimePoint> stalled_since_;  // every slot that counts is overdue
  std::optional<base::TimePoint> scout_;          // when its slot was taken
  std::vector<Cohort> cohorts_;                   // oldest first
  std::uint32_t recent_ = 0;                      // their sum
  std::uint32_t abandoned_ = 0;                   // the other open slots
  double leaks_ = 0;                              // about those of the last `hold`
  base::TimePoint leaks_end_;                     // one `hold` after the last
  // When each of the slots that ended with a quick `overload` stops counting.
  std::priority_queue<base::TimePoint, std::vector<base::TimePoint>, std::greater<>> cooling_;
};

}  // namespace brigade::node
