#include "bucket/lease_policy.h"

#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::bucket::lease_policy_test {

using base::Duration;
using base::milliseconds;
using base::NodeId;
using base::Rate;
using base::seconds;
using base::Tokens;

constexpr Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
constexpr Rate rate(std::int64_t value) {
  return Rate::per_second(value);
}

TEST_CASE("what a peer has by now grows with what it does not use, up to its room") {
  const BucketState told{.level = whole(10), .most = whole(50), .rate = rate(100), .demand = {}};
  CHECK(expected_level(told, Duration::zero(), false) == whole(10));
  CHECK(expected_level(told, milliseconds(100), false) == whole(20));
  CHECK(expected_level(told, seconds(10), false) == whole(50));
}

TEST_CASE("no growth is expected of a peer that uses more than half of what it mints") {
  BucketState told{.level = whole(10), .most = whole(50), .rate = rate(100), .demand = rate(60)};
  CHECK(expected_level(told, milliseconds(100), false) < whole(10));
  // Unless somebody's load has just jumped: then it may be the one whose load has gone.
  CHECK(expected_level(told, milliseconds(100), true) == whole(20));
  told.demand = rate(300);
  CHECK(expected_level(told, milliseconds(40), false) < whole(3));
  CHECK(expected_level(told, seconds(1), false) == Tokens{});
}

BorrowInput borrower(std::int64_t has, std::int64_t waiting, std::int64_t demand) {
  return {.has = whole(has),
          .waiting = whole(waiting),
          .demand = rate(demand),
          .rate = rate(1000),
          .rtt = milliseconds(1),
          .ahead = milliseconds(10)};
}

TEST_CASE("a node borrows what waits, and what its load is above its rate until the next time") {
  CHECK(borrow_want(borrower(100, 0, 1000)) == Tokens{});
  CHECK(borrow_want(borrower(100, 0, 5000)) == Tokens{});  // it has enough for now
  CHECK(borrow_want(borrower(10, 0, 5000)) == whole(44));  // 4000/s for 11 ms
  CHECK(borrow_want(borrower(10, 30, 1000)) == whole(20));
  CHECK(borrow_want(borrower(10, 12, 1000)) == Tokens::whole(2));  // who waits hears of it sooner
  CHECK(borrow_want(borrower(10, 30, 5000)) == whole(64));
}

std::vector<Candidate> peers(std::int64_t count, std::int64_t each) {
  std::vector<Candidate> list;
  for (std::int64_t i = 1; i <= count; ++i) {
    list.push_back({.id = NodeId(static_cast<std::uint64_t>(i)), .expected = whole(each)});
  }
  return list;
}
Tokens sum(const std::vector<LenderChoice>& chosen) {
  Tokens all;
  for (const LenderChoice& one : chosen) {
    all += one.want;
  }
  return all;
}

TEST_CASE("the richest are asked, together for what is wanted") {
  auto list = peers(5, 10);
  list[3].expected = whole(100);
  const auto chosen = whom_to_ask(list, {.want = whole(50), .first = {}, .unit = whole(1)});
  REQUIRE(chosen.size() == 1);
  CHECK(chosen[0].id == NodeId(4));
  CHECK(chosen[0].want >= whole(50));
  const auto more = whom_to_ask(list, {.want = whole(105), .first = {}, .unit = whole(1)});
  REQUIRE(more.size() == 3);
  CHECK(sum(more) >= whole(105));
}

TEST_CASE("other regions are asked only when this one does not suffice") {
  auto list = peers(2, 20);
  list[0].same_region = false;
  list[0].expected = whole(500);
  CHECK(whom_to_ask(list, {.want = whole(10), .first = {}, .unit = whole(1)})[0].id == NodeId(2));
  CHECK(whom_to_ask(list, {.want = whole(100), .first = {}, .unit = whole(1)}).size() == 2);
}

TEST_CASE("a farther peer is asked only for what the nearer ones lack, however rich it is") {
  auto list = peers(3, 20);
  list[0].same_zone = list[1].same_zone = list[0].same_region = false;
  list[0].expected = whole(500);
  CHECK(whom_to_ask(list, {.want = whole(20), .first = {}, .unit = whole(1)}).size() == 1);
  const auto chosen = whom_to_ask(list, {.want = whole(50), .first = {}, .unit = whole(1)});
  REQUIRE(chosen.size() == 3);
  CHECK(chosen[0].id == NodeId(3));
  CHECK(chosen[1].want == whole(20));
  CHECK(chosen[2].want.floor() == 10);
  CHECK(collect_from(list, whole(20)).size() == 1);
  CHECK(collect_from(list, whole(30)).size() == 2);
  CHECK(collect_from(list, whole(5000)).size() == 3);
}

TEST_CASE("a cost that takes everybody's tokens is collected from everybody") {
  const auto list = peers(100, 1);
  const Wanted ahead{.want = whole(100), .first = {}, .unit = whole(2)};
  CHECK(whom_to_ask(list, ahead).empty());
  const auto all = whom_to_ask(list, {.want = whole(100), .first = whole(100), .unit = whole(2)});
  CHECK(all.size() == 100);
  CHECK(sum(all) >= whole(100));
}

TEST_CASE("a lender keeps what its own requests need first") {
  LendInput lender{.level = whole(100), .waiting = {}, .reserve = {}, .demand = {}, .rate = {}};
  const LendRequest all{.want = whole(100), .least = {}, .unit = {}};
  CHECK(lendable(lender, all) == whole(100));
  lender.waiting = whole(30);
  lender.reserve = whole(20);
  CHECK(lendable(lender, all) == whole(50));
  lender.demand = rate(1000);
  lender.rate = rate(1000);
  CHECK(lendable(lender, all) == whole(48));  // 2 ms of its load
}

TEST_CASE("less than all comes in whole requests of the borrower's") {
  const LendInput lender{
      .level = whole(17), .waiting = {}, .reserve = {}, .demand = {}, .rate = {}};
  CHECK(lendable(lender, {.want = whole(16), .least = whole(5), .unit = whole(5)}) == whole(16));
  CHECK(lendable(lender, {.want = whole(50), .least = whole(2), .unit = whole(5)}) == whole(17));
  CHECK(lendable(lender, {.want = whole(50), .least = whole(4), .unit = whole(5)}) == whole(14));
  CHECK(lendable(lender, {.want = whole(50), .least = whole(18), .unit = whole(5)}) == Tokens{});
  CHECK(lendable(lender, {.want = whole(50), .least = {}, .unit = {}}) == whole(17));
}

}  // namespace brigade::bucket::lease_policy_test
