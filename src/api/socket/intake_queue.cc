#include "api/socket/intake_queue.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace brigade::api {
namespace {

// A refusal costs nearly as much as a decision, and its client may come back at once.
constexpr IntakeQueue::Duration kRefusalEvery = std::chrono::milliseconds(1);
constexpr int kRefusalsAtOnce = 64;
// A turn of a pipeline begins at least so many requests.
constexpr std::size_t kPipelineTurn = 8;
constexpr std::size_t kFewSingles = 8;

}  // namespace

void IntakeQueue::add(Member& member, std::size_t backlog, TimePoint now, Place place) {
  const auto group =
      std::min(static_cast<std::size_t>(std::bit_width(backlog / 2)), lists_.size() - 2);
  member.list_ = place == Place::kSettlements ? &lists_.back() : &lists_[group];
  member.goes_on_ = place == Place::kFront;
  member.place_ =
      member.list_->insert(member.goes_on_ ? member.list_->begin() : member.list_->end(), &member);
  if (member.list_ == &lists_.front() && member.answered_at() <= now - kPause) {
    member.among_paused_ = paused_.insert(paused_.end(), &member);
  }
  member.since_ = now;
  ++size_;
}

void IntakeQueue::remove(Member& member) {
  if (member.is_queued()) {
    member.list_->erase(member.place_);
    if (const auto place = std::exchange(member.among_paused_, std::nullopt)) {
      paused_.erase(*place);
    }
    member.list_ = nullptr;
    --size_;
  }
}

IntakeQueue::Turn IntakeQueue::take(Member& member, bool turned_away, TimePoint now) {
  remove(member);
  return {.member = &member, .waited = now - member.since_, .turned_away = turned_away};
}

IntakeQueue::Member* IntakeQueue::oldest() const {
  Member* oldest = nullptr;
  for (const std::list<Member*>& list : lists_) {
    const auto waiting = std::ranges::find(list, false, &Member::goes_on_);
    const auto first = waiting != list.end() ? waiting : list.begin();
    if (first != list.end() && (oldest == nullptr || (*first)->since_ < oldest->since_)) {
      oldest = *first;
    }
  }
  return oldest;
}

IntakeQueue::Member& IntakeQueue::next_pipeline() {
  if (!lists_.back().empty() && ++pipeline_turns_ % kPipelineTurn != 0) {
    return *lists_.back().front();
  }
  do {
    last_list_ = last_list_ % (lists_.size() - 1) + 1;
  } while (lists_[last_list_].empty());
  return *lists_[last_list_].front();
}

std::optional<IntakeQueue::Turn> IntakeQueue::next(double room_taken, TimePoint now) {
  Member* const first = oldest();
  if (first == nullptr) {
    return std::nullopt;
  }
  const std::list<Member*>& single = lists_.front();
  const bool overdue = now - first->since_ >= kOverdue;
  const bool crowded = (first->list_ == &single ? single.size() : size_) > kCrowd;
  if (overdue && crowded && now >= next_refusal_) {
    next_refusal_ = std::max(next_refusal_, now - kRefusalsAtOnce * kRefusalEvery) +
                    kRefusalEvery * (first->list_ == &single ? 1 : static_cast<int>(kPipelineTurn));
    return take(*first, true, now);
  }
  // Pipelines fill the room, and single requests must not wait for that. A few may exceed it by
  // far.
  const bool has_room = room_taken < (single.empty() ? 1 : 1.5);
  if (has_room && size_ > single.size() && (single.empty() || single_turns_ >= kPipelineTurn)) {
    single_turns_ = 0;
    return take(next_pipeline(), false, now);
  }
  if (single.empty() || !(has_room || (single.size() <= kFewSingles && room_taken < 3))) {
    return std::nullopt;
  }
  const Duration waited = now - single.front()->since_;
  const bool is_second = ++single_turns_ % 2 == 0;
  const bool oldest_first =
      waited < kStale || (waited >= kOverdue && single.size() <= kCrowd && is_second);
  // A flood asks again just when its answers have made room, so its requests are always the newest.
  const std::list<Member*>& newest = is_second || paused_.empty() ? single : paused_;
  return take(oldest_first ? *single.front() : *newest.back(), false, now);
}

}  // namespace brigade::api
