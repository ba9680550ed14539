#include "api/socket/intake.h"

#include <utility>

#include <asio/post.hpp>

namespace brigade::api {
namespace {

constexpr IntakeQueue::Duration kIntakeSlice = std::chrono::microseconds(500);
// Room also comes back with time alone.
constexpr IntakeQueue::Duration kIntakePoll = std::chrono::milliseconds(5);
// So many turns need no clock and no handler, which a single client would pay for each request.
constexpr unsigned kFreeTurns = 8;

}  // namespace

bool Intake::lets_in() {
  if (queue_.size() > 0 || service_.room_taken() >= 1) {
    return false;
  }
  if (++let_in_ < kFreeTurns) {
    return true;
  }
  const auto now = std::chrono::steady_clock::now();
  if (let_in_ == kFreeTurns) {
    slice_ends_ = now + kIntakeSlice;
    wake();
  }
  return now < slice_ends_;
}

void Intake::wait(Member& member, std::size_t backlog, IntakeQueue::Place place) {
  queue_.add(member, backlog, std::chrono::steady_clock::now(), place);
  wake();
}

void Intake::wake() {
  if ((queue_.size() > 0 || let_in_ >= kFreeTurns) && !std::exchange(posted_, true)) {
    asio::post(io_, [this, alive = std::weak_ptr<int>(alive_)] {
      if (!alive.expired()) {
        run();
      }
    });
  }
}

void Intake::run() {
  let_in_ = 0;
  auto now = std::chrono::steady_clock::now();
  const auto ends = now + kIntakeSlice;
  while (const auto turn = now < ends ? queue_.next(service_.room_taken(), now) : std::nullopt) {
    waited_ += turn->waited >= kIntakePoll ? turn->waited : IntakeQueue::Duration::zero();
    const TurningAway turning_away(
        service_,
        turn->turned_away || (turn->waited >= IntakeQueue::kStale && turn->member->has_left()));
    turn->member->resume();
    now = std::chrono::steady_clock::now();
  }
  posted_ = false;
  if (now >= ends || let_in_ >= kFreeTurns) {
    wake();
  } else if (queue_.size() > 0 && !std::exchange(timed_, true)) {
    timer_.expires_after(kIntakePoll);
    timer_.async_wait([this, alive = std::weak_ptr<int>(alive_)](std::error_code) {
      if (!alive.expired()) {
        timed_ = false;
        wake();
      }
    });
  }
}

bool Intake::take_overloaded() {
  const auto now = std::chrono::steady_clock::now();
  return 2 * std::exchange(waited_, {}) > now - std::exchange(sampled_at_, now);
}

}  // namespace brigade::api
