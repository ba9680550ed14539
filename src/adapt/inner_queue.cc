#include "adapt/inner_queue.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

// The allowed wait: its least, and a multiple of the work. A timeout shortens it.
constexpr double kInnerWait = 0.6;
constexpr double kWaitOfHighest = 1.7;
constexpr double kWaitOfWork = 0.75;
constexpr double kWaitOfWorkAtLeast = 0.15;
constexpr double kOfPatience = 0.6;
constexpr double kSomeCutShort = 0.1;
constexpr double kLeftAnyway = 1.2;  // within this time, some visitors leave any page
constexpr double kManyCutShort = 0.2;
constexpr double kWaiting = 1.6;
constexpr double kJump = 2;
constexpr double kLeastBound = 2;
constexpr double kUnknownWork = 0.25;

// A queue that grows slowly looks like a database that gets slower. So it is left alone unless its
// wait will be this long within so many seconds.
constexpr double kLongWait = 2;
constexpr double kForeseen = 5;
constexpr double kForeseenInProcess = 2;  // each process is one more chance of a false alarm
constexpr double kLongestDelay = 4;
constexpr double kSteepRise = 1.5;  // seconds per second
constexpr double kGrowthInFlood = 1.33;
constexpr double kPaceInFlood = 1.25;
constexpr double kGrowthWithLosses = 1.25;
constexpr double kGrowthOfJump = 3;
constexpr double kScatterOfJump = 0.2;

constexpr double kProbedPart = 0.6;
constexpr double kProbedEvery = 5;
constexpr double kRoundsDiffer = 0.3;  // in the logarithm of the requests ahead
constexpr double kProvenSlope = 0.6;
constexpr double kNoQueueSlope = 0.3;
constexpr double kSlopeOfJump = 0.4;
constexpr double kSteepestSlope = 2;
// Seconds, and as many timeouts, in which a hidden backlog must have drained.
constexpr double kBlindFor = 8;
constexpr double kUnbearable = 10;

constexpr double kBatchDelay = 0.1;  // for which clients collect reports
constexpr double kLately = 2;
constexpr double kRemembered = 60;

}  // namespace

// ---- requests ----

double InnerQueue::work() const {
  return std::max(work_, usual_latency());
}

double InnerQueue::allowed_latency(double part) const {
  const bool is_proven = bound_ && proven_at_ >= bound_->began;
  double least = is_proven ? std::clamp(3 * work(), kInnerWait / 2, kInnerWait) : kInnerWait;
  if (part == 1 && bound_ && setting_.has_lower) {
    least *= kWaitOfHighest;  // shedding the lower class may be enough
  }
  double wait = std::max({least, kWaitOfWork * work(), setting_.acceptable - work()});
  if (patience_ > 0) {
    wait = std::clamp(kOfPatience * patience_ - work(), kWaitOfWorkAtLeast * work(), wait);
  }
  return work() + part * wait;
}

double InnerQueue::most_in_flight(double part) const {
  if (!bound_) {
    return 0;
  }
  // In a short queue, a class's part of the wait may leave too little room for the highest.
  const bool yields =
      part < 1 && proven_at_ >= bound_->began && reported_at_ - highest_refused_at_ < kLately;
  const double most = bound_->pace * allowed_latency(yields ? 0 : part) + 0.5;
  if (is_blind()) {
    return std::max(kLeastBound, most / 4);
  }
  // A probe spares the classes that have much room.
  const bool is_probed =
      kProbedPart * most < 1.5 * bound_->at_most && !(part == 1 && bound_->spares_highest);
  return std::max({kLeastBound, yields ? 0 : bound_->at_least,
                   is_probed ? std::min(most, bound_->at_most) : most});
}

bool InnerQueue::has_room(double part, double now) const {
  const double unreported = std::min(now - reported_at_, kBatchDelay) - kBatchDelay / 2;
  return !bound_ || open_.count() < most_in_flight(part) + bound_->pace * unreported;
}

void InnerQueue::refuse(double part, double now) {
  refused_at_ = now;
  highest_refused_at_ = part == 1 ? now : highest_refused_at_;
}

void InnerQueue::enter(double now) {
  open_.add(now);
  backlog_.enter();
  spacing_.enter(now, latency());
}

void InnerQueue::discount(double began) {
  backlog_.drop();
  spacing_.drop(began);
}

