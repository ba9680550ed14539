#include "envoy/call_decider.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "api/request_end.h"
#include "node/types/decision.h"

namespace brigade::envoy {
namespace {

// Other tokens are the indexes of parts. A screen or a count has one of the first four added.
constexpr std::uint64_t kScreenToken = std::uint64_t{1} << 32U;
constexpr std::uint64_t kCeilingToken = 2 * kScreenToken;
constexpr std::uint64_t kCountToken = 3 * kScreenToken;
constexpr std::uint64_t kCountLookToken = 4 * kScreenToken;
constexpr std::uint64_t kGroupToken = std::numeric_limits<std::uint64_t>::max();
// Other calls may take some of what was left, between two tries.
constexpr std::uint8_t kCountsMax = 4;

bool is_decided(const node::Decision& decision) {
  return decision.admitted() || refuses(decision.verdict);
}

}  // namespace

CallDecider::CallDecider(api::DecisionService& decisions, const RateLimitOptions& options,
                         std::vector<CallPart> parts, std::function<void()> done)
    : decisions_(decisions), options_(options), parts_(std::move(parts)), done_(std::move(done)) {}

CallDecider::~CallDecider() {
  if (awaited_ > 0) {
    decisions_.abandon(*this);  // charges go on
  }
}

bool CallDecider::begin() {
  refused_ = has_refusing_part();
  return advance();
}

void CallDecider::decided(std::uint64_t token, const node::Decision& decision) {
  --awaited_;
  if (stage_ == Stage::kRules && decision.verdict == node::Verdict::kDraining) {
    next_ = group_.front();  // now a peer decides
  } else {
    take(token, decision);
  }
  if (advance()) {
    std::exchange(done_, nullptr)();
  }
}

// Envoy can do nothing about a settlement that failed: that slot ends after its `hold`.
void CallDecider::settled(std::uint64_t /*token*/, const node::SettleReply& /*reply*/) {
  --awaited_;
  if (advance()) {
    std::exchange(done_, nullptr)();
  }
}

// A limit that every node has a share of waits for tokens of others, which a node that has none
// itself cannot expect in time: the look says that they are short.
void CallDecider::hurry() {
  decisions_.abandon(*this);
  awaited_ = 0;
  if (std::exchange(stage_, Stage::kDone) < Stage::kCounts) {
    look_at_others();
  }
}

bool CallDecider::has_refusing_part() const {
  return std::any_of(parts_.begin(), parts_.end(),
                     [&](const CallPart& part) { return part.is_over() && holds_back(part); });
}

bool CallDecider::holds_back(const CallPart& part) const {
  return !options_.shadow && !options_.quota &&
         (part.limit == nullptr || (!part.limit->shadow && !part.limit->quota));
}

// ---- asking ----

bool CallDecider::advance() {
  while (awaited_ == 0) {
    if (std::exchange(returned_, false)) {
      refused_ = has_refusing_part();
    }
    const bool stopped = refused_ || (failure_ && !node::is_mistake(*failure_));
    switch (stage_) {
      case Stage::kCharges:
        stage_ = Stage::kScreens;
        for (std::size_t i = 0; i < parts_.size(); ++i) {
          if (parts_[i].charges()) {
            ask(i, false);
          } else if (parts_[i].facts.done) {
            tell_end(i);
          }
        }
        break;
      case Stage::kScreens:
        stage_ = Stage::kSent;
        for (std::size_t i = 0; i < parts_.size(); ++i) {
          screen(i);
          screen_ceiling(i);
        }
        break;
      case Stage::kSent:
        if (stopped || !ask_sent()) {
          stage_ = Stage::kRules;
          next_ = 0;
        }
        break;
      case Stage::kRules:
        if (stopped || !ask_rules()) {
          stage_ = Stage::kLooks;
        }
        break;
      case Stage::kLooks:
        stage_ = Stage::kCounts;
        look_at_others();
        break;
      case Stage::kCounts:
        stage_ = Stage::kDone;
        count_refused();
        break;
      case Stage::kDone:
        return true;
    }
  }
  return false;
}

bool CallDecider::ask_sent() {
  for (; next_ < parts_.size(); ++next_) {
    if (parts_[next_].kind == CallPart::Kind::kSent && !parts_[next_].charges()) {
      ask(next_++, false);
      return true;
    }
  }
  return false;
}

bool CallDecider::ask_rules() {
  group_.clear();
  for (; next_ < parts_.size() && group_.size() < node::kRequestLimitsMax; ++next_) {
    if (parts_[next_].kind == CallPart::Kind::kRule && !parts_[next_].charges() &&
        !parts_[next_].decision && !parts_[next_].unanswered) {
      group_.push_back(next_);
    }
  }
  if (group_.size() == 1) {
    ask(group_.front(), parts_[group_.front()].looks && !parts_[group_.front()].takes_slot());
  } else if (!group_.empty()) {
    std::vector<node::AcquireRequest> requests;
    requests.reserve(group_.size());
    for (const std::size_t index : group_) {
      requests.push_back(parts_[index].rule_request(false));
    }
    take_or_wait(kGroupToken,
                 decisions_.acquire_all(api::Protocol::kEnvoy, requests, *this, kGroupToken));
  }
  return !group_.empty();
}

void CallDecider::look_at_others() {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if (parts_[i].has_bucket() && !parts_[i].decision && !parts_[i].unanswered) {
      ask(i, true);
    }
  }
}

