#include "sim/cluster/checkers/lease_tracker.h"

namespace brigade::sim {

void LeaseTracker::sent(node::NodeId from, const node::Send& send) {
  if (const auto* request = std::get_if<node::LeaseRequest>(&send.message)) {
    const bucket::LimitSpec* spec = limits_.find(request->ledger.limit);
    const bool named =
        spec != nullptr && request->priority > 0 && request->priority <= spec->priorities.size();
    LeaseInFlight& coming = leases_asked_[{from, request->number}];
    coming.ledger = request->ledger;
    coming.reserve = named ? spec->priorities[request->priority - 1U].reserved : 0;
  } else if (const auto* reply = std::get_if<node::LeaseReply>(&send.message);
             reply != nullptr && reply->amount > Tokens{}) {
    scene_.totals().lent += reply->amount;
    LeaseInFlight& coming = leases_coming_[{send.to, reply->number}];
    if (!coming.giver) {
      coming = leases_asked_[{send.to, reply->number}];
    }
    coming.giver = from;
    coming.reply = *reply;
  }
}

void LeaseTracker::crashed(const Machine& machine) {
  const auto its = [&](const auto& one) { return one.first.first == machine.id; };
  std::erase_if(leases_asked_, its);
  std::erase_if(leases_coming_, its);
}

void LeaseTracker::forget_ended() {
  const auto over = [&](const auto& one) {
    const auto& [borrower, number] = one.first;
    const node::LedgerId& ledger = one.second.ledger;
    const Process& node = scene_.machine(borrower).node;
    if (!node || ledger.key != node::KeyHash{}) {
      return !node || !node->key_borrower().awaits(ledger.key, number);
    }
    const node::SharedLimit* limit = node->bucket(ledger);
    return limit == nullptr || !limit->borrower().awaits(number);
  };
  std::erase_if(leases_asked_, over);
  std::erase_if(leases_coming_, over);
}

void LeaseTracker::each_lease(const Watched& one,
                              const std::function<void(node::NodeId giver, Tokens left,
                                                       bucket::Permille reserve)>& see) const {
  const bool keyed = limits_.spec(one.spec).per_key;
  for (const Machine* machine : scene_.machines()) {
    const node::SharedLimit* limit = view_.share_at(*machine, one);
    const Process& node = machine->node;
    const bucket::HeldLeases* held = limit != nullptr ? &limit->held()
                                     : keyed && node  ? node->key_borrower().held(one.id.key)
                                                      : nullptr;
    if (held == nullptr) {
      continue;
    }
    const Instant now = scene_.clock(*machine);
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
    const Machine& machine = scene_.machine(asked.first);
    const node::SharedLimit* limit = view_.share_at(machine, one);
    Tokens more;
    if (limit != nullptr) {
      more = limit->borrower().would_add(coming.reply, scene_.clock(machine));
    } else if (keyed && machine.node) {
      more = machine.node->key_borrower().would_add(coming.reply, scene_.clock(machine));
    }
    if (more > Tokens{}) {
      see(coming.giver, more, coming.reserve);
    }
  }
}

}  // namespace brigade::sim
