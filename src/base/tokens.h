// Amounts and rates of tokens, in integers. Rounding always goes against over-admission:
// minting rounds down, costs and waits round up.
#pragma once

#include <compare>
#include <cstdint>
#include <limits>

#include "base/int128.h"
#include "base/time.h"

namespace brigade::base {

// A signed amount in micro-tokens. Valid amounts stay within +-kMax so that sums cannot overflow.
class Tokens {
 public:
  static constexpr std::int64_t kMicro = 1'000'000;
  // 2^60 micro-tokens: about 1.15e12 tokens; the largest burst, rate per second or cost.
  static constexpr std::int64_t kMaxMicro = std::int64_t{1} << 60;

  constexpr Tokens() = default;
  [[nodiscard]] static constexpr Tokens micro(std::int64_t value) { return Tokens(value); }
  [[nodiscard]] static constexpr Tokens whole(std::int64_t value) { return Tokens(value * kMicro); }

  [[nodiscard]] constexpr std::int64_t micro() const { return micro_; }
  // Whole tokens, rounded towards minus infinity.
  [[nodiscard]] constexpr std::int64_t floor() const {
    return micro_ >= 0 ? micro_ / kMicro : -((-micro_ + kMicro - 1) / kMicro);
  }
  [[nodiscard]] constexpr double as_double() const { return static_cast<double>(micro_) / kMicro; }

  constexpr Tokens& operator+=(Tokens other) {
    micro_ += other.micro_;
    return *this;
  }
  constexpr Tokens& operator-=(Tokens other) {
    micro_ -= other.micro_;
    return *this;
  }
  friend constexpr Tokens operator+(Tokens a, Tokens b) { return Tokens(a.micro_ + b.micro_); }
  friend constexpr Tokens operator-(Tokens a, Tokens b) { return Tokens(a.micro_ - b.micro_); }
  friend constexpr Tokens operator-(Tokens a) { return Tokens(-a.micro_); }
  friend constexpr auto operator<=>(Tokens, Tokens) = default;

  // this * numerator / denominator, rounded down. Requires: denominator > 0.
  [[nodiscard]] constexpr Tokens scaled(std::int64_t numerator, std::int64_t denominator) const {
    const Wide product = static_cast<Wide>(micro_) * numerator;
    if (product >= 0 && product <= INT64_MAX) [[likely]] {
      return Tokens(static_cast<std::int64_t>(product) / denominator);  // no library call
    }
    Wide quotient = product / denominator;
    if (product % denominator != 0 && product < 0) {
      --quotient;
    }
    return Tokens(static_cast<std::int64_t>(quotient));
  }

 private:
  constexpr explicit Tokens(std::int64_t value) : micro_(value) {}
  std::int64_t micro_ = 0;
};

// What a rate mints, exactly: nano-tokens/s x ns are 1e-12 of a micro-token.
struct Minted {
  static constexpr std::int64_t kFractions = 1'000'000'000'000;

  Wide micro = 0;
  std::int64_t fraction = 0;  // 0 .. kFractions - 1

  // Requires: fractions >= 0.
  [[nodiscard]] static constexpr Minted of(Wide fractions) {
    // To divide 64 bits by a constant is a multiplication; 128 bits are a library call that takes
    // longer than the rest of a decision. kFractions is a multiple of 2^12: up to 75,000 tokens
    // fit.
    constexpr int kTwos = 12;
    constexpr auto kOdd = static_cast<std::uint64_t>(kFractions >> kTwos);
    const Wide micro =
        (fractions >> kTwos) <= UINT64_MAX
            ? static_cast<Wide>(static_cast<std::uint64_t>(fractions >> kTwos) / kOdd)
            : fractions / kFractions;
    return {.micro = micro, .fraction = static_cast<std::int64_t>(fractions - micro * kFractions)};
  }
};

// A rate in nano-tokens per second and parts of one: of a token a year a nano-token is 3 %. What is
// divided among nodes are whole nano-tokens.
class Rate {
 public:
  // 4.6e18 nano-tokens/s: 4.6e9 tokens/s.
  static constexpr std::int64_t kMaxNano = std::int64_t{1} << 62;
  // Parts of a nano-token per second: a token in 100 years is right to some microseconds.
  static constexpr int kPartBits = 44;

