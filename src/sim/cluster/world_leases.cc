// Token leases as the checker sees them: what holders may still spend of them, and what answers on
// their way would add.
#include <algorithm>
#include <utility>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {

void World::note_lease(node::NodeId from, const node::Send& send) {
  if (const auto* request = std::get_if<node::LeaseRequest>(&send.message)) {
    const bucket::LimitSpec* spec = spec_of(request->ledger.limit);
    const bool named =
        spec != nullptr && request->priority > 0 && request->priority <= spec->priorities.size();
    LeaseInFlight& coming = leases_asked_[{from, request->number}];
    coming.ledger = request->ledger;
    coming.reserve = named ? spec->priorities[request->priority - 1U].reserved : 0;
  } else if (const auto* reply = std::get_if<node::LeaseReply>(&send.message);
             reply != nullptr && reply->amount > Tokens{}) {
    totals_.lent += reply->amount;
    LeaseInFlight& coming = leases_coming_[{send.to, reply->number}];
    if (!coming.giver) {
      coming = leases_asked_[{send.to, reply->number}];
    }
    coming.giver = from;
    coming.reply = *reply;
  }
}

// Answers that add nothing any more.
void World::forget_leases() {
  const auto over = [&](const auto& one) {
    const auto& [borrower, number] = one.first;
    const node::LedgerId& ledger = one.second.ledger;
    const Process& node = std::as_const(*machines_[borrower.value() - 1]).node;
    if (!node || ledger.key != node::KeyHash{}) {
      return !node || !node->key_borrower().awaits(ledger.key, number);
    }
    const node::SharedLimit* limit = node->bucket(ledger);
    return limit == nullptr || !limit->borrower().awaits(number);
  };
  std::erase_if(leases_asked_, over);
  std::erase_if(leases_coming_, over);
}

void World::each_lease(const Watched& one,
                       const std::function<void(node::NodeId giver, Tokens left,
                                                bucket::Permille reserve)>& see) const {
  const bool keyed = specs_[one.spec].per_key;
  for (const auto& machine : machines_) {
    const node::SharedLimit* limit = machine->observations[one.number].limit;
    const Process& node = std::as_const(*machine).node;
    const bucket::HeldLeases* held = limit != nullptr ? &limit->held()
                                     : keyed && node  ? node->key_borrower().held(one.id.key)
                                                      : nullptr;
    if (held == nullptr) {
      continue;
    }
    const Instant now = clock(*machine);
    for (const bucket::HeldLeases::Lease& lease : held->leases()) {
      if (now.fast < lease.until) {
        see(lease.giver, lease.left, lease.reserve);
      }
    }
  }
  for (const auto& [asked, coming] : leases_coming_) {
    if (!(coming.reply.ledger == one.id)) {
      continue;
    }
    const Machine& machine = *machines_[asked.first.value() - 1];
    const node::SharedLimit* limit = machine.observations[one.number].limit;
    Tokens more;
    if (limit != nullptr) {
      more = limit->borrower().would_add(coming.reply, clock(machine));
    } else if (keyed && machine.node) {
      more = machine.node->key_borrower().would_add(coming.reply, clock(machine));
    }
    if (more > Tokens{}) {
      see(coming.giver, more, coming.reserve);
    }
  }
}

}  // namespace brigade::sim
