#include "adapt/server_queues.h"

#include <algorithm>
#include <cmath>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

constexpr std::size_t kProcessesMax = 64;
constexpr std::size_t kRoutesOfProcess = 24;
constexpr double kProcessKept = 60;
constexpr double kLowerRemembered = 2;
// Clients no longer report once so many admissions, during so long, had no report.
constexpr std::uint32_t kUnreportedLeast = 8;
constexpr double kUnreportedFor = 10;

}  // namespace

RouteQueues* ServerQueues::process_of(std::uint32_t route) {
  const auto found = processes_.find(route >> kRouteBits);
  return found != processes_.end() ? &found->second : nullptr;
}

InnerQueue* ServerQueues::full_queue(const Visit& visit, double now) {
  if (is_gated_) {
    return nullptr;
  }
  RouteQueues* const process = processes_.size() > 1 ? process_of(visit.route) : nullptr;
  const std::uint32_t route = without_process(visit.route);
  InnerQueue* full =
      process != nullptr ? process->full_queue(visit.route, visit.part, now) : nullptr;
  full = full != nullptr ? full : whole_.full_queue(route, visit.part, now);
  const SlowVisitors* const slow = full != nullptr ? whole_.slow_visitors(route, now) : nullptr;
  return slow != nullptr && !slow->is_slow(visit.visitor, now) ? nullptr : full;
}

bool ServerQueues::has_room(const Visit& visit, double now) {
  const OuterQueue::Server server{.allowed = outer_.allowed_wait(acceptable_),
                                  .quiet = now - active_at_,
                                  .has_requests = whole_.has_requests()};
  informed_ = informed_ || (visit.route != 0 && visit.queued);  // a middleware, which will report
  lower_at_ = visit.part < 1 ? now : lower_at_;
  active_at_ = now;
  waited_too_long_ = !outer_.admits(visit, server, now);
  return !waited_too_long_ && full_queue(visit, now) == nullptr;
}

Shed ServerQueues::refuse(const Visit& visit, double now) {
  if (waited_too_long_) {
    outer_.refuse(now);
  } else if (InnerQueue* const full = full_queue(visit, now)) {
    full->refuse(now);
    return whole_.slow_visitors(without_process(visit.route), now) != nullptr ? Shed::kVisitor
                                                                              : Shed::kRoute;
  }
  return Shed::kRoute;
}

void ServerQueues::enter(std::uint32_t route, double now) {
  began_ = began_.value_or(now);
  whole_.enter(without_process(route), now);
  if (route >> kRouteBits != 0 && processes_.size() < kProcessesMax) {
    processes_.try_emplace(route >> kRouteBits, kRoutesOfProcess);
  }
  if (RouteQueues* const process = process_of(route)) {
    process->enter(route, now);
  }
  silent_since_ = unreported_++ == 0 ? now : silent_since_;
}

void ServerQueues::report(const VisitEnd& end, double now) {
  active_at_ = now;
  unreported_ = 0;
  informed_ = true;
  if (end.kind == VisitEnd::Kind::kServed) {
    outer_.served(std::max(end.latency, 1e-6), now);
  }
  whole_.report(without_process(end.route), end, now);
  if (RouteQueues* const process = process_of(end.route)) {
    process->report(end.route, end, now);
  }
}

void ServerQueues::advance(double now, bool is_cpu_full) {
  Surroundings setting{.acceptable = acceptable_,
                       .began = began_.value_or(now),
                       .has_lower = now - lower_at_ < kLowerRemembered,
                       .is_cpu_full = is_cpu_full};
  whole_.advance(setting, now);
  setting.is_process = true;
  for (auto& [number, process] : processes_) {
    process.advance(setting, now);
  }
  std::erase_if(processes_,
                [&](const auto& entry) { return now - entry.second.used_at() > kProcessKept; });
  if (unreported_ >= kUnreportedLeast && now - silent_since_ > kUnreportedFor + 2 * outer_.work()) {
    informed_ = false;
  }
}

const InnerQueue* ServerQueues::busiest(double now) const {
  for (const auto& [number, process] : processes_) {
    if (const InnerQueue* const own = process.busiest(now); own != nullptr && own->throttles(now)) {
      return own;
    }
  }
  return whole_.busiest(now);
}

bool ServerQueues::throttles(double now) const {
  const InnerQueue* const inner = busiest(now);
  return outer_.throttles(now) || (inner != nullptr && inner->throttles(now));
}

void ServerQueues::describe(CeilingStatus& status, double now) const {
  const InnerQueue* const shown = busiest(now);
  status.in_flight = informed_ ? whole_.in_flight() : 0;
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
