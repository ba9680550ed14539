#include "sim/model/sliding.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <tuple>
#include <utility>

namespace brigade::sim::model {
namespace {

constexpr double kLongest = 31 * 86'400;
// A window of more tokens rounds the times of its entries up by this part of its length.
constexpr double kSteps = 512;
// A backup rounds the end of an entry up by this part of the length.
constexpr double kSavedStep = 1.0 / 128;
constexpr double kWaitRounding = 0.002;

double length_of(const Terms& terms) {
  return terms.sliding && terms.has_bucket() ? std::min(terms.burst / terms.rate, kLongest) : 0;
}

}  // namespace

void Sliding::follow(const Balance& balance, bool is_certain) {
  const Terms& terms = balance.terms();
  const bool rests = terms.state == Terms::State::kBlocked || terms.state == Terms::State::kExempt;
  const std::tuple present(rests ? number_ : terms.burst, rests ? length_ : length_of(terms),
                           balance.era().resets);
  if (auto known = std::tie(number_, length_, resets_); known != present) {
    known = present;
    doubt();
  }
  longest_ = std::max(longest_, length_);
  largest_ = std::max(largest_, number_);
  most_resets_ = std::max(most_resets_, resets_);
  const bool is_full = terms.has_bucket() && balance.left().least >= terms.burst;
  bucket_refuses_ = !is_certain || (bucket_refuses_ && !is_full);
}

Range Sliding::used(double at, double length, int resets) const {
  Range sum;
  for (const Entry& one : entries_) {
    sum.add(one.is_sure && at < one.asked + length ? one.cost.least : 0,
            one.resets >= resets && at <= one.latest + length / kSlowestClock ? one.cost.most : 0);
  }
  return sum;
}

Range Sliding::left(const Balance& balance) const {
  const Range bucket = balance.left();
  const double length = length_of(balance.terms());
  if (length == 0) {
    return bucket;
  }
  const Range in_window = used(conditions_->now, length, balance.era().resets);
  // After a lowering the window may hold more than its number, which counts as debt.
  const double number = balance.terms().burst;
  const Range room{number - std::min(in_window.most, balance.terms().depth()),
                   std::max(0.0, number - in_window.least)};
  return {bucket_refuses_ ? std::min(room.least, bucket.least) : room.least,
          std::min(room.most, bucket.most)};
}

void Sliding::add(double cost, double asked, bool is_sure, RequestId id) {
  entries_.push_back({.id = id,
                      .cost = Range::of(cost),
                      .asked = asked,
                      .latest = conditions_->now + (largest_ > kSteps ? longest_ / kSteps : 0),
                      .resets = most_resets_,
                      .is_sure = is_sure && has_held_since(asked)});
}

void Sliding::charge(double most, double asked) {
  add(most, asked, false);
  bucket_refuses_ = bucket_refuses_ || most > 0;  // it carries the debt
}

void Sliding::may_refund(RequestId id, double unused) {
  if (const auto one = std::ranges::find(entries_, id, &Entry::id); one != entries_.end()) {
    one->cost.add(-std::max(0.0, unused), 0);
  }
}

bool Sliding::refunded(RequestId id, double unused, double asked) {
  const auto one = std::ranges::find(entries_, id, &Entry::id);
  // The last release refunds nothing, and a cap on memory may drop the reservation.
  if (one == entries_.end() || !one->is_sure || conditions_->began_at_last_release ||
      conditions_->memory_cap) {
    return false;
  }
  one->cost.add(0, -unused);
  return conditions_->now < asked + length_;
}

std::string Sliding::judge(const Ask& ask, const Outlook& outlook, const Told& told, double asked,
                           bool alone) const {
  const double now = conditions_->now;
  if (!has_held_since(asked)) {
    return {};
  }
  // Too many in one span show when the last of them is answered.
  if (const double sum = used(now, length_, resets_).least; sum > number_) {
    return "with it, " + to_text(sum) + " are admitted in a window of " + to_text(number_);
  }
  if (!alone || bucket_refuses_ || ask.repeats || !told.retry_after || !told.remaining ||
      outlook.may_be(Outlook::kChange) || (told.outcome != "empty" && told.outcome != "admitted")) {
    return {};
  }
  // After the wait, and no sooner, at most so much is in the window.
  const auto judge_wait = [&](const char* until, double wait, double most) -> std::string {
    const double sooner = asked + wait / kWaitStretch - kWaitRounding;
    const bool is_true = used(now + wait, length_, resets_).least <= most + kRounding &&
                         (wait == 0 || used(sooner, length_, resets_).most > most);
    return is_true ? "" : "it is not " + to_text(wait) + " s until " + until;
  };
  std::string wrong = judge_wait("its window is empty", told.empty_in, 0);
  if (wrong.empty() && *told.remaining + 1 <= number_ && std::fmod(*told.remaining, 1) == 0) {
    wrong =
        judge_wait("more remain", told.window_left, number_ - std::max(0.0, *told.remaining) - 1);
  }
  return wrong.empty() && told.outcome == "empty" && !told.shadow
             ? judge_wait("it fits", *told.retry_after, number_ - outlook.kept.most - ask.cost)
             : wrong;
}

void Sliding::doubt() {
  doubted_at_ = conditions_->now;
  for (Entry& one : entries_) {
    one.is_sure = false;
  }
}

void Sliding::widen(const Sliding& later) {
  const std::vector<Entry> earlier = std::exchange(*this, later).entries_;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    entries_[i].is_sure = entries_[i].is_sure && i < earlier.size() && earlier[i].is_sure;
  }
}

void Sliding::restore(const Sliding& saved) {
  *this = saved;
  doubted_at_ = conditions_->now;
  stalled_at_ = -kEndless;
  stall(longest_ * kSavedStep, true);
}

void Sliding::stall(double seconds, bool withholds) {
  const double from = std::max(conditions_->calm_until(), stalled_at_) - seconds;
  stalled_at_ = conditions_->now;
  bucket_refuses_ = bucket_refuses_ || withholds;
  for (Entry& one : entries_) {
    const bool may_be_open = one.latest + longest_ / kSlowestClock >= from;
    one.latest += may_be_open ? stalled_at_ - from : 0;
  }
}

}  // namespace brigade::sim::model
