#include "sim/cluster/slot_clients.h"

#include <utility>

#include "sim/cluster/checkers/checkers.h"

namespace brigade::sim {
namespace {

const node::Decision& decision_of_part(const node::Decision& decision, std::size_t part) {
  return decision.each.empty() ? decision : decision.each[part];
}

}  // namespace

SlotClients::SlotClients(World& world) : world_(world) {
  world.listen([this](const node::Actions& actions) { hear(actions); });
}

node::Ticket SlotClients::ask(Ask ask, Answered answered) {
  const node::Ticket ticket = world_.new_ticket();
  Request& request = requests_[ticket] = {
      .ask = std::move(ask), .answered = std::move(answered), .at = world_.now()};
  world_.at_node(request.ask.machine, [&](node::Node& node, Instant now) {
    std::vector<node::AcquireRequest> parts;
    for (const Part& part : request.ask.parts) {
      const auto config = node.limits().find(part.limit);
      const bool per_key = config != node.limits().end() && config->second.spec.per_key;
      world_.checkers().slots().asked(
          request.pools.emplace_back(part.limit, per_key ? part.key : ""));
      world_.checkers().losses().asked({.limit = part.limit, .key = part.key}, ticket, part.cost);
      parts.push_back({.limit = part.limit,
                       .key = part.key,
                       .cost = part.cost,
                       .wait = request.ask.wait,
                       .priority = part.priority,
                       .peek = request.ask.peek,
                       .slot_name = request.ask.name,
                       .user = request.ask.user});
    }
    if (const auto decision = parts.size() == 1 ? node.acquire(parts.front(), ticket, now)
                                                : node.acquire_all(parts, ticket, now)) {
      decided(ticket, *decision);
    }
  });
  return ticket;
}

void SlotClients::abandon(node::Ticket request) {
  if (!decision(request)) {
    world_.at_node(requests_.at(request).ask.machine,
                   [&](node::Node& node, Instant now) { node.abandon(request, now); });
  }
}

void SlotClients::decided(node::Ticket ticket, const node::Decision& decision) {
  Request& request = requests_.at(ticket);
  request.decision = decision;
  for (std::size_t i = 0; i < request.pools.size() && decision.admitted(); ++i) {
    const node::Decision& part = decision_of_part(decision, i);
    if (part.reservation.is_slot() && part.source != node::Source::kShadow) {
      world_.checkers().slots().granted(request.pools[i], ticket, request.at);
    }
  }
  if (request.answered) {
    // Not within the node's turn.
    world_.at(world_.now(), [&request, ticket] { request.answered(ticket); });
  }
}

bool SlotClients::settle(node::Ticket request, const Settling& how) {
  return world_.at_node(how.machine, [&](node::Node& node, Instant now) {
    for (std::size_t i = 0; i < requests_.at(request).pools.size(); ++i) {
      settle_part(request, i, how, node, now);
    }
  });
}

void SlotClients::settle_part(node::Ticket request, std::size_t part, const Settling& how,
                              node::Node& node, Instant now) {
  Request& asked = requests_.at(request);
  node::SettleRequest settle{.actual = how.actual, .outcome = how.outcome};
  if (how.by_name) {
    settle.limit = asked.ask.parts[part].limit;
    settle.key = asked.ask.parts[part].key;
    settle.slot_name = asked.ask.name;
  } else if (asked.decision) {
    settle.id = decision_of_part(*asked.decision, part).reservation;
  }
  settle.id.user = how.user.value_or(asked.ask.user);
  if (settle.id.user == asked.ask.user) {
    world_.checkers().slots().settled(asked.pools[part], request);
  }
  const node::Ticket ticket = world_.new_ticket();
  asked.reply = node.settle_reservation(settle, ticket, now);
  if (!asked.reply) {
    settlements_.emplace(ticket, request);
  }
}

void SlotClients::hear(const node::Actions& actions) {
  for (const node::Answer& answer : actions.answers) {
    if (requests_.contains(answer.ticket)) {
      decided(answer.ticket, answer.decision);
    }
  }
  for (const node::SettleAnswer& answer : actions.settled) {
    if (const auto settlement = settlements_.extract(answer.ticket)) {
      requests_.at(settlement.mapped()).reply = answer.reply;
    }
  }
}

node::SlotsStatus SlotClients::status(const std::string& limit) {
  node::SlotsStatus sum;
  for (std::size_t machine = 0; machine < world_.machines(); ++machine) {
    world_.at_node(machine, [&](const node::Node& node, Instant now) {
      for (const node::SlotsStatus& one : node.slots(now)) {
        sum.add(one.limit == limit ? one : node::SlotsStatus());
      }
    });
  }
  return sum;
}

}  // namespace brigade::sim
