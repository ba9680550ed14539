#include "envoy/rate_limit_service.h"

#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/http_access.h"
#include "envoy/call_decider.h"
#include "envoy/call_response.h"
#include "envoy/dynamic_metadata.h"

namespace brigade::envoy {
namespace {

std::optional<RateLimitFailure> mistake_in(const RateLimitRequest& request) {
  const auto invalid = [](std::string message) {
    return RateLimitFailure{.status = GrpcStatus::kInvalidArgument, .message = std::move(message)};
  };
  if (request.domain.empty()) {
    return invalid("rate limit domain must not be empty");
  }
  if (request.descriptors.empty()) {
    return invalid("rate limit descriptor list must not be empty");
  }
  for (const Descriptor& descriptor : request.descriptors) {
    if (descriptor.limit && !period_of(descriptor.limit->unit, descriptor.limit->multiplier)) {
      return invalid("limit of a descriptor: expected a unit of time");
    }
  }
  return std::nullopt;
}

RateLimitFailure failure_of(const api::Refused& refused) {
  const bool known = refused.reason == api::Denial::kNotAllowed;
  return {.status = known ? GrpcStatus::kPermissionDenied : GrpcStatus::kUnauthenticated,
          .message = refused.message};
}

// Why this user may not ask for the part's limit or key.
std::optional<std::string> refusal_for(const access::User& user, const CallPart& part) {
  if (!part.has_bucket() && part.kind != CallPart::Kind::kEnded) {
    return std::nullopt;
  }
  const std::string_view limit =
      part.limit != nullptr ? std::string_view(part.limit->name) : access::kThrottleLimit;
  const auto refusal = access::limit_refusal(user, limit);
  return refusal ? refusal : access::key_refusal(user, part.key);
}

// What Envoy's configuration must add to a descriptor, so that its limit can do its work.
// `fields` has the names that the earlier descriptors save.
std::optional<std::string> missing_fact(const CallPart& part, std::set<std::string>& fields) {
  const RequestFacts& facts = part.facts;
  const bool ended = part.kind == CallPart::Kind::kEnded;
  if (facts.unreadable) {
    return "brigade.saved: expected the metadata that brigade.save has named";
  }
  if (!facts.save_as.empty() && !fields.insert(facts.save_as).second) {
    return "brigade.save: expected another name in each descriptor of a call";
  }
  if (facts.id.empty() && ((part.takes_slot() && facts.save_as.empty()) ||
                           (ended && part.limit->spec->has_slots() && !facts.saved))) {
    return std::string("a descriptor needs the entry brigade.id or ") +
           (ended ? "brigade.saved" : "brigade.save") +
           ", since its rule has `in_flight`: " + part.limit->full_name();
  }
  if (ended && part.limit->spec->takes_reports() && !part.facts.latency) {
    return "a descriptor with brigade.done needs brigade.duration, since its rule's rate "
           "adapts: " +
           part.limit->full_name();
  }
  return std::nullopt;
}

// Frees the parts that cannot be asked, so that the others still hold. Returns the call's error.
std::optional<RateLimitFailure> leave_out_faulty(std::span<CallPart> parts,
                                                 const access::Caller& caller,
                                                 api::DecisionService& decisions) {
  std::optional<RateLimitFailure> denial;
  std::optional<RateLimitFailure> mistake;
  std::set<std::string> fields;
  for (CallPart& part : parts) {
    if (auto refusal = caller.restricted() ? refusal_for(caller.user(), part) : std::nullopt) {
      denial = denial.value_or(
          failure_of({.reason = api::Denial::kNotAllowed, .message = *std::move(refusal)}));
      part = {};
    } else if (auto missing = missing_fact(part, fields)) {
      decisions.refused_client(api::Protocol::kEnvoy, "a request", *missing);
      mistake = mistake.value_or(
          RateLimitFailure{.status = GrpcStatus::kInvalidArgument, .message = *std::move(missing)});
      part = {};
    }
  }
  if (denial) {
    decisions.denied(api::Protocol::kEnvoy, api::Denial::kNotAllowed);
  }
  return denial ? denial : mistake;
}

// What Envoy needs for the second call of a request that passes.
void add_saved(std::span<const CallPart> parts, RateLimitResponse& response) {
  std::shared_ptr<nlohmann::json>& metadata = response.dynamic_metadata;
  for (const CallPart& part : parts) {
    const node::ReservationId slot = part.slot();
    if (slot.is_slot()) {
      response.slots.push_back(slot);
    }
    if (part.has_bucket() && !part.to_save.empty()) {
      metadata = metadata ? metadata : std::make_shared<nlohmann::json>();
      (*metadata)[part.facts.save_as] = (slot.is_slot() ? to_text(slot) : "") + part.to_save;
    }
  }
}

struct NobodyWaits final : api::DecisionReceiver {
  void decided(std::uint64_t /*token*/, const node::Decision& /*decision*/) override {}
  void settled(std::uint64_t /*token*/, const node::SettleReply& /*reply*/) override {}
};

const char* why_undecided(node::Verdict verdict) {
  switch (verdict) {
    case node::Verdict::kOverloaded:
      return "this node is overloaded";
    case node::Verdict::kDraining:
      return "this node is drained: ask another one";
    case node::Verdict::kUnknownLimit:
      return "a limit of the configuration is not declared yet";
    case node::Verdict::kKeyMissing:
    case node::Verdict::kKeyUnwanted:
    case node::Verdict::kChargeUnwanted:
      return "another node declared this limit otherwise: do all have the same files and flags?";
    case node::Verdict::kUncertain:
      return "may have been charged, no answer came in time";
    default:
      return "this node has no rights to this limit's tokens right now (see `brigade shards`)";
  }
}

}  // namespace

// One request, until its answer.
struct RateLimitService::Call {
  Call(RateLimitService& service, Ticket ticket, std::vector<CallPart> parts, Answer answer_to)
      : rules(service.rules_),
        answer(std::move(answer_to)),
        decider(service.decisions_, service.options_, std::move(parts), [&service, ticket] {
          service.finish(*service.calls_.extract(ticket).mapped(), false);
        }) {}

