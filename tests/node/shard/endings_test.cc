// A leader reviews every decision in the same way, whichever part of it has made that decision.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "tests/node/shard/played_leader.h"

namespace brigade::node::endings_test {

using played::kLimit;
using played::Leader;
using played::quick_limit;

constexpr bucket::BanSpec kBan{.after = 1, .within = base::seconds(5), .lasts = base::seconds(60)};

TEST_CASE("a ban does not take back the slot of a request whose answer was lost") {
  bucket::LimitSpec spec = quick_limit();
  spec.in_flight = 1;
  spec.ban = kBan;
  Leader leader(spec);
  DecisionRequest holder = leader.request(1, 1);
  REQUIRE(leader.ask(holder).verdict == Verdict::kAdmitted);
  REQUIRE(leader.ask(leader.request(2, 1)).reason == Reason::kBanned);
  holder.round.number = 3;
  const DecisionReply again = leader.ask(holder);
  CHECK(again.verdict == Verdict::kAdmitted);
  CHECK(again.slots.hold > Duration::zero());
}

}  // namespace brigade::node::endings_test
