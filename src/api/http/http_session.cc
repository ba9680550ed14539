#include "api/http/http_session.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <variant>

#include <nlohmann/json.hpp>

#include "api/http/admin_exchange.h"
#include "api/http/dashboard.h"
#include "api/http/hash_veil.h"
#include "api/http/http_access.h"
#include "api/http/http_acquire.h"
#include "api/http/http_admin.h"
#include "api/http/http_browser_rules.h"
#include "api/http/http_done.h"
#include "api/http/http_pause.h"
#include "api/http/http_report.h"
#include "api/http/http_routes.h"
#include "api/http/json_history.h"
#include "api/http/json_views.h"
#include "api/request_end.h"

namespace brigade::api {

struct SessionCall {
  HttpSession& session;
  const Routed& routed;
  const HttpRequest& request;
  HttpSession::Answer& answer;

  [[nodiscard]] HttpSession::Answer take() const { return std::move(answer); }
};

std::span<const RouteEntry> HttpSession::decision_routes() {
  using access::Permission;
  static constexpr auto kRows = std::to_array<RouteEntry>({
      {"POST", "/v1/acquire", Permission::kDecide,
       [](const SessionCall& c) { c.session.acquire(c.request, c.take()); }},
      {"*", "/v1/check/", Permission::kDecide,
       [](const SessionCall& c) { c.session.check(c.routed, c.request, c.take()); },
       RouteEntry::Input::kOfProxy},
      {"*", "/v1/done/", Permission::kDecide,
       [](const SessionCall& c) { c.session.done(c.routed, c.request, c.take()); },
       RouteEntry::Input::kOfProxy},
      {"POST", "/v1/settle", Permission::kDecide,
       [](const SessionCall& c) { c.session.settle(c.request, /*renews=*/false, c.take()); }},
      {"POST", "/v1/renew", Permission::kDecide,
       [](const SessionCall& c) { c.session.settle(c.request, /*renews=*/true, c.take()); }},
      {"POST", "/v1/used", Permission::kDecide,
       [](const SessionCall& c) { c.session.report_use(c.request, c.take()); }},
      {"POST", "/v1/report", Permission::kDecide,
       [](const SessionCall& c) { c.answer(c.session.report(c.request)); }},
      {"POST", "/v1/pause", Permission::kDecide,
       [](const SessionCall& c) { c.session.pause(c.request, c.take()); }},
  });
  return kRows;
}

std::span<const RouteEntry> HttpSession::local_routes() {
  using access::Permission;
  constexpr auto kHistory = [](const SessionCall& c) {
    c.answer(c.session.history(c.routed, c.request));
  };
  constexpr auto kDashboard = [](const SessionCall& c) {
    c.answer(dashboard_response(c.request.path));
  };
  static constexpr auto kRows = std::to_array<RouteEntry>({
      {"GET", "/v1/history", Permission::kRead, kHistory},
      {"GET", "/v1/history/", Permission::kRead, kHistory},
      {"GET", "/v1/keys", Permission::kRead,
       [](const SessionCall& c) {
         c.answer({.body = dump(keys_json(c.session.admin_.key_holders()))});
       }},
      {"GET", "/v1/user", Permission::kAny,
       [](const SessionCall& c) { c.answer(user_response(c.session.caller_)); }},
      {"GET", "/metrics", Permission::kMetrics,
       [](const SessionCall& c) { c.answer(c.session.metrics()); }},
      {"GET", "/healthz", Permission::kNone,
       [](const SessionCall& c) {
         c.answer({.content_type = "text/plain; charset=utf-8", .body = "ok\n"});
       }},
      {"GET", "/readyz", Permission::kNone,
       [](const SessionCall& c) { c.answer(c.session.readiness(c.request)); }},
      {"GET", "/", Permission::kNone, kDashboard},
      {"GET", "/dashboard.css", Permission::kNone, kDashboard},
      {"GET", "/dashboard.js", Permission::kNone, kDashboard},
      {"GET", "/dashboard/", Permission::kNone, kDashboard},
  });
  return kRows;
}

HttpSession::HttpSession(DecisionService& service, AdminService& admin, WallClock wall_clock,
                         std::span<const std::string> own_names, OpenLevels open_levels)
    : service_(service),
      admin_(admin),
      wall_clock_(std::move(wall_clock)),
      own_names_(own_names),
      open_levels_(std::move(open_levels)),
      caller_(service.access_control()) {}

HttpSession::~HttpSession() {
  end();
}

void HttpSession::end() {
  if (!parked_.empty()) {
    service_.abandon(*this);
    parked_.clear();
  }
}

void HttpSession::handle(const HttpRequest& request, Answer answer) {
  const auto foreign = refuse_foreign_page(request, own_names_);
  // Balancers check a node's health under the name of all nodes.
  if (foreign && !checks_health(request)) {
    service_.refused_client(Protocol::kHttp, request.client, foreign->message);
    answer(error_response(403, foreign->code, foreign->message));
    return;
  }
  auto found = find_route(request.method, request.path);
  if (auto* response = std::get_if<HttpResponse>(&found)) {
    answer(std::move(*response));
    return;
  }
  const Routed& routed = std::get<Routed>(found);
  const RouteEntry& entry = *routed.entry;
  of_proxy_ = entry.input == RouteEntry::Input::kOfProxy;
  if (const auto why = entry.is_for_guests() ? std::nullopt : admin_.refusal_of_guest()) {
    answer(error_response(403, "guest", *why));
  } else if (auto refused = of_proxy_ ? std::nullopt : identify(request, entry.needs)) {
    answer(std::move(*refused));
  } else if (const auto* serve = std::get_if<RouteEntry::Serve>(&entry.handler)) {
    (*serve)({.session = *this, .routed = routed, .request = request, .answer = answer});
  } else {
    manage(routed, request, std::move(answer));
  }
}

std::optional<HttpResponse> HttpSession::refuse(Denial reason, const std::string& message) {
  service_.denied(Protocol::kHttp, reason);
  return reason == Denial::kNotAllowed ? error_response(403, "forbidden", message)
                                       : needs_token(message);
}

std::optional<HttpResponse> HttpSession::identify(const HttpRequest& request,
                                                  access::Permission needs) {
  const auto refused = api::identify(caller_, request.authorization, needs);
  if (!refused) {
    return std::nullopt;
  }
  if (refused->reason == Denial::kWrongToken) {
    service_.refused_client(Protocol::kHttp, request.client, refused->message);
  }
  return refuse(refused->reason, refused->message);
}

// ---- control ----

void HttpSession::manage(const Routed& routed, const HttpRequest& request, Answer answer) {
  exchange_admin(admin_, service_, routed, request,
                 caller_.restricted() ? std::optional(caller_.user()) : std::nullopt, open_levels_,
                 wall_clock_(), std::move(answer));
}

// ---- decisions ----

// Before the node is asked: whether a limit exists makes no difference to who may not use it.
std::optional<HttpResponse> HttpSession::claim(AcquireItem& item) {
  const access::User& user = caller_.user();
  for (const auto& refusal :
       {access::limit_refusal(user, item.limit), access::key_refusal(user, item.key)}) {
    if (refusal) {
      return refuse(Denial::kNotAllowed, *refusal);
    }
  }
  if (!item.id.empty()) {
    item.id = caller_.own_id(item.id);
  }
  return std::nullopt;
}

void HttpSession::acquire(const HttpRequest& request, Answer answer) {
  auto body = read_acquire(request.body);
  if (!body) {
    answer(bad_request(body.error().message));
    return;
  }
  Parked parked{.all = body->all, .user = caller_.number()};
  std::vector<node::AcquireRequest> requests;
  for (AcquireItem& item : body->items) {
    if (auto refused = caller_.restricted() ? claim(item) : std::nullopt) {
      answer(std::move(*refused));
      return;
    }
    parked.limits.push_back(item.limit);
    requests.push_back(item.request());
    requests.back().user = parked.user;
  }
  const std::uint64_t token = next_token_++;
  auto decision = body->all ? service_.acquire_all(Protocol::kHttp, requests, *this, token)
                            : service_.acquire(Protocol::kHttp, requests.front(), *this, token);
  if (decision) {
    answer(acquired(parked, *std::move(decision)));
    return;
  }
  parked.answer = std::move(answer);
  parked_.emplace(token, std::move(parked));
}

HttpResponse HttpSession::acquired(const Parked& parked, node::Decision decision) const {
  veil_reservation(decision.reservation, parked.user, caller_, service_);
  for (node::Decision& one : decision.each) {
    veil_reservation(one.reservation, parked.user, caller_, service_);
  }
  return acquire_response(parked.limits, parked.all, decision, parked.user, &service_);
}

void HttpSession::pause(const HttpRequest& request, Answer answer) {
  auto body = read_pause(request.body);
  if (!body) {
    answer(bad_request(body.error().message));
    return;
  }
  AcquireItem& item = body->paused;
  if (auto refused = caller_.restricted() ? claim(item) : std::nullopt) {
    answer(std::move(*refused));
    return;
  }
  const std::uint64_t token = next_token_++;
  if (const auto decision = service_.pause(
          {.limit = item.limit, .key = item.key, .lasts = body->lasts}, *this, token)) {
    answer(pause_response(item.limit, *decision));
    return;
  }
  parked_.emplace(token,
                  Parked{.limits = {item.limit}, .pauses = true, .answer = std::move(answer)});
}

void HttpSession::decided(std::uint64_t token, const node::Decision& decision) {
  auto found = parked_.extract(token);
  if (found.empty()) {
    return;
  }
  Parked& parked = found.mapped();
  if (parked.pauses) {
    parked.answer(pause_response(parked.limits.front(), decision));
    return;
  }
  // After a drain, a peer decides.
  if (parked.check && (decision.verdict == node::Verdict::kDraining ||
                       (parked.peeks ? !is_refusal(decision) : leaves_out(decision)))) {
    run_check(parked.client, std::move(parked.answer));
    return;
  }
  parked.answer(parked.check ? checked(parked.limits, decision, *parked.check, parked.client)
                             : acquired(parked, decision));
}

// ---- proxies ----

// Proxies hand errors to their visitors: without a decision these are let through, unless the proxy
// wants it otherwise.
void HttpSession::check(const Routed& routed, const HttpRequest& request, Answer answer) {
  auto wrong = read_check(routed.rest, request, service_, check_);
  if (!wrong && caller_.restricted()) {
    wrong = refuse_proxy(request, routed.entry->needs);
  }
  if (!wrong && !check_.refused && check_.options.id.empty()) {
    wrong = leave_out_faulty(check_, [&](const auto& limit) { return needs_id(limit, service_); });
  }
  check_.user = caller_.number();
  const CheckStatuses& statuses = check_.options.statuses;
  if (wrong) {
    service_.undecided(request.client, *wrong);
    answer(undecided_response(statuses.undecided, *wrong));
  } else if (check_.refused) {
    answer(check_response({}, {.verdict = node::Verdict::kNever}, statuses));
  } else if (!check_.options.id.empty() && has_left_ && has_left_()) {
    // It has asked another node by now, which may have refused the request.
    answer(undecided_response(statuses.undecided, "the proxy has closed the connection"));
  } else {
    redact_secrets(check_, service_);
    run_check(request.client, std::move(answer));
  }
}

// A peek that gets no decision is passed over: the visitor may have chosen its bucket.
void HttpSession::run_check(std::string_view client, Answer answer) {
  CheckRequest& check = check_;
  const CheckStatuses statuses = check.options.statuses;
  while (!check.peeked.empty()) {
    const CheckPart part = std::move(check.peeked.back());
    check.peeked.pop_back();
    const std::uint64_t token = next_token_++;
    node::AcquireRequest peek{
        .limit = part.limit, .key = part.key, .cost = part.cost, .peek = true};
    peek.remote = check.options.remote;
    const auto decision = service_.acquire(Protocol::kHttp, peek, *this, token);
    if (!decision) {
      parked_.emplace(token, Parked{.limits = {part.limit},
                                    .check = statuses,
                                    .peeks = true,
                                    .client = std::string(client),
                                    .answer = std::move(answer)});
      return;
    }
    if (is_refusal(*decision)) {
      answer(check_response({&part.limit, 1}, *decision, statuses, &service_, wall_clock_()));
      return;
    }
  }
  const std::uint64_t token = next_token_++;
  auto decision = charge(check, token);
  while (decision && leaves_out(*decision)) {
    decision = charge(check, token);
  }
  if (decision) {
    answer(checked(check.limits, *decision, statuses, client));
    return;
  }
  parked_.emplace(token, Parked{.limits = check.limits,
                                .check = statuses,
                                .client = std::string(client),
                                .answer = std::move(answer)});
}

// The node finds the mistakes, since a limit may be deleted while a check is under way, and a node
// that drains has a peer decide.
bool HttpSession::leaves_out(const node::Decision& decision) {
  const auto error =
      node::is_mistake(decision.verdict) ? decision_error(check_.limits, decision) : std::nullopt;
  return error &&
         check_.leave_out(check_.limits[decisive(check_.limits, decision)], error->message);
}

std::optional<node::Decision> HttpSession::charge(const CheckRequest& check, std::uint64_t token) {
  const std::vector<CheckPart>& parts = check.charged;
  const auto request_of = [&](const CheckPart& part) -> node::AcquireRequest {
    return {.limit = part.limit,
            .key = part.key,
            .cost = part.cost,
            .priority = class_in(part.limit, check.options, service_),
            .slot_name = check.options.id,
            .user = check.user,
            .remote = check.options.remote,
            .arrival = {.route = check.options.route}};
  };
  node::AcquireRequest alone;
  std::vector<node::AcquireRequest> several(parts.size() == 1 ? 0 : parts.size());
  const std::span requests = parts.size() == 1 ? std::span(&alone, 1) : std::span(several);
  std::ranges::transform(parts, requests.begin(), request_of);
  // Only acquire_all() gives a quota's tokens back if the proxy leaves before the answer.
  std::vector<std::string> names;
  const bool has_quota = name_requests(check, service_, requests, names);
  return parts.size() == 1 && !has_quota
             ? service_.acquire(Protocol::kHttp, alone, *this, token)
             : service_.acquire_all(Protocol::kHttp, requests, *this, token);
}

// Authorization is the visitor's, the proxy's token has a header of its own. It is not looked at
// where nobody needs one: a visitor may have sent it.
std::optional<std::string> HttpSession::refuse_proxy(const HttpRequest& request,
                                                     access::Permission needs) {
  caller_.logout();
  if (caller_.user().may.allow(needs)) {
    return std::nullopt;
  }
  // A proxy that adds its header instead of replacing the visitor's sends two.
  const std::string_view first = header_value(request.headers, "brigade-token");
  const std::string_view last = last_header_value(request.headers, "brigade-token");
  if (first.empty() && last.empty()) {
    service_.denied(Protocol::kHttp, Denial::kNoToken);
    return "a token is needed, in the header Brigade-Token; `brigade user new` makes one";
  }
  if (const auto wrong = caller_.login(last); wrong && (first == last || caller_.login(first))) {
    service_.denied(Protocol::kHttp, Denial::kWrongToken);
    return "Brigade-Token: " + *wrong;
  }
  auto refusal = access::refusal(caller_.user(), needs);
  if (!refusal) {
    refusal = leave_out_faulty(
        check_, [&](const auto& limit) { return access::limit_refusal(caller_.user(), limit); });
  }
  for (const auto* parts : {&check_.charged, &check_.peeked}) {
    for (std::size_t i = 0; i < parts->size() && !refusal; ++i) {
      refusal = access::key_refusal(caller_.user(), (*parts)[i].key);
      if (refusal) {  // the visitor may have chosen the key: it must not let him through
        check_.options.statuses.undecided = check_.options.statuses.refused;
      }
      if (refusal && (*parts)[i].is_secret) {  // the message quotes the key, and is logged
        refusal = "the proxy's user may not use the key in a secret header";
      }
    }
  }
  if (refusal || !check_.left_out.empty()) {
    service_.denied(Protocol::kHttp, Denial::kNotAllowed);
  }
  return refusal;
}

HttpResponse HttpSession::checked(const std::vector<std::string>& limits,
                                  const node::Decision& decision, CheckStatuses statuses,
                                  std::string_view client) {
  if (decision.repeated || std::ranges::any_of(decision.each, &node::Decision::repeated)) {
    service_.note_repeat(client, check_.options.id);
  }
  // Its quotas have billed an earlier try, and only the answer to that was lost (protocol 6.29).
  if (!decision.admitted() && decision.repeated && !decision.each.empty()) {
    return check_response({}, {.verdict = node::Verdict::kAdmitted}, statuses);
  }
  if (const auto error = decision_error(limits, decision)) {
    service_.undecided(client, error->message);
    return undecided_response(statuses.undecided, error->message);
  }
  HttpResponse response = check_response(limits, decision, statuses, &service_,
                                         statuses.unix_reset ? wall_clock_() : 0);
  if (check_.left_out.empty()) {
    return response;
  }
  service_.undecided(client, check_.left_out);
  return partial_response(std::move(response), check_);
}

// ---- settlements ----

std::optional<HttpResponse> HttpSession::accept_done(const Routed& routed,
                                                     const HttpRequest& request) {
  if (const auto wrong = read_done(routed.rest, request, service_, check_)) {
    return bad_request(*wrong);
  }
  check_.options.statuses = {};  // it ends what it can, however its check has failed
  if (const auto wrong =
          caller_.restricted() ? refuse_proxy(request, routed.entry->needs) : std::nullopt) {
    return error_response(403, "forbidden", *wrong);
  }
  redact_secrets(check_, service_);
  return std::nullopt;
}

void HttpSession::done(const Routed& routed, const HttpRequest& request, Answer answer) {
  const auto logged = [&](HttpResponse error) {
    // Proxies discard this answer, so only the log shows it.
    service_.refused_client(Protocol::kHttp, request.client, "/v1/done: " + error.body);
    return error;
  };
  if (auto refused = accept_done(routed, request)) {
    answer(logged(std::move(*refused)));
    return;
  }
  const CheckOptions& options = check_.options;
  const RequestEnd end{
      .id = options.id,
      .user = caller_.number(),
      .outcome = options.outcome.value_or(options.by_status.value_or(bucket::Outcome::kOk)),
      .latency = options.latency,
      .route = options.route,
      .remote = options.remote,
      .may_be_refused = options.outcome && options.has_other_status};
  const auto all = std::make_shared<DoneAnswer>(std::move(answer));
  if (!check_.left_out.empty()) {
    all->fail(logged(error_response(403, "forbidden", check_.left_out)));
  }
  for (const CheckPart& part : check_.charged) {
    if (auto refused = refuse_done(part.limit, options, service_)) {
      all->fail(logged(std::move(*refused)));
      continue;
    }
    const bucket::LimitSpec& limit = *service_.declared_limit(part.limit);
    if (limit.has_slots()) {
      all->await_settlement();
      run_settle(end.settlement(part.limit, part.key),
                 [all](HttpResponse one) { all->take_settlement(std::move(one)); });
    } else if (end.report(service_, limit)) {
      all->count_report();
    }
  }
  all->asked_all();
}

void HttpSession::settle(const HttpRequest& request, bool renews, Answer answer) {
  auto body = renews ? read_renew(request.body) : read_settle(request.body);
  if (!body) {
    answer(bad_request(body.error().message));
    return;
  }
  body->id.user = caller_.number();
  unveil_reservation(body->id, service_);
  run_settle(*body, std::move(answer));
}

void HttpSession::report_use(const HttpRequest& request, Answer answer) {
  auto body = read_used(request.body);
  if (!body) {
    answer(bad_request(body.error().message));
    return;
  }
  if (auto refused = caller_.restricted() ? claim(body->call) : std::nullopt) {
    answer(std::move(*refused));
    return;
  }
  node::SettleRequest report = body->request();
  report.id.user = caller_.number();
  run_settle(report, std::move(answer));
}

void HttpSession::run_settle(const node::SettleRequest& request, Answer answer) {
  const auto respond = request.report   ? used_response
                       : request.renews ? renew_response
                                        : settle_response;
  const std::uint64_t token = next_token_++;
  if (const auto reply = service_.settle(request, *this, token)) {
    answer(respond(*reply));
    return;
  }
  parked_.emplace(token, Parked{.limits = {}, .settled = respond, .answer = std::move(answer)});
}

void HttpSession::settled(std::uint64_t token, const node::SettleReply& reply) {
  auto found = parked_.extract(token);
  if (!found.empty()) {
    found.mapped().answer(found.mapped().settled(reply));
  }
}

HttpResponse HttpSession::report(const HttpRequest& request) {
  const auto body = read_report(request.body);
  if (!body) {
    return bad_request(body.error().message);
  }
  AcquireItem item{.limit = body->limit};
  if (auto refused = caller_.restricted() ? claim(item) : std::nullopt) {
    return std::move(*refused);
  }
  if (service_.is_unsure_of(body->limit)) {
    return unsure_response(body->limit);
  }
  return report_response(*body, service_.declared_limit(body->limit) != nullptr,
                         report_outcomes(service_, body->limit, body->ended, body->remote));
}

// ---- what this node saw ----

HttpResponse HttpSession::history(const Routed& routed, const HttpRequest& request) {
  static const ClusterHistory kNothing;
  const ClusterHistory* const known = admin_.history();
  const ClusterHistory& history = known == nullptr ? kNothing : *known;
  const auto refusal = [&](const std::string& limit) {
    return caller_.restricted() ? access::limit_refusal(caller_.user(), limit) : std::nullopt;
  };
  // The figures of a limit are sums over all its keys.
  const bool sees_traffic = !caller_.restricted() || caller_.user().keys.empty();
  if (routed.rest.empty()) {
    const auto selection = read_selection(request.query);
    if (!selection) {
      return bad_request(selection.error().message);
    }
    const auto shown = [&](const std::string& limit) {
      return sees_traffic && !refusal(limit) && (!selection->matches || selection->matches(limit));
    };
    return {.body = dump(history_json(history, shown, selection->most))};
  }
  const auto limit = percent_decoded(routed.rest);
  if (!limit) {
    return bad_request("the path is not percent-encoded");
  }
  if (const auto refused = refusal(*limit)) {
    return *refuse(Denial::kNotAllowed, *refused);
  }
  return {.body = dump(limit_history_json(sees_traffic ? history : kNothing, *limit))};
}

HttpResponse HttpSession::metrics() {
  // They name all limits, and have figures of single keys.
  const auto refusal =
      caller_.restricted() ? access::everything_refusal(caller_.user()) : std::nullopt;
  return refusal ? *refuse(Denial::kNotAllowed, *refusal)
                 : HttpResponse{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                                .body = service_.metrics()};
}

HttpResponse HttpSession::readiness(const HttpRequest& request) const {
  const bool ready = service_.ready();
  const std::string lag = ready && asks_caught_up(request) ? service_.not_caught_up_because() : "";
  if (ready && lag.empty()) {
    return {.content_type = "text/plain; charset=utf-8", .body = "ready\n"};
  }
  // The reason names other members.
  std::string reason = "ask this node by its address for the reason";
  if (!refuse_foreign_page(request, own_names_)) {
    const bool hidden =
        caller_.restricted() && !caller_.user().may.allow(access::Permission::kRead);
    reason = hidden  ? "ask with a token that has the permission read for the reason"
             : ready ? lag
                     : service_.not_ready_because();
  }
  return error_response(503, "not_ready", reason);
}

}  // namespace brigade::api
