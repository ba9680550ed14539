// A queue behind the middleware, as for a thread or a database connection (protocol 10.4). Once the
// answers show one, the requests in flight are bounded, so that the workers stay busy and the wait
// stays short. The bound ends if fewer requests are no quicker.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "adapt/answers.h"
#include "adapt/backlog.h"
#include "adapt/bypass.h"
#include "adapt/first_answers.h"
#include "adapt/open_requests.h"
#include "adapt/overtaking.h"
#include "adapt/passing.h"
#include "adapt/queue_signs.h"
#include "adapt/quick_answers.h"
#include "adapt/rise.h"
#include "adapt/spacing.h"

namespace brigade::adapt {

class InnerQueue {
 public:
  static constexpr double kQuick = QuickAnswers::kQuick;

  struct Setting {
    double acceptable = 0;      // a latency that is no trouble
    double began = 0;           // the first admission of the ceiling
    bool others_queue = false;  // so the present latency may not be the usual one
    bool is_delayed = false;    // the shared queue has found a delay
    bool has_lower = false;     // a lower class has asked lately, on any route
    bool is_cpu_full = false;
    bool has_crowd = false;    // a waiting route has a flood of many visitors
    bool others_pass = false;  // only some visitors of this route are slow
    int waiting_routes = 0;    // their latency has risen as that of the shared queue has
    int bounded_routes = 0;    // those of them that refuse requests for a queue of their own
    double bounded_work = 0;   // the longest usual latency among those
    int failing_routes = 0;    // most of their requests are cut short
    double timeout = 0;        // at which the requests in some route's queue end; 0: none do
    bool is_shared = false;    // so it does not hear of quick answers
    bool is_process = false;   // so it hears of few
  };

  // `part`: how much of the allowed wait the request's class may use.
  [[nodiscard]] bool has_room(double part, double now) const;
  void refuse(double part, double now);
  void enter(double now);
  // The request has ended, and says nothing about the server. `may_have_worked`: it may have needed
  // a worker all the same.
  void drop(double began, bool may_have_worked = false) {
    open_.end(began);
    if (!may_have_worked) {
      backlog_.note_bypass();
    }
    discount(began);
  }
  void answer(double began, double latency, bool cut_short);
  // Judges the answers since the last call.
  void advance(const Setting& setting, double now);

  // It has refused a request lately.
  [[nodiscard]] bool throttles(double now) const;
  // Whether these requests wait about as long as those of `shared`, which has other routes' too.
  [[nodiscard]] bool waits_like(const InnerQueue& shared) const;
  // So they seem to stand in its queue, if it has found one.
  [[nodiscard]] bool stands_in(const InnerQueue& shared) const;
  // They have stood in it during a flood of their own, and are still a good part of it. So their
  // answers are quick only because its bound holds them back.
  [[nodiscard]] bool floods(const InnerQueue& shared) const;
  // They usually take much longer than those of `shared`, and do not wait in it. Their answers
  // would hide its queue, and change a bound that refuses only others.
  [[nodiscard]] bool is_apart_from(const InnerQueue& shared) const;
  // Those that stand in it go on to while it gets shorter, also if their usual latency was measured
  // in it.
  void follow(const InnerQueue& shared);
  // An answer has lately overtaken many much older requests.
  [[nodiscard]] bool is_bypassed() const;
  // Those answers took the usual time.
  [[nodiscard]] bool has_free_workers() const { return is_bypassed() && bypass_.has_worked(); }
  // So did one lately that has overtaken slow ones, if only by a little.
  [[nodiscard]] bool is_overtaken() const { return passing_.has_overtaken(reported_at_); }
  // Or requests that began beside the slow ones have.
  [[nodiscard]] bool is_passed() const;
  // A flood that is not of one visitor, and does not look like a delay.
  [[nodiscard]] bool has_crowd(double now) const;
  // The latency has risen as behind a slow dependency, and has stayed high since.
  [[nodiscard]] bool is_delayed() const { return is_delayed_; }
  // There is more than signs for its bound: a proof, or requests that are lost.
  [[nodiscard]] bool is_certain() const;
  // All its requests fail, and it has found no queue to blame.
  [[nodiscard]] bool only_fails() const { return !bound_ && answers_.are_all_cut_short(); }
  [[nodiscard]] bool times_out() const { return newest_.cut_short > 0.5; }
  [[nodiscard]] double timeout_in_queue() const { return bound_ && times_out() ? patience_ : 0; }
  [[nodiscard]] std::uint32_t in_flight() const { return open_.count(); }
  // Those that `shared` still counts.
  [[nodiscard]] std::uint32_t in_flight_in(const InnerQueue& shared) const {
    return open_.count() - open_.count_between(kLongAgo, shared.open_.forgotten_before());
  }
  // 0: there is no bound.
  [[nodiscard]] double most_in_flight(double part) const;
  [[nodiscard]] double latency() const { return newest_.latency; }
  [[nodiscard]] double usual_latency() const { return signs_.usual_latency(); }
  [[nodiscard]] double allowed_latency(double part) const;

