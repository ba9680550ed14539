#include "node/lease/token_collection.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// The pause before the second pass. It doubles, and all passes fit into kBorrowTimeout.
constexpr base::Duration kFirstPassPause = base::milliseconds(2);
constexpr int kPassesMost = 5;
// The pause stops doubling, and these fit into kPatientWait.
constexpr int kPatientPassesMost = 9;
constexpr base::Duration kFloodLasts = base::seconds(2);
// Refunds and raised limits bring tokens sooner than the rate does.
constexpr base::Duration kFailureLasts = base::seconds(1);
// Three collections after competition make a node crowded, and three without any end that.
constexpr int kContestedStep = 3;
constexpr int kContestedMost = 9;
constexpr int kCrowdedFrom = 7;
constexpr int kQuietTimesInSlot = 10;
constexpr int kSlotsRemembered = 3;
// Longer waits are cut to this before they are added to a time.
constexpr base::Duration kLongestWait = base::seconds(86'400);

}  // namespace

base::TimePoint TokenCollection::due(const Shortage& shortage) const {
  const base::TimePoint quiet = shortage.admitted_at + shortage.quiet;
  if (failure_ && (shortage.cost <= failure_->found || shortage.reserve < failure_->reserve)) {
    return quiet;  // the failure says nothing about this request
  }
  base::TimePoint next = std::max(quiet, began_ + shortage.quiet);
  if (failure_) {
    // A little early, because the collection may have missed tokens that were in transit.
    const base::Duration refill = shortage.rate.time_for(shortage.cost - failure_->found) / 4 * 3;
    next = std::max(next, failure_->at + shortage.quiet + std::min(refill, kFailureLasts));
  }
  if (crowded(began_) && began_ >= unrounded_until_) {
    next = std::max(next, base::grid_before(began_, slot_) + slot_);
  }
  return next;
}

void TokenCollection::begin(const Shortage& shortage, base::TimePoint now) {
  slot_ = kQuietTimesInSlot * shortage.quiet;
  const int before = now < began_ + kSlotsRemembered * slot_ ? contested_ : 0;
  const int change = std::exchange(early_, false) ? kContestedStep : -1;
  contested_ = std::clamp(before + change, 0, kContestedMost);
  begin_patiently(now);
  patient_ = false;
  began_ = now;
}

void TokenCollection::begin_patiently(base::TimePoint now) {
  active_ = patient_ = true;
  passes_ = 0;
  failure_.reset();
  begin_pass(now);
}

void TokenCollection::note_short(base::TimePoint admitted_at, base::TimePoint now) {
  // A client's clock may be a little faster than this node's.
  const bool early = now < told_until_ - (told_until_ - told_at_) / 100;
  const bool was_refused = admitted_at < told_at_;
  early_ = early_ || (early && was_refused);
  early_at_ = early && was_refused ? now : early_at_;
  obeyed_ = !early && was_refused;
  // A refund may have brought tokens since the failure, and a client was told to come back now.
  if (failure_ && !early && told_at_ > failure_->at) {
    failure_.reset();
  }
}

void TokenCollection::told(base::Duration wait, base::TimePoint now) {
  told_at_ = now;
  told_until_ = now + std::min(wait, kLongestWait);
  if (!crowded(now)) {
    unrounded_until_ = std::max(unrounded_until_, told_until_);
  }
}

bool TokenCollection::is_flooded(base::TimePoint now) const {
  return !obeyed_ && now < early_at_ + kFloodLasts;
}

bool TokenCollection::crowded(base::TimePoint now) const {
  return contested_ >= kCrowdedFrom && now < began_ + kSlotsRemembered * slot_;
}

base::Duration TokenCollection::round_up(base::Duration wait, base::TimePoint now) const {
  const bool rounds = crowded(now) && wait < kLongestWait;
  return rounds ? base::grid_before(now + wait, slot_) + slot_ - now : wait;
}

void TokenCollection::begin_pass(base::TimePoint at) {
  resumes_at_ = at;
  asked_.clear();
  seen_ = base::Rate{};
}

std::vector<bucket::LenderChoice> TokenCollection::next(std::span<const bucket::Candidate> peers,
                                                        base::Tokens want) {
  std::vector<bucket::Candidate> left;
  std::copy_if(peers.begin(), peers.end(), std::back_inserter(left),
               [&](const bucket::Candidate& one) { return !asked_.contains(one.id); });
  std::vector<bucket::LenderChoice> chosen = bucket::collect_from(left, want);
  for (const bucket::LenderChoice& one : chosen) {
    asked_.insert(one.id);
  }
  return chosen;
}

void TokenCollection::end_pass(const Shortage& shortage, base::Rate own, base::TimePoint now) {
  const base::Rate absent = std::max(base::Rate{}, shortage.rate - capped_sum(seen_, own));
  const bool moving = absent > unreachable_ + shortage.rate.scaled(1, 1000);
  if (moving && ++passes_ < (patient_ ? kPatientPassesMost : kPassesMost)) {
    COVERED("a collection waits for a share that is moving");
    begin_pass(now + kFirstPassPause * (1 << (std::min(passes_, kPassesMost) - 1)));
    return;
  }
  active_ = false;
  unreachable_ = absent;
  failure_ = Failure{.found = shortage.has, .reserve = shortage.reserve, .at = now};
}

}  // namespace brigade::node
