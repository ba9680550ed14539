// The random choices of one story, and the features that they may use.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <string_view>

#include "base/prng.h"
#include "sim/mix/draw.h"

namespace brigade::sim::mix {

struct Dice {
  base::Prng rng;
  Features allowed = {};
  Features used = {};

  bool chance(std::uint64_t percent) { return rng.chance(percent, 100); }
  // Whether to use the feature this time.
  bool uses(std::string_view feature, std::uint64_t percent = 100) {
    const bool now = allowed.contains(feature) && chance(percent);
    if (now) {
      used.emplace(feature);
    }
    return now;
  }
  std::int64_t between(std::int64_t low, std::int64_t high) { return rng.between(low, high); }
  template <class List>
  const auto& any(const List& list) {
    return *std::next(list.begin(), between(0, std::ssize(list) - 1));
  }
  template <class T>
  T pick(std::initializer_list<T> list) {
    return any(list);
  }
};

// A valid limit of this name.
Fields draw_limit(Dice& dice, const std::string& name);
// The same limit with one or two things changed, often the terms of this key.
Fields draw_change(Dice& dice, const Fields& limit, const std::string& key);
// The same limit with another entry in `keys` for this key, or none.
Fields draw_key_change(Dice& dice, const Fields& limit, const std::string& key);
Fields draw_plan_change(Dice& dice, const Fields& limit);
// For a key of this limit, or for one of its patterns.
std::string draw_key_start(Dice& dice, const Fields& limit);
std::string draw_key_terms(Dice& dice, const Fields& limit);
// For CL.THROTTLE.
std::string draw_rate(Dice& dice);

}  // namespace brigade::sim::mix
