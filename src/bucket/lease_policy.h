// When a node borrows tokens, how much and from whom, and how much a peer lends (protocol 5.2).
//
// Pure functions of integers; single-threaded (owner: node). None of it can break the guarantee: a
// wrong belief costs a round trip.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket {

// How long a token lease lasts.
constexpr base::Duration kLeaseLasts = base::milliseconds(200);

// What a node tells others of its bucket of one limit.
struct BucketState {
  base::Tokens level;  // what it can spend or lend now
  base::Tokens most;   // what its bucket can hold, less what it has lent
  base::Rate rate;     // what it mints
  base::Rate demand;   // what it is asked for
};

// The parts of a bucket that are kept from priority classes (protocol 6.14).
struct Reserves {
  Permille own = 0;      // from the class that asks
  Permille largest = 0;  // from the limit's lowest class
};
Reserves reserves_of(const LimitSpec& spec, std::size_t class_index);

// The level of a bucket that was told `age` ago: no growth is expected where more than half of what
// is minted is used. `load_moved`: somebody's load has just jumped, so what others said of their
// demand counts as zero. Only tokens above the asking class's reserve count, and the bucket's own
// demand is assumed to be of the lowest class.
base::Tokens expected_level(const BucketState& told, base::Duration age, bool load_moved,
                            Reserves reserves = {});

// How much demand a borrower covers in advance: a tenth of the time that the limit takes to fill,
// within 5 to 15 ms. Longer means fewer messages, and more tokens in the wrong place when load
// moves.
base::Duration borrow_ahead(base::Rate rate, base::Tokens burst);

struct BorrowInput {
  base::Tokens has;      // in its bucket and in leases
  base::Tokens waiting;  // cost of the requests that wait
  base::Rate demand;
  base::Rate rate;          // what it mints itself
  base::Duration rtt{0};    // to its peers
  base::Duration ahead{0};  // borrow_ahead()
};
// What to ask for; zero when what it has will do. Who waits is served when somebody answers.
base::Tokens borrow_want(const BorrowInput& borrower);

// A peer that may lend.
struct Candidate {
  base::NodeId id;
  base::Tokens expected;    // its level by now
  bool same_zone = true;    // others are asked only for what these lack,
  bool same_region = true;  // and other regions last
  bool overloaded = false;  // it should lend before others: its tokens are served sooner elsewhere

  // Nearer peers have a lower one.
  [[nodiscard]] int ring() const { return !same_region ? 2 : same_zone ? 0 : 1; }
};
struct LenderChoice {
  base::NodeId id;
  base::Tokens want;
  // It is not expected to have enough for the request in front, which several together can serve:
  // any part of it is of use.
  bool part = false;
};
// The peers to ask at once, nearest and then richest first, until they cover what is wanted: at
// most kLendersMost of them, or as many as it takes for a request that costs `first`. Peers that
// are likely to be of no use, with less than `unit`, are left out.
constexpr std::size_t kLendersMost = 16;  // One of 100 idle nodes holds only 1 % of the burst.
struct Wanted {
  base::Tokens want;
  base::Tokens first;  // what the request in front lacks; zero: none waits
  base::Tokens unit;   // the usual cost of a request
};
std::vector<LenderChoice> whom_to_ask(std::span<const Candidate> candidates, const Wanted& wanted);

// The kLendersMost richest peers, each for all of `want` or any part of it, however little they are
// expected to have. What they lend too much goes back. Farther ones are left out if nearer ones are
// expected to have enough.
std::vector<LenderChoice> collect_from(std::span<const Candidate> candidates, base::Tokens want);

// A node is quiet when it has admitted nothing for so long. Only a quiet node collects from all its
// peers, and at most once in this time, so it grows with their number.
base::Duration quiet_time(std::size_t peers);

// A refused request, as far as its node knows the limit.
struct RetryInput {
  base::Tokens cost;
  base::Tokens has;     // what its class can spend at this node
  base::Tokens before;  // must be refilled first: for waiting requests, and up to reserves
  base::Tokens usable;  // the part of the burst that its class may spend
  base::Rate rate;      // of the limit
  std::size_t peers = 0;
};
// After this time any node can collect the cost, if no other request takes tokens (protocol 6.6).
base::Duration collectable_after(const RetryInput& request);

// A lender's bucket when it is asked.
struct LendInput {
  base::Tokens level;
  base::Tokens waiting;  // cost of its own requests that wait, which come first
  base::Tokens reserve;  // LendSpec::reserve, or what is kept from the borrower's class
  base::Rate demand;
  base::Rate rate;
  base::Duration rtt{0};
};
struct LendRequest {
  base::Tokens want;
  base::Tokens least;  // less is of no use
  base::Tokens unit;   // beyond `least` it comes in steps of this; zero: any amount is of use
};
// What to lend: all but what its own requests need before it could get tokens itself. Whole
// requests of the borrower's, or all that it wants.
base::Tokens lendable(const LendInput& lender, const LendRequest& request);

}  // namespace brigade::bucket
