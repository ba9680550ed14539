#include "bucket/weighted_hitters.h"

#include <algorithm>
#include <span>

#include "base/printable.h"

namespace brigade::bucket {

void WeightedHitters::add(std::uint64_t name, std::string_view text, double weight) {
  const std::span<const std::uint64_t> names(names_.data(), size_);
  auto index = static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
  if (index < size_) {
    sums_[index] += weight;
    return;
  }
  if (size_ < kMost) {
    ++size_;
    replaced_ = 0;
  } else {
    // The smallest one makes room, and its sum may be the newcomer's.
    index = static_cast<std::size_t>(std::ranges::min_element(sums_) - sums_.begin());
    replaced_ = sums_[index];
  }
  names_[index] = name;
  overs_[index] = replaced_;
  sums_[index] = replaced_ + weight;

  constexpr std::size_t kCharacterMax = 4;
  std::size_t size = std::min(text.size(), kTextMax);
  while (size < text.size() && size > kTextMax - kCharacterMax &&
         base::characters_in(text.substr(size, 1)) == 0) {
    --size;  // the cut must not split a character
  }
  Text& kept = texts_[index];
  kept.size = static_cast<std::uint16_t>(text.copy(kept.bytes.data(), size));
  kept.cut = size < text.size();
}

WeightedHitters::One WeightedHitters::at(std::size_t index) const {
  const Text& text = texts_[index];
  return {.name = names_[index],
          .text = {text.bytes.data(), text.size},
          .cut = text.cut,
          .sum = sums_[index],
          .over = overs_[index]};
}

}  // namespace brigade::bucket
