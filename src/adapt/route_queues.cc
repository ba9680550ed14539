#include "adapt/route_queues.h"

#include <algorithm>
#include <tuple>

namespace brigade::adapt {
namespace {

constexpr double kAdvancedEvery = 0.2;
constexpr std::uint32_t kLeastInShared = 2;
constexpr double kRouteKept = 60;
constexpr double kUnservedRouteKept = 1;
// Of a report without an age. Clients collect reports for twice as long.
constexpr double kMeanReportDelay = 0.05;

}  // namespace

RouteQueues::Route& RouteQueues::entry_of(std::uint32_t route) {
  const auto found = routes_.find(route);
  return found != routes_.end() ? found->second : routes_[0];
}

bool RouteQueues::is_apart(const InnerQueue& queue) const {
  return queue.is_apart_from(shared_) || queue.has_free_workers() || queue.is_passed();
}

InnerQueue* RouteQueues::full_queue(std::uint32_t route, double part, double now) {
  if (routes_.size() < routes_max_ && !routes_.contains(route)) {
    return nullptr;
  }
  InnerQueue& own = entry_of(route).queue;
  // A route's own answers mislead while other routes fill its queue.
  InnerQueue& queue = route != 0 && own.stands_in(shared_) ? shared_ : own;
  // One visitor's requests can show all signs of a queue, while those of others are quick.
  const bool is_spared =
      own.has_free_workers() || (!queue.is_certain() && !own.floods(shared_) &&
                                 (own.is_overtaken() || (part == 1 && own.is_bypassed())));
  // The shared count includes routes that are apart. They alone must not fill the bound.
  const bool is_starved = &queue == &shared_ && shared_.in_flight() < apart_ + kLeastInShared;
  return is_spared || is_starved || queue.has_room(part, now) ? nullptr : &queue;
}

const SlowVisitors* RouteQueues::slow_visitors(std::uint32_t route, double now) {
  const Route& own = entry_of(route);
  if (own.queue.stands_in(shared_) && shared_visitors_.crowd_surely_waits(now)) {
    return nullptr;  // a route may have only a few visitors
  }
  // A visitor that uses many routes has few answers on each.
  const bool asks_shared = !own.visitors.explain_wait(now) && own.queue.most_in_flight(1) == 0;
  const SlowVisitors& visitors = asks_shared ? shared_visitors_ : own.visitors;
  return visitors.explain_wait(now) ? &visitors : nullptr;
}

void RouteQueues::enter(std::uint32_t route, double now) {
  Route& own = routes_[routes_.size() < routes_max_ || routes_.contains(route) ? route : 0];
  own.used_at = used_at_ = now;
  own.queue.enter(now);
  shared_.enter(now);
}

void RouteQueues::report(std::uint32_t route, const VisitEnd& end, double now) {
  due_at_ = 0;
  const double latency = std::max(end.latency, 1e-6);
  const double began = now - end.age.value_or(latency + kMeanReportDelay);
  if (end.kind == VisitEnd::Kind::kIgnored) {
    entry_of(route).queue.drop(began);
    return shared_.drop(began);
  }
  const bool cut_short = end.kind == VisitEnd::Kind::kCutShort;
  Route& entry = entry_of(route);
  InnerQueue& own = entry.queue;
  entry.visitors.answer(end.visitor, latency, own.usual_latency(), now);
  own.answer(began, latency, cut_short);
  const bool may_have_queued = route != 0 && !is_apart(own) &&
                               !entry.visitors.waits_alone(end.visitor, now) && latency >= kQuick &&
                               (!own.only_fails() || shared_.throttles(now));
  if (may_have_queued && !own.only_fails()) {
    shared_visitors_.answer(end.visitor, latency, own.usual_latency(), now);
  }
  if (may_have_queued) {
    return shared_.answer(began, latency, cut_short);
  }
  shared_.drop(began, latency >= kQuick && !own.is_apart_from(shared_));
}

void RouteQueues::advance(Surroundings around, double now) {
  if (now < due_at_) {
    return;  // the reports were of another process
  }
  due_at_ = now + kAdvancedEvery;
  apart_ = 0;
  for (const auto& [number, route] : routes_) {
    apart_ += is_apart(route.queue) ? route.queue.in_flight_in(shared_) : 0;
    const bool waits = route.queue.waits_like(shared_) && !route.queue.only_fails();
    around.waiting_routes += waits ? 1 : 0;
    around.has_crowd = around.has_crowd || (waits && route.queue.has_crowd(now));
    if (waits && route.queue.throttles(now)) {
      ++around.bounded_routes;
      around.bounded_work = std::max(around.bounded_work, route.queue.usual_latency());
    }
    around.timeout = std::max(around.timeout, route.queue.timeout_in_queue());
  }
  around.is_shared = true;
  shared_.advance(around, now);
  around.is_shared = false;
  around.shared_refuses = shared_.throttles(now);
  around.is_delayed = shared_.is_delayed();
  for (auto& [number, route] : routes_) {
    route.queue.follow(shared_);
    around.others_pass = route.visitors.others_pass(now);
    route.queue.advance(around, now);
  }
  // A visitor may invent routes. Those are seldom served.
  std::erase_if(routes_, [&](const auto& entry) {
    const InnerQueue& queue = entry.second.queue;
    return routes_.size() > routes_max_ / 2 && queue.in_flight() == 0 &&
           now - entry.second.used_at > (queue.latency() > 0 ? kRouteKept : kUnservedRouteKept);
  });
}

const InnerQueue* RouteQueues::busiest(double now) const {
  const auto rank = [&](const InnerQueue& queue) {
    return std::tuple(queue.throttles(now), queue.latency() > 0, queue.in_flight());
  };
  const InnerQueue* found = shared_.throttles(now) ? &shared_ : nullptr;
  for (const auto& [number, route] : routes_) {
    found = found == nullptr || rank(route.queue) >= rank(*found) ? &route.queue : found;
  }
  return found;
}

std::uint32_t RouteQueues::in_flight() const {
  std::uint32_t sum = 0;
  for (const auto& [number, route] : routes_) {
    sum += route.queue.in_flight();
  }
  return sum;
}

}  // namespace brigade::adapt
