#include "node/allocator/lender_index.h"

#include <doctest/doctest.h>

namespace brigade::node::lender_index_test {

base::TimePoint at(std::int64_t ms) {
  return base::TimePoint(base::milliseconds(ms));
}
bucket::BucketState has(std::int64_t level, std::int64_t demand = 0) {
  return {.level = Tokens::whole(level),
          .most = Tokens::whole(1000),
          .rate = Rate::per_second(demand),
          .demand = Rate::per_second(demand)};
}
constexpr Rate kRate = Rate::per_second(1000);

LeaseReply asked(LenderIndex& index, std::uint64_t from, std::int64_t ms, bool served = false) {
  LeaseReply reply;
  index.answer({.from = NodeId(from), .rate = kRate, .unit = Tokens::whole(1), .served = served},
               at(ms), reply);
  return reply;
}

TEST_CASE("whoever asks hears who has tokens, most first, but for itself") {
  LenderIndex index;
  index.heard(NodeId(1), has(500), at(0));
  index.heard(NodeId(2), has(10), at(0));
  index.heard(NodeId(3), has(80), at(0));
  index.heard(NodeId(4), has(0), at(0));
  const LeaseReply reply = asked(index, 1, 1);
  CHECK_FALSE(reply.dry);
  REQUIRE(reply.others.size() == 2);
  CHECK(reply.others[0].node == NodeId(3));
  CHECK(reply.others[0].age == base::milliseconds(1));
  CHECK(reply.others[1].node == NodeId(2));
}

TEST_CASE("less than some milliseconds of the rate is nothing, the more so for who has its share") {
  LenderIndex index;
  index.heard(NodeId(2), has(4), at(0));
  CHECK(asked(index, 1, 0).dry);
  index.heard(NodeId(2), has(20), at(0));
  CHECK_FALSE(asked(index, 1, 0).dry);
  CHECK(asked(index, 1, 0, true).dry);
}

TEST_CASE("a node has what it was granted before it says so") {
  LenderIndex index;
  index.heard(NodeId(2), {}, at(0));
  REQUIRE(asked(index, 1, 0).dry);
  const GrowShare grow{
      .more_rate = kRate, .more_size = Tokens::whole(600), .tokens = Tokens::whole(600)};
  index.granted(NodeId(2), grow, at(1));
  index.granted(NodeId(3), grow, at(1));
  const LeaseReply reply = asked(index, 1, 1);
  CHECK_FALSE(reply.dry);
  CHECK(reply.others.size() == 2);
}

TEST_CASE("who was sent away hears when tokens turn up, once") {
  LenderIndex index;
  index.heard(NodeId(1), has(0, 100), at(0));
  index.heard(NodeId(2), has(0, 900), at(0));
  index.heard(NodeId(3), has(0), at(0));
  REQUIRE(asked(index, 1, 0).dry);
  REQUIRE(asked(index, 2, 0).dry);
  CHECK(index.found_at(NodeId(3), kRate, at(1)).empty());
  index.heard(NodeId(3), has(50), at(2));
  CHECK(index.found_at(NodeId(3), kRate, at(2)) == std::vector{NodeId(2), NodeId(1)});
  CHECK(index.found_at(NodeId(3), kRate, at(2)).empty());
  REQUIRE(asked(index, 3, 3).dry);
  index.heard(NodeId(2), has(50), at(4));
  CHECK(index.found_at(NodeId(2), kRate, at(500)).empty());  // that was long ago
}

TEST_CASE("what a node had is not counted on when it is gone") {
  LenderIndex index;
  index.heard(NodeId(2), has(500), at(0));
  index.heard(NodeId(3), {}, at(0));
  index.forget([](NodeId node) { return node == NodeId(2); });
  const LeaseReply reply = asked(index, 1, 0);
  CHECK(reply.dry);
  CHECK(reply.others.empty());
}

}  // namespace brigade::node::lender_index_test