bool InnerQueue::throttles(double now) const {
  return bound_ && now - refused_at_ < kLately;
}

bool InnerQueue::waits_like(const InnerQueue& shared) const {
  const double wait = latency() - usual_latency();
  // A slow route's few answers can all be late by chance.
  const double risen = usual_latency() > shared.allowed_latency(1) ? kJump : kWaiting;
  return latency() >= kQuick && newest_.quickest > risen * usual_latency() &&
         wait > shared.latency() / 5 && wait < 2 * shared.latency();
}

bool InnerQueue::stands_in(const InnerQueue& shared) const {
  // Once the queue is short, the routes' latencies differ by their work.
  return shared.bound_ && (waits_like(shared) || floods(shared) ||
                           (joined_ == shared.bound_->began &&
                            latency() > std::max(kQuick, kWaiting * usual_latency())));
}

bool InnerQueue::floods(const InnerQueue& shared) const {
  return shared.bound_ && flooded_ == shared.bound_->began && 3 * in_flight() > shared.in_flight();
}

bool InnerQueue::is_apart_from(const InnerQueue& shared) const {
  const bool is_slow = usual_latency() > shared.allowed_latency(1) ||
                       (usual_latency() > kWaiting * shared.usual_latency() &&
                        (shared.bound_ || shared.latency() > kWaiting * usual_latency()));
  return shared.usual_latency() > 0 && is_slow &&
         (shared.bound_ ? !stands_in(shared) : latency() < kWaiting * usual_latency());
}

void InnerQueue::follow(const InnerQueue& shared) {
  if (stands_in(shared)) {
    joined_ = shared.bound_->began;
    flooded_ = backlog_.is_flooded() ? joined_ : flooded_;
  }
  if (shared.bound_ && shared.bound_->is_older && shared.newest_.began < shared.bound_->began &&
      latency() > shared.latency() / 2 && latency() < 1.5 * shared.latency()) {
    signs_.lower_usual_latency(kUnknownWork);
  }
  if (stands_in(shared) && shared.proven_at_ >= shared.bound_->began &&
      latency() < 1.25 * shared.latency()) {
    signs_.lower_usual_latency(latency() / 3);
  }
}

bool InnerQueue::is_certain() const {
  return bound_ && (proven_at_ >= bound_->began || patience_ > 0 || latency() > kUnbearable);
}

bool InnerQueue::is_bypassed() const {
  // One answer can be quick by chance. That must not open a full server for long.
  return bypass_.seen_since(newest_.began - 1) &&
         (!is_certain() || times_out() || bypass_.is_steady(reported_at_));
}

bool InnerQueue::is_passed() const {
  return is_overtaken() || passing_.has_passed(newest_, usual_latency());
}

// One visitor's slow requests are a flood too, but they are of one route, and its other requests
// pass them. Those must have had the time to come.
bool InnerQueue::may_be_one_visitor(double now) const {
  const bool is_early =
      !routes_wait() && passing_.is_awaited(backlog_.calm_demand(), usual_latency(), now);
  return setting_.is_shared ? !routes_wait() && !setting_.has_crowd
                            : is_early || is_passed() || has_free_workers();
}

bool InnerQueue::has_crowd(double now) const {
  return !setting_.is_process && backlog_.is_flooded() && !may_be_one_visitor(now) &&
         !rise_.is_level() && !spacing_.find(newest_, usual_latency()).is_delay;
}

bool InnerQueue::is_blind() const {
  return answers_.are_all_cut_short() && latency() < 1.15 * patience_;
}

bool InnerQueue::has_outgrown_timeouts() const {
  // A route with few answers may show no more than the timeout of another route's queue.
  const bool joins = times_out() && answers_.are_many_cut_short() &&
                     answers_.last_served().latency > 1.5 * usual_latency() &&
                     std::abs(newest_.quickest_cut - setting_.timeout) < setting_.timeout / 4;
  // An overloaded database looks like a delay, and keeps no order.
  const bool has_climbed =
      is_delayed_ && times_out() && answers_.are_most_cut_short() && !is_passed() &&
      answers_.last_served().latency > std::max(newest_.quickest_cut / 2, kJump * usual_latency());
  return !setting_.is_shared && !setting_.is_process &&
         (joins || has_climbed || signs_.has_outgrown_timeouts(answers_, newest_));
}

