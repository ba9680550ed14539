// The seeds of a world that a test runs. Sanitizers look for errors of memory, which do not hide in
// one seed of many as errors of the protocol do: they run the first one only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ranges>

namespace brigade::sim {

inline auto seeds(std::uint64_t first, std::uint64_t last) {
#ifdef BRIGADE_SANITIZED
  last = first;
#endif
  return std::views::iota(first, last + 1);
}

// Tries seeds until one shows an injected bug. A change of the protocol gives every seed another
// history, so `most` is far more than any bug needs. Only a failing test runs them all.
bool some_seed(const auto& shows_bug, std::uint64_t most = 300) {
  return std::ranges::any_of(std::views::iota(std::uint64_t{1}, most + 1), shows_bug);
}

}  // namespace brigade::sim
