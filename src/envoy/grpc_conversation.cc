#include "envoy/grpc_conversation.h"

#include "envoy/call_response.h"

namespace brigade::envoy {
namespace {

constexpr std::string_view kShouldRateLimit =
    "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
constexpr std::string_view kStreamQuotas =
    "/envoy.service.rate_limit_quota.v3.RateLimitQuotaService/StreamRateLimitQuotas";
constexpr std::string_view kCheck = "/grpc.health.v1.Health/Check";
constexpr std::string_view kWatch = "/grpc.health.v1.Health/Watch";

// Health checks need no token.
constexpr std::size_t kHealthRequestMax = 4096;
// An Envoy has one stream for each domain of its configuration.
constexpr std::size_t kQuotasMax = 64;
// What has changed for quotas is told at this pace.
constexpr base::Duration kNewsEvery = base::milliseconds(250);
// An assignment counts from when it was made: one that cannot be sent is taken back with its
// stream.
constexpr base::Duration kStuckFor = base::milliseconds(500);
// A reset can cross its call's answer. These bound what a connection remembers for that case.
constexpr base::Duration kResetComesWithin = base::seconds(10);
constexpr std::size_t kGrantedMax = 4096;

}  // namespace

GrpcConversation::GrpcConversation(RateLimitService& service, Answered answered,
                                   const GrpcLimits& limits)
    : service_(service), answered_(std::move(answered)), session_(*this, limits) {}

GrpcConversation::~GrpcConversation() {
  for (const auto& [stream, waiting] : waiting_) {
    service_.forget(waiting.ticket);
  }
}

bool GrpcConversation::receive(std::string_view bytes, base::TimePoint now) {
  now_ = now;
  receiving_ = true;
  const bool goes_on = session_.receive(bytes);
  receiving_ = false;
  if (!goes_on) {
    quotas_.clear();
  }
  return goes_on;
}

std::size_t GrpcConversation::held() const {
  std::size_t held = session_.held() + waiting_bytes_;
  for (const auto& [stream, quotas] : quotas_) {
    held += quotas.stream->held();
  }
  return held;
}

bool GrpcConversation::knows(std::string_view method) const {
  return method == kShouldRateLimit || method == kStreamQuotas || method == kCheck ||
         method == kWatch;
}

bool GrpcConversation::streams(std::string_view method) const {
  return method == kStreamQuotas;
}

void GrpcConversation::called(const GrpcSession::Call& call) {
  ++requests_;
  if (call.method == kShouldRateLimit) {
    should_rate_limit(call);
  } else if (call.method == kStreamQuotas) {
    take_report(call);
  } else {
    check_health(call, call.method == kWatch);
  }
}

void GrpcConversation::should_rate_limit(const GrpcSession::Call& call) {
  access::Caller caller(service_.decisions().access_control());
  if (const auto failure = service_.authenticate(caller, call.authorization)) {
    session_.finish(call.stream, failure->status, failure->message);
    return;
  }
  const auto request = call.too_large ? std::optional(RateLimitRequest{.too_large = true})
                                      : read_rate_limit_request(call.message);
  if (!request) {
    session_.finish(call.stream, GrpcStatus::kInvalidArgument, "expected a RateLimitRequest");
    return;
  }
  const StreamId stream = call.stream;
  // Its answer would come too late, and so would those of all calls behind it (protocol O3).
  const bool stale = call.timeout && waited_ > *call.timeout / 3;
  const api::TurningAway turning_away(service_.decisions(), stale);
  const auto ticket = service_.ask(
      *request, caller, [this, stream](const RateLimitReply& reply) { answer(stream, reply); });
  if (ticket == 0) {
    return;
  }
  Waiting waiting{.ticket = ticket, .deadline = deadlines_.end(), .bytes = call.message.size()};
  waiting_bytes_ += waiting.bytes;
  if (call.timeout) {
    // A third is for the way back: an answer that comes late is none.
    waiting.deadline = deadlines_.emplace(now_ - waited_ + *call.timeout / 3 * 2, stream);
  }
  waiting_.emplace(stream, waiting);
}

RateLimitService::Ticket GrpcConversation::end_wait(StreamId stream) {
  const auto waiting = waiting_.extract(stream);
  if (!waiting) {
    return 0;
  }
  if (waiting.mapped().deadline != deadlines_.end()) {
    deadlines_.erase(waiting.mapped().deadline);
  }
  waiting_bytes_ -= waiting.mapped().bytes;
  return waiting.mapped().ticket;
}

void GrpcConversation::answer(StreamId stream, const RateLimitReply& reply) {
  end_wait(stream);
  if (const auto* failure = std::get_if<RateLimitFailure>(&reply)) {
    session_.finish(stream, failure->status, failure->message);
  } else if (const auto& response = std::get<RateLimitResponse>(reply); response.wait_s) {
    session_.send(stream, encode(with_wait_where_envoy_reads_it(response)));
    session_.finish(stream);
  } else {
    session_.send(stream, encode(response));
    session_.finish(stream);
    for (const node::ReservationId& slot : response.slots) {
      if (granted_.size() == kGrantedMax) {
        granted_.erase(granted_.begin());
      }
      granted_.emplace(stream, Granted{.slot = slot, .asked = now_});
    }
  }
  if (!receiving_) {
    answered_();
  }
}

void GrpcConversation::ended(StreamId stream) {
  watching_.erase(stream);
  quotas_.erase(stream);
  if (const auto ticket = end_wait(stream); ticket != 0) {
    service_.forget(ticket);
  }
}

// Envoy cancels a call when its visitor leaves, and then makes no second one (protocol 9.4).
void GrpcConversation::cancelled(StreamId stream) {
  while (const auto granted = granted_.extract(stream)) {
    service_.call_off(granted.mapped().slot);
  }
}

// ---- quotas ----

void GrpcConversation::take_report(const GrpcSession::Call& call) {
  // It names any limit, now or later.
  if (const auto failure = service_.refusal(call.authorization, access::Permission::kDecide)) {
    session_.finish(call.stream, failure->status, failure->message);
    return;
  }
  const auto reports = read_quota_reports(call.message);
  if (!reports) {
    session_.finish(call.stream, GrpcStatus::kInvalidArgument,
                    "expected RateLimitQuotaUsageReports");
    return;
  }
  if (stopping_ || !service_.serves() ||
      (!quotas_.contains(call.stream) && quotas_.size() >= kQuotasMax)) {
    session_.finish(call.stream, GrpcStatus::kUnavailable, "ask another node");
    return;
  }
  if (call.too_large) {
    service_.note_too_large("a quota bucket with a name of more than 1 MiB gets no assignment");
    return;
  }
  Quotas& quotas = quotas_[call.stream];
  if (!quotas.stream) {
    quotas.stream = std::make_unique<QuotaStream>(service_);
  }
  next_news_ = std::min(std::max(next_news_, now_), now_ + kNewsEvery);
  if (quotas.stuck_since && session_.unsent(call.stream)) {
    return;
  }
  const std::vector<QuotaAction> actions =
      quotas.stream->report(*reports, now_, session_.short_of_memory());
  if (!actions.empty()) {
    session_.send(call.stream, encode(actions));
  }
}

bool GrpcConversation::tell_news(base::TimePoint now) {
  if (quotas_.empty() || now < next_news_) {
    return false;
  }
  next_news_ = now + kNewsEvery;
  bool told = false;
  for (auto& [stream, quotas] : quotas_) {
    if (session_.unsent(stream)) {
      quotas.stuck_since = quotas.stuck_since.value_or(now);
      if (now - *quotas.stuck_since >= kStuckFor) {
        session_.reset(stream);
        told = true;
      }
      continue;
    }
    quotas.stuck_since.reset();
    const std::vector<QuotaAction> actions = quotas.stream->news();
    if (!actions.empty()) {
      session_.send(stream, encode(actions));
      told = true;
    }
  }
  return told;
}

// ---- health ----

Health GrpcConversation::health() const {
  return service_.healthy() && !stopping_ ? Health::kServing : Health::kNotServing;
}

void GrpcConversation::check_health(const GrpcSession::Call& call, bool watch) {
  const auto name = call.too_large || call.message.size() > kHealthRequestMax
                        ? std::nullopt
                        : read_health_request(call.message);
  if (!name) {
    session_.finish(call.stream, GrpcStatus::kInvalidArgument, "expected a HealthCheckRequest");
    return;
  }
  const bool known =
      name->empty() || *name == "ratelimit" || kShouldRateLimit.substr(1).starts_with(*name + "/");
  if (!watch && !known) {
    session_.finish(call.stream, GrpcStatus::kNotFound, "unknown service");
    return;
  }
  const Health now = known ? health() : Health::kServiceUnknown;
  session_.send(call.stream, encode(now));
  if (!watch) {
    session_.finish(call.stream);
  } else if (known) {
    watching_.emplace(call.stream, now);
  }
}

void GrpcConversation::wake(base::TimePoint now) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const StreamId stream = deadlines_.begin()->second;
    const auto ticket = waiting_.at(stream).ticket;
    service_.hurry(ticket);
  }
  while (!granted_.empty() && now - granted_.begin()->second.asked > kResetComesWithin) {
    granted_.erase(granted_.begin());
  }
  const Health current = health();
  bool told = tell_news(now);
  for (auto& [stream, last] : watching_) {
    if (last != current) {
      last = current;
      session_.send(stream, encode(current));
      told = true;
    }
  }
  if (told) {
    answered_();
  }
}

void GrpcConversation::shut_down() {
  stopping_ = true;
  wake(now_);
  for (const auto& [stream, quotas] : quotas_) {
    session_.finish(stream, GrpcStatus::kUnavailable, "this node stops: ask another one");
  }
  quotas_.clear();
  session_.shut_down();
  answered_();
}

}  // namespace brigade::envoy
