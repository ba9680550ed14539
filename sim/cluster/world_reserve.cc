// Clients that reserve and settle, or acquire several limits at once.
#include <utility>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr Duration kUseMax = base::seconds(2);
constexpr Duration kPatienceMax = base::milliseconds(60);

}  // namespace

void World::arrive_with_others(const Demand& demand, Machine& machine) {
  PendingRequest together{.machine = machine.number, .life = machine.life, .parts = {}};
  std::vector<node::AcquireRequest> requests;
  std::vector<ReservationTracker::Part> costs;
  requests.reserve(1 + demand.with.size());
  together.parts.push_back(demand);
  together.parts.insert(together.parts.end(), demand.with.begin(), demand.with.end());
  for (const Demand& part : together.parts) {
    requests.push_back(
        {.limit = part.limit, .key = part.key, .cost = part.cost, .reserve = part.reserve});
    costs.push_back({.bucket = {.limit = part.limit, .key = part.key},
                     .cost = counted_for(machine, requests.back()),
                     .asked = part.cost});
  }
  const node::Ticket ticket = next_ticket_++;
  const Instant now = clock(machine);
  auto decision = requests.size() == 1 ? machine.node->acquire(requests.front(), ticket, now)
                                       : machine.node->acquire_all(requests, ticket, now);
  together_.emplace(ticket, std::move(together));
  for (const ReservationTracker::Part& part : costs) {
    checkers_->losses().asked(part.bucket, ticket, part.cost);
  }
  checkers_->reservations().asked(machine, ticket, std::move(costs));
  if (decision) {
    end_together(machine, {.ticket = ticket, .decision = std::move(*decision)});
    return;
  }
  if (rng_.below(8) == 0) {
    at(now_ + some(kPatienceMax), [this, ticket] { go_away(ticket); });
  }
}

// The client does not wait any longer.
void World::go_away(node::Ticket ticket) {
  const auto found = together_.find(ticket);
  if (found == together_.end()) {
    return;
  }
  Machine& machine = *machines_[found->second.machine];
  if (machine.node && machine.life == found->second.life && now_ >= machine.paused_until) {
    machine.node->abandon(ticket, clock(machine));
    checkers_->reservations().abandoned(machine, ticket);
    together_.erase(found);
    settle(machine);
  }
}

bool World::end_together(Machine& machine, const node::Answer& answer) {
  auto found = together_.extract(answer.ticket);
  if (!found) {
    return false;
  }
  const PendingRequest& together = found.mapped();
  const node::Decision& decision = answer.decision;
  checkers_->reservations().answered(machine, answer);
  const bool holds = decision.admitted() && clock(machine).fast < decision.valid_until;
  for (std::size_t i = 0; i < together.parts.size() && decision.admitted(); ++i) {
    const Demand& part = together.parts[i];
    const node::ReservationId id =
        (decision.each.empty() ? decision : decision.each[i]).reservation;
    if (holds) {
      admitted(machine, part.limit, part.cost);
    }
    if (id.sequence != 0) {
      use(machine, part, id);
    }
  }
  return true;
}

// Uses some of it, less or more than was reserved, and settles; a few never do.
void World::use(Machine& machine, const Demand& part, const node::ReservationId& id) {
  if (rng_.below(16) == 0) {
    return;
  }
  const Tokens actual = part.cost.scaled(static_cast<std::int64_t>(rng_.below(1300)), 1000);
  const int times = rng_.below(8) == 0 ? 2 : 1;
  for (int i = 0; i < times; ++i) {
    // Now and then at any machine, which forwards it.
    Machine& asked = rng_.below(3) == 0 ? *machines_[rng_.below(machines_.size())] : machine;
    at(now_ + some(kUseMax), [this, &asked, life = asked.life, id, actual] {
      if (asked.node && asked.life == life && now_ >= asked.paused_until) {
        settle_with(asked, id, actual);
      }
    });
  }
}

void World::settle_with(Machine& machine, const node::ReservationId& id, Tokens actual) {
  if (const auto reply =
          machine.node->settle_reservation(id, actual, next_ticket_++, clock(machine))) {
    note_settled(*reply);
    if (id.node == machine.id.value()) {
      checkers_->reservations().settled_here(machine, id, actual);
    }
  }
  settle(machine);
}

void World::note_settled(const node::SettleReply& reply) {
  if (reply.verdict == node::SettleVerdict::kSettled) {
    ++totals_.settled;
    totals_.refunded += reply.refunded;
  }
}

}  // namespace brigade::sim