  std::shared_ptr<const Rules> rules;  // that held when it came
  Answer answer;
  std::shared_ptr<nlohmann::json> dynamic_metadata;  // null: its answer has none
  std::optional<RateLimitFailure> left_out;          // why a descriptor is not asked
  CallDecider decider;
};

RateLimitService::RateLimitService(api::DecisionService& decisions, RateLimitOptions options,
                                   std::function<void()> undeclared)
    : decisions_(decisions), options_(std::move(options)), undeclared_(std::move(undeclared)) {}

RateLimitService::~RateLimitService() = default;

void RateLimitService::use(std::shared_ptr<const Rules> rules) {
  counters_.use(rules);
  rules_ = std::move(rules);
  ++rules_number_;
}

bool RateLimitService::healthy() const {
  const bool by_rules = options_.healthy_needs_domain ? rules_ && rules_->has_domains()
                                                      : rules_ || options_.healthy_without_rules;
  return by_rules && decisions_.ready();
}

// ---- who may ask ----

std::optional<RateLimitFailure> RateLimitService::identify(access::Caller& caller,
                                                           std::string_view authorization,
                                                           access::Permission needs) const {
  const auto refused = api::identify(caller, authorization, needs);
  if (!refused) {
    return std::nullopt;
  }
  decisions_.denied(api::Protocol::kEnvoy, refused->reason);
  return failure_of(*refused);
}

std::optional<RateLimitFailure> RateLimitService::refusal(std::string_view authorization,
                                                          access::Permission needs) const {
  access::Caller caller(decisions_.access_control());
  if (auto failure = identify(caller, authorization, needs)) {
    return failure;
  }
  // Quota streams use no keys. Rules and metrics tell of all.
  const auto check = needs == access::Permission::kDecide ? access::all_limits_refusal
                                                          : access::everything_refusal;
  auto refusal = caller.restricted() ? check(caller.user()) : std::nullopt;
  return refusal ? std::optional(failure_of(
                       {.reason = api::Denial::kNotAllowed, .message = *std::move(refusal)}))
                 : std::nullopt;
}

// ---- calls ----

std::optional<RateLimitFailure> RateLimitService::authenticate(access::Caller& caller,
                                                               std::string_view authorization) {
  auto failure = identify(caller, authorization, access::Permission::kDecide);
  if (failure) {
    ++requests_;
    ++errors_;
  }
  return failure;
}

RateLimitService::Ticket RateLimitService::ask(const RateLimitRequest& request,
                                               std::string_view authorization, Answer answer) {
  access::Caller caller(decisions_.access_control());
  if (const auto failure = authenticate(caller, authorization)) {
    answer(*failure);
    return 0;
  }
  return ask(request, caller, std::move(answer));
}

std::optional<RateLimitFailure> RateLimitService::failure_before(
    const RateLimitRequest& request) const {
  auto failure = mistake_in(request);
  if (!failure && !rules_) {
    failure = RateLimitFailure{.message = "no rate limit configuration loaded"};
  }
  return failure;
}

RateLimitService::Ticket RateLimitService::ask(const RateLimitRequest& request,
                                               const access::Caller& caller, Answer answer) {
  ++requests_;
  if (request.too_large) {
    // Never an error: Envoy would let the request pass, and its visitor chooses the size.
    note_too_large(
        "too large to read (more than 4 MiB, 1024 descriptors or 8192 entries, or a long one while "
        "memory for calls is short): the answer is OVER_LIMIT");
    answer(RateLimitResponse{.code = options_.shadow ? Code::kOk : Code::kOverLimit});
    return 0;
  }
  if (const auto failure = failure_before(request)) {
    fail(answer, *failure);
    return 0;
  }
  MatchBudget budget;
  std::vector<CallPart> parts = parts_of(request, *rules_, caller.number(), budget);
  if (budget.is_exceeded()) {
    note_too_large("too many or too long values for the rules with `*`: the answer is OVER_LIMIT");
    answer(RateLimitResponse{.code = options_.shadow ? Code::kOk : Code::kOverLimit});
    return 0;
  }
  auto left_out = leave_out_faulty(parts, caller, decisions_);
  const Ticket ticket = ++last_ticket_;
  auto call = std::make_unique<Call>(*this, ticket, std::move(parts), std::move(answer));
  call->left_out = std::move(left_out);
  if (options_.dynamic_metadata) {
    call->dynamic_metadata = dynamic_metadata_of(request);
  }
  if (call->decider.begin()) {
    finish(*call, false);
    return 0;
  }
  calls_.emplace(ticket, std::move(call));
  return ticket;
}

void RateLimitService::hurry(Ticket ticket) {
  if (auto call = calls_.extract(ticket)) {
    call.mapped()->decider.hurry();
    finish(*call.mapped(), true);
  }
}

void RateLimitService::forget(Ticket ticket) {
  if (const auto call = calls_.extract(ticket)) {
    call_off(call.mapped()->decider.parts());
  }
}

void RateLimitService::call_off(const node::ReservationId& slot) {
  NobodyWaits nobody;
  const node::SettleRequest unused{
      .id = slot, .actual = node::Tokens(), .outcome = bucket::Outcome::kIgnore};
  if (!decisions_.settle(unused, nobody, 0)) {
    decisions_.abandon(nobody);  // the settlement goes on
  }
}

void RateLimitService::call_off(std::span<const CallPart> parts) {
  for (const CallPart& part : parts) {
    if (const node::ReservationId slot = part.slot(); slot.is_slot()) {
      call_off(slot);
    }
  }
}

// A limit that is known to refuse wins over one that could not be decided. Otherwise the call fails
// although the other limits have counted it, so that Envoy's `failure_mode_deny` applies.
void RateLimitService::finish(Call& call, bool late) {
  const auto failure = call.decider.failure();
  if (failure == node::Verdict::kUnknownLimit) {
    undeclared_();
  }
  const std::span<const CallPart> parts = call.decider.parts();
  RateLimitResponse response = response_of(parts, options_);
  std::optional<RateLimitFailure> error = std::move(call.left_out);
  if (!error && failure) {
    error = {.message = why_undecided(*failure)};
  } else if (!error && late) {
    error = {.status = GrpcStatus::kDeadlineExceeded, .message = "not decided in time"};
  }
  if (response.code == Code::kOverLimit || error) {
    call_off(parts);
  }
  if (response.code != Code::kOverLimit && error) {
    fail(call.answer, *error);
    return;
  }
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const RuleLimit* const limit = parts[i].limit;
    if (limit == nullptr || limit->unlimited || parts[i].kind == CallPart::Kind::kEnded) {
      continue;
    }
    if (call.rules == rules_) {
      count(parts[i], response.statuses[i]);
    }
    if (options_.dynamic_metadata && limit->metadata && response.statuses[i].code == Code::kOk) {
      add_rule_metadata(*call.dynamic_metadata, *limit->metadata);
    }
  }
  response.dynamic_metadata = std::move(call.dynamic_metadata);
  if (response.code != Code::kOverLimit) {
    add_saved(parts, response);
  }
  call.answer(std::move(response));
}

