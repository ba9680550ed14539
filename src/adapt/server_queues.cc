#include "adapt/server_queues.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

constexpr std::size_t kRoutesMax = 128;
constexpr double kRouteKept = 60;
constexpr double kUnservedRouteKept = 1;
constexpr double kLowerRemembered = 2;
// Of a report without an age. Clients collect reports for twice as long.
constexpr double kMeanReportDelay = 0.05;
// Clients no longer report once so many admissions, during so long, had no report.
constexpr std::uint32_t kUnreportedLeast = 8;
constexpr double kUnreportedFor = 10;

}  // namespace

InnerQueue& ServerQueues::queue_of(std::uint32_t route) {
  const auto found = routes_.find(route);
  return found != routes_.end() ? found->second.queue : routes_[0].queue;
}

InnerQueue* ServerQueues::full_queue(const Visit& visit, double now) {
  if (routes_.size() < kRoutesMax && !routes_.contains(visit.route)) {
    return nullptr;
  }
  InnerQueue& own = queue_of(visit.route);
  // A route's own answers mislead while other routes fill its queue.
  InnerQueue& queue = visit.route != 0 && own.stands_in(shared_) ? shared_ : own;
  // One visitor's requests can show all signs of a queue, while those of others are quick.
  const bool is_spared = visit.part == 1 && own.is_bypassed() && !queue.is_certain();
  return is_spared || queue.has_room(visit.part, now) ? nullptr : &queue;
}

bool ServerQueues::has_room(const Visit& visit, double now) {
  const OuterQueue::Server server{.allowed = outer_.allowed_wait(acceptable_),
                                  .quiet = now - active_at_,
                                  .has_requests = shared_.in_flight() > 0};
  informed_ = informed_ || (visit.route != 0 && visit.queued);  // a middleware, which will report
  lower_at_ = visit.part < 1 ? now : lower_at_;
  active_at_ = now;
  waited_too_long_ = !outer_.admits(visit, server, now);
  return !waited_too_long_ && full_queue(visit, now) == nullptr;
}

void ServerQueues::refuse(const Visit& visit, double now) {
  if (waited_too_long_) {
    outer_.refuse(now);
  } else if (InnerQueue* const full = full_queue(visit, now)) {
    full->refuse(now);
  }
}

void ServerQueues::enter(std::uint32_t route, double now) {
  Route& own = routes_[routes_.size() < kRoutesMax || routes_.contains(route) ? route : 0];
  own.used_at = now;
  own.queue.enter(now);
  shared_.enter(now);
  silent_since_ = unreported_++ == 0 ? now : silent_since_;
}

void ServerQueues::report(const VisitEnd& end, double now) {
  const double latency = std::max(end.latency, 1e-6);
  const double began = now - end.age.value_or(latency + kMeanReportDelay);
  active_at_ = now;
  unreported_ = 0;
  informed_ = true;
  if (end.kind == VisitEnd::Kind::kIgnored) {
    queue_of(end.route).drop(began);
    return shared_.drop(began);
  }
  const bool cut_short = end.kind == VisitEnd::Kind::kCutShort;
  if (!cut_short) {
    outer_.served(latency, now);
  }
  queue_of(end.route).answer(began, latency, cut_short);
  end.route != 0 && latency >= InnerQueue::kQuick ? shared_.answer(began, latency, cut_short)
                                                  : shared_.drop(began);
}

void ServerQueues::advance(double now) {
  const bool has_lower = now - lower_at_ < kLowerRemembered;
  shared_.advance({.acceptable = acceptable_, .has_lower = has_lower, .is_shared = true}, now);
  for (auto& [number, route] : routes_) {
    route.queue.follow(shared_);
    route.queue.advance(
        {.acceptable = acceptable_, .others_queue = shared_.throttles(now), .has_lower = has_lower},
        now);
  }
  // A visitor may invent routes. Those are seldom served.
  std::erase_if(routes_, [&](const auto& entry) {
    const auto& [queue, used_at] = entry.second;
    return routes_.size() > kRoutesMax / 2 && queue.in_flight() == 0 &&
           now - used_at > (queue.latency() > 0 ? kRouteKept : kUnservedRouteKept);
  });
  if (unreported_ >= kUnreportedLeast && now - silent_since_ > kUnreportedFor + 2 * outer_.work()) {
    informed_ = false;
  }
}

bool ServerQueues::throttles(double now) const {
  return outer_.throttles(now) || shared_.throttles(now) ||
         std::ranges::any_of(routes_,
                             [&](const auto& entry) { return entry.second.queue.throttles(now); });
}

void ServerQueues::describe(CeilingStatus& status, double now) const {
  // The queue that refuses, or else that of the busiest route.
  const auto rank = [&](const InnerQueue& queue) {
    return std::tuple(queue.throttles(now), queue.latency() > 0, queue.in_flight());
  };
  const InnerQueue* shown = shared_.throttles(now) ? &shared_ : nullptr;
  for (const auto& [number, route] : routes_) {
    shown = shown == nullptr || rank(route.queue) >= rank(*shown) ? &route.queue : shown;
    status.in_flight += informed_ ? route.queue.in_flight() : 0;
  }
  if (shown != nullptr && informed_ && shown->latency() > 0) {
    status.latency = to_duration(shown->latency());
    status.usual_latency = to_duration(shown->usual_latency());
    status.allowed_latency = to_duration(shown->allowed_latency(1));
  }
  if (shown != nullptr && shown->throttles(now)) {
    status.cause = shown->times_out() ? Reason::kOverload : Reason::kLatency;
    status.most_in_flight =
        static_cast<std::uint32_t>(std::min(std::ceil(shown->most_in_flight(1)), 1e9));
  } else if (outer_.throttles(now)) {
    status.cause = Reason::kLatency;
    status.latency = to_duration(outer_.work() + outer_.wait());
    status.usual_latency = to_duration(outer_.work());
    status.allowed_latency = to_duration(outer_.work() + outer_.allowed_wait(acceptable_));
  }
}

}  // namespace brigade::adapt
