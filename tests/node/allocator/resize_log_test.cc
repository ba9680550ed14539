#include "node/allocator/resize_log.h"

#include <doctest/doctest.h>

namespace brigade::node::resize_log_test {

constexpr Account kAccount(7);

base::TimePoint at(std::int64_t ms) {
  return base::TimePoint(base::milliseconds(ms));
}

// One share of a limit of 100/s and a burst of 100, and the log of its resizes.
struct Sized {
  Ledger ledger{Rate::per_second(100), Tokens::whole(100), {}, ShardTime(0)};
  bucket::SizingSpec sizing;
  ResizeLog log;
  std::uint64_t index = 0;

  // Moves the share to `size`, as the leader would if it had planned that.
  ShareResize move(std::int64_t size, const PlannedShare& planned, const Target& target,
                   std::int64_t ms) {
    const auto has = ledger.shares().find(kAccount);
    const std::int64_t more = size - (has == ledger.shares().end() ? 0 : has->second.size.floor());
    const GrowShare grow{
        .account = kAccount, .more_rate = Rate::per_second(more), .more_size = Tokens::whole(more)};
    const ShrinkShare shrink{
        .account = kAccount, .rate = Rate::per_second(size), .size = Tokens::whole(size)};
    const ResizeFacts facts{
        .sizing = sizing, .ledger = ledger, .target = target, .planned = planned};
    log.proposed("api", kAccount,
                 resize_of(more > 0 ? ShareChange(grow) : ShareChange(shrink), kAccount, facts));
    const Epoch epoch(++index);
    REQUIRE((more > 0 ? ledger.grow(grow, epoch, ShardTime(0)) : ledger.shrink(shrink, epoch)));
    log.applied("api", kAccount, ledger, at(ms));
    ledger.acknowledge({.account = kAccount, .epoch = epoch}, ShardTime(0));
    return log.last("api", ledger, at(ms)).at(0);
  }
};

PlannedShare asked(std::int64_t per_second, ShareCause cause = ShareCause::kDemand) {
  return {.cause = cause, .demand = Rate::per_second(per_second)};
}

TEST_CASE("a resize names what triggered it") {
  Sized share;
  CHECK(share.move(40, asked(0, ShareCause::kIdle), {.lacks = true}, 0).trigger ==
        ResizeTrigger::kFirst);
  const auto trigger = [&](std::int64_t size, const PlannedShare& planned, const Target& target) {
    Sized copy = share;
    return copy.move(size, planned, target, 5000).trigger;
  };
  PlannedShare foreseen = asked(10);
  foreseen.forecast = Rate::per_second(50);
  CHECK(trigger(60, asked(35), {.lacks = true}) == ResizeTrigger::kAboveHigh);
  CHECK(trigger(60, asked(35, ShareCause::kLimitMax), {.lacks = true}) ==
        ResizeTrigger::kAboveHigh);
  CHECK(trigger(60, foreseen, {.lacks = true}) == ResizeTrigger::kForecast);
  CHECK(trigger(60, asked(33, ShareCause::kLimitMin), {.lacks = true}) == ResizeTrigger::kPlan);
  CHECK(trigger(60, asked(90, ShareCause::kPriority), {.lacks = true}) == ResizeTrigger::kPlan);
  CHECK(trigger(60, asked(0, ShareCause::kIdle), {.lacks = true}) == ResizeTrigger::kEvened);
  CHECK(trigger(60, asked(35), {}) == ResizeTrigger::kRest);
  CHECK(trigger(30, asked(19), {.spares = true}) == ResizeTrigger::kBelowLow);
  CHECK(trigger(30, asked(21), {.spares = true}) == ResizeTrigger::kNeededElsewhere);
  CHECK(trigger(30, asked(0, ShareCause::kPinned), {.exact = true}) == ResizeTrigger::kPlan);
  share.ledger.configure(Rate::per_second(30), Tokens::whole(30), ShardTime(0));
  CHECK(trigger(30, asked(0), {.spares = true}) == ResizeTrigger::kLowered);
}

TEST_CASE("the steps of one move are one resize") {
  Sized share;
  share.move(20, asked(0), {.lacks = true}, 0);
  share.move(50, asked(40), {.lacks = true}, 5000);
  share.move(70, asked(60), {.lacks = true}, 5300);
  const ShareResize grown = share.move(80, asked(1), {}, 5600);
  CHECK(grown.trigger == ResizeTrigger::kAboveHigh);
  CHECK(grown.from == Tokens::whole(20));
  CHECK(grown.to == Tokens::whole(80));
  CHECK(grown.rate == Rate::per_second(20));
  CHECK(grown.demand == Rate::per_second(60));
  CHECK(grown.threshold == 850);
  CHECK(share.log.last("api", share.ledger, at(8600)).at(0).ago == base::seconds(3));

  CHECK(share.move(60, asked(1), {.spares = true}, 5700).from == Tokens::whole(80));
  CHECK(share.move(50, asked(1), {.spares = true}, 7000).from == Tokens::whole(60));
}

TEST_CASE("a former leader's resize is told until another leader changes the share") {
  Sized share;
  share.move(20, asked(0), {.lacks = true}, 0);
  ResizeLog former;
  former.add(share.log);
  former.add(ResizeLog());
  CHECK(former.last("api", share.ledger, at(0)).size() == 1);
  CHECK(former.last("other", share.ledger, at(0)).empty());
  share.move(50, asked(40), {.lacks = true}, 5000);
  CHECK(former.last("api", share.ledger, at(5000)).empty());
}

}  // namespace brigade::node::resize_log_test