void RateLimitService::fail(const Answer& answer, const RateLimitFailure& failure) {
  ++errors_;
  answer(failure);
}

// ---- metrics ----

void RateLimitService::note_too_large(std::string_view why) {
  ++too_large_;
  decisions_.refused_client(api::Protocol::kEnvoy, "a request", why);
}

void RateLimitService::count(const CallPart& part, const DescriptorStatus& status) {
  RuleCounters::Hits& hits = counters_.of(*part.limit);
  hits.total += part.hits;
  if (part.is_over()) {
    hits.over_limit += part.hits;
    hits.shadow_mode += part.limit->shadow ? part.hits : 0;
    return;
  }
  hits.within_limit += part.hits;
  const double quota = part.told.requests_per_unit;
  const bool near = status.limit && quota - status.remaining > quota * options_.near_limit_ratio;
  hits.near_limit += near ? part.hits : 0;
}

void RateLimitService::count(const RuleLimit& limit, std::uint64_t allowed, std::uint64_t denied) {
  RuleCounters::Hits& hits = counters_.of(limit);
  hits.total += allowed + denied;
  hits.within_limit += allowed;
  hits.over_limit += denied;
}

std::vector<api::SampledFamily> RateLimitService::metrics() const {
  std::vector<api::SampledFamily> families = counters_.metrics();
  families.push_back({.name = "ratelimit_service_total_requests",
                      .help = "Calls of Envoy's rate limit service.",
                      .counter = true,
                      .samples = {{.labels = {{"grpc_method", "ShouldRateLimit"}},
                                   .value = static_cast<double>(requests_)},
                                  {.labels = {{"grpc_method", "StreamRateLimitQuotas"}},
                                   .value = static_cast<double>(reports_)}}});
  families.push_back({.name = "ratelimit_service_should_rate_limit_error",
                      .help = "Calls that were answered with an error.",
                      .counter = true,
                      .samples = {{.labels = {{"err_type", "service_error"}},
                                   .value = static_cast<double>(errors_)}}});
  families.push_back({.name = "brigade_envoy_too_large_total",
                      .help = "Calls and quota buckets that were refused for their size.",
                      .counter = true,
                      .samples = {{.labels = {}, .value = static_cast<double>(too_large_)}}});
  return families;
}

}  // namespace brigade::envoy
