#include "app/relay.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <variant>

namespace brigade::app {

// ---- asking ----

node::RelayRequest Relay::request_of(std::span<const node::AcquireRequest> requests, bool several) {
  node::RelayRequest relayed{.several = several};
  for (const node::AcquireRequest& one : requests) {
    relayed.acquires.push_back({.limit = std::string(one.limit),
                                .key = std::string(one.key),
                                .cost = one.cost,
                                .priority = std::string(one.priority),
                                .id = std::string(one.id),
                                .slot_name = std::string(one.slot_name),
                                .call = std::string(one.call),
                                .user = one.user,
                                .peek = one.peek,
                                .charge = one.charge,
                                .repeatable = one.repeatable});
  }
  return relayed;
}

node::RelayRequest Relay::request_of(const node::ThrottleRequest& request) {
  return {.throttle = node::RelayedThrottle{.key = std::string(request.key),
                                            .max_burst = request.max_burst,
                                            .count = request.count,
                                            .period_s = request.period_s,
                                            .quantity = request.quantity,
                                            .peek = request.peek,
                                            .charge = request.charge}};
}

bool Relay::pass_on(node::RelayRequest request, std::vector<base::NodeId> peers,
                    node::Ticket ticket, base::TimePoint now) {
  const std::uint64_t number = request.number = next_number_++;
  Passed passed{.request = std::move(request),
                .peers = std::move(peers),
                .ticket = ticket,
                .deadline = now + kPatience};
  if (passed_.size() >= kPassedMax || !send(passed)) {
    return false;
  }
  passed_.emplace(number, std::move(passed));
  return true;
}

bool Relay::send(Passed& passed) {
  if (++passed.tries > kTriesMax) {
    return false;
  }
  while (!passed.peers.empty() && !send_(passed.peers.back(), passed.request)) {
    passed.peers.pop_back();
  }
  return !passed.peers.empty();
}

void Relay::received(base::NodeId from, const node::RelayMessage& message) {
  std::visit([&](const auto& one) { on(from, one); }, message);
}

void Relay::on(base::NodeId from, const node::RelayReply& reply) {
  using node::Verdict;
  const auto found = passed_.find(reply.number);
  if (found == passed_.end() || found->second.peers.back() != from) {
    return;
  }
  Passed& passed = found->second;
  node::Decision decision = reply.decision;
  const std::size_t parts = std::max<std::size_t>(1, passed.request.acquires.size());
  if (decision.refused_by >= parts || (!decision.each.empty() && decision.each.size() != parts)) {
    decision = {.verdict = Verdict::kUncertain};
  } else if (decision.verdict == Verdict::kDraining) {
    decision.verdict = Verdict::kNoRights;
  }
  // Only a request that took nothing may go to another peer.
  passed.peers.pop_back();
  if ((decision.verdict == Verdict::kNoRights || decision.verdict == Verdict::kOverloaded) &&
      send(passed)) {
    return;
  }
  answers_.push_back({.ticket = passed.ticket, .decision = std::move(decision)});
  passed_.erase(found);
}

void Relay::collect(std::vector<node::Answer>& answers, base::TimePoint now) {
  std::ranges::move(answers_, std::back_inserter(answers));
  answers_.clear();
  while (next_deadline() <= now) {
    answers.push_back({.ticket = passed_.begin()->second.ticket,
                       .decision = {.verdict = node::Verdict::kUncertain}});
    passed_.erase(passed_.begin());
  }
}

// ---- deciding ----

void Relay::on(base::NodeId from, const node::RelayRequest& request) {
  const std::uint64_t token = next_number_++;
  deciding_[token] = {from, request.number};
  if (const auto decision = decide(request, token)) {
    decided(token, *decision);
  }
}

std::optional<node::Decision> Relay::decide(const node::RelayRequest& request,
                                            std::uint64_t token) {
  node::Decision malformed{.verdict = node::Verdict::kBadRequest};
  const api::Protocol protocol = request.of_envoy ? api::Protocol::kEnvoy : api::Protocol::kHttp;
  const api::TurningAway if_full(service_, service_.room_taken() >= 1);
  if (request.throttle) {
    const node::RelayedThrottle& one = *request.throttle;
    const node::ThrottleRequest throttle{.key = one.key,
                                         .max_burst = one.max_burst,
                                         .count = one.count,
                                         .period_s = one.period_s,
                                         .quantity = one.quantity,
                                         .peek = one.peek,
                                         .charge = one.charge};
    return throttle.is_valid() ? service_.throttle(protocol, throttle, *this, token) : malformed;
  }
  if (request.acquires.empty() ||
      request.acquires.size() > (request.several ? node::kRequestLimitsMax : 1) ||
      (request.several && std::ranges::any_of(request.acquires, &node::RelayedAcquire::charge))) {
    return malformed;
  }
  std::vector<node::AcquireRequest> acquires;
  acquires.reserve(request.acquires.size());
  for (const node::RelayedAcquire& one : request.acquires) {
    acquires.push_back({.limit = one.limit,
                        .key = one.key,
                        .cost = one.cost,
                        .priority = one.priority,
                        .peek = one.peek,
                        .id = one.id,
                        .charge = one.charge,
                        .slot_name = one.slot_name,
                        .user = one.user,
                        .call = one.call,
                        .remote = true,
                        .repeatable = one.repeatable});
  }
  return request.several ? service_.acquire_all(protocol, acquires, *this, token)
                         : service_.acquire(protocol, acquires.front(), *this, token);
}

void Relay::decided(std::uint64_t token, const node::Decision& decision) {
  const auto [asker, number] = deciding_.extract(token).mapped();
  send_(asker, node::RelayReply{.number = number, .decision = decision});
}

}  // namespace brigade::app