// A delay makes visitors leave too. The spacing tells little by then, so its earlier finding holds.
bool InnerQueue::blames_delay() const {
  return (is_delayed_ || setting_.is_delayed) && !(backlog_.is_flooded() && rise_.steps() > 0) &&
         !setting_.is_cpu_full && !answers_.are_most_cut_short();
}

// A queue that only a flood has caused moves faster than the requests came before. If it seems not
// to, the work has got slower too, and that alone may explain the latency.
bool InnerQueue::blames_flood(const Spacing::Finding& found) const {
  const bool is_slower = newest_.ahead / latency() < kPaceInFlood * backlog_.calm_pace();
  const int steps_needed = is_slower ? 2 : found.is_delay ? 1 : 0;
  return backlog_.is_flooded() && !found.is_gentle && !rise_.has_stopped() &&
         rise_.steps() >= steps_needed;
}

void InnerQueue::look_for_delay() {
  if (latency() < kJump * usual_latency()) {
    is_delayed_ = false;
  } else if (!bound_) {
    const Spacing::Finding found = spacing_.find(newest_, usual_latency());
    const bool is_queue = found.is_queue && newest_.cut_short == 0;
    is_delayed_ =
        !is_queue && (is_delayed_ || rise_.is_level() || (found.is_delay && !found.is_steep));
  }
}

// A dependency has become about as slow as visitors wait, however few requests are ahead.
bool InnerQueue::has_jumped() const {
  const Typical few =
      answers_.are_many_cut_short() ? answers_.with_fewer_ahead(newest_) : Typical();
  return few.count >= 2 && newest_.slope_to(few) < kSlopeOfJump;
}

// Right after such a jump, the quickest answers come first. So the latency seems to rise, and far
// more requests are in flight than were ahead of those.
bool InnerQueue::may_be_jumping(double now) const {
  return !backlog_.is_flooded() && now - proven_at_ > kRemembered &&
         open_.count() > kGrowthOfJump * newest_.ahead && newest_.scatter > kScatterOfJump;
}

// A dependency that keeps getting slower shows all signs of a queue, so something else must speak
// for one.
bool InnerQueue::is_confirmed(Hint hint, double now) const {
  if (now - proven_at_ < kRemembered) {
    return true;
  }
  if (is_overtaken() || setting_.others_pass) {
    return false;
  }
  if (answers_.are_many_cut_short() && !blames_delay()) {
    return true;
  }
  const Spacing::Finding found = spacing_.find(newest_, usual_latency());
  const bool is_flooded = blames_flood(found) && !may_be_one_visitor(now);
  // Steady routes beside one that gets slower keep the overtaking from growing.
  const bool is_mixed = setting_.is_shared && !routes_wait();
  if (!found.is_delay && !is_mixed && overtaking(now) == Overtaking::Finding::kQueue) {
    return true;
  }
  if (found.is_delay || found.is_uneven) {
    // An overloaded processor or database looks like one too. In the shared queue, a changing mix
    // of routes could pass for that.
    const bool may_overrule =
        !setting_.is_shared && !(found.is_delay && (setting_.is_process || is_bypassed()));
    return (is_flooded && may_overrule && open_.count() > kGrowthInFlood * newest_.ahead) ||
           (setting_.is_cpu_full && latency() > work() + kLongestDelay);
  }
  const bool has_losses = newest_.cut_short > kSomeCutShort && latency() > kLeftAnyway;
  return hint == Hint::kOlder ||
         (!blames_delay() && (found.is_queue || setting_.is_cpu_full ||
                              (hint == Hint::kSigns && (is_flooded || has_losses))));
}

// ---- answers ----

