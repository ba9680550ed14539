#include "bucket/limit_spec.h"

#include <doctest/doctest.h>

#include "bucket/limit_kind.h"

namespace brigade::bucket::limit_spec_test {

LimitSpec of(std::int64_t burst, std::int64_t per_second = 10) {
  return {
      .name = "a", .rate = base::Rate::per_second(per_second), .burst = base::Tokens::whole(burst)};
}

TEST_CASE("100 tokens that fill within two minutes are spread, unless the limit says otherwise") {
  CHECK(has_shares(kind_of(of(100))));
  CHECK_FALSE(has_shares(kind_of(of(99))));
  CHECK(is_owned(kind_of(of(99))));
  CHECK(has_shares(kind_of(of(1200))));
  CHECK_FALSE(has_shares(kind_of(of(1201))));
  LimitSpec small = of(15);
  small.spread = Spread::kYes;
  CHECK(has_shares(kind_of(small)));
  LimitSpec large = of(1000);
  large.spread = Spread::kNo;
  CHECK_FALSE(has_shares(kind_of(large)));
  CHECK(is_owned(kind_of(large)));
}

TEST_CASE("keys and what is strict are never spread") {
  LimitSpec keyed = of(100);
  keyed.per_key = true;
  CHECK_FALSE(has_shares(kind_of(keyed)));
  CHECK(is_owned(kind_of(keyed)));
  CHECK(meaningful(keyed));
  keyed.spread = Spread::kYes;
  CHECK_FALSE(has_shares(kind_of(keyed)));
  CHECK_FALSE(meaningful(keyed));
  LimitSpec strict = of(1);
  strict.mode = Mode::kStrict;
  CHECK_FALSE(has_shares(kind_of(strict)));
  CHECK_FALSE(is_owned(kind_of(strict)));
}

TEST_CASE("a limit that may be in debt has an owner, whatever its size") {
  LimitSpec limit = of(1000);
  CHECK(has_shares(kind_of(limit)));
  CHECK(limit.debt() == base::Tokens{});
  limit.charges = true;
  CHECK_FALSE(has_shares(kind_of(limit)));
  CHECK(is_owned(kind_of(limit)));
  CHECK(limit.debt() == limit.burst);
  CHECK(limit.needed({}) == base::Tokens::micro(1));
  CHECK(meaningful(limit));
  limit.burst = base::Tokens::micro(base::Tokens::kMaxMicro - 1);
  CHECK(limit.debt() == base::Tokens::micro(1));  // what is spent can always be told
  limit = of(1000);
  limit.charges = true;
  limit.spread = Spread::kYes;
  CHECK_FALSE(meaningful(limit));
  limit.spread = Spread::kBySize;
  limit.per_key = true;
  limit.lend.enabled = false;
  CHECK_FALSE(meaningful(limit));
}

TEST_CASE("what is said of shares needs shares") {
  LimitSpec small = of(15);
  small.sizing.max = base::Tokens::whole(5);
  CHECK_FALSE(meaningful(small));
  small.spread = Spread::kYes;
  CHECK(meaningful(small));
}

}  // namespace brigade::bucket::limit_spec_test
