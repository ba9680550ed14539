#include "api/http/http_acquire.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "api/call_texts.h"
#include "api/http/json_fields.h"
#include "api/http/json_text.h"
#include "api/outcome_text.h"
#include "api/redis/redis_arguments.h"
#include "api/retry_times.h"

namespace brigade::api {
namespace {

using base::Duration;
using base::Error;
using node::Decision;
using node::Verdict;

constexpr std::int64_t kFarMs = std::int64_t{1} << 53U;  // what every JSON library writes exactly

std::optional<Duration> read_measured(JsonFields& fields, const char* key, std::int64_t least) {
  constexpr std::int64_t kMost = kMeasuredMax / base::milliseconds(1);
  std::int64_t ms = least - 1;
  fields.milliseconds(key, ms, least, kFarMs);
  return ms < least ? std::nullopt
                    : std::optional(base::milliseconds(std::clamp(ms, -kMost, kMost)));
}

node::Arrival read_arrival(JsonFields& fields) {
  std::string route;
  fields.text("route", route, node::Arrival::kRouteMax);
  return {.route = node::route_of(route),
          .queued = read_measured(fields, "queued_ms", 0),
          .stamped = read_measured(fields, "stamped_ms", -kFarMs),
          .busy = read_measured(fields, "busy_ms", 0)};
}

base::Result<AcquireItem> read_item(const nlohmann::json& object) {
  AcquireItem item;
  std::int64_t wait_ms = 0;
  JsonFields fields(object, "acquire");
  fields.name("limit", item.limit, kNameMax);
  fields.text("key", item.key, AcquireItem::kKeyMax);
  fields.tokens("cost", item.cost);
  fields.milliseconds("wait_ms", wait_ms, 0, kWaitMaxMs);
  fields.text("priority", item.priority, kNameMax);
  fields.flag("reserve", item.reserve);
  fields.text("id", item.id, kNameMax);
  fields.flag("charge", item.charge);
  fields.text("call", item.call, kCallNameMax);
  fields.flag("remote", item.remote);
  item.arrival = read_arrival(fields);
  item.waited = read_measured(fields, "waited_ms", 0).value_or(Duration::zero());
  if (item.charge && (item.reserve || wait_ms > 0)) {
    fields.fail(std::string("charge: ") + kChargeAlone);
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  item.wait = base::milliseconds(wait_ms);
  return item;
}

void append_decision(std::string& out, const Decision& decision, std::uint64_t user) {
  out += decision.admitted() ? R"({"admitted":true,"remaining":)"
                             : R"({"admitted":false,"remaining":)";
  out += std::to_string(std::max<std::int64_t>(0, decision.remaining.floor()));
  out += R"(,"retry_after_ms":)";
  if (decision.admitted()) {
    out += "-1";
  } else {
    const Retry retry = retry_of(decision);
    out += std::to_string(retry.never ? -2 : wait_milliseconds(retry.after));
  }
  out += R"(,"source":")";
  out += to_text(decision.source);
  out += R"(","reservation":)";
  if (decision.reservation.sequence != 0) {
    append_json_string(out, node::to_text(node::made_for(user, decision.reservation)));
  } else {
    out += "null";
  }
  if (decision.overdraft) {
    out += R"(,"overdraft":)";
    append_json_tokens(out, *decision.overdraft);
  }
  if (decision.wants_report) {
    out += R"(,"report":true)";
  }
  if (decision.wants_first_byte) {
    out += R"(,"first_byte":true)";
  }
  if (decision.repeated) {
    out += R"(,"repeated":true)";
  }
}

void append_reason(std::string& out, node::Reason reason) {
  if (reason != node::Reason::kNone) {
    out.append(R"(,"reason":")").append(to_text(reason)).append("\"");
  }
}

DecisionError wrong_request(std::string message) {
  return {.status = 400, .code = "bad_request", .message = std::move(message)};
}

