#include "api/http/admin_exchange.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/config/number_warnings.h"
#include "api/http/hash_veil.h"
#include "api/http/http_access.h"
#include "api/http/http_admin.h"
#include "api/http/http_customers.h"
#include "api/http/http_key_review.h"
#include "api/http/http_plans.h"

namespace brigade::api {
namespace {

// What is smaller and has no YAML alias takes a few milliseconds at most, and must not queue behind
// what is large.
constexpr std::size_t kLargeBody = 4096;
constexpr std::size_t kLargeStatus = 100;  // limits with their keys and patterns, or overrides

using ParsedCall = std::variant<AdminCall, HttpResponse>;
using Render = std::function<HttpResponse(const node::AdminReply&)>;

struct Exchange {
  AdminService& service;
  DecisionService& decisions;
  std::optional<access::User> user;
  std::string who;
  OpenLevels open_levels;
  std::function<void(HttpResponse)> answer;
};

bool sees_all(const std::optional<access::User>& user) {
  return !user || (user->limits.empty() && user->keys.empty());
}

bool is_large(const node::AdminReply& reply) {
  if (const auto* overrides = std::get_if<std::vector<node::Override>>(&reply)) {
    return overrides->size() > kLargeStatus;
  }
  if (const auto* plans = std::get_if<node::PlanList>(&reply)) {
    return plans->entries.size() > kLargeStatus;
  }
  const auto* status = std::get_if<node::StatusView>(&reply);
  std::size_t size = 0;
  for (std::size_t i = 0; status != nullptr && i < status->limits.size() && size <= kLargeStatus;
       ++i) {
    const bucket::LimitSpec& limit = status->limits[i].spec;
    size += 1 + limit.keys.size() + limit.plans.list().size() + limit.match.list().size();
  }
  return size > kLargeStatus;
}

// Has `make` run in the background, and gives its result to `use` on the loop.
template <class Result, class Make, class Use>
void make_in_background(const Exchange& exchange, Make make, Use use) {
  const auto result = std::make_shared<Result>();
  if (!exchange.service.in_background(
          [result, make = std::move(make)] { *result = make(); },
          [result, use = std::move(use)] { use(std::move(*result)); })) {
    exchange.answer(
        error_response(503, "unavailable", "too many large requests at once; try again"));
  }
}

void answer_with(const Exchange& exchange, const Render& render, node::AdminReply reply) {
  const auto shown = [user = exchange.user, render](const node::AdminReply& whole) {
    return sees_all(user) ? render(whole) : render(seen_by(*user, whole));
  };
  if (!is_large(reply)) {
    exchange.answer(shown(reply));
    return;
  }
  make_in_background<HttpResponse>(
      exchange,
      [shown, kept = std::make_shared<const node::AdminReply>(std::move(reply))] {
        return shown(*kept);
      },
      exchange.answer);
}

// The cursor of a page is the hash of its last ban. So the page of a restricted user is filled with
// bans that it may see, from as many pages of the node as that takes.
void list_own_bans(const Exchange& exchange, const node::BansQuery& query, node::BanList found,
                   Render render) {
  node::ListBans page{.query = query};
  page.query.most = node::BansQuery::kMost;
  exchange.service.admin(std::move(page), exchange.who,
                         [exchange, rest = query, found = std::move(found),
                          render = std::move(render)](const node::AdminReply& reply) mutable {
                           node::AdminReply seen = seen_by(*exchange.user, reply);
                           auto* const list = std::get_if<node::BanList>(&seen);
                           if (list == nullptr) {
                             exchange.answer(render(seen));
                             return;
                           }
                           std::ranges::move(list->bans, std::back_inserter(found.bans));
                           if (found.bans.size() >= rest.most) {
                             found.bans.resize(rest.most);
                             found.next = found.bans.back().id.key;
                           } else if (list->next) {
                             rest.after = *list->next;
                             list_own_bans(exchange, rest, std::move(found), std::move(render));
                             return;
                           }
                           exchange.answer(render(found));
                         });
}

void veil_hashes(AdminCall& call, const DecisionService& decisions) {
  if (!std::holds_alternative<node::ListBans>(call.request) &&
      !std::holds_alternative<node::ListNotices>(call.request) &&
      !std::holds_alternative<node::ListUsage>(call.request)) {
    return;
  }
  const HashVeil veil(decisions);
  veil.lift(call.request);
  call.render = [veil, render = std::move(call.render)](const node::AdminReply& reply) {
    return render(veil.cover(reply));
  };
}

ParsedCall parse_call(const Routed& routed, const HttpRequest& request, std::int64_t wall_ms,
                      const FindLimit& find = {}) {
  ParsedCall call = std::get<RouteEntry::Parse>(routed.entry->handler)(
      {.request = request, .rest = routed.rest, .wall_ms = wall_ms, .find = find});
  const bool declares = routed.entry->input == RouteEntry::Input::kLimits;
  const bool has_amounts = declares || routed.entry->input == RouteEntry::Input::kAmounts;
  if (auto* const admin = std::get_if<AdminCall>(&call); admin != nullptr && has_amounts) {
    // `brigade limit apply` sends rates in quotes, and has warned already.
    admin->number_warnings =
        number_warnings(request.body, "body", declares ? Printed::kAll : Printed::kUnquoted);
  }
  return call;
}

// Whoever is no operator resets as a client. Returns false, and answers, if the limit forbids that.
bool allow_reset(const Exchange& exchange, const access::User& user, node::ResetBucket& reset) {
  const auto refusal = access::refusal(user, access::Permission::kOperate);
  const bucket::LimitSpec* const spec = exchange.decisions.declared_limit(reset.limit);
  reset.by_client = reset.by_client || refusal;
  if (!refusal ||
      (spec != nullptr ? spec->client_reset : exchange.decisions.is_unsure_of(reset.limit))) {
    return true;
  }
  const std::string why = *refusal + "; clients reset only limits with `client_reset: true`";
  exchange.decisions.denied(Protocol::kHttp,
                            user.name.empty() ? Denial::kNoToken : Denial::kNotAllowed);
  exchange.answer(user.name.empty() ? needs_token(why) : error_response(403, "forbidden", why));
  return false;
}

// So does everybody at a guest.
bool allow_reset_at_guest(const Exchange& exchange, node::ResetBucket& reset) {
  const auto refusal = reset.by_client ? std::nullopt : exchange.service.refusal_of_guest();
  const bucket::LimitSpec* const spec = exchange.decisions.declared_limit(reset.limit);
  reset.by_client = reset.by_client || refusal;
  if (refusal && (spec == nullptr || !spec->client_reset)) {
    exchange.answer(error_response(403, "guest", *refusal));
    return false;
  }
  return true;
}

void carry_out(const Exchange& exchange, ParsedCall call) {
  if (auto* response = std::get_if<HttpResponse>(&call)) {
    exchange.answer(std::move(*response));
    return;
  }
  auto& admin = std::get<AdminCall>(call);
  if (exchange.user) {
    if (const auto refusal = authorize(*exchange.user, admin.request)) {
      exchange.decisions.denied(Protocol::kHttp, Denial::kNotAllowed);
      exchange.answer(error_response(403, "forbidden", *refusal));
      return;
    }
    if (auto* const reset = std::get_if<node::ResetBucket>(&admin.request);
        reset != nullptr && !allow_reset(exchange, *exchange.user, *reset)) {
      return;
    }
  }
  if (auto* const reset = std::get_if<node::ResetBucket>(&admin.request);
      reset != nullptr && !allow_reset_at_guest(exchange, *reset)) {
    return;
  }
  if (auto error = review_keys(admin, exchange.open_levels, exchange.decisions)) {
    exchange.answer(std::move(*error));
    return;
  }
  if (!sees_all(exchange.user)) {
    veil_hashes(admin, exchange.decisions);
  }
  if (const auto* bans = std::get_if<node::ListBans>(&admin.request);
      bans != nullptr && !sees_all(exchange.user)) {
    list_own_bans(exchange, bans->query, {}, std::move(admin.render));
    return;
  }
  exchange.service.admin(std::move(admin.request), exchange.who,
                         [exchange, render = std::move(admin.render)](node::AdminReply&& reply) {
                           answer_with(exchange, render, std::move(reply));
                         });
}

// Returns false, and answers, if there is a refusal.
bool is_allowed(const Exchange& exchange, const std::optional<std::string>& refusal) {
  if (refusal) {
    exchange.decisions.denied(Protocol::kHttp, Denial::kNotAllowed);
    exchange.answer(error_response(403, "forbidden", *refusal));
  }
  return !refusal;
}

// Calls `use` with the limits that have `per: key`, as far as the user may see them.
// `with_gates`: also with those whose gates may have refused a customer.
void with_keyed_limits(const Exchange& exchange, bool with_gates,
                       std::function<void(const std::vector<const bucket::LimitSpec*>&)> use) {
  const auto serve = [exchange, with_gates, use = std::move(use)](const node::AdminReply& reply) {
    if (const auto* refusal = std::get_if<node::Refusal>(&reply)) {
      return exchange.answer(refusal_response(*refusal));
    }
    std::vector<const bucket::LimitSpec*> limits;
    const auto* status = std::get_if<node::StatusView>(&reply);
    for (std::size_t i = 0; status != nullptr && i < status->limits.size(); ++i) {
      const bucket::LimitSpec& spec = status->limits[i].spec;
      if ((spec.per_key || (with_gates && spec.has_ceilings())) &&
          !(exchange.user && access::limit_refusal(*exchange.user, spec.name))) {
        limits.push_back(&spec);
      }
    }
    use(limits);
  };
  exchange.service.admin(node::GetStatus{.buckets = false}, exchange.who, serve);
}

void exchange_plans(const Exchange& exchange, const HttpRequest& request) {
  auto wanted = read_plan_import(request.body);
  if (!wanted) {
    return exchange.answer(bad_request(wanted.error().message));
  }
  if (exchange.user) {
    for (const PlanImport::Row& row : wanted->rows) {
      if (!is_allowed(exchange, access::key_refusal(*exchange.user, row.key))) {
        return;
      }
    }
    wanted->author = exchange.user->name.empty() ? wanted->author : exchange.user->name;
  }
  const auto shared = std::make_shared<const PlanImport>(std::move(*wanted));
  with_keyed_limits(exchange, /*with_gates=*/false, [exchange, shared](const auto& limits) {
    carry_out(exchange, set_plans_call(*shared, limits));
  });
}

void exchange_customer(const Exchange& exchange, Route route, const HttpRequest& request,
                       std::int64_t wall_ms) {
  auto parsed = customer_call(route, request, wall_ms);
  if (auto* response = std::get_if<HttpResponse>(&parsed)) {
    return exchange.answer(std::move(*response));
  }
  auto& call = std::get<CustomerCall>(parsed);
  if (exchange.user && (!is_allowed(exchange, access::key_refusal(*exchange.user, call.key)) ||
                        (route == Route::kForget &&
                         !is_allowed(exchange, access::all_limits_refusal(*exchange.user))))) {
    return;
  }
  const AskAsUser ask{
      .route =
          [exchange, wall_ms](const Routed& routed, HttpRequest one, AnswerHttp back) {
            one.client = exchange.who;
            exchange_admin(exchange.service, exchange.decisions, routed, one, exchange.user,
                           exchange.open_levels, wall_ms, std::move(back));
          },
      .node =
          [exchange](AdminCall one, AnswerHttp back) {
            Exchange inner = exchange;
            inner.answer = std::move(back);
            carry_out(inner, std::move(one));
          }};
  with_keyed_limits(exchange, route == Route::kExplainKey,
                    [exchange, ask, call = std::move(call)](const auto& limits) {
                      serve_customer(call, limits, ask, exchange.answer);
                    });
}

}  // namespace

void exchange_admin(AdminService& service, DecisionService& decisions, const Routed& routed,
                    const HttpRequest& request, std::optional<access::User> user,
                    const OpenLevels& open_levels, std::int64_t wall_ms,
                    std::function<void(HttpResponse)> answer) {
  const std::string name = user ? user->name : "";
  const Exchange exchange{.service = service,
                          .decisions = decisions,
                          .user = std::move(user),
                          .who = name.empty() ? std::string(request.client) : name,
                          .open_levels = open_levels,
                          .answer = std::move(answer)};
  if (const auto* route = std::get_if<Route>(&routed.entry->handler)) {
    return *route == Route::kSetPlans ? exchange_plans(exchange, request)
                                      : exchange_customer(exchange, *route, request, wall_ms);
  }
  if (routed.entry->input != RouteEntry::Input::kLimits ||
      (request.body.size() <= kLargeBody && !request.body.contains('*'))) {
    HttpRequest known = request;
    known.user = name;
    // Who may not use a limit learns nothing of it from an error.
    const auto unsure = std::make_shared<std::string>();
    const auto find = [asker = exchange.user, &decisions, unsure](const std::string& limit) {
      const bool hidden = asker && access::limit_refusal(*asker, limit);
      *unsure = !hidden && decisions.is_unsure_of(limit) ? limit : *unsure;
      return hidden ? nullptr : decisions.declared_limit(limit);
    };
    ParsedCall call = parse_call(routed, known, wall_ms, find);
    // What a body means can depend on the limit.
    unsure->empty() ? carry_out(exchange, std::move(call))
                    : exchange.answer(unsure_response(*unsure));
    return;
  }
  make_in_background<ParsedCall>(
      exchange,
      [entry = routed.entry, rest = std::string(routed.rest), query = std::string(request.query),
       body = std::make_shared<const std::string>(request.body), wall_ms] {
        ParsedCall call =
            parse_call({.entry = entry, .rest = rest}, {.query = query, .body = *body}, wall_ms);
        // Envoy's rules belong to the loop. The warnings do without them.
        if (auto* const admin = std::get_if<AdminCall>(&call)) {
          admin->key_warnings = key_warnings(admin->request, nullptr);
        }
        return call;
      },
      [exchange](ParsedCall call) { carry_out(exchange, std::move(call)); });
}

}  // namespace brigade::api
