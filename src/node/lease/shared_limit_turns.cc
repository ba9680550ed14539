// What a spread limit tells the requests that may wait, and those that find others waiting
// (protocol 15.5).
#include <algorithm>
#include <optional>

#include "base/coverage.h"
#include "node/lease/shared_limit.h"

namespace brigade::node {

bool SharedLimit::is_behind_queue(const AcquireRequest& request) const {
  const bucket::Permille reserved = config_.spec.reserved(request.priority);
  const bool has_turn = request.queueing != nullptr && request.queueing->has_turn;
  return may_borrow() && !config_.spec.shadow && request.cost > Tokens{} &&
         (has_turn ? reserved > gate_.reserved() : reserved >= gate_.reserved());
}

std::optional<std::size_t> SharedLimit::class_to_relieve_peer(Instant now) const {
  if (!gate_.is_closed(now.slow) || gate_.reserved() == 0 ||
      demand_.rate_within(gate_.reserved() - 1, now.slow) == Rate{}) {
    return std::nullopt;
  }
  const bucket::TokenBucket& own = share_.bucket();
  const Tokens half = own.size().scaled(1, 2);
  if (!borrower_.knows_fuller(std::max(half, own.level() + own.held()), own.size())) {
    return std::nullopt;
  }
  std::size_t lowest = 0;
  for (std::size_t i = 1; i <= config_.spec.priorities.size(); ++i) {
    lowest = reserve_of(i) < gate_.reserved() && reserve_of(i) > reserve_of(lowest) ? i : lowest;
  }
  return lowest;
}

base::Duration SharedLimit::least_wait(const AcquireRequest& request, Instant now) const {
  const bucket::LimitSpec& spec = config_.spec;
  const std::size_t index = spec.class_of(request.priority);
  const Tokens most = Tokens::micro(Tokens::kMaxMicro);
  Tokens needed = std::min(most, request.cost + waiting_within(reserve_of(index)));
  // A request that has waited already is somewhere within that queue.
  const bool has_place =
      request.queueing != nullptr && request.queueing->is_retry && request.wait > Duration::zero();
  if (holds_back(request, now) && !has_place) {
    needed = std::min(most, needed + gate_.waiting(spec.rate, now.slow));
  }
  Tokens has = available(index, now);
  base::Duration wait = spec.rate.time_for(needed - has);
  if (borrows()) {
    const Tokens whole = std::max(available(0, now), estimate_.level(share_.totals().admitted));
    has = std::max(has, whole - spec.kept_from(request.priority, spec.burst));
    wait = spec.rate.time_for(needed - has);
  } else if (share_.bucket().wait_for(request.cost, floor_of(index)) < Duration::max() / 2) {
    const Tokens level = share_.bucket().level() - floor_of(index) + held_.available(0);
    wait = share_.rate().time_for(needed - level);
  }
  return wait_to_tell(wait, rules_.drift);
}

[[gnu::noinline]] void SharedLimit::invite(const AcquireRequest& request, Instant now,
                                           Decision& out) const {
  if (out.verdict == Verdict::kRefused && request.wait > Duration::zero()) {
    const base::Duration least = least_wait(request, now);
    out.retry_after = least <= request.wait ? least : std::max(least, out.retry_after);
  }
}

[[gnu::noinline]] void SharedLimit::refuse_behind_queue(const AcquireRequest& request, Instant now,
                                                        Decision& out, bool again) {
  COVERED("a spread limit refuses a request because others wait before it");
  out.verdict = Verdict::kRefused;
  fill(out, request.cost, config_.spec.class_of(request.priority), now);
  out.remaining = Tokens{};
  out.retry_after = std::max(out.retry_after, least_wait(request, now));
  invite(request, now, out);
  if (out.retry_after > request.wait && gate_.backlog() > Tokens{}) {
    // It gets no place, and the held calls keep the queue filled.
    const Duration backlog =
        least_wait(request, now) +
        std::min(config_.spec.rate.time_for(gate_.backlog()), config_.spec.queue.max_wait);
    out.retry_after = std::max(out.retry_after, backlog);
  }
  if (!request.peek && !again) {
    gate_.count(request.cost, now.slow);
  }
}

}  // namespace brigade::node