DecisionError verdict_error(Verdict verdict, const std::string& limit) {
  switch (verdict) {
    case Verdict::kUnknownLimit:
      return {.status = 404, .code = "unknown_limit", .message = unknown_limit_text(limit)};
    case Verdict::kBadRequest:
      return wrong_request(limit + ": expected a cost of at least 0");
    case Verdict::kKeyMissing:
      return wrong_request(limit + ": expected a key: this limit has a bucket for each (per: key)");
    case Verdict::kKeyUnwanted:
      return wrong_request(limit +
                           ": expected no key: this limit has one bucket for all (no per: key)");
    case Verdict::kUnknownPriority:
      return wrong_request(
          limit + ": the priority is none of this limit's priorities; `brigade limit get " + limit +
          "` lists them under priorities");
    case Verdict::kIdUnwanted:
      return wrong_request(limit +
                           ": expected no id: only a strict limit charges the same id once, "
                           "this one would charge it every time");
    case Verdict::kChargeUnwanted:
      return wrong_request(limit +
                           ": expected no charge: only a limit with `overdraft: charge` takes more "
                           "than it has");
    case Verdict::kIdCostlier:
      return wrong_request(limit + ": " + kIdCostlier);
    case Verdict::kTooManyWaiting:
      return {.code = "too_many_waiting", .message = limit + ": too many requests wait"};
    case Verdict::kOverloaded:
      return {.code = "overloaded", .message = "this node is overloaded: nothing was charged"};
    case Verdict::kDraining:
      return {.code = "draining",
              .message =
                  "this node is drained and admits nothing: ask another one (unless it is "
                  "stopping, `brigade drain --undo` puts it back in service)"};
    case Verdict::kUncertain:
      return {.code = "uncertain",
              .message = limit +
                         ": may have been charged, no answer came in time: repeat it with the same "
                         "id if it has one"};
    default:
      return {.code = "no_rights",
              .message = limit +
                         ": this node has no rights to this limit's tokens right now (see `brigade "
                         "shards`): this is not charged, ask another node"};
  }
}

}  // namespace

node::AcquireRequest AcquireItem::request() const {
  return {.limit = limit,
          .key = key,
          .cost = cost,
          .wait = wait,
          .priority = priority,
          .reserve = reserve,
          .id = id,
          .charge = charge,
          .call = call,
          .remote = remote,
          .arrival = arrival,
          .waited = waited};
}

base::Result<AcquireBody> read_acquire(std::string_view body) {
  auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  AcquireBody acquire;
  const auto all = object->find("all");
  if (all == object->end()) {
    auto item = read_item(*object);
    if (!item) {
      return item.error();
    }
    acquire.items.push_back(std::move(*item));
    return acquire;
  }
  acquire.all = true;
  for (const char* field : {"id", "key", "cost", "wait_ms", "priority", "reserve", "call", "remote",
                            "route", "queued_ms", "stamped_ms", "busy_ms", "waited_ms", "limit"}) {
    if (object->contains(field)) {
      return Error{std::string(field) +
                   ": expected inside each acquire of `all` that it is for, not beside the list"};
    }
  }
  if (object->size() != 1 || !all->is_array() || all->empty() || all->size() > kLimitsAtOnce) {
    return Error{"all: expected a list of 1 to 32 acquires and nothing beside it"};
  }
  for (const nlohmann::json& one : *all) {
    auto item = read_item(one);
    if (!item) {
      return Error{"all[" + std::to_string(acquire.items.size()) + "]: " + item.error().message};
    }
    if (item->charge) {
      return Error{
          "charge: expected alone, not inside `all`: a charge is taken even if another limit "
          "refuses"};
    }
    acquire.items.push_back(std::move(*item));
  }
  return acquire;
}

