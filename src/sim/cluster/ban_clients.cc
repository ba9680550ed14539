#include "sim/cluster/ban_clients.h"

#include "sim/cluster/checkers/checkers.h"

namespace brigade::sim {
namespace {

constexpr std::int64_t kBanClientsBeginMs = 1'773'144'000'000;

}  // namespace

BanClients::BanClients(World& world) : world_(world), began_(world.now()) {
  world.set_wall_clocks(kBanClientsBeginMs);
  world.listen([this](const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      if (requests_.contains(answer.ticket)) {
        decided(answer.ticket, answer.decision);
      }
    }
  });
}

std::int64_t BanClients::wall_ms() const {
  return kBanClientsBeginMs + (world_.now() - began_) / base::milliseconds(1);
}

void BanClients::note_bans(const node::Node& node) {
  for (const auto& [shard, replica] : node.replicas()) {
    for (const auto& [hash, ban] : replica->store().bans().all()) {
      if (std::int64_t& ends_ms = ends_ms_[ban.key]; ends_ms < ban.ends_ms) {
        ends_ms = ban.ends_ms;
      }
    }
  }
}

node::Ticket BanClients::ask(const Ask& ask) {
  const node::Ticket ticket = world_.new_ticket();
  Request& request = requests_[ticket] = {.key = ask.key};
  world_.at_node(ask.machine, [&](node::Node& node, Instant now) {
    note_bans(node);
    request.ban_ends_ms = ends_ms_[ask.key];
    node::ThrottleRequest throttle = ask.throttle;
    throttle.key = ask.key;
    throttle.quantity = ask.cost;
    const node::AcquireRequest acquire{
        .limit = ask.limit, .key = ask.key, .cost = Tokens::whole(ask.cost), .wait = ask.wait};
    if (const auto decision = ask.limit.empty() ? node.throttle(throttle, ticket, now)
                                                : node.acquire(acquire, ticket, now)) {
      decided(ticket, *decision);
    }
  });
  return ticket;
}

void BanClients::decided(node::Ticket ticket, const node::Decision& decision) {
  Request& request = requests_.at(ticket);
  request.decision = decision;
  // The machines' wall clocks drift from the moment at which they were set.
  const std::int64_t skew_ms = 2 + (wall_ms() - kBanClientsBeginMs) / 400;
  if (const std::int64_t left_ms = request.ban_ends_ms - wall_ms();
      decision.admitted() && left_ms > skew_ms) {
    world_.checkers().fail("the key " + request.key + " is admitted " + std::to_string(left_ms) +
                           " ms before its committed ban ends");
  }
}

}  // namespace brigade::sim
