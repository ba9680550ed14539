// One function for each alternative of a variant, for std::visit.
#pragma once

#include <type_traits>

namespace brigade::base {

template <class... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};

// For a function that takes several alternatives.
template <class Alternative, class... Kinds>
concept AnyOf = (std::is_same_v<Alternative, Kinds> || ...);

}  // namespace brigade::base
