#include "bucket/heavy_hitters.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"

namespace brigade::bucket {
namespace {

// Reuses the memory of `kept`. A cut text ends with a whole character and the mark.
void keep_text(std::string& kept, std::string_view text) {
  constexpr std::size_t kCharacterMax = 4;
  std::size_t size = std::min(text.size(), HeavyHitters::kTextMax);
  while (size < std::min(text.size(), HeavyHitters::kTextMax + kCharacterMax - 1) &&
         base::characters_in(text.substr(size, 1)) == 0) {
    ++size;
  }
  kept = text.substr(0, size);
  if (text.size() > HeavyHitters::kTextMax) {
    kept += base::kCutMark;
  }
}

}  // namespace

void HeavyHitters::add(const base::KeyHash& name, std::string_view text, std::uint64_t times) {
  auto one = std::find_if(all_.begin(), all_.end(), [&](const One& o) { return o.name == name; });
  if (one == all_.end()) {
    if (all_.size() < kMost) {
      all_.emplace_back();
    }
    // The rarest one makes room, and its count may be the newcomer's.
    one = all_.end() - 1;
    one->name = name;
    keep_text(one->text, text);
    one->over = one->count;
  }
  const std::uint64_t count = one->count + times;
  // It changes places with the first of each lower count, so adding 1 takes one swap.
  while (one != all_.begin() && (one - 1)->count < count) {
    const std::uint64_t passed = (one - 1)->count;
    const auto first =
        std::partition_point(all_.begin(), one, [&](const One& o) { return o.count > passed; });
    std::iter_swap(first, std::exchange(one, first));
  }
  one->count = count;
}

std::uint64_t HeavyHitters::most_missed() const {
  return all_.size() < kMost ? 0 : all_.back().count;
}

}  // namespace brigade::bucket