void InnerQueue::answer(double began, double latency, bool cut_short) {
  const double ahead = open_.end(began);
  if (setting_.is_shared && began < open_.forgotten_before()) {
    return discount(began);  // most others have overtaken it, so it stood in another queue
  }
  if (cut_short && latency < 1.2 * std::max(usual_latency(), newest_.latency / 2)) {
    return discount(began);  // an error, or an impatient visitor
  }
  if (open_.count_between(kLongAgo, began - std::max(3 * std::max(latency, bypass_.work()),
                                                     kQuick)) >= std::max(2.0, ahead / 5)) {
    bypass_.add(began, latency);
  }
  const std::uint32_t older = open_.count_between(kLongAgo, began);
  if (!cut_short || bound_) {
    quick_.add(latency, older > 0);
  }
  if (quick_.is_beside_slow(latency)) {
    answers_.forget_last_served();  // so that failures beside it are not taken for all
    backlog_.note_bypass();
    return discount(began);
  }
  answers_.add({.began = began,
                .ahead = ahead,
                .latency = latency,
                .overtook = cut_short ? answers_.last_served().overtook
                                      : open_.count_between(began - latency, began) / ahead,
                .cut_short = cut_short});
  if (!cut_short && latency > patience_ && latency < 2 * patience_) {
    patience_ = 1.2 * latency;  // others wait longer
  }
  backlog_.answer(latency, cut_short, older / ahead);
  first_.add(began, latency);
  if (!cut_short) {
    note_unhindered(began, latency, ahead);
    spacing_.answer(began, latency);
    overtaking_.answer(began, latency, newest_.latency, usual_latency());
  }
  has_news_ = true;
}

void InnerQueue::note_unhindered(double began, double latency, double ahead) {
  if (setting_.is_shared || !Passing::is_unhindered(latency, usual_latency())) {
    return;
  }
  passing_.note_unhindered(began);
  if (4 * latency > bypass_.work() && began > newest_.began &&
      open_.count_between(kLongAgo, began) >= std::max(2.0, ahead / 4)) {
    passing_.note_overtaking(began + latency, newest_.mean_latency / usual_latency());
  }
}

Typical InnerQueue::judged(Typical answers) const {
  // A median would hide the longest of several queues.
  answers.latency = bound_ && bound_->is_unordered ? answers.mean_latency : answers.latency;
  return answers;
}

void InnerQueue::advance(const Setting& setting, double now) {
  setting_ = setting;
  if (std::exchange(has_news_, false)) {
    const double seconds = now - std::exchange(reported_at_, now);
    const Typical before = std::exchange(newest_, judged(answers_.newest()));
    if (latency() >
        kJump * before.latency * std::max(1.0, newest_.ahead / std::max(before.ahead, 1.0))) {
      answers_.forget_quicker(latency() / 2);  // the work has changed
    }
    passing_.follow(before, newest_, usual_latency(), setting.is_process, now);
    open_.forget_before(newest_.began - std::max(2 * newest_.mean_latency, 1.0));
    rise_.follow(newest_, usual_latency());
    look_for_delay();
    bound_ ? follow_queue(*bound_, seconds, now) : look_for_queue(seconds, now);
  }
  const double pace = backlog_.advance(std::max(work(), setting.acceptable), now).value_or(0);
  // Otherwise most requests in flight are not of those whose answers count.
  const bool explains_wait = 3 * pace * newest_.mean_latency > newest_.ahead;
  if (explains_wait && !bound_ && !setting.is_process && !has_jumped() &&
      is_confirmed(setting.is_shared ? Hint::kSharedBacklog : Hint::kSigns, now)) {
    work_ = std::min(work(), latency() / 4);  // a new node has taken the queue as usual
    signs_.lower_usual_latency(work_);
    bound_ = {.began = now, .pace = pace, .before = newest_, .is_unordered = true};
  }
  open_.forget_before(now - std::max(kRemembered, 4 * latency()));
  if (bound_ && now - reported_at_ > kLately + 2 * std::min(latency(), allowed_latency(1))) {
    lift(0);  // the requests in flight may have died with their process
  }
  patience_ = bound_ || now - proven_at_ < kRemembered ? patience_ : 0;
}

