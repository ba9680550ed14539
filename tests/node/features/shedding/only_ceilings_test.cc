// Limits with `adapt: {per: node}` and no rate, on a node that is a cluster of its own.
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::only_ceilings_test {

bucket::LimitSpec without_rate() {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.adapt.per_node = true;
  return spec;
}

TEST_CASE("a limit without a rate refuses only while its server is busy") {
  for (const bool shadow : {false, true}) {
    bucket::LimitSpec spec = without_rate();
    spec.shadow = shadow;
    Alone alone;
    alone.declare({spec, owned_limit("other", 50)});
    CHECK(alone.acquire(of("api", 1)).wants_report);
    const auto last_of_many = [&](double memory) {
      for (int i = 0; i < 80; ++i) {
        alone.pass(base::milliseconds(250));
        alone.node().sampled({.memory = memory}, alone.now());
      }
      for (int i = 0; i < 1000; ++i) {
        (void)alone.acquire(of("api", 1));
      }
      return alone.acquire(of("api", 1));
    };
    const Decision busy = last_of_many(0.99);
    CHECK(busy.why() == Reason::kServerBusy);
    CHECK(busy.admitted() == shadow);
    CHECK(alone.acquire_all({of("other", 50), of("api", 1)}).admitted() == shadow);
    CHECK(alone.acquire(of("other", 50)).admitted() != shadow);
    CHECK(last_of_many(0.1).why() == Reason::kNone);
  }
}

TEST_CASE("a reservation of a limit without a rate is settled once, and refunds nothing") {
  Alone alone;
  alone.declare({without_rate(), owned_limit("other", 50)});
  const AcquireRequest request = reserving(of("api", 10));
  for (const Decision& decision :
       {alone.acquire(request), alone.acquire_all({request, of("other", 1)}).each.at(0)}) {
    const SettleReply reply = alone.settle(decision.reservation, 4);
    CHECK(reply.verdict == SettleVerdict::kSettled);
    CHECK(reply.refunded == Tokens{});
    CHECK(alone.settle(decision.reservation, 4).verdict == SettleVerdict::kConflict);
  }
}

TEST_CASE("the totals of costs that no bucket bounds do not overflow") {
  constexpr Tokens kLargest = Tokens::micro(Tokens::kMaxMicro);
  std::vector<bucket::LimitSpec> specs{without_rate()};
  for (const bucket::Spread spread : {bucket::Spread::kYes, bucket::Spread::kNo}) {
    specs.push_back(owned_limit("api", 1000));
    specs.back().spread = spread;
    specs.back().shadow = true;
  }
  for (const bucket::LimitSpec& spec : specs) {
    for (const bool several : {false, true}) {
      Alone alone;
      alone.declare({spec});
      const AcquireRequest request{.limit = "api", .cost = kLargest};
      for (int i = 0; i < 20; ++i) {
        REQUIRE((several ? alone.acquire_all({request}) : alone.acquire(request)).admitted());
        const BucketReport report = alone.node().buckets(alone.now()).at(0);
        CHECK((spec.shadow ? report.totals.refused : report.totals.admitted) >= kLargest);
        CHECK(report.shadowed == (spec.shadow ? kLargest : Tokens{}));
      }
    }
  }
}

TEST_CASE("those who wait for tokens are admitted when the limit loses its rate") {
  constexpr Ticket kWaiter = 1'000'000;
  for (const bucket::Spread spread : {bucket::Spread::kYes, bucket::Spread::kNo}) {
    for (const bool several : {false, true}) {
      CAPTURE(spread);
      CAPTURE(several);
      bucket::LimitSpec spec = owned_limit("api", 1000);
      spec.spread = spread;
      spec.queue.max_wait = base::seconds(3600);
      Alone alone;
      alone.declare({spec, owned_limit("other", 100)});
      REQUIRE(alone.acquire(of("api", 1000)).admitted());
      AcquireRequest waiting = of("api", 500);
      waiting.wait = spec.queue.max_wait;
      const std::vector<AcquireRequest> both{of("other", 1), waiting};
      for (const Ticket ticket : {kWaiter, kWaiter + 1}) {
        const std::optional<Decision> at_once =
            several ? alone.node().acquire_all(both, ticket, alone.now())
                    : alone.node().acquire(waiting, ticket, alone.now());
        REQUIRE_FALSE(at_once);
      }
      alone.run(1000);
      alone.declare({without_rate()});
      CHECK(alone.decided(std::nullopt, kWaiter).admitted());
      CHECK(alone.decided(std::nullopt, kWaiter + 1).admitted());
    }
  }
}

}  // namespace brigade::node::only_ceilings_test
