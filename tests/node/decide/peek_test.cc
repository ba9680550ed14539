// Requests that only look.
#include <chrono>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::peek_test {

TEST_CASE("a look tells what is left and takes nothing, whatever the kind of the limit") {
  const auto hourly = [](bucket::LimitSpec spec) {
    spec.rate = Rate::per_second(1).scaled(1, 3600);
    return spec;
  };
  bucket::LimitSpec strict_keys = keyed_limit("strict-keys", 10);
  strict_keys.mode = bucket::Mode::kStrict;
  Alone alone;
  alone.declare({limit("shared", 10), owned_limit("few", 10), hourly(owned_limit("quota", 10)),
                 keyed_limit("keys", 10), hourly(keyed_limit("slow-keys", 10)),
                 strict_limit("strict", 10), strict_keys});
  alone.pass(std::chrono::minutes(1));
  for (const AcquireRequest& request :
       {of("shared", 4), of("few", 4), of("quota", 4), of_key("keys", "a", 4),
        of_key("slow-keys", "a", 4), of("strict", 4), of_key("strict-keys", "a", 4)}) {
    CAPTURE(request.limit);
    AcquireRequest look = request;
    look.peek = true;
    CHECK(alone.acquire(look).remaining.floor() == 10);
    CHECK(alone.acquire(look).admitted());
    REQUIRE(alone.acquire(request).admitted());
    CHECK(alone.acquire(look).remaining.floor() == 6);
    look.cost = Tokens::whole(7);
    CHECK_FALSE(alone.acquire(look).admitted());
    CHECK(alone.acquire(look).remaining.floor() == 6);
  }
}

TEST_CASE("where there is no room for a new key, looks say so, too") {
  Alone alone;
  bucket::LimitSpec quick = keyed_limit("quick", 5);
  quick.rate = Rate::per_second(10);
  std::vector<bucket::LimitSpec> limits{quick, keyed_limit("slow", 1000),
                                        strict_limit("strict", 5)};
  limits[2].per_key = true;
  for (bucket::LimitSpec& one : limits) {
    one.max_keys = 1;
  }
  alone.declare(limits);
  alone.run(6000);  // the first keys of a new leader are full
  for (const char* name : {"quick", "slow", "strict"}) {
    CAPTURE(name);
    REQUIRE(alone.acquire(of_key(name, "x", 5)).admitted());
    CHECK(alone.acquire(of_key(name, "x", 0)).admitted());
    AcquireRequest look = of_key(name, "y", 0);
    CHECK(alone.acquire(look).verdict == Verdict::kTooManyKeys);
    look.peek = true;
    CHECK(alone.acquire(look).verdict == Verdict::kTooManyKeys);
  }
}

}  // namespace brigade::node::peek_test