void InnerQueue::look_for_queue(double seconds, double now) {
  // Weaker signs will do if the demand has risen, and a lower class can bear the doubt.
  const bool is_flooded = backlog_.is_flooded() && setting_.has_lower;
  // So they will if visitors already leave. Slower work varies too much for the usual signs.
  const bool loses_visitors = newest_.cut_short > kSomeCutShort &&
                              open_.count() > kGrowthWithLosses * newest_.ahead &&
                              overtaking(now) != Overtaking::Finding::kNone;
  const double growth = loses_visitors || (is_flooded && routes_wait()) ? 3 : is_flooded ? 2 : 0;
  const double in_flight = std::max<double>(open_.count(), growth * (newest_.ahead + 1));
  if (const auto older = first_.rise(newest_, setting_.began);
      older && open_.count() > newest_.ahead && is_confirmed(Hint::kOlder, now)) {
    work_ = 0;
    signs_.lower_usual_latency(kUnknownWork);
    bound_ = {.began = now,
              .pace = open_.count() / (latency() * (1 + *older)),
              .before = newest_,
              .is_unordered = true,
              .is_older = true};
  } else if (has_outgrown_timeouts()) {
    const Answer& served = answers_.last_served();
    patience_ = newest_.quickest_cut;
    work_ = served.latency / 2;
    bound_ = {.began = now, .pace = served.ahead / served.latency, .before = newest_};
  } else if (setting_.is_shared && setting_.bounded_routes > 1 &&
             (backlog_.is_flooded() || (times_out() && !blames_delay()))) {
    // Each route's rounds would find no queue, because the others keep it full.
    work_ = 0;
    signs_.lower_usual_latency(setting_.bounded_work);
    bound_ = {
        .began = now, .pace = newest_.ahead / latency(), .before = newest_, .is_unordered = true};
  } else if (const auto few = signs_.weigh(answers_, newest_, in_flight, work(), seconds)) {
    const double pace = newest_.ahead / latency();
    const double rise = (latency() - few->latency) / std::max(newest_.began - few->began, 0.01);
    const double foreseen = setting_.is_process ? kForeseenInProcess : kForeseen;
    const bool is_urgent = is_flooded || now - proven_at_ < kRemembered ||
                           latency() + foreseen * rise > work() + kLongWait;
    // Without chance gaps, only this tells a queue from a dependency that gets slower.
    const bool runs_away =
        spacing_.is_paced() && rise > kSteepRise && latency() > kLongWait && !is_overtaken();
    const bool is_long = is_urgent && open_.count() > pace * allowed_latency(1) &&
                         (runs_away || is_confirmed(Hint::kSigns, now));
    if (open_.count() > newest_.ahead && !may_be_jumping(now) &&
        (is_long || (answers_.are_many_cut_short() && !blames_delay()))) {
      work_ = few->latency / (setting_.has_lower ? 2 : 1);
      bound_ = {.began = now,
                .pace = pace,
                .before = newest_,
                .first_growth = std::min(open_.count() / newest_.ahead, 2.2),
                .is_evident = overtaking(now) == Overtaking::Finding::kQueue};
    }
  } else if (!times_out() && !signs_.any() && !backlog_.grows() &&
             (!setting_.others_queue || usual_latency() == 0)) {
    signs_.learn(newest_);
    if (!is_bypassed() && !backlog_.is_flooded()) {
      bypass_.learn(newest_.mean_latency);
    }
    work_ *= latency() < work_ / 2 ? 0.9 : 1;
  }
}

// ---- the bound ----

void InnerQueue::follow_queue(Bound& bound, double seconds, double now) {
  if (newest_.cut_short >= kManyCutShort && answers_.are_many_cut_short()) {
    patience_ = patience_ > 0 ? std::min(patience_, newest_.quickest_cut) : newest_.quickest_cut;
  }
  const bool is_short = 2 * open_.count() < most_in_flight(1) && latency() < 1.5 * work();
  if (now - std::max(refused_at_, bound.began) > (is_short ? 1 : 2) * (kLately + latency())) {
    return lift(kProbedPart * latency());
  }
  if (is_blind()) {
    bound.round_began = now;
    bound.before = {};
    if (now - std::max(bound.began, answers_.last_served().began) > kBlindFor * (1 + latency())) {
      answers_.forget_last_served();
      lift(latency());
    }
    return;
  }
  bound.is_in_flood = bound.is_in_flood || backlog_.is_flooded();
  bound.longest = std::max(bound.longest, latency());
  bound.pace += times_out() ? 0 : 0.3 * (newest_.ahead / latency() - bound.pace);
  if (bound.is_older && newest_.began < bound.began) {
    bound.before = newest_;  // the first answers had uncounted requests ahead
  }
  // The backlog from before the bound must go on to look like a queue.
  if (!bound.is_unordered && newest_.began < bound.began && newest_.cut_short == 0 &&
      patience_ == 0) {
    signs_.weigh(answers_, newest_, bound.first_growth * newest_.ahead, 0, seconds);
    bound.before = newest_;
    const double change = std::abs(bound.pace / bound.first_pace - 1);
    if (!bound.is_evident && !signs_.any() && (change > 0.25 || newest_.scatter > 0.12)) {
      // A flood of heavier requests changes the pace too.
      if (!bound.is_in_flood || (change > 0.5 && !setting_.has_lower)) {
        return lift(0);
      }
      bound.is_unordered = true;
    }
  }
  const Typical round = judged(answers_.since(bound.round_began));
  // The quickest of a round are answered first, so wait for the others.
  if (static_cast<double>(round.count) >= std::clamp(round.ahead, 4.0, 16.0) &&
      newest_.began > bound.round_began +
                          std::min(0.2 + 3 * (round.scatter + round.overtook), 1.0) * latency()) {
    judge_round(bound, round, now);
  }
}

