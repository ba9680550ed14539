#include "bucket/token_bucket.h"

#include <algorithm>

#include "base/check.h"

namespace brigade::bucket {

TokenBucket::TokenBucket(Rate rate, Tokens size, Tokens level, TimePoint now)
    : rate_(rate), size_(size), level_(level), minted_until_(now) {
  check_invariants();
}

void TokenBucket::put(Tokens amount) {
  level_ += std::min(amount, room());
}

Tokens TokenBucket::hold(Tokens want) {
  const Tokens got = std::clamp(want, Tokens{}, room());
  held_ += got;
  return got;
}

void TokenBucket::release(Tokens amount) {
  BRIGADE_CHECK(amount <= held_);
  held_ -= amount;
}

Tokens TokenBucket::resize(Rate rate, Tokens size, TimePoint now) {
  BRIGADE_CHECK(held_ <= size);
  mint(now);
  rate_ = rate;
  size_ = size;
  const Tokens cut = std::max(Tokens{}, level_ + held_ - size_);
  level_ -= cut;
  return cut;
}

Duration TokenBucket::wait_for(Tokens cost, Tokens floor) const {
  const Tokens short_by = cost + floor - level_;
  if (short_by <= Tokens{}) {
    return Duration::zero();
  }
  if (cost + floor > size_ - held_) {
    return Duration::max();
  }
  return rate_.time_for(short_by);
}

void TokenBucket::check_invariants() const {
  BRIGADE_CHECK(level_ >= Tokens{});
  BRIGADE_CHECK(held_ >= Tokens{});
  BRIGADE_CHECK(level_ + held_ <= size_);
}

}  // namespace brigade::bucket