  constexpr Rate() = default;
  [[nodiscard]] static constexpr Rate nano_per_second(std::int64_t value) { return {value, 0}; }
  [[nodiscard]] static constexpr Rate per_second(std::int64_t tokens) {
    return {tokens * 1'000'000'000, 0};
  }
  // Requires: parts < 2^kPartBits.
  [[nodiscard]] static constexpr Rate with_parts(std::int64_t nano, std::uint64_t parts) {
    return {nano, static_cast<std::int64_t>(parts)};
  }
  // `amount` per `period`, rounded down. Requires: amount >= 0, period > 0.
  [[nodiscard]] static constexpr Rate of(Tokens amount, Duration period) {
    const Wide product = static_cast<Wide>(amount.micro()) * 1000 * 1'000'000'000;
    const Wide nano = product / period.count();
    const Wide parts = ((product % period.count()) << kPartBits) / period.count();
    return nano >= kMaxNano
               ? nano_per_second(kMaxNano)
               : Rate(static_cast<std::int64_t>(nano), static_cast<std::int64_t>(parts));
  }

  // Rounded down to whole ones.
  [[nodiscard]] constexpr std::int64_t nano_per_second() const { return nano_; }
  [[nodiscard]] constexpr std::uint64_t parts() const { return static_cast<std::uint64_t>(parts_); }
  [[nodiscard]] constexpr Rate whole_nano() const { return {nano_, 0}; }
  [[nodiscard]] constexpr double as_double() const {
    constexpr auto kParts = static_cast<double>(std::int64_t{1} << kPartBits);
    return (static_cast<double>(nano_) + static_cast<double>(parts_) / kParts) / 1e9;
  }

  constexpr Rate& operator+=(Rate other) { return *this = *this + other; }
  constexpr Rate& operator-=(Rate other) { return *this = *this - other; }
  friend constexpr Rate operator+(Rate a, Rate b) {
    return carried(a.nano_ + b.nano_, a.parts_ + b.parts_);
  }
  friend constexpr Rate operator-(Rate a, Rate b) {
    return carried(a.nano_ - b.nano_, a.parts_ - b.parts_);
  }
  friend constexpr Rate operator-(Rate a) { return Rate{} - a; }
  friend constexpr auto operator<=>(Rate, Rate) = default;

  // What is offered may be more than any rate: at most kMaxNano. Requires: both >= 0.
  friend constexpr Rate capped_sum(Rate a, Rate b) {
    return b.nano_ > kMaxNano - a.nano_ ? nano_per_second(kMaxNano) : a + b;
  }

  // this * numerator / denominator in whole nano-tokens, rounded towards zero, at most kMaxNano.
  // Requires: denominator > 0.
  [[nodiscard]] constexpr Rate scaled(std::int64_t numerator, std::int64_t denominator) const {
    const Wide nano = static_cast<Wide>(nano_) * numerator / denominator;
    return nano_per_second(nano > kMaxNano ? kMaxNano : static_cast<std::int64_t>(nano));
  }
  // This rate / (1 + rho), rounded down: what may be minted against a clock that may run fast.
  // Requires: this >= 0.
  [[nodiscard]] constexpr Rate derated(Drift drift) const {
    const Wide derated = fixed() * 1'000'000 / (1'000'000 + drift.ppm);
    return {static_cast<std::int64_t>(derated >> kPartBits),
            static_cast<std::int64_t>(derated & kPartMask)};
  }
  // What this rate yields in `elapsed`, rounded down, saturating at the largest amount.
  [[nodiscard]] constexpr Tokens over(Duration elapsed) const {
    // nano-tokens/s * ns / 1e12 = micro-tokens
    const Wide more = (static_cast<Wide>(parts_) * elapsed.count()) >> kPartBits;
    const Wide micro = (static_cast<Wide>(nano_) * elapsed.count() + more) / 1'000'000'000'000;
    return Tokens::micro(micro > Tokens::kMaxMicro ? Tokens::kMaxMicro
                                                   : static_cast<std::int64_t>(micro));
  }
  // How long this rate needs for `amount`, rounded up. Duration::max() says never, so a time that
  // does not fit is just below that.
  [[nodiscard]] constexpr Duration time_for(Tokens amount) const {
    if (amount <= Tokens{}) {
      return Duration::zero();
    }
    Wide units = static_cast<Wide>(amount.micro()) * 1'000'000'000'000;
    Wide rate = nano_;
    if (parts_ != 0) {
      // With as many of the parts as there is room for beside the amount.
      int bits = kPartBits;
      while (units >> (126 - bits) != 0) {
        --bits;
      }
      units <<= bits;
      rate = fixed() >> (kPartBits - bits);
    }
    if (rate <= 0) {
      return Duration::max();
    }
    const Wide ns = (units + rate - 1) / rate;
    return Duration(ns < INT64_MAX ? static_cast<std::int64_t>(ns) : INT64_MAX - 1);
  }

 private:
  static constexpr std::int64_t kPartMask = (std::int64_t{1} << kPartBits) - 1;

  constexpr Rate(std::int64_t nano, std::int64_t parts) : nano_(nano), parts_(parts) {}
  static constexpr Rate carried(std::int64_t nano, std::int64_t parts) {
    return {nano + (parts >> kPartBits), parts & kPartMask};
  }
  [[nodiscard]] constexpr Wide fixed() const {
    return (static_cast<Wide>(nano_) << kPartBits) + parts_;
  }

  std::int64_t nano_ = 0;
  std::int64_t parts_ = 0;  // 0 .. kPartMask, also of a rate below zero
};

}  // namespace brigade::base
