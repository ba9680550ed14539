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

InnerQueue& RouteQueues::queue_of(std::uint32_t route) {
  const auto found = routes_.find(route);
  return found != routes_.end() ? found->second.queue : routes_[0].queue;
}

InnerQueue* RouteQueues::full_queue(std::uint32_t route, double part, double now) {
  if (routes_.size() < routes_max_ && !routes_.contains(route)) {
    return nullptr;
  }
  InnerQueue& own = queue_of(route);
  // A route's own answers mislead while other routes fill its queue.
  InnerQueue& queue = route != 0 && own.stands_in(shared_) ? shared_ : own;
  // One visitor's requests can show all signs of a queue, while those of others are quick.
  const bool is_spared =
      own.has_free_workers() || (!queue.is_certain() && !own.floods(shared_) &&
                                 (own.is_overtaken() || (part == 1 && own.is_bypassed())));
  // The shared count includes slow routes that are apart. They alone must not fill the bound.
  const bool is_starved = &queue == &shared_ && shared_.in_flight() < apart_ + kLeastInShared;
  return is_spared || is_starved || queue.has_room(part, now) ? nullptr : &queue;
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
    queue_of(route).drop(began);
    return shared_.drop(began);
  }
  const bool cut_short = end.kind == VisitEnd::Kind::kCutShort;
  InnerQueue& own = queue_of(route);
  own.answer(began, latency, cut_short);
  const bool may_have_queued = route != 0 && !own.is_apart_from(shared_) &&
                               latency >= InnerQueue::kQuick && !own.has_free_workers() &&
                               !own.is_passed() && (!own.only_fails() || shared_.throttles(now));
  may_have_queued ? shared_.answer(began, latency, cut_short) : shared_.drop(began);
}

void RouteQueues::advance(InnerQueue::Setting setting, double now) {
  if (now < due_at_) {
    return;  // the reports were of another process
  }
  due_at_ = now + kAdvancedEvery;
  apart_ = 0;
  for (const auto& [number, route] : routes_) {
    const InnerQueue& own = route.queue;
    const bool is_apart = own.is_apart_from(shared_) || own.has_free_workers() || own.is_passed();
    apart_ += is_apart ? own.in_flight_in(shared_) : 0;
    const bool waits = route.queue.waits_like(shared_) && !route.queue.only_fails();
    setting.waiting_routes += waits ? 1 : 0;
    setting.has_crowd = setting.has_crowd || (waits && route.queue.has_crowd(now));
    if (waits && route.queue.throttles(now)) {
      ++setting.bounded_routes;
      setting.bounded_work = std::max(setting.bounded_work, route.queue.usual_latency());
    }
    setting.failing_routes += route.queue.times_out() ? 1 : 0;
    setting.timeout = std::max(setting.timeout, route.queue.timeout_in_queue());
  }
  setting.is_shared = true;
  shared_.advance(setting, now);
  setting.is_shared = false;
  setting.others_queue = shared_.throttles(now);
  setting.is_delayed = shared_.is_delayed();
  for (auto& [number, route] : routes_) {
    route.queue.follow(shared_);
    route.queue.advance(setting, now);
  }
  // A visitor may invent routes. Those are seldom served.
  std::erase_if(routes_, [&](const auto& entry) {
    const auto& [queue, used_at] = entry.second;
    return routes_.size() > routes_max_ / 2 && queue.in_flight() == 0 &&
           now - used_at > (queue.latency() > 0 ? kRouteKept : kUnservedRouteKept);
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
