#include "node/features/quotas/decide/quota_requests.h"

#include "node/decide/open_request.h"
#include "node/decide/pending_decision.h"

namespace brigade::node {
namespace {

// Requires: the client has named the call.
CallName name_of_call(const AcquireRequest& request, std::uint64_t seed, base::Prng& rng) {
  std::uint64_t number = base::hash_key(request.call, ~seed).high | 1U;
  if (request.repeatable) {  // the nodes that a proxy asks know nothing of each other's tries
    number = number_of_try(number, static_cast<std::uint16_t>(rng.next()));
  } else if (may_queue(request) && request.id.empty()) {
    number = number_of_try(number, request.queueing->tries);
  }
  return {.number = number, .user = request.user};
}

CallName secret_call(const AcquireRequest& request, base::Prng& rng) {
  return {.number = new_secret(rng) | 1U, .user = request.user};
}

KeyHash secret_id(base::Prng& rng) {
  return nodes_id({new_secret(rng), new_secret(rng)});
}

bool is_repeatable(const AcquireRequest& request) {
  return request.repeatable && !request.call.empty();
}

}  // namespace

// ---- names ----

bool name_quota_request(PendingDecision& pending, const bucket::LimitSpec& spec,
                        const AcquireRequest& request, std::uint64_t seed, base::Prng& rng) {
  DecisionRequest& ask = pending.request;
  const bool is_named = !request.call.empty() && !request.repeatable;
  if (!spec.has_windows() || !(is_named || ask.reserve)) {
    return false;
  }
  ask.id =
      is_named ? nodes_id(base::hash_key(request.call, seed + request.user + 1)) : secret_id(rng);
  // The log tells a call's tries apart by their numbers, and an owner by their reservations.
  if (is_named && pending.terms.source != Source::kStrict && may_queue(request)) {
    ask.id.high += request.queueing->tries;
  }
  return true;
}

void name_call(PendingDecision& pending, const bucket::LimitSpec& spec,
               const AcquireRequest& request, std::uint64_t seed, base::Prng& rng) {
  if (!spec.has_windows()) {
    return;
  }
  DecisionRequest& ask = pending.request;
  ask.repeatable = is_repeatable(request);
  pending.named = !request.call.empty() && !ask.repeatable;
  if (!request.call.empty()) {
    ask.call = name_of_call(request, seed, rng);
  } else if (pending.terms.source == Source::kStrict || ask.reserve || spec.has_slots()) {
    ask.call = secret_call(request, rng);
  }
}

std::optional<LocalNames> name_local_call(const bucket::LimitSpec& spec,
                                          const AcquireRequest& request, std::uint64_t seed,
                                          base::Prng& rng) {
  if (!((request.reserve && !request.peek) || is_repeatable(request)) || !spec.has_windows()) {
    return std::nullopt;
  }
  return LocalNames{.id = secret_id(rng),
                    .call = needs_owner(spec, request) ? name_of_call(request, seed, rng)
                                                       : secret_call(request, rng),
                    .repeatable = is_repeatable(request)};
}

// ---- the way of a request ----

AcquireRequest look_for(const bucket::LimitSpec& spec, const AcquireRequest& request) {
  return {.limit = request.limit,
          .key = request.key,
          .cost = request.cost,
          .wait = request.wait,
          .priority = request.priority,
          .peek = true,
          .id = spec.has_windows() ? request.id : std::string_view(),
          .user = request.repeatable ? request.user : 0,
          .call = request.repeatable ? request.call : std::string_view(),
          .repeatable = request.repeatable,
          .queueing = request.queueing};
}

bool needs_reservation(const bucket::LimitSpec& spec, const AcquireRequest& request) {
  return !request.reserve && spec.has_windows() && !spec.has_slots() &&
         source_of(spec) != Source::kStrict;
}

bool can_be_asked_last(const bucket::LimitSpec& spec) {
  return spec.has_windows() && source_of(spec) == Source::kStrict;
}

// ---- after a call ----

std::optional<SettleVerdict> answer_without_owner(const bucket::LimitSpec& spec,
                                                  const SettleRequest::Report& report,
                                                  Tokens used) {
  if (!spec.has_windows()) {
    return SettleVerdict::kNoQuota;
  }
  if (report.age > Reservations::kWindow) {
    return SettleVerdict::kConflict;
  }
  const bool is_void = source_of(spec) != Source::kStrict && report.uncharged && used == Tokens{};
  return is_void ? std::optional(SettleVerdict::kSettled) : std::nullopt;
}

SettleVerdict verdict_of_report(const PendingDecision& pending, const Decision& decision) {
  if (pending.is(PendingDecision::State::kCounting)) {
    return SettleVerdict::kNoWay;  // the use of an exempt key has found no leader
  }
  const bool is_in_error = decision.source != Source::kStrict && !decision.exempt &&
                           pending.kept_as == 0 &&
                           !pending.request.report->value_or(UseReport()).uncharged;
  switch (decision.verdict) {
    case Verdict::kAdmitted:
      return is_in_error ? SettleVerdict::kConflict : SettleVerdict::kSettled;
    case Verdict::kRefused:
    case Verdict::kNever:
    case Verdict::kTooManyKeys:
      return SettleVerdict::kConflict;
    case Verdict::kUnknownLimit:
      return SettleVerdict::kUnknown;
    default:
      return SettleVerdict::kNoWay;
  }
}

EarlierTries earlier_tries(LocalLimits& limits, const OpenRequest& open) {
  EarlierTries tries;
  bool is_one_unbilled = false;
  for (const RequestPart& part : open.parts) {
    const ServedLimit* const served = limits.find(part.request.limit);
    if (served == nullptr || !served->config.spec.has_windows() || served->config.spec.shadow) {
      continue;
    }
    const Decision& told = part.take.decision;
    is_one_unbilled = is_one_unbilled || !told.repeated || served->config.spec.has_slots();
    // A part's own refund may come after the proxy has ended its slot. Only an owner's answer has
    // its source, and the number of its slots.
    if (told.repeated || told.called_off || told.source == Source::kLocal ||
        (told.reason == Reason::kNoSlot && told.slots == 0)) {
      tries.may_be_billed.push_back(&part.request);
    }
  }
  tries.are_billed = !is_one_unbilled && !tries.may_be_billed.empty();
  return tries;
}

}  // namespace brigade::node
