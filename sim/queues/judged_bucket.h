// What the judge can tell of one bucket from the calls and their answers.
#pragma once

#include <utility>

#include "sim/queues/plan.h"

namespace brigade::sim::queues {

// Of some requests.
struct Sum {
  double count = 0;
  double cost = 0;
};

struct Bucket {
  const bucket::LimitSpec* spec = nullptr;
  bool is_spread = false;
  double declared = 0;
  double rate = 0;  // that is confirmed; the floor if it adapts
  double burst = 0;
  double least = 0;  // its level lies between these
  double most = 0;
  double full_at = 0;   // when it may last have been full
  double refunded = 0;  // lately, so it may not have arrived
  double refunded_at = -kNever;
  double running = 0;  // admitted requests that still work
  Sum claims = {};     // of the waiting requests that no other limit holds back
  // A pause or a block: it may hold in the first span, and does in the second.
  std::pair<double, double> may_close = {};
  std::pair<double, double> closed = {};
};

}  // namespace brigade::sim::queues
