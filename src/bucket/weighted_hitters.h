// The names with the largest sums of weights, in fixed memory: the Space-Saving of HeavyHitters,
// with weights. It never allocates, so it may run while a request is decided.
//
// A sum is never too low, and too high by at most `over`. Every name that has more than
// 1 / kMost of all weight is here.
//
// Threads: single-threaded. Limits: kMost names, kTextMax bytes of each. Memory: 71 KiB.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace brigade::bucket {

class WeightedHitters {
 public:
  static constexpr std::size_t kMost = 256;
  static constexpr std::size_t kTextMax = 256;

  struct One {
    std::uint64_t name = 0;
    std::string_view text;  // valid until the next add()
    bool cut = false;       // `text` is the beginning of a longer one
    double sum = 0;
    double over = 0;
  };

  // `name`: a hash of `text`.
  void add(std::uint64_t name, std::string_view text, double weight);
  void clear() { size_ = 0; }

  [[nodiscard]] std::size_t size() const { return size_; }
  // In no order. Requires: index < size().
  [[nodiscard]] One at(std::size_t index) const;
  // The most that a name has which is not here.
  [[nodiscard]] double most_missed() const { return size_ == kMost ? replaced_ : 0; }

 private:
  struct Text {
    std::array<char, kTextMax> bytes;
    std::uint16_t size;
    bool cut;
  };

  std::size_t size_ = 0;
  double replaced_ = 0;  // the sum of the last name that made room
  // Separate arrays make the searches short. Elements from `size_` on are not initialised.
  std::array<std::uint64_t, kMost> names_;
  std::array<double, kMost> sums_;
  std::array<double, kMost> overs_;
  std::array<Text, kMost> texts_;
};

}  // namespace brigade::bucket