 private:
  static constexpr double kLongAgo = -1e9;
  // What points to a queue.
  enum class Hint : std::uint8_t {
    kSigns,
    kOlder,         // the trouble began before the ceiling, so no flood can have been seen
    kSharedBacklog  // routes that fail or get slower, each by itself, can add up to one
  };
  // It is judged in rounds, each by the requests that it has admitted.
  struct Bound {
    double began = 0;
    double pace = 0;            // of the queue, in requests per second
    Typical before;             // the round with which the next is compared
    double first_growth = 1;    // requests in flight over those ahead, when it began
    bool is_evident = false;    // the overtaking showed a queue then
    bool is_unordered = false;  // there seem to be several queues
    bool is_older = false;      // the queue was there before the first request
    bool is_in_flood = false;
    bool is_contradicted = false;  // by one round
    double longest = 0;            // of the latencies
    double first_pace = pace;
    double round_began = began;
    double tested_at = began;
    // Probes, for this round. 0: none.
    double at_most = 0;
    double at_least = 0;
    bool spares_highest = false;  // a first probe, for which the lower class may be enough
  };

  [[nodiscard]] double work() const;
  [[nodiscard]] bool routes_wait() const { return setting_.waiting_routes > 1; }
  // Requests end at their timeout, so the server may have many more than are in flight.
  [[nodiscard]] bool is_blind() const;
  [[nodiscard]] bool may_be_one_visitor(double now) const;
  [[nodiscard]] bool has_outgrown_timeouts() const;
  [[nodiscard]] bool blames_delay() const;
  [[nodiscard]] bool blames_flood(const Spacing::Finding& found) const;
  [[nodiscard]] bool has_jumped() const;
  [[nodiscard]] bool may_be_jumping(double now) const;
  [[nodiscard]] Overtaking::Finding overtaking(double now) const {
    return overtaking_.find(latency(), usual_latency(), now);
  }
  [[nodiscard]] bool is_confirmed(Hint hint, double now) const;
  [[nodiscard]] Typical judged(Typical answers) const;
  void discount(double began);
  void note_unhindered(double began, double latency, double ahead);
  void look_for_delay();
  void look_for_queue(double seconds, double now);
  void follow_queue(Bound& bound, double seconds, double now);
  void judge_round(Bound& bound, const Typical& round, double now);
  void lift(double work);

  OpenRequests open_;
  Answers answers_;
  Typical newest_;
  bool has_news_ = false;
  bool is_delayed_ = false;
  QueueSigns signs_;
  Backlog backlog_;
  FirstAnswers first_;
  Bypass bypass_;
  QuickAnswers quick_;
  Passing passing_;
  Rise rise_;
  Spacing spacing_;
  Overtaking overtaking_;
  Setting setting_;
  std::optional<Bound> bound_;
  double work_ = 0;      // the latency without a queue, if that is above the usual one
  double patience_ = 0;  // after which requests in the queue are cut short; 0: not known
  double reported_at_ = 0;
  double refused_at_ = kLongAgo;
  double highest_refused_at_ = kLongAgo;
  double joined_ = kLongAgo;     // when the shared bound began in which it has last stood
  double flooded_ = kLongAgo;    // likewise, during a flood
  double proven_at_ = kLongAgo;  // fewer requests were quicker
};

}  // namespace brigade::adapt
