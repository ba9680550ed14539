#include "api/decision_summary.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "api/decision_service.h"
#include "api/retry_times.h"
#include "bucket/limit_spec.h"

namespace brigade::api {
namespace {

using base::Duration;
using node::Decision;
using node::Verdict;

// RateLimit's `t`: seconds until `r` grows. It is 0 for a full bucket, and for a quota the end of
// its window. A quota that was not asked does not know that.
std::optional<std::int64_t> seconds_to_more(const Decision& decision, bool is_quota) {
  if (decision.window_left > Duration::zero()) {
    return wait_seconds(decision.window_left);
  }
  if (is_quota) {
    return std::nullopt;
  }
  if (decision.remaining >= decision.burst) {
    return 0;
  }
  const std::int64_t left = std::max<std::int64_t>(0, decision.remaining.floor());
  const base::Tokens next = std::min(decision.burst, base::Tokens::whole(left + 1));
  const Duration time = decision.rate.time_for(next - decision.remaining);
  // With nothing left a client waits this long, so it allows for the slowest clock.
  return left > 0 ? seconds_up(time) : wait_seconds(node::wait_to_tell(time, base::Drift{}));
}

// "api";q=2000;w=2 and "api";r=12;t=2: limit names need no escape in a structured field's string.
// A limit that refuses with nothing left has more after `retry_s` at the latest.
std::optional<ShownTokens> append_headers(LimitHeaders& told, const std::string& limit,
                                          const Decision& decision, const DecisionService* service,
                                          std::int64_t retry_s, bool with_shadow) {
  const bucket::LimitSpec* const spec =
      service != nullptr ? service->declared_limit(limit) : nullptr;
  const bool is_shadow =
      decision.source == node::Source::kShadow || (spec != nullptr && spec->shadow);
  // A ceiling refuses without asking the bucket, which may well be full.
  const bool is_busy = decision.refused() && decision.reason == node::Reason::kServerBusy;
  if (is_busy || (is_shadow && !with_shadow)) {
    return std::nullopt;
  }
  std::string& policy = told.policy;
  std::string& state = told.state;
  const std::string separator = policy.empty() ? "" : ", ";
  if (decision.slots > 0 && decision.rate <= base::Rate{}) {
    policy += separator + '"' + limit + "\";q=" + std::to_string(decision.slots) +
              ";qu=\"concurrent-requests\"";
    state += separator + '"' + limit + "\";r=" +
             std::to_string(std::max<std::int64_t>(is_shadow ? 1 : 0, decision.free_slots));
  }
  if (decision.burst <= base::Tokens{} || decision.rate <= base::Rate{}) {
    return std::nullopt;
  }
  const auto window = seconds_up(decision.rate.time_for(decision.burst));
  policy += separator;
  // With credit and overage, so that a client can subtract what is left.
  const std::int64_t size = std::max(decision.burst + decision.extra, decision.remaining).floor();
  policy += '"' + limit + "\";q=" + std::to_string(size);
  policy += ";w=" + std::to_string(window);
  const std::int64_t remaining =
      std::max<std::int64_t>(is_shadow ? 1 : 0, decision.remaining.floor());
  state += separator;
  state += '"' + limit + "\";r=" + std::to_string(remaining);
  if (const auto more = seconds_to_more(decision, spec != nullptr && spec->has_windows())) {
    const bool is_exhausted = remaining == 0 && decision.refused() && !decision.had_enough();
    // Tokens that come during a pause cannot be taken before it ends.
    const bool is_paused = is_exhausted && decision.reason == node::Reason::kPaused;
    const std::int64_t next_s = is_paused ? wait_seconds(decision.retry_after) : *more;
    const std::int64_t reset_s = is_exhausted ? std::min(retry_s, next_s) : next_s;
    state += ";t=" + std::to_string(reset_s);
    return ShownTokens{.burst = size, .remaining = remaining, .reset_s = reset_s};
  }
  return std::nullopt;
}

}  // namespace

Retry retry_of(const Decision& decision) {
  Retry retry{.limit = decision.refused_by,
              .never = decision.verdict == Verdict::kNever,
              .after = decision.retry_after};
  for (std::size_t i = 0; is_refusal(decision) && !retry.never && i < decision.each.size(); ++i) {
    const Decision& one = decision.each[i];
    if (one.verdict == Verdict::kNever || (one.refused() && one.retry_after > retry.after)) {
      retry = {.limit = i, .never = one.verdict == Verdict::kNever, .after = one.retry_after};
    }
  }
  return retry;
}

std::size_t decisive(std::span<const std::string> limits, const Decision& decision) {
  return std::min<std::size_t>(retry_of(decision).limit, limits.size() - 1);
}

node::Reason reason_of(const Decision& decision) {
  const std::size_t limit = retry_of(decision).limit;
  return (is_refusal(decision) && limit < decision.each.size() ? decision.each[limit] : decision)
      .why();
}

LimitHeaders limit_headers(std::span<const std::string> limits, const Decision& decision,
                           const DecisionService* service) {
  LimitHeaders told;
  const Retry retry = retry_of(decision);
  const std::int64_t wait_s =
      decision.refused() && !retry.never ? wait_seconds(retry.after) : INT64_MAX;
  std::optional<ShownTokens> refusing;
  const auto append = [&](std::size_t i, const Decision& one, bool with_shadow) {
    const auto shown = append_headers(told, limits[i], one, service, wait_s, with_shadow);
    if (shown && is_refusal(decision) && i == decisive(limits, decision)) {
      refusing = shown;
      refusing->reset_s = wait_s == INT64_MAX ? shown->reset_s : wait_s;
    } else if (shown && (!told.tightest || shown->remaining < told.tightest->remaining)) {
      told.tightest = shown;
    }
  };
  // Limits in shadow mode are shown only if there are no others: a program may need the headers.
  for (const bool with_shadow : {false, true}) {
    if (limits.size() == 1 && decision.each.empty()) {
      append(0, decision, with_shadow);
    }
    for (std::size_t i = 0; i < std::min(limits.size(), decision.each.size()); ++i) {
      append(i, decision.each[i], with_shadow);
    }
    if (!told.policy.empty()) {
      break;
    }
  }
  if (refusing) {
    told.tightest = refusing;
  }
  return told;
}

}  // namespace brigade::api