void add_limit_headers(HttpResponse& response, std::span<const std::string> limits,
                       const Decision& decision, const DecisionService* service, bool x_ratelimit,
                       std::int64_t reset_from_s) {
  if (LimitHeaders told = limit_headers(limits, decision, service); !told.policy.empty()) {
    response.headers.emplace_back("RateLimit-Policy", std::move(told.policy));
    response.headers.emplace_back("RateLimit", std::move(told.state));
    if (const auto& shown = told.tightest; x_ratelimit && shown) {
      response.headers.emplace_back("X-RateLimit-Limit", std::to_string(shown->burst));
      response.headers.emplace_back("X-RateLimit-Remaining", std::to_string(shown->remaining));
      response.headers.emplace_back("X-RateLimit-Reset",
                                    std::to_string(reset_from_s + shown->reset_s));
    }
  }
  if (const Retry retry = retry_of(decision); decision.refused() && !retry.never) {
    response.headers.emplace_back("Retry-After", std::to_string(wait_seconds(retry.after)));
  }
}

void add_refusal_headers(HttpResponse& response, std::span<const std::string> limits,
                         const Decision& decision) {
  if (!limits.empty() && is_refusal(decision)) {
    response.headers.emplace_back("Brigade-Limit", limits[decisive(limits, decision)]);
    response.headers.emplace_back("Brigade-Reason", to_text(reason_of(decision)));
  }
}

std::optional<DecisionError> decision_error(std::span<const std::string> limits,
                                            const Decision& decision) {
  return decision.admitted() || is_refusal(decision)
             ? std::nullopt
             : std::optional(verdict_error(decision.verdict, limits[decisive(limits, decision)]));
}

HttpResponse acquire_response(std::span<const std::string> limits, bool all,
                              const Decision& decision, std::uint64_t user,
                              const DecisionService* service) {
  if (const auto error = decision_error(limits, decision)) {
    HttpResponse response = error_response(error->status, error->code, error->message);
    if (response.status == 503 && decision.retry_after > Duration::zero()) {
      response.headers.emplace_back("Retry-After",
                                    std::to_string(wait_seconds(decision.retry_after)));
    }
    return response;
  }
  // What was charged must not be sent again, as clients do after a 429.
  HttpResponse response{.status = decision.admitted() || decision.overdraft ? 200 : 429};
  append_decision(response.body, decision, user);
  append_reason(response.body, reason_of(decision));
  if (all) {
    response.body += R"(,"refused_by":)";
    if (decision.admitted()) {
      response.body += "null";
    } else {
      append_json_string(response.body, limits[decisive(limits, decision)]);
    }
    response.body += R"(,"results":[)";
    for (std::size_t i = 0; i < std::min(limits.size(), decision.each.size()); ++i) {
      response.body += i == 0 ? "" : ",";
      const Decision& one = decision.each[i];
      append_decision(response.body, one, user);
      append_reason(response.body, one.had_enough() ? node::Reason::kNone : one.why());
      response.body += R"(,"limit":)";
      append_json_string(response.body, limits[i]);
      response.body += '}';
    }
    response.body += ']';
  }
  response.body += '}';
  add_limit_headers(response, limits, decision, service);
  return response;
}

