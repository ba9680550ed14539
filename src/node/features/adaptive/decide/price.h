// What requests pay while a limit's rate is adapted (protocol 10.1). The ledger keeps the declared
// rate, and a request of cost c takes c / factor tokens.
#pragma once

#include "base/time.h"
#include "base/tokens.h"
#include "node/types/decision.h"

namespace brigade::node {

struct Price {
  Tokens tokens;
  bool capped = false;  // the bucket cannot hold the whole price, so a Pacer must do the rest
};
// Never less than the cost while factor <= 1. `cap` bounds only what is added to the cost.
[[nodiscard]] Price price_of(Tokens cost, double factor, Tokens cap);

// Converts the tokens in a decision to the costs that they pay for.
void show_in_costs(Decision& decision, double factor);

// A reservation of `cost` for which `price` was paid.
struct PaidPrice {
  Tokens cost;
  Tokens price;

  // The tokens that stay spent. What was used above the reservation is an overdraft, at no markup.
  [[nodiscard]] Tokens for_use(Tokens actual) const;
  [[nodiscard]] Tokens to_cost(Tokens refunded) const;
};

// Spaces out this node's requests whose price is capped, so that a limit with a small burst can
// still reach its floor.
class Pacer {
 public:
  // Sets the tokens per second that this node may admit. Requires: rate > 0.
  void set_rate(double rate, base::TimePoint now);
  // How long a request must wait for its turn, if `early` tokens may be ahead of the rate.
  [[nodiscard]] Duration wait_for(Tokens early, base::TimePoint now);
  void take(Tokens cost) { ahead_ += cost.as_double(); }
  void give_back(Tokens cost);

 private:
  void drain(base::TimePoint now);

  double rate_ = 1;
  double ahead_ = 0;  // tokens that were admitted ahead of the rate
  base::TimePoint drained_at_{};
};

}  // namespace brigade::node
