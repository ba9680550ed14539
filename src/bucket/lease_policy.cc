#include "bucket/lease_policy.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace brigade::bucket {
namespace {

using base::Duration;
using base::milliseconds;
using base::Rate;
using base::Tokens;

// A lender keeps this much of its demand. A borrower asks this early, so that it does not run dry.
constexpr Duration kKept = milliseconds(2);
// Told so lately, others' demand is true even when load moves.
constexpr Duration kJustNow = milliseconds(1);
constexpr Duration kQuietLeast = milliseconds(10);  // A retry waits for nodes to become idle.
constexpr Duration kQuietPerPeer = milliseconds(2);
// For a quiet node to return its leases.
constexpr Duration kReturning = milliseconds(8);

// More is asked for than is minted, beyond noise.
bool exceeds(Rate demand, Rate rate) {
  return demand > rate.scaled(102, 100);
}

}  // namespace

Reserves reserves_of(const LimitSpec& spec, std::size_t class_index) {
  Reserves reserves;
  for (std::size_t i = 0; i < spec.priorities.size(); ++i) {
    reserves.own = i + 1 == class_index ? spec.priorities[i].reserved : reserves.own;
    reserves.largest = std::max(reserves.largest, spec.priorities[i].reserved);
  }
  return reserves;
}

Tokens expected_level(const BucketState& told, Duration age, bool load_moved, Reserves reserves) {
  const Rate demand = load_moved && age > kJustNow ? Rate{} : told.demand;
  const Rate gains = told.rate - demand;
  // The difference of two numbers that are nearly the same is noise.
  const Tokens gained = gains > Rate{} && gains < told.rate.scaled(1, 2) ? Tokens{}
                        : gains < Rate{} ? -(demand - told.rate).over(age)
                                         : gains.over(age);
  const Tokens kept = load_moved ? Tokens{} : told.demand.over(kKept);
  const Tokens most = std::max(Tokens{}, told.most);
  const Tokens untouched = std::min(told.level, most.scaled(reserves.largest, kOne));
  const Tokens level = std::clamp(told.level + gained - kept, untouched, most);
  return std::max(Tokens{}, level - most.scaled(reserves.own, kOne));
}

Duration borrow_ahead(Rate rate, Tokens burst) {
  return std::clamp(rate.time_for(burst) / 10, milliseconds(5), milliseconds(15));
}

Tokens borrow_want(const BorrowInput& borrower) {
  const Tokens lacking = std::max(Tokens{}, borrower.waiting - borrower.has);
  const bool more = exceeds(borrower.demand, borrower.rate);
  if (lacking == Tokens{} &&
      (!more || borrower.has >= borrower.demand.over(borrower.rtt + kKept))) {
    return Tokens{};
  }
  const Rate beyond = std::max(Rate{}, borrower.demand - borrower.rate);
  return lacking + beyond.over(borrower.ahead + borrower.rtt);
}

std::vector<LenderChoice> whom_to_ask(std::span<const Candidate> candidates, const Wanted& wanted) {
  std::vector<Candidate> order;
  const Tokens useful = std::max(
      {wanted.unit, wanted.want.scaled(1, 2 * std::int64_t{kLendersMost}), Tokens::micro(1)});
  int farthest = 0;
  for (const Candidate& one : candidates) {
    farthest = std::max(farthest, one.ring());
  }
  const auto pick = [&](Tokens least) {
    order.clear();
    Tokens sum;
    for (const Candidate& one : candidates) {
      // A part of a request from nearby is so much less from afar.
      if (one.expected >= least || (one.ring() < farthest && one.expected > least.scaled(1, 8))) {
        order.push_back(one);
        sum += one.expected;
      }
    }
    return sum;
  };
  // A cost that few peers together could not cover takes everybody's tokens.
  bool all = false;
  if (pick(useful) < wanted.first) {
    pick(Tokens::micro(1));
    all = true;
  }
  std::sort(order.begin(), order.end(), [](const Candidate& a, const Candidate& b) {
    const auto rank = [](const Candidate& one) {
      return std::tuple(one.ring(), !one.overloaded, -one.expected, one.id);
    };
    return rank(a) < rank(b);
  });
  std::vector<LenderChoice> chosen;
  Tokens sum;
  // The peers of the nearer rings give all that they have, and those of the last one the rest.
  int ring = 0;
  std::size_t nearer = 0;
  Tokens from_nearer;
  for (const Candidate& one : order) {
    const bool covered = sum >= wanted.want.scaled(one.ring() > ring ? 10 : 11, 10);
    if (covered || (chosen.size() >= kLendersMost && !all && sum >= wanted.first)) {
      break;
    }
    if (std::exchange(ring, one.ring()) != one.ring()) {
      nearer = chosen.size();
      from_nearer = sum;
    }
    chosen.push_back({.id = one.id, .want = one.expected, .part = one.expected < wanted.first});
    sum += one.expected;
  }
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    // In proportion when they have enough; else more than is expected of them, which may be old.
    Tokens& want = chosen[i].want;
    if (sum < wanted.want) {
      want = std::min(wanted.want, std::max(want.scaled(2, 1), wanted.want.scaled(1, 4)));
    } else if (i >= nearer) {
      want = (wanted.want - from_nearer).scaled(want.micro(), (sum - from_nearer).micro()) +
             Tokens::micro(1);
    }
  }
  return chosen;
}

std::vector<LenderChoice> collect_from(std::span<const Candidate> candidates, Tokens want) {
  std::vector<Candidate> order;
  Tokens expected;
  for (int ring = 0; ring <= 2 && (order.empty() || expected < want); ++ring) {
    for (const Candidate& one : candidates) {
      if (one.ring() == ring) {
        order.push_back(one);
        expected += one.expected;
      }
    }
  }
  std::sort(order.begin(), order.end(), [](const Candidate& a, const Candidate& b) {
    return std::pair(-a.expected, a.id) < std::pair(-b.expected, b.id);
  });
  std::vector<LenderChoice> chosen;
  for (std::size_t i = 0; i < std::min(order.size(), kLendersMost); ++i) {
    chosen.push_back({.id = order[i].id, .want = want, .part = true});
  }
  return chosen;
}

Duration quiet_time(std::size_t peers) {
  return kQuietLeast + kQuietPerPeer * static_cast<std::int64_t>(peers);
}

Duration collectable_after(const RetryInput& request) {
  Tokens lacks = request.cost - request.has;
  if (lacks > Tokens{} && request.cost <= request.usable) {
    // At worst, the tokens that are there fill some buckets completely, and those refill nothing.
    lacks = lacks.scaled(request.usable.micro(), (request.usable - request.has).micro());
  }
  const Duration refill = request.rate.time_for(lacks + request.before);
  if (refill > Duration::max() / 4) {
    return refill;
  }
  // Nobody refills a share while it moves.
  return refill + refill / 8 + quiet_time(request.peers) + kReturning;
}

Tokens lendable(const LendInput& lender, const LendRequest& request) {
  const Rate beyond = std::max(Rate{}, lender.demand - lender.rate);
  const Tokens kept =
      lender.reserve + lender.waiting + beyond.over(2 * lender.rtt) + lender.demand.over(kKept);
  const Tokens free = std::max(Tokens{}, lender.level - kept);
  if (free >= request.want) {
    return request.want;
  }
  if (free < request.least) {
    return Tokens{};
  }
  if (request.unit <= Tokens{}) {
    return free;
  }
  const std::int64_t steps = (free - request.least).micro() / request.unit.micro();
  return request.least + Tokens::micro(steps * request.unit.micro());
}

}  // namespace brigade::bucket
