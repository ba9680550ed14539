#include "adapt/inner_queue.h"

#include <algorithm>
#include <utility>

#include "adapt/judge.h"

namespace brigade::adapt {
namespace {

// Times the usual latency.
constexpr double kWaiting = 1.6;
constexpr double kJump = 2;

constexpr double kGrowthWithLosses = 1.25;

constexpr double kBatchDelay = 0.1;  // for which clients collect reports
// For so many seconds after a proof, a new bound needs no other confirmation.
constexpr double kRemembered = 60;

}  // namespace

// ---- requests ----

double InnerQueue::allowed_latency(double part) const {
  return Bound::allowed_latency(bound_ ? &*bound_ : nullptr, part, sight(), workers_);
}

double InnerQueue::most_in_flight(double part) const {
  return bound_ ? bound_->most_in_flight(part, sight(), workers_) : 0;
}

bool InnerQueue::has_room(double part, double now) const {
  const double unreported = std::min(now - reported_at_, kBatchDelay) - kBatchDelay / 2;
  return !bound_ || open_.count() < most_in_flight(part) + bound_->pace() * unreported;
}

void InnerQueue::refuse(double now) {
  if (bound_) {
    bound_->refuse(now);
  }
}

void InnerQueue::enter(double now) {
  open_.add(now);
  demand_.enter();
  spacing_.enter(now, latency());
}

bool InnerQueue::is_certain() const {
  return bound_ && (bound_->state() == Bound::State::kProven || workers_.patience > 0);
}

// ---- the shared queue ----

bool InnerQueue::waits_like(const InnerQueue& shared) const {
  const double wait = latency() - usual_latency();
  return latency() >= kQuick && newest_.quickest > kWaiting * usual_latency() &&
         wait > shared.latency() / 5 && wait < 2 * shared.latency();
}

bool InnerQueue::stands_in(const InnerQueue& shared) const {
  // Once the queue is short, the routes' latencies differ by their work.
  return shared.bound_ && (waits_like(shared) || floods(shared) ||
                           (joined_ == shared.bound_->began() &&
                            latency() > std::max(kQuick, kWaiting * usual_latency())));
}

bool InnerQueue::floods(const InnerQueue& shared) const {
  return shared.bound_ && flooded_ == shared.bound_->began() &&
         3 * in_flight() > shared.in_flight();
}

bool InnerQueue::is_apart_from(const InnerQueue& shared) const {
  const bool is_slow = usual_latency() > shared.allowed_latency(1) ||
                       (usual_latency() > kWaiting * shared.usual_latency() &&
                        (shared.bound_ || shared.latency() > kWaiting * usual_latency()));
  return shared.usual_latency() > 0 && is_slow &&
         (shared.bound_ ? !stands_in(shared) : latency() < kWaiting * usual_latency());
}

void InnerQueue::follow(const InnerQueue& shared) {
  if (!shared.bound_) {
    return;
  }
  const Bound& bound = *shared.bound_;
  if (stands_in(shared)) {
    joined_ = bound.began();
    flooded_ = demand_.is_flooded() ? joined_ : flooded_;
  }
  // The usual latency may have been measured in that queue.
  if (bound.is_older() && shared.newest_.began < bound.began() &&
      latency() > shared.latency() / 2 && latency() < 1.5 * shared.latency()) {
    workers_.lower_usual_latency(Bound::kUnknownWork);
  }
}

// ---- requests that do not wait ----

bool InnerQueue::is_bypassed() const {
  return bypass_.seen_since(newest_.began - 1);
}

bool InnerQueue::is_passed() const {
  return is_overtaken() || passing_.has_passed(newest_, usual_latency());
}

// One visitor's slow requests are a flood too, but they are of one route, and its other requests
// pass them. Those must have had the time to come.
bool InnerQueue::may_be_one_visitor(double now) const {
  const bool is_early =
      !around_.routes_wait() && passing_.is_awaited(demand_.calm_demand(), usual_latency(), now);
  return around_.is_shared ? !around_.routes_wait() && !around_.has_crowd
                           : is_early || is_passed() || has_free_workers();
}

bool InnerQueue::has_crowd(double now) const {
  return !around_.is_process && demand_.is_flooded() && !may_be_one_visitor(now) &&
         !spacing_.find(newest_, usual_latency()).is_delay;
}

// ---- measuring ----

void InnerQueue::drop(double began, bool may_have_worked) {
  open_.end(began);
  if (!may_have_worked) {
    demand_.end(false);
  }
  spacing_.drop(began);
}

void InnerQueue::answer(double began, double latency, bool cut_short) {
  const double ahead = open_.end(began);
  if (around_.is_shared && began < open_.forgotten_before()) {
    return spacing_.drop(began);  // most others have overtaken it, so it stood in another queue
  }
  if (cut_short && latency < 1.2 * std::max(usual_latency(), newest_.latency / 2)) {
    return spacing_.drop(began);  // an error, or an impatient visitor
  }
  const double much_older = began - std::max(3 * std::max(latency, bypass_.work()), kQuick);
  if (open_.count_between(kLongAgo, much_older) >= std::max(2.0, ahead / 5)) {
    bypass_.add(began, latency);
  }
  if (!cut_short || bound_) {
    quick_.add(latency, open_.count_between(kLongAgo, began) > 0);
  }
  if (quick_.is_beside_slow(latency)) {
    answers_.forget_last_served();  // so that failures beside it are not taken for all
    demand_.end(false);
    return spacing_.drop(began);
  }
  answers_.add({.began = began,
                .ahead = ahead,
                .latency = latency,
                .overtook = cut_short ? answers_.last_served().overtook
                                      : open_.count_between(began - latency, began) / ahead,
                .cut_short = cut_short});
  demand_.end(true);
  first_.add(began, latency);
  if (!cut_short) {
    note_unhindered(began, latency, ahead);
    spacing_.answer(began, latency);
    overtaking_.answer(began, latency, newest_.latency, usual_latency());
  }
  has_news_ = true;
}

void InnerQueue::note_unhindered(double began, double latency, double ahead) {
  if (around_.is_shared || !Passing::is_unhindered(latency, usual_latency())) {
    return;
  }
  passing_.note_unhindered(began);
  if (4 * latency > bypass_.work() && began > newest_.began &&
      open_.count_between(kLongAgo, began) >= std::max(2.0, ahead / 4)) {
    passing_.note_overtaking(began + latency, newest_.mean_latency / usual_latency());
  }
}

void InnerQueue::read_answers() {
  const Typical before = std::exchange(newest_, answers_.newest());
  if (latency() >
      kJump * before.latency * std::max(1.0, newest_.ahead / std::max(before.ahead, 1.0))) {
    answers_.forget_quicker(latency() / 2);  // the work has changed
  }
  passing_.follow(before, newest_, usual_latency());
  // Streams, and requests whose reports were lost, must not count as in flight for ever.
  open_.forget_before(newest_.began - std::max(2 * newest_.mean_latency, 1.0));
  rise_.follow(newest_, usual_latency());
  look_for_delay();
}

void InnerQueue::look_for_delay() {
  if (latency() < kJump * usual_latency()) {
    is_delayed_ = false;
  } else if (!bound_) {
    const Spacing::Finding found = spacing_.find(newest_, usual_latency());
    const bool is_queue = found.is_queue && newest_.cut_short == 0;
    is_delayed_ = !is_queue && (is_delayed_ || (found.is_delay && !found.is_steep));
  }
}

std::optional<Typical> InnerQueue::weigh_signs(double seconds, double now) {
  // Weaker signs will do if the demand has risen, and a lower class can bear the doubt.
  const bool is_flooded = demand_.is_flooded() && around_.has_lower;
  // So they will if visitors already leave. Slower work varies too much for the usual signs.
  const bool loses_visitors =
      newest_.loses_some() && open_.count() > kGrowthWithLosses * newest_.ahead &&
      overtaking_.find(latency(), usual_latency(), now) != Overtaking::Finding::kNone;
  const double growth = loses_visitors || (is_flooded && around_.routes_wait()) ? 3
                        : is_flooded                                            ? 2
                                                                                : 0;
  const double in_flight = std::max<double>(open_.count(), growth * (newest_.ahead + 1));
  return signs_.weigh(answers_, newest_, in_flight, workers_.work(), seconds);
}

Evidence InnerQueue::evidence(const std::optional<Typical>& half_queue, double now) const {
  const std::optional<double> first_rise = first_.rise(newest_, around_.began);
  const bool has_symptom = half_queue || first_rise;
  return {.around = around_,
          .newest = newest_,
          .last_served = answers_.last_served(),
          .cut_short = answers_.cut_short(),
          .are_all_cut_short = answers_.are_all_cut_short(),
          .in_flight = static_cast<double>(open_.count()),
          .usual_latency = usual_latency(),
          .usual_ahead = workers_.usual_ahead(),
          .calm_pace = demand_.calm_pace(),
          .work = workers_.work(),
          .allowed_latency = allowed_latency(1),
          .was_proven = now - workers_.proven_at < kRemembered,
          .half_queue = half_queue,
          .first_rise = first_rise,
          .spacing = has_symptom ? spacing_.find(newest_, usual_latency()) : Spacing::Finding(),
          .overtaking = has_symptom ? overtaking_.find(latency(), usual_latency(), now)
                                    : Overtaking::Finding::kNone,
          .rise = rise_,
          .is_paced = spacing_.is_paced(),
          .is_flooded = demand_.is_flooded(),
          .is_delayed = is_delayed_,
          .is_overtaken = is_overtaken(),
          .is_passed = is_passed(),
          .is_bypassed = is_bypassed(),
          .may_be_one_visitor = may_be_one_visitor(now)};
}

// ---- judging ----

void InnerQueue::advance(const Surroundings& around, double now) {
  around_ = around;
  demand_.advance(now);
  if (std::exchange(has_news_, false)) {
    const double seconds = now - std::exchange(reported_at_, now);
    read_answers();
    bound_ ? follow_bound(*bound_) : look_for_queue(seconds, now);
  }
  open_.forget_before(now - std::max(kRemembered, 4 * latency()));
  if (bound_ && now - reported_at_ > Bound::kLately + 2 * std::min(latency(), allowed_latency(1))) {
    workers_.found_work = 0;
    lift();  // the requests in flight may have died with their process
  }
  workers_.patience = bound_ || now - workers_.proven_at < kRemembered ? workers_.patience : 0;
}

void InnerQueue::look_for_queue(double seconds, double now) {
  if (const auto verdict = judge(evidence(weigh_signs(seconds, now), now))) {
    bound_.emplace(verdict->start, newest_, workers_, now);
  } else if (!times_out() && !signs_.any() && (!around_.shared_refuses || usual_latency() == 0)) {
    workers_.learn(newest_);
    if (!is_bypassed() && !demand_.is_flooded()) {
      bypass_.learn(newest_.mean_latency);
    }
  }
}

// ---- the bound ----

Bound::Sight InnerQueue::sight() const {
  return {.answers = &answers_,
          .newest = &newest_,
          .acceptable = around_.acceptable,
          .has_lower = around_.has_lower,
          .is_flooded = demand_.is_flooded(),
          .reported_at = reported_at_};
}

void InnerQueue::follow_bound(Bound& bound) {
  bound.follow(sight(), workers_);
  if (bound.state() == Bound::State::kEnded) {
    if (Bound::is_blind(sight(), workers_)) {
      answers_.forget_last_served();  // or the same timeouts would begin the next bound
    }
    lift();
  }
}

void InnerQueue::lift() {
  is_delayed_ = false;
  signs_.dismiss();
  first_.dismiss();
  bound_.reset();
}

}  // namespace brigade::adapt
