#include "node/decide/owner_decision.h"

#include <string>

#include "base/endian.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

// The shortest wait of a new key that finds no room.
constexpr Duration kRoomForKeys = base::seconds(1);

// Duration::max(): no wait helps.
Duration wait_after(const Decision& out, const DecisionTerms& terms, const DecisionReply& reply,
                    base::Drift drift) {
  if (reply.banned_for > Duration::zero() && reply.retry_after == reply.banned_for) {
    return reply.banned_for;  // by the wall clock, which needs no allowance for drift
  }
  if (terms.calendar.window == bucket::Window::kNone) {
    // A strict bucket counts in shard time. Other owners have allowed for their own clock already.
    const bool as_declared =
        terms.source == Source::kStrict || reply.retry_after == Duration::max();
    return wait_to_tell(as_declared ? reply.retry_after : drift.derate(reply.retry_after), drift);
  }
  // An owner names no time for the late try of a call that has ended, but another call may fit.
  const Tokens needed =
      (terms.charge ? Tokens{} : terms.cost) + out.burst.scaled(terms.reserved, bucket::kOne);
  const bool fits = out.rate > base::Rate{} && needed <= out.burst;
  return reply.retry_after == Duration::max() && fits ? out.window_left : reply.retry_after;
}

void tell_slots(Decision& out, const SlotAnswer& slots) {
  out.slots = slots.allowed;
  out.free_slots = slots.free;
  if (out.burst == Tokens{}) {
    out.burst = Tokens::whole(slots.allowed);
    out.remaining = Tokens::whole(slots.free);
  }
}

}  // namespace

Source source_of(const bucket::LimitSpec& spec) {
  switch (bucket::kind_of(spec)) {
    case bucket::LimitKind::kStrict:
      return Source::kStrict;
    case bucket::LimitKind::kSpread:
    case bucket::LimitKind::kInMemory:
    case bucket::LimitKind::kPrepaid:
    case bucket::LimitKind::kOnlySlots:
    case bucket::LimitKind::kOnlyCeilings:
      break;
  }
  return Source::kHome;
}

DecisionTerms DecisionTerms::of(const bucket::LimitSpec& spec, const AcquireRequest& request,
                                bool never) {
  return {.source = source_of(spec),
          .shadow = spec.shadow,
          .never = never,
          .burst = spec.burst,
          .rate = spec.rate,
          .cost = request.cost,
          .reserved = request.priority.empty() ? 0 : spec.reserved(request.priority),
          .charge = request.charge,
          .count_all = spec.count_all && !request.peek,
          .calendar = spec.calendar()};
}

std::uint64_t seed_of_names(std::uint64_t key_seed, const KeyHash& key) {
  return 0x6b65792d68617368 ^ key_seed ^ key.high ^ key.low;
}

std::uint64_t new_secret(base::Prng& rng) {
  std::string rolled;
  base::append_le(rolled, rng.next());
  base::append_le(rolled, rng.next());
  return base::hash_key(rolled, rng.next()).high;
}

std::optional<Decision> refusal_for_good(const bucket::LimitSpec& spec,
                                         const AcquireRequest& request) {
  if (!never_fits(spec, request)) {
    return std::nullopt;
  }
  return Decision{.verdict = Verdict::kNever,
                  .source = source_of(spec),
                  .burst = spec.burst,
                  .rate = spec.rate};
}

void fill_decision(Decision& out, const DecisionTerms& terms, const DecisionReply& reply,
                   const WallClock& clock, base::Drift drift, base::Instant now) {
  out.verdict = reply.verdict;
  out.source = terms.source;
  out.exempt = reply.exempt;
  out.remaining = reply.remaining;
  const bool own = reply.own.size > Tokens{};  // of the key
  out.burst = own ? reply.own.size : terms.burst;
  out.rate = own ? reply.own.rate : terms.rate;
  out.extra = reply.extra;
  if (reply.slots.allowed > 0) [[unlikely]] {
    tell_slots(out, reply.slots);
  }
  if (reply.window_left > Duration::zero()) {
    const bool slides = reply.empty_in > Duration::zero();  // in shard time, as a strict wait
    out.window_left = slides ? wait_to_tell(reply.window_left, drift) : reply.window_left;
    out.empty_in = slides ? wait_to_tell(reply.empty_in, drift) : Duration::zero();
  } else if (terms.calendar.window != bucket::Window::kNone) {
    const std::int64_t wall_ms = clock.ms_at(now);
    out.window_left = base::milliseconds(terms.calendar.at(wall_ms).ends_ms - wall_ms);
  }
  if (reply.verdict == Verdict::kAdmitted && !terms.never && !terms.charge) [[likely]] {
    return;
  }
  const bool refused = reply.verdict == Verdict::kRefused;
  out.reason = reply.reason;
  out.ban_left = reply.banned_for;
  out.has_place = reply.has_place;
  out.is_held_up = refused && reply.is_held_up;
  const Duration wait = refused ? wait_after(out, terms, reply, drift) : Duration::zero();
  // A quota counts the charge of a blocked key, and says so by a wait of zero.
  const bool counted =
      terms.charge && refused && out.rate == base::Rate{} && reply.retry_after == Duration::zero();
  if (terms.never || wait == Duration::max() || counted) {
    out.overdraft = counted ? std::optional(reply.overdraft) : std::nullopt;
    out.verdict = Verdict::kNever;
    out.free_slots = 0;
    return;
  }
  if (terms.charge && (refused || reply.verdict == Verdict::kAdmitted)) {
    out.overdraft = reply.overdraft;
  }
  out.retry_after = reply.verdict == Verdict::kTooManyKeys
                        ? std::max(kRoomForKeys, wait_after(out, terms, reply, drift))
                        : wait;
  if (terms.calendar.window != bucket::Window::kNone && wait > reply.banned_for &&
      reply.slots.allowed == 0) {
    out.window_left = wait;  // the owner's calendar counts, not this node's
  }
}

}  // namespace brigade::node