// A busy server's refusal must cost nothing, since another server is tried.
void CallDecider::count_refused() {
  const auto is_exceeded = [](const CallPart& part) {
    return part.is_over() && (!part.decision || part.decision->why() != node::Reason::kServerBusy);
  };
  if (!options_.counts_refused || std::ranges::none_of(parts_, is_exceeded)) {
    return;
  }
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    const CallPart& part = parts_[i];
    if (!part.has_bucket() || !part.decision || part.hits <= 1 || part.paid || part.charges() ||
        part.takes_slot()) {
      continue;
    }
    if (part.decision->why() == node::Reason::kEmpty) {
      take_count(i, /*was_look=*/true, *part.decision);
    } else if (part.decision->why() == node::Reason::kTooCostly) {
      count(i, 0);
    } else if (!part.is_over() && !options_.spares_others) {
      count(i, static_cast<std::int64_t>(part.hits));
    }
  }
}

void CallDecider::count(std::size_t index, std::int64_t hits) {
  constexpr auto kProtocol = api::Protocol::kEnvoy;
  const CallPart& part = parts_[index];
  const std::uint64_t token = (hits == 0 ? kCountLookToken : kCountToken) + index;
  if (part.kind == CallPart::Kind::kSent) {
    node::ThrottleRequest request = part.sent_request(hits == 0);
    request.quantity = hits;
    take_or_wait(token, decisions_.throttle(kProtocol, request, *this, token));
  } else {
    node::AcquireRequest request = part.rule_request(hits == 0);
    request.cost = node::Tokens::whole(hits);
    request.remote = true;  // no request is served for it
    take_or_wait(token, decisions_.acquire(kProtocol, request, *this, token));
  }
}

void CallDecider::take_count(std::size_t index, bool was_look, const node::Decision& decision) {
  CallPart& part = parts_[index];
  const std::int64_t hits =
      std::min(decision.remaining.floor(), static_cast<std::int64_t>(part.hits));
  if (decision.admitted() && !was_look) {
    part.decision->remaining = decision.remaining;
  } else if (is_decided(decision) && hits > 0 && ++part.counts <= kCountsMax) {
    count(index, hits);
  }
}

// Only the key's owner knows its overrides and bans.
void CallDecider::screen(std::size_t index) {
  const CallPart& part = parts_[index];
  const RuleLimit* const rule = part.replaced.limit;
  if (rule == nullptr) {
    return;
  }
  decisions_.note_replaced(rule->name);
  if (part.kind == CallPart::Kind::kSent && rule->spec->per_key && !rule->shadow &&
      !part.facts.saved) {
    const node::AcquireRequest look{
        .limit = rule->name, .key = part.replaced.key, .cost = {}, .peek = true, .remote = true};
    const std::uint64_t token = kScreenToken + index;
    take_or_wait(token, decisions_.acquire(api::Protocol::kEnvoy, look, *this, token));
  }
}

// Sent limits are charged before any rule, and a busy server's refusal must cost nothing.
void CallDecider::screen_ceiling(std::size_t index) {
  const auto is_sent = [](const CallPart& one) { return one.kind == CallPart::Kind::kSent; };
  const CallPart& part = parts_[index];
  if (part.kind != CallPart::Kind::kRule || !part.limit->spec->has_ceilings() || part.looks ||
      part.charges() || refused_ || std::ranges::none_of(parts_, is_sent)) {
    return;
  }
  const std::uint64_t token = kCeilingToken + index;
  take_or_wait(token,
               decisions_.acquire(api::Protocol::kEnvoy, part.rule_request(true), *this, token));
}

