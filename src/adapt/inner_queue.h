// Finds a queue behind the middleware, as for a thread or a database connection, and keeps it short
// (protocol 10.4). It serves applications that name no pool, so it has only their reports to go by.
//
// The problem: slow answers have three causes, and refusing requests cures only the first.
//   a queue      Twice as many requests ahead take twice as long.
//   a delay      A dependency is slow, however few requests are ahead.
//   one visitor  Its requests wait for each other, and those of others pass them.
//
// The method has three steps.
//   1. Measure. Each answer has a latency, and a number of requests that were ahead of it. This
//      class feeds both to its instruments, and sums those up as Evidence. Two instruments find
//      symptoms: QueueSigns and FirstAnswers. A delay that keeps growing has the same symptoms, so
//      Demand, Spacing, Overtaking and Rise tell the two apart. Bypass and Passing notice requests
//      that do not wait.
//   2. Judge. judge() is a pure function of the Evidence, with one row for each rule. Most rules
//      need a symptom and a confirmation, such as a flood, or visitors who leave.
//   3. Bound. A Bound admits as many requests as the queue serves in the work and the allowed wait
//      (Little's law). It is also an experiment, and ends if fewer requests are no quicker.
//
// For example, eight workers need 0.1 s for a request, and the demand jumps from 50 to 140 a
// second. Answers with 60 ahead take 0.75 s, and those with 30 took half of that: a symptom, which
// the flood confirms. The pace is 80 a second, so the bound is about 80 * (0.1 + 0.6) = 56. A probe
// with 60 % of that is quicker, which proves the queue. The bound ends once it has refused nothing
// for seconds.
//
// Nothing is refused without a bound, and only look_for_queue() begins one. RouteQueues keeps an
// InnerQueue for each route, and one that routes share. Its SlowVisitors narrow whom a bound
// refuses.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "adapt/answers.h"
#include "adapt/bound.h"
#include "adapt/bypass.h"
#include "adapt/demand.h"
#include "adapt/evidence.h"
#include "adapt/first_answers.h"
#include "adapt/open_requests.h"
#include "adapt/overtaking.h"
#include "adapt/passing.h"
#include "adapt/queue_signs.h"
#include "adapt/quick_answers.h"
#include "adapt/rise.h"
#include "adapt/spacing.h"
#include "adapt/workers.h"

namespace brigade::adapt {

class InnerQueue {
 public:
  // `part`: how much of the allowed wait the request's class may use.
  [[nodiscard]] bool has_room(double part, double now) const;
  void refuse(double now);
  void enter(double now);
  // The request has ended, and says nothing about the server. `may_have_worked`: it may have needed
  // a worker all the same.
  void drop(double began, bool may_have_worked = false);
  void answer(double began, double latency, bool cut_short);
  // Judges the answers since the last call.
  void advance(const Surroundings& around, double now);

  // It has refused a request lately.
  [[nodiscard]] bool throttles(double now) const { return bound_ && bound_->throttles(now); }
  // There is more than signs for its bound: a proof, or requests that are lost.
  [[nodiscard]] bool is_certain() const;
  // The latency has risen as behind a slow dependency, and has stayed high since.
  [[nodiscard]] bool is_delayed() const { return is_delayed_; }
  // All its requests fail, and it has found no queue to blame.
  [[nodiscard]] bool only_fails() const { return !bound_ && answers_.are_all_cut_short(); }
  [[nodiscard]] bool times_out() const { return newest_.times_out(); }
  [[nodiscard]] double timeout_in_queue() const {
    return bound_ && times_out() ? workers_.patience : 0;
  }
  [[nodiscard]] std::uint32_t in_flight() const { return open_.count(); }
  // 0: there is no bound.
  [[nodiscard]] double most_in_flight(double part) const;
  [[nodiscard]] double latency() const { return newest_.latency; }
  [[nodiscard]] double usual_latency() const { return workers_.usual_latency(); }
  [[nodiscard]] double allowed_latency(double part) const;

  // ---- a route's requests, and `shared`, which has those of other routes too ----

  // They wait about as long as the others.
  [[nodiscard]] bool waits_like(const InnerQueue& shared) const;
  // So they seem to stand in its queue, if it has found one.
  [[nodiscard]] bool stands_in(const InnerQueue& shared) const;
  // They have stood in it during a flood of their own, and are still a good part of it. So their
  // answers are quick only because its bound holds them back.
  [[nodiscard]] bool floods(const InnerQueue& shared) const;
  // They usually take much longer than the others, and do not wait in its queue. Their answers
  // would hide that queue, and change a bound that refuses only others.
  [[nodiscard]] bool is_apart_from(const InnerQueue& shared) const;
  // A route stays under the shared bound while that queue shrinks.
  void follow(const InnerQueue& shared);
  // Those that `shared` still counts.
  [[nodiscard]] std::uint32_t in_flight_in(const InnerQueue& shared) const {
    return open_.count() - open_.count_between(kLongAgo, shared.open_.forgotten_before());
  }

  // ---- requests that do not wait ----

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

 private:
  void note_unhindered(double began, double latency, double ahead);
  void read_answers();
  void look_for_delay();
  [[nodiscard]] bool may_be_one_visitor(double now) const;
  [[nodiscard]] std::optional<Typical> weigh_signs(double seconds, double now);
  [[nodiscard]] Evidence evidence(const std::optional<Typical>& half_queue, double now) const;
  // `seconds`: since the answers before.
  void look_for_queue(double seconds, double now);
  [[nodiscard]] Bound::Sight sight() const;
  void follow_bound(Bound& bound);
  void lift();

  Surroundings around_;
  OpenRequests open_;
  Answers answers_;
  Typical newest_;
  bool has_news_ = false;
  double reported_at_ = 0;

  QueueSigns signs_;
  Demand demand_;
  FirstAnswers first_;
  Spacing spacing_;
  Overtaking overtaking_;
  Rise rise_;
  Bypass bypass_;
  Passing passing_;
  QuickAnswers quick_;

  Workers workers_;
  bool is_delayed_ = false;
  std::optional<Bound> bound_;
  double joined_ = kLongAgo;   // when the shared bound began in which it has last stood
  double flooded_ = kLongAgo;  // likewise, during a flood
};

}  // namespace brigade::adapt
