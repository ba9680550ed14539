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

Duration sliding_step(Duration at, Duration length) {
  const Duration step = length / kSlidingSteps + Duration(1);
  return (at + step - Duration(1)) / step * step;
}

bool is_large_window(const LimitSpec& spec, const KeyTerms& terms) {
  return spec.sliding && (terms.rate.period > base::seconds(86'400) ||
                          terms.rate.amount > base::Tokens::whole(100'000));
}

bool is_large_window(const LimitSpec& spec) {
  const auto is_large = [&](const KeyTerms& terms) { return is_large_window(spec, terms); };
  return spec.sliding && (spec.charges || is_large({.rate = spec.declared}) ||
                          std::ranges::any_of(spec.plans.list(), is_large, &Plan::terms) ||
                          std::ranges::any_of(spec.keys, is_large, &NamedKeyTerms::terms) ||
                          std::ranges::any_of(spec.match.list(), [&](const Pattern& one) {
                            return is_large(spec.match.terms_of(one));
                          }));
}

base::Status validate_sliding(const DeclaredRate& rate, base::Tokens burst) {
  if (rate.period > kSlidingLengthMax) {
    return base::Error{
        "rate: expected at most 31d with `window: sliding`: for a longer time, use a calendar "
        "quota such as `window: year`"};
  }
  if (rate.amount < base::Tokens::whole(1)) {
    return base::Error{"rate: expected at least 1 token with `window: sliding`"};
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
        std::pair(spec.has_slots(), "in_flight"), std::pair(spec.adapt != AdaptSpec(), "adapt"),
        std::pair(spec.regional, "regional"),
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
    if (sums_.size() == sums_.capacity()) {
      sums_.reserve(sums_.size() + sums_.size() / 2 + 1);
    }
    sums_.insert(sums_.begin() + static_cast<std::ptrdiff_t>(index),
                 {.at = entry.at, .length = entry.length, .micro = before(index)});
  }
  for (Sum& sum : sums_ | std::views::drop(index)) {
    sum.micro += entry.cost.micro();
  }
  return index - first_;
}

std::size_t SlidingLog::find(Duration at) const {
  const std::size_t index = std::max(first_, after(at - Duration(1)));
  const bool has =
      index < sums_.size() &&
      (sums_[index].at == at || sums_[index].at == sliding_step(at, sums_[index].length));
  return has ? index - first_ : size();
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
  ++first_;
  // The sums include the entries that are gone, and must not overflow.
  if (first_ <= size() / 2 && before(first_) < base::Tokens::kMaxMicro) {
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