void InnerQueue::judge_round(Bound& bound, const Typical& round, double now) {
  const Typical before = bound.before;
  bound.round_began = now;
  bound.spares_highest = setting_.has_lower && bound.at_most == 0;
  bound.at_most = bound.at_least = 0;
  const bool differs =
      before.count > 0 && std::abs(std::log(round.ahead / before.ahead)) > kRoundsDiffer;
  bound.before = differs || before.count == 0 ? round : before;
  const double quicker = differs ? std::min(round.latency, before.latency) : round.latency;
  const bool is_doubted = proven_at_ < bound.began && patience_ == 0;
  const double slope = differs ? round.slope_to(before) : 1;
  const bool is_at_least = round.ahead <= kLeastBound + (differs ? 0 : 1);  // no probe can differ
  // A queue has one pace. A dependency that keeps getting slower has not.
  const bool slows = is_doubted && !bound.is_unordered && round.ahead > 12 && before.count > 0 &&
                     round.ahead / round.latency < 0.75 * before.ahead / before.latency;
  // In a flood, the bound also changes the mix of light and heavy requests.
  const bool is_too_steep = is_doubted && slope > kSteepestSlope && !bound.is_in_flood;
  if (slope < kNoQueueSlope || slows || is_too_steep || is_at_least) {
    const bool fails_anyway =
        before.began > bound.began && std::min(round.cut_short, before.cut_short) > kManyCutShort;
    if (fails_anyway && setting_.failing_routes > 1 &&
        now - bound.began < kBlindFor * (1 + latency())) {
      bound.at_most = kProbedPart * round.ahead;  // other routes may keep the queue full
      bound.before = before;
      return;
    }
    // Rounds of few requests differ by chance, so it counts that the longest wait is gone.
    const bool has_helped = round.latency < kProbedPart * bound.longest;
    if (is_doubted && !has_helped && !fails_anyway && bound.is_in_flood &&
        !std::exchange(bound.is_contradicted, true)) {
      // A balancer keeps a flood's queue level, so a bound that ends by chance would not return.
      bound.at_most = kProbedPart * round.ahead;
      bound.before = round;
      return;
    }
    if ((is_doubted && !has_helped) || fails_anyway) {
      proven_at_ = kLongAgo;
      return lift((slope < 0 ? 1.5 : 0.7) * round.latency);
    }
    if (round.cut_short <= kManyCutShort) {
      work_ = round.ahead < before.ahead ? round.latency : quicker;  // workers were idle
    }
    bound.at_least = 1.5 * round.ahead + 1;
    bound.tested_at = now;
  } else if (differs && slope > kProvenSlope &&
             (!is_doubted || (round.ahead < before.ahead && refused_at_ >= bound.began))) {
    work_ = 0.8 * std::min(work_, quicker);
    signs_.lower_usual_latency(quicker);
    if (quicker > 2 * kInnerWait) {
      work_ = std::min(work(), quicker / 8);  // the work may have been measured in the queue
      signs_.lower_usual_latency(work_);
    }
    proven_at_ = bound.tested_at = now;
  } else if (throttles(now) && (is_doubted || round.cut_short > kManyCutShort ||
                                now - bound.tested_at > kProbedEvery + 4 * latency())) {
    bound.at_most = kProbedPart * round.ahead;
    bound.before = round.cut_short > kManyCutShort ? bound.before : round;
  }
}

void InnerQueue::lift(double work) {
  work_ = work;
  is_delayed_ = false;
  signs_.dismiss();
  first_.dismiss();
  bound_.reset();
}

}  // namespace brigade::adapt
