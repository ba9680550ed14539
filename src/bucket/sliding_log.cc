#include "bucket/sliding_log.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

namespace brigade::bucket {

using base::Duration;

Duration sliding_length(const LimitSpec& policy) {
  const bool is_declared = policy.declared.amount == policy.burst;
  return std::min(is_declared ? policy.declared.period : policy.rate.time_for(policy.burst),
                  kSlidingLengthMax);
}

base::Status validate_sliding(const DeclaredRate& rate, base::Tokens burst) {
  if (rate.period > kSlidingLengthMax) {
    return base::Error{
        "rate: expected at most 24h with `window: sliding`: for a longer time, use a calendar "
        "quota such as `window: week`"};
  }
  if (rate.amount < base::Tokens::whole(1) || rate.amount > kSlidingNumberMax) {
    return base::Error{
        "rate: expected 1 to 100000 tokens with `window: sliding`: for more, use a token bucket, "
        "which is the same `rate` without `window`"};
  }
  if (burst != rate.amount) {
    return base::Error{
        "burst: expected none with `window: sliding`: the number in the rate may come at once"};
  }
  return base::ok();
}

base::Status validate_sliding(const LimitSpec& spec) {
  if (spec.mode != Mode::kStrict) {
    return base::Error{"mode: expected none with `window: sliding`, which is always strict"};
  }
  for (const auto& [has, field] :
       {std::pair(spec.has_windows(), "a calendar window"),
        std::pair(spec.has_slots(), "in_flight"), std::pair(spec.charges, "overdraft"),
        std::pair(spec.adapt != AdaptSpec(), "adapt"), std::pair(spec.regional, "regional"),
        std::pair(spec.spread != Spread::kBySize, "spread")}) {
    if (has) {
      return base::Error{std::string(field) +
                         ": expected none with `window: sliding`: declare two limits, and acquire "
                         "both in one request"};
    }
  }
  return spec.blocked() ? base::ok() : validate_sliding(spec.declared, spec.burst);
}

std::size_t SlidingLog::after(Duration time) const {
  const auto open = sums_ | std::views::drop(first_);
  return static_cast<std::size_t>(std::ranges::upper_bound(open, time, {}, &Sum::at) -
                                  sums_.begin());
}

base::Tokens SlidingLog::used(Duration length, Duration now) const {
  if (empty()) {
    return {};
  }
  const std::size_t oldest = after(now - std::min(length, newest_length()));
  return base::Tokens::micro(sums_.back().micro - before(oldest));
}

Duration SlidingLog::wait(base::Tokens most, Duration length, Duration now) const {
  if (used(length, now) <= most) {
    return Duration::zero();
  }
  const auto last_to_leave =
      std::ranges::lower_bound(sums_, sums_.back().micro - most.micro(), {}, &Sum::micro);
  return last_to_leave->at + std::min(length, newest_length()) - now;
}

std::size_t SlidingLog::add(const Entry& entry) {
  std::size_t index = after(entry.at);
  if (index > first_ && sums_[index - 1].at == entry.at) {
    --index;
  } else {
    sums_.insert(sums_.begin() + static_cast<std::ptrdiff_t>(index),
                 {.at = entry.at, .length = entry.length, .micro = before(index)});
  }
  for (Sum& sum : sums_ | std::views::drop(index)) {
    sum.micro += entry.cost.micro();
  }
  return index - first_;
}

std::size_t SlidingLog::find(Duration at) const {
  const std::size_t index = after(at);
  return index > first_ && sums_[index - 1].at == at ? index - 1 - first_ : size();
}

void SlidingLog::lower(std::size_t position, base::Tokens cost) {
  const std::size_t index = first_ + position;
  for (Sum& sum : sums_ | std::views::drop(index)) {
    sum.micro -= cost.micro();
  }
  if (sums_[index].micro == before(index)) {
    sums_.erase(sums_.begin() + static_cast<std::ptrdiff_t>(index));
  }
}

void SlidingLog::pop_oldest() {
  if (++first_ <= size()) {
    return;
  }
  std::vector<Sum> open(sums_.begin() + static_cast<std::ptrdiff_t>(first_), sums_.end());
  for (Sum& sum : open) {
    sum.micro -= before(first_);
  }
  sums_ = std::move(open);
  first_ = 0;
}

SlidingLog::Entry SlidingLog::operator[](std::size_t position) const {
  const Sum& sum = sums_[first_ + position];
  return {.at = sum.at,
          .length = sum.length,
          .cost = base::Tokens::micro(sum.micro - before(first_ + position))};
}

}  // namespace brigade::bucket