base::Result<node::SettleRequest> read_settle(std::string_view body) {
  auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  node::SettleRequest settle;
  std::string reservation;
  std::string outcome = "ok";
  JsonFields fields(*object, "settle");
  fields.name("reservation", reservation, node::ReservationId::kTextMax);
  fields.tokens("cost", settle.actual);
  fields.text("outcome", outcome, kNameMax);
  const bool has_id = node::parse(reservation, settle.id);
  if (!settle.actual && !settle.id.is_slot()) {
    fields.fail("cost: expected the tokens that were really used");
  }
  if (const auto known = read_outcome(outcome)) {
    settle.outcome = *known;
  } else {
    fields.fail(std::string("outcome: ") + kExpectedOutcome);
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  if (!has_id) {
    return Error{"settle: reservation: expected the text that the acquire returned"};
  }
  return settle;
}

base::Result<node::SettleRequest> read_renew(std::string_view body) {
  auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  node::SettleRequest renew{.renews = true};
  std::string reservation;
  JsonFields fields(*object, "renew");
  fields.name("reservation", reservation, node::ReservationId::kTextMax);
  fields.tokens("cost", renew.actual);
  if (!node::parse(reservation, renew.id)) {
    fields.fail("reservation: expected the text that the acquire returned");
  }
  const auto status = fields.done();
  return status ? base::Result<node::SettleRequest>(renew) : status.error();
}

HttpResponse renew_response(const node::SettleReply& reply) {
  switch (reply.verdict) {
    case node::SettleVerdict::kSettled:
      break;
    case node::SettleVerdict::kConflict:
    case node::SettleVerdict::kUnknown:
      return error_response(404, "unknown_reservation", kRenewalTooLate);
    case node::SettleVerdict::kNoWay:
    case node::SettleVerdict::kUnavailable:
      return error_response(503, "no_leader", kRenewalUnconfirmed);
    case node::SettleVerdict::kBadRequest:
    case node::SettleVerdict::kNoQuota:
      return bad_request(std::string("renew: ") + kNotRenewable);
  }
  return {.body = R"({"hold_ms":)" + std::to_string(renewed_ms(reply)) + "}"};
}

HttpResponse settle_response(const node::SettleReply& reply) {
  switch (reply.verdict) {
    case node::SettleVerdict::kSettled:
      break;
    case node::SettleVerdict::kConflict:
      return error_response(409, "conflict",
                            "this reservation is settled already, or was not renewed in time");
    case node::SettleVerdict::kUnknown:
      return error_response(
          404, "unknown_reservation",
          "no such reservation: the id is wrong, the node that issued it has restarted, or it is "
          "a slot that has ended");
    case node::SettleVerdict::kNoWay:
    case node::SettleVerdict::kUnavailable:
      return error_response(503, "no_leader",
                            "the shard's leader or the node that issued the reservation did not "
                            "answer in time: settle it again");
    case node::SettleVerdict::kBadRequest:
    case node::SettleVerdict::kNoQuota:
      return bad_request("settle: expected a cost of at least 0");
  }
  HttpResponse response;
  response.body = R"({"refunded":)";
  append_json_tokens(response.body, reply.refunded);
  response.body += R"(,"overdraft":)";
  append_json_tokens(response.body, reply.overdraft);
  response.body += '}';
  return response;
}

node::SettleRequest UsedBody::request() const {
  return {
      .limit = call.limit,
      .key = call.key,
      .actual = used,
      .report = node::SettleRequest::Report{
          .call = call.call, .id = call.id, .cost = call.cost, .age = age, .uncharged = uncharged}};
}

base::Result<UsedBody> read_used(std::string_view body) {
  auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  UsedBody report;
  std::optional<base::Tokens> used;
  std::int64_t age_ms = -1;
  JsonFields fields(*object, "used");
  fields.name("limit", report.call.limit, kNameMax);
  fields.name("call", report.call.call, kCallNameMax);
  fields.text("key", report.call.key, AcquireItem::kKeyMax);
  fields.text("id", report.call.id, kNameMax);
  fields.tokens("cost", report.call.cost);
  fields.tokens("used", used);
  fields.milliseconds("age_ms", age_ms, 0, kCallAgeMaxMs);
  fields.flag("uncharged", report.uncharged);
  if (!used) {
    fields.fail("used: expected what the call has cost, or 0 if it was not served");
  }
  if (age_ms < 0) {
    fields.fail("age_ms: expected the milliseconds since the call's acquire");
  }
  report.used = used.value_or(base::Tokens());
  report.age = base::milliseconds(age_ms);
  const auto status = fields.done();
  return status ? base::Result<UsedBody>(std::move(report)) : status.error();
}

HttpResponse used_response(const node::SettleReply& reply) {
  const auto [word, error] = report_result(reply.verdict);
  if (error == nullptr) {
    return {.body = std::string(R"({"result":")") + word + "\"}"};
  }
  switch (reply.verdict) {
    case node::SettleVerdict::kUnknown:
      return error_response(404, "unknown_limit", error);
    case node::SettleVerdict::kNoWay:
      return error_response(503, "uncertain", error);
    case node::SettleVerdict::kUnavailable:
      return error_response(503, "no_rights", error);
    default:
      return bad_request(std::string("used: ") + error);
  }
}

}  // namespace brigade::api
