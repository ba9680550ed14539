#include "node/features/adaptive/decide/price.h"

#include <algorithm>
#include <cmath>

#include "adapt/round.h"

namespace brigade::node {
namespace {

Tokens times(Tokens tokens, double factor) {
  return Tokens::micro(std::llround(static_cast<double>(tokens.micro()) * factor));
}

}  // namespace

Price price_of(Tokens cost, double factor, Tokens cap) {
  const double markup = std::ceil(static_cast<double>(cost.micro()) * (1 / factor - 1));
  const Tokens room = std::max(Tokens{}, cap - cost);
  if (markup > static_cast<double>(room.micro())) {
    return {.tokens = cost + room, .capped = true};
  }
  return {.tokens = cost + Tokens::micro(static_cast<std::int64_t>(markup))};
}

void show_in_costs(Decision& decision, double factor) {
  if (decision.verdict == Verdict::kNever || factor >= 1) {
    return;  // only the declared burst says which costs can never be admitted
  }
  // Prices are capped, so a bucket always pays for a request of cost 1.
  const double shown =
      std::min(1.0, std::max(factor, 1 / std::max(1e-6, decision.burst.as_double())));
  decision.remaining = times(decision.remaining, shown);
  decision.own_burst = times(decision.own_burst, shown);
  decision.burst = times(decision.burst, shown);
  decision.rate = base::Rate::nano_per_second(std::max<std::int64_t>(
      1, std::llround(static_cast<double>(decision.rate.nano_per_second()) * factor)));
}

Tokens PaidPrice::for_use(Tokens actual) const {
  if (actual >= cost) {
    return std::min(price + (actual - cost), Tokens::micro(Tokens::kMaxMicro));
  }
  return price - price.scaled((cost - actual).micro(), cost.micro());
}

// Rounds up, so that the refund of all that was unused is shown as exactly that.
Tokens PaidPrice::to_cost(Tokens refunded) const {
  return refunded > Tokens{} ? -(-refunded).scaled(cost.micro(), price.micro()) : Tokens{};
}

void Pacer::drain(base::TimePoint now) {
  ahead_ = std::max(0.0, ahead_ - rate_ * adapt::to_seconds(now - drained_at_));
  drained_at_ = now;
}

void Pacer::set_rate(double rate, base::TimePoint now) {
  drain(now);
  rate_ = rate;
}

Duration Pacer::wait_for(Tokens early, base::TimePoint now) {
  drain(now);
  return adapt::to_duration((ahead_ - early.as_double()) / rate_);
}

void Pacer::give_back(Tokens cost) {
  ahead_ = std::max(0.0, ahead_ - cost.as_double());
}

}  // namespace brigade::node
