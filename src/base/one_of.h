// Lets one handler of std::visit take several alternatives by name. Unlike `const auto&`, it does
// not swallow an alternative that is added later.
#pragma once

#include <concepts>

namespace brigade::base {

template <class T, class... Alternatives>
concept OneOf = (std::same_as<T, Alternatives> || ...);

}  // namespace brigade::base