void CallDecider::tell_end(std::size_t index) {
  const CallPart& part = parts_[index];
  const bucket::LimitSpec* const spec = part.limit != nullptr ? &*part.limit->spec : nullptr;
  const api::RequestEnd end{.id = part.facts.id,
                            .user = part.user,
                            .outcome = part.facts.outcome,
                            .latency = part.facts.latency,
                            .route = part.facts.route,
                            .may_be_refused = part.facts.may_be_refused};
  std::optional<node::SettleRequest> settlement;
  if (part.facts.saved && part.facts.saved->slot.is_slot()) {
    // By its id, whatever the rules have become since.
    settlement = {.id = part.facts.saved->slot, .outcome = end.outcome};
    settlement->id.user = part.user;
  } else if (spec != nullptr && !spec->has_slots()) {
    end.report(decisions_, *spec);
  } else if (spec != nullptr && !part.facts.saved) {
    settlement = end.settlement(spec->name, part.key);
  }
  if (settlement && !decisions_.settle(*settlement, *this, index)) {
    ++awaited_;
  }
}

void CallDecider::ask(std::size_t index, bool peek) {
  constexpr auto kProtocol = api::Protocol::kEnvoy;
  const CallPart& part = parts_[index];
  take_or_wait(index, part.kind == CallPart::Kind::kSent
                          ? decisions_.throttle(kProtocol, part.sent_request(peek), *this, index)
                          : decisions_.acquire(kProtocol, part.rule_request(peek), *this, index));
}

// ---- what comes back ----

void CallDecider::take_or_wait(std::uint64_t token, const std::optional<node::Decision>& decision) {
  if (decision) {
    take(token, *decision);
  } else {
    ++awaited_;
  }
}

void CallDecider::take(std::uint64_t token, const node::Decision& decision) {
  if (token == kGroupToken) {
    take_group(decision);
  } else if (token >= kCountToken) {
    take_count(token % kScreenToken, token >= kCountLookToken, decision);
  } else if (token >= kCeilingToken) {
    if (decision.refused() && decision.why() == node::Reason::kServerBusy) {
      ask(token - kCeilingToken, false);  // so that the ceiling counts it
    }
  } else if (token >= kScreenToken) {
    take_screen(parts_[token - kScreenToken], decision);
  } else {
    parts_[token].paid = decision.admitted() && stage_ < Stage::kCounts;
    keep(token, decision);
  }
}

void CallDecider::take_screen(CallPart& part, const node::Decision& decision) {
  const node::Reason reason = decision.why();
  if (decision.exempt || reason == node::Reason::kBlocked || reason == node::Reason::kBanned ||
      reason == node::Reason::kPaused) {
    part.return_to_rule();
    returned_ = true;
  } else if (reason == node::Reason::kUnavailable && !decision.admitted()) {
    fail(decision.verdict);
  }
}

void CallDecider::take_group(const node::Decision& decision) {
  if (node::is_mistake(decision.verdict)) {
    keep(group_[decision.refused_by], decision);
    next_ = group_.front();  // nothing was taken, so the others are asked again
    return;
  }
  const bool has_each = decision.each.size() == group_.size();
  for (std::size_t i = 0; i < group_.size(); ++i) {
    if (decision.admitted()) {
      parts_[group_[i]].paid = true;
      keep(group_[i], has_each ? decision.each[i] : decision);
    } else if (i == decision.refused_by) {
      keep(group_[i], decision);
    } else if (has_each && decision.each[i].burst > node::Tokens{}) {
      // In a refusal, a limit that had enough is told as refused without a wait.
      node::Decision own = decision.each[i];
      if (own.verdict == node::Verdict::kRefused && own.retry_after == base::Duration::zero()) {
        own.verdict = node::Verdict::kAdmitted;
      }
      keep(group_[i], own);
    } else if (has_each && refuses(decision.verdict)) {
      // The node has looked at all limits that can refuse.
      parts_[group_[i]].unanswered = !parts_[group_[i]].limit->spec->shadow;
    }
  }
}

void CallDecider::keep(std::size_t index, const node::Decision& decision) {
  CallPart& part = parts_[index];
  if (is_decided(decision)) {
    part.decide(decision);
    if (options_.counts_refused) {
      part.refuse_if_empty();  // no counter runs past its limit here, so empty stands for exceeded
    }
    refused_ = refused_ || (part.is_over() && holds_back(part));
  } else if (stage_ < Stage::kCounts) {
    fail(decision.verdict);
    part.unanswered = true;
  }
}

void CallDecider::fail(node::Verdict verdict) {
  // A mistake in one limit does not stop the others, so any other failure replaces it.
  if (!failure_ || (node::is_mistake(*failure_) && !node::is_mistake(verdict))) {
    failure_ = verdict;
  }
}

}  // namespace brigade::envoy
