#include "node/decide/holds.h"

#include <algorithm>

#include "base/coverage.h"
#include "node/decide/open_request.h"

namespace brigade::node {

void Holds::give_back(RequestPart& part, Instant now) {
  Decision& decision = part.take.decision;
  Hold::What held = part.take.hold.release();
  if (const auto* const share = std::get_if<Hold::InShare>(&held)) {
    if (decision.reservation.sequence != 0) {
      reservations_.settle_here(std::exchange(decision.reservation, {}), Tokens{});
    } else if (SharedLimit* limit =
                   share->account ? limits_.share_of(part.request.limit) : nullptr) {
      limit->undo(decision, share->account, part.request.cost);
    }
  } else if (const auto* const owned = std::get_if<Hold::AtOwner>(&held);
             owned != nullptr && (owned->ours || owned->call != 0)) {
    COVERED("an acquire of several limits gives back what it took elsewhere");
    reservations_.call_off(owned->settle, true, now);
    slots_.release(owned->settle.id);
  }
}

void Holds::spend(const OpenRequest& open, RequestPart& part, Instant now) {
  const Tokens cost = part.request.cost;
  ReservationId& reservation = part.take.decision.reservation;
  Hold::What held = part.take.hold.release();
  if (std::holds_alternative<Hold::InShare>(held) && !part.request.reserve) {
    reservations_.settle_here(std::exchange(reservation, {}), cost);
  }
  auto* const owned = std::get_if<Hold::AtOwner>(&held);
  if (owned == nullptr || reservation.is_slot()) {
    return;  // a slot stays open until its client settles it
  }
  const auto may_expire = [](const RequestPart& one) {
    return one.take.decision.valid_until != base::kNever;
  };
  if (part.request.reserve) {
    owned->settle.holder = 0;
    owned->settle.former_id = owned->ours ? KeyHash{} : owned->settle.former_id;
    reservation = reservations_.give_out(
        {.bucket = {}, .request = std::move(owned->settle), .reserved = cost}, owned->call,
        part.request.user, now);
  } else if (owned->ours && owned->call != 0 && std::ranges::any_of(open.parts, may_expire)) {
    unclosed_.try_emplace(open.ticket, Unclosed{.admitted = now.slow})
        .first->second.parts.emplace_back(std::move(*owned), cost);
  } else if (owned->ours) {
    close(*owned, cost, now);
  }
}

void Holds::close(Hold::AtOwner& owned, Tokens cost, Instant now) {
  owned.settle.call.number = owned.call;
  if (owned.is_reserved) {
    reservations_.close(std::move(owned.settle), cost, owned.asked_once, now);
  }
}

void Holds::withdraw(Ticket ticket, Instant now) {
  if (const auto withdrawn = unclosed_.extract(ticket)) {
    for (const auto& [owned, cost] : withdrawn.mapped().parts) {
      reservations_.call_off(owned.settle, true, now);
    }
  }
}

void Holds::run(Instant now) {
  for (auto one = unclosed_.begin(); one != unclosed_.end();) {
    if (now.slow <= one->second.admitted) {
      ++one;
      continue;
    }
    for (auto& [owned, cost] : one->second.parts) {
      close(owned, cost, now);
    }
    one = unclosed_.erase(one);
  }
}

}  // namespace brigade::node
