// The admissions of one key under `window: sliding`, and the rules for declaring such a limit.
// node/features/sliding/store/sliding_windows.h explains the feature.
//
// Threads: single-threaded (owner: whoever holds it). Time: any clock that does not go back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "bucket/limit_spec.h"

namespace brigade::bucket {

constexpr base::Duration kSlidingLengthMax = base::seconds(31L * 86'400);
// A window with more tokens rounds the times of its entries up, to so many steps of its length.
constexpr std::int64_t kSlidingSteps = 512;
[[nodiscard]] base::Duration sliding_step(base::Duration at, base::Duration length);

// The window has `burst` tokens. This is the rate's period, unless an older override has a burst
// that is not the number in its rate.
[[nodiscard]] base::Duration sliding_length(const LimitSpec& policy);

base::Status validate_sliding(const LimitSpec& spec);
// Whether the limit, or a key of it with these terms, is a sliding window that needs cluster
// version 15.
[[nodiscard]] bool is_large_window(const LimitSpec& spec);
[[nodiscard]] bool is_large_window(const LimitSpec& spec, const KeyTerms& terms);
// Whether a sliding window can have these terms.
base::Status validate_sliding(const DeclaredRate& rate, base::Tokens burst);

class SlidingLog {
 public:
  struct Entry {
    base::Duration at{0};
    base::Duration length{0};  // of the window when it was admitted
    base::Tokens cost;
  };

  // What counts against a window of this length.
  [[nodiscard]] base::Tokens used(base::Duration length, base::Duration now) const;
  // Until no more than `most` counts. Requires: most >= 0.
  [[nodiscard]] base::Duration wait(base::Tokens most, base::Duration length,
                                    base::Duration now) const;

  // Whether the next entry of a window with this number may keep its time. Fractional costs can
  // make many entries of a small number.
  [[nodiscard]] bool has_room_for_exact_times(base::Tokens number) const {
    return number <= base::Tokens::whole(kSlidingSteps) && std::cmp_less(size(), kSlidingSteps);
  }
  // Entries of one time become one. Returns its position.
  std::size_t add(const Entry& entry);
  // The position of the entry with an admission of this time, or size().
  [[nodiscard]] std::size_t find(base::Duration at) const;
  // Lowers an entry's cost, and removes it at zero. Requires: cost <= that of the entry.
  void lower(std::size_t position, base::Tokens cost);
  // From then on the oldest entry counts in no window. Both require an entry.
  [[nodiscard]] base::Duration oldest_ends() const { return sums_[first_].at + newest_length(); }
  void pop_oldest();

  // The oldest comes first.
  [[nodiscard]] Entry operator[](std::size_t position) const;
  [[nodiscard]] std::size_t size() const { return sums_.size() - first_; }
  [[nodiscard]] std::size_t bytes() const { return sums_.capacity() * sizeof(Sum); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  // A key that gets a longer window keeps its old one until its next admission.
  [[nodiscard]] base::Duration newest_length() const { return sums_.back().length; }

 private:
  struct Sum {
    base::Duration at;
    base::Duration length;
    std::int64_t micro;  // the cost of this entry and all before it
  };

  [[nodiscard]] std::int64_t before(std::size_t index) const {
    return index == 0 ? 0 : sums_[index - 1].micro;
  }
  // The index of the first entry that is later.
  [[nodiscard]] std::size_t after(base::Duration time) const;

  std::vector<Sum> sums_;
  std::size_t first_ = 0;  // those before it are gone
};

}  // namespace brigade::bucket
