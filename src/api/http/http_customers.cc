#include "api/http/http_customers.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <ranges>
#include <tuple>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/http_plans.h"
#include "api/http/json_fields.h"
#include "api/http/json_text.h"
#include "api/http/json_views.h"
#include "api/plan_rows.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;
using KeyedLimits = std::vector<const bucket::LimitSpec*>;

constexpr std::size_t kPlanReasonMax = 1024;
constexpr std::size_t kExplainedLimitsMax = 200;
// Different shards commit side by side. The node's room for commands lasts for 16 such calls.
constexpr std::size_t kStepsAtOnce = 16;
constexpr const char* kPlanClearReason = "plan clear";
constexpr std::int64_t kLastsMaxMs = 366 * bucket::kMsPerDay;

// One request to the route of a limit.
struct CustomerStep {
  std::string limit;
  Route route = Route::kExplain;
  std::string layer = {};  // that it sets or removes
  ordered_json body = {};
  // Of an explanation: the key's period ends with that of the limit that has the highest.
  std::pair<bool, base::Duration> rank = {};
  bool has_keys = true;     // likewise. Otherwise it is shown only if its gate has refused the key.
  bool keeps_plan = false;  // likewise: the command leaves the key's plan in this limit
  bucket::Plans plans = {};  // likewise: the limit's
  ordered_json ending = {};  // the plan's layer, if it has an end that is not from `plan clear`
  bool is_sent = false;
  std::optional<HttpResponse> got = {};

  [[nodiscard]] bool went_well() const { return got && (got->status == 200 || got->status == 404); }
};

// Explanations come before a command's changes if it depends on them, and otherwise after them.
struct CustomerPlan {
  std::deque<CustomerStep> steps;
  std::vector<CustomerStep> at_period_end = {};  // each lacks its `expires_ms`
};

CustomerStep put_step(const CustomerCall& call, const std::string& limit, std::string layer,
                      ordered_json body) {
  const char* const usual = call.route == Route::kDeletePlan ? kPlanClearReason : "plan set";
  body["layer"] = layer;
  body["reason"] = call.reason.empty() ? usual : call.reason;
  body["author"] = call.author;
  return {.limit = limit,
          .route = Route::kPutOverride,
          .layer = std::move(layer),
          .body = std::move(body)};
}

CustomerStep explain_step(const bucket::LimitSpec& limit, bool decides_period, bool keeps_plan) {
  return {.limit = limit.name,
          .rank = {decides_period, bucket::usual_length(limit.window)},
          .has_keys = limit.per_key,
          .keeps_plan = keeps_plan,
          .plans = limit.plans};
}

void add_plan_steps(const CustomerCall& call, const PlannedTerms& one, CustomerPlan& plan) {
  const std::string& limit = one.limit->name;
  const ordered_json start{{"starts_on", starts_on_text(*one.terms.start)},
                           {"time_zone", one.terms.start->zone}};
  ordered_json body = ordered_json::object({{"plan", call.plan}});
  if (call.at_period_end) {
    plan.steps.push_back(explain_step(*one.limit, true, false));
    plan.at_period_end.push_back(put_step(call, limit, "next", body));
  } else if (call.ends_ms != 0) {
    if (one.terms.start) {
      plan.steps.push_back(put_step(call, limit, "calendar", start));
    }
    body["expires_ms"] = call.ends_ms;
    plan.steps.push_back(put_step(call, limit, "timed", body));
  } else {
    body.update(start);
    plan.steps.push_back(put_step(call, limit, "plan", body));
  }
}

CustomerPlan steps_of(const CustomerCall& call, const KeyedLimits& limits,
                      const std::vector<PlannedTerms>& planned) {
  CustomerPlan plan;
  auto with_plan = planned.begin();
  for (const bucket::LimitSpec* limit : limits) {
    const bool clears = call.route == Route::kDeletePlan && !limit->plans.empty();
    if (with_plan != planned.end() && with_plan->limit == limit) {
      add_plan_steps(call, *with_plan++, plan);
    } else if (call.route == Route::kBlock) {
      plan.steps.push_back(
          put_step(call, limit->name, "block", {{"block", true}, {"expires_ms", call.ends_ms}}));
    } else if (call.route == Route::kUnblock || (clears && !call.at_period_end)) {
      plan.steps.push_back({.limit = limit->name,
                            .route = Route::kDeleteOverride,
                            .layer = clears ? "plan" : "block"});
      plan.steps.push_back(explain_step(*limit, false, clears));
    } else if (call.route == Route::kExplainKey || call.route == Route::kForget) {
      plan.steps.push_back(explain_step(*limit, false, false));
    } else if (!limit->plans.empty()) {
      plan.steps.push_back(explain_step(*limit, false, true));
    }
  }
  std::ranges::stable_partition(
      plan.steps, [](const CustomerStep& step) { return step.route != Route::kExplain; });
  return plan;
}

// Highest first. Empty if the key's shard has no leader.
ordered_json explained_layers(const ordered_json& explanation) {
  const ordered_json& terms = explanation.at("terms");
  return terms.is_null() ? ordered_json::array() : terms.at("layers");
}

// Where a layer is from, and how to end it.
std::string layer_origin(const std::string& limit, const std::string& layer) {
  if (layer == "keys" || layer == "pattern") {
    return std::string("by the limit's `") + (layer == "keys" ? "keys" : "match") +
           "`: change the limits file to end that";
  }
  return "in its layer `" + layer + "`: `brigade override clear " + limit + " --key KEY --layer " +
         layer + "` ends that";
}

// What a key would lose that someone may still need; empty if nothing.
std::string worth_keeping(const ordered_json& explanation, const bucket::Plans& plans) {
  std::string text;
  const auto add = [&](bool has, const char* what) {
    text += has ? (text.empty() ? "" : " and ") + std::string(what) : "";
  };
  const ordered_json use = explanation.value("use", ordered_json::object());
  const auto is_positive = [&](const char* field) {
    return use.contains(field) && use.at(field).is_number() && use.at(field).get<double>() > 0;
  };
  add(is_positive("used") || is_positive("previous"), "use");
  add(is_positive("credit"), "credit");
  add(std::ranges::any_of(explained_layers(explanation),
                          [&](const ordered_json& one) {
                            const std::string name = one.value("layer", "");
                            const bucket::KeyTerms* const plan = plans.find(one.value("plan", ""));
                            return name != "limit" && name != "pattern" &&
                                   (plan != nullptr ? plan->blocked()
                                                    : one.value("rate", "") == "0");
                          }),
      "a block");
  return text;
}

struct StepFailure {
  int status = 0;
  std::string code;
  std::string message;
};

class CustomerSteps : public std::enable_shared_from_this<CustomerSteps> {
 public:
  CustomerSteps(CustomerCall call, CustomerPlan plan, AskAsUser ask, AnswerHttp answer)
      : call_(std::move(call)),
        plan_(std::move(plan)),
        ask_(std::move(ask)),
        answer_(std::move(answer)) {
    if (call_.route == Route::kExplainKey && plan_.steps.size() > kExplainedLimitsMax) {
      warnings_.push_back(std::to_string(plan_.steps.size() - kExplainedLimitsMax) +
                          " more limits are not shown: explain each by its name");
      plan_.steps.resize(kExplainedLimitsMax);
    }
  }

  // A route may answer at once, so this loops where it would otherwise recurse.
  void go_on() {
    if (std::exchange(is_looping_, true)) {
      return;
    }
    while (hear_first() || send_next()) {
    }
    is_looping_ = false;
    if (plan_.steps.empty()) {
      failure_                        ? answer_(with_changes(*failure_))
      : call_.route == Route::kForget ? forget()
                                      : answer_(result());
    }
  }

 private:
  // Answers are heard in the order of the steps. After a failure, those that are still to come
  // tell what has changed. Returns whether a step has ended.
  bool hear_first() {
    if (plan_.steps.empty()) {
      return false;
    }
    const CustomerStep& step = plan_.steps.front();
    if (step.got) {
      hear(step, *step.got);
    } else if (step.is_sent || !failure_) {
      return false;
    }
    plan_.steps.pop_front();
    return true;
  }

  // A step waits for the earlier ones of its limit, and an explanation for all changes: a leader
  // tells no use while it changes a key.
  bool send_next() {
    if (plan_.steps.empty() && !failure_ && call_.at_period_end &&
        !std::exchange(is_dated_, true)) {
      date_steps();
    }
    for (std::size_t i = 0; !failure_ && i < std::min(plan_.steps.size(), kStepsAtOnce); ++i) {
      CustomerStep& step = plan_.steps[i];
      const auto holds_up = [&](const CustomerStep& earlier) {
        return !earlier.went_well() &&
               (earlier.limit == step.limit ||
                (step.route == Route::kExplain && earlier.route != step.route));
      };
      if (!step.is_sent && std::ranges::none_of(plan_.steps | std::views::take(i), holds_up)) {
        send(step);
        return true;
      }
    }
    return false;
  }

  void date_steps() {
    const std::int64_t ends_ms = std::get<std::int64_t>(period_);
    if (ends_ms == 0) {
      failure_ =
          StepFailure{.status = 400,
                      .code = "bad_request",
                      .message = "at_period_end: no limit with plans has a `window`, so no period"};
      return;
    }
    std::int64_t last_ms = 0;
    for (CustomerStep& step : plan_.at_period_end) {
      if (step.route == Route::kPutOverride) {
        step.body["expires_ms"] = ends_ms;
        if (!step.ending.is_null() && step.ending.value("expires_ms", ends_ms) < ends_ms) {
          step.body["expires_ms"] = step.ending.at("expires_ms");
          step.body["reason"] = step.ending.at("reason");
          warn(step, "the plan keeps the earlier end that an override has given it");
        }
        last_ms = std::max(last_ms, step.body.value("expires_ms", ends_ms));
      }
      plan_.steps.push_back(std::move(step));
    }
    std::get<std::int64_t>(period_) = last_ms != 0 ? last_ms : ends_ms;
  }

  // `step` stays in its place until it is answered.
  void send(CustomerStep& step) {
    step.is_sent = true;
    const std::string query = "key=" + encoded_key(call_.key) +
                              (step.route == Route::kDeleteOverride ? "&layer=" + step.layer : "");
    const std::string body = step.body.is_null() ? "" : dump(step.body);
    // A limit's name has no character that a path must encode.
    const bool reads = step.route == Route::kExplain;
    const std::string path = (reads ? "/v1/explain/" : "/v1/overrides/") + step.limit;
    const char* const method = reads ? "GET" : step.route == Route::kPutOverride ? "PUT" : "DELETE";
    ask_.route(std::get<Routed>(find_route(method, path)),
               {.method = method, .query = query, .body = body},
               [self = shared_from_this(), &step](HttpResponse got) {
                 step.got = std::move(got);
                 self->go_on();
               });
  }

  void hear(const CustomerStep& step, const HttpResponse& got) {
    ordered_json body = ordered_json::parse(got.body);
    // A 404 says that the limit is gone, or that the key has no such override.
    if (got.status != 200) {
      if (got.status != 404) {
        fail(step, got, body.at("error"));
      }
    } else if (step.route != Route::kExplain) {
      hear_change(step, body);
    } else if (call_.route == Route::kExplainKey) {
      if (step.has_keys || !body.at("last_refusal").is_null()) {
        limits_.push_back(std::move(body));
      }
    } else if (!failure_) {
      hear_explanation(step, body);
    }
  }

  void hear_change(const CustomerStep& step, const ordered_json& body) {
    if (step.layer == "calendar") {
      return;  // its trial follows
    }
    limits_.push_back(step.limit);
    std::ranges::copy(body.value("warnings", ordered_json::array()), std::back_inserter(warnings_));
    if (call_.route != Route::kPutPlan) {
      return;
    }
    for (const ordered_json& layer : body.value("layers", ordered_json::array())) {
      const std::string name = layer.value("layer", "");
      if (name == "block" || (step.layer != "timed" && (name == "timed" || name == "override"))) {
        warn(step, "the key keeps its layer `" + name + "`, which lies above the plan");
      }
    }
    for (const ordered_json& layer : body.value("removed", ordered_json::array())) {
      const std::string name = layer.value("layer", "");
      if (name == "timed" && !layer.contains("plan")) {
        warn(step,
             "the trial replaces the key's timed override (" + layer.value("reason", "") + ")");
      } else if (step.layer == "plan" && name != "calendar" && layer.value("expires_ms", 0.0) > 0) {
        warn(step, "the change of plan that was to come is called off");
      }
    }
  }

  void hear_explanation(const CustomerStep& step, const ordered_json& body) {
    const bool is_quota = step.rank.second > base::Duration::zero();
    const bool is_known = !body.at("terms").is_null() && (!is_quota || body.contains("use"));
    if (!is_known && (call_.at_period_end || (call_.route == Route::kForget && !call_.force))) {
      failure_ = StepFailure{.status = 503,
                             .code = "unavailable",
                             .message = step.limit +
                                        ": the key's shard has no leader that answers, so nothing "
                                        "was changed; look at `brigade shards`"};
      return;
    }
    const ordered_json layers = explained_layers(body);
    if (call_.at_period_end) {
      const bool ends_plan = call_.route == Route::kDeletePlan && plan_end(step, layers);
      if (is_quota) {
        period_ = std::max(period_, Period(step.rank.first || ends_plan, step.rank.second,
                                           body["use"]["window"]["ends_ms"].get<std::int64_t>()));
      }
    }
    if (step.keeps_plan) {
      note_kept_plan(step, layers);
    } else if (call_.route == Route::kUnblock) {
      note_refusal(step, body.value("state", ""));
    } else if (call_.route == Route::kForget) {
      note_loss(step, body);
    }
  }

  // Returns whether the key has a plan that gets an end.
  bool plan_end(const CustomerStep& step, const ordered_json& layers) {
    for (const ordered_json& layer : layers) {
      if (layer.at("layer") == "plan") {
        if (layer.at("expires_ms") != 0 && layer.at("expires_ms") <= call_.wall_ms) {
          return false;  // it has just ended, and a new end would bring it back
        }
        ordered_json body = ordered_json::object({{"plan", layer.at("plan")}});
        plan_.at_period_end.push_back(put_step(call_, step.limit, "plan", std::move(body)));
        if (layer.at("expires_ms") != 0 && layer.at("reason") != kPlanClearReason) {
          plan_.at_period_end.back().ending = layer;
        }
        return true;
      }
      if (layer.at("layer") == "next") {
        plan_.at_period_end.push_back(
            {.limit = step.limit, .route = Route::kDeleteOverride, .layer = "next"});
      }
    }
    return false;
  }

  void note_kept_plan(const CustomerStep& step, const ordered_json& layers) {
    for (const ordered_json& layer : layers) {
      const std::string name = layer.value("layer", "");
      const std::string plan = layer.value("plan", "");
      if (plan.empty() || name == "next" || (name == "plan" && call_.plan.empty())) {
        continue;
      }
      warn(step, "the key keeps the plan " + plan +
                     (call_.plan.empty() ? " " + layer_origin(step.limit, name)
                                         : ", since the limit has no plan " + call_.plan));
      if (!std::ranges::contains(kept_, plan)) {
        kept_.push_back(plan);
      }
      return;
    }
  }

  void note_refusal(const CustomerStep& step, const std::string& state) {
    if (state == "blocked") {
      warn(step, "the limits file, or the key's plan, still blocks the key: see `brigade explain`");
    } else if (state == "banned") {
      warn(step, "the key is banned: `brigade unban` lifts that");
    } else if (state == "paused") {
      warn(step, "the key is paused: `brigade unban` lifts that");
    }
  }

  void note_loss(const CustomerStep& step, const ordered_json& body) {
    limits_.push_back(step.limit);
    if (const std::string has = worth_keeping(body, step.plans); !has.empty()) {
      objections_ += (objections_.empty() ? "" : ", ") + has + " in " + step.limit;
    }
    for (const ordered_json& layer : explained_layers(body)) {
      if (layer.at("layer") == "keys") {
        warn(step, "the key was in the limit's `keys`: remove it from your limits file too");
      }
    }
  }

  void warn(const CustomerStep& step, const std::string& text) {
    warnings_.push_back(step.limit + ": " + text);
  }

  void forget() {
    if (!objections_.empty() && !call_.force) {
      return answer_(error_response(409, "conflict",
                                    "the key has " + objections_ +
                                        ". Bill and settle that first, and then use --force, or "
                                        "`force` over HTTP; nothing was changed"));
    }
    node::ForgetKey request{.key = call_.key,
                            .limits = limits_.get<std::vector<std::string>>(),
                            .reason = call_.reason};
    ask_.node(
        {.request = std::move(request),
         .render = rendered<node::Done>([told = result()](const node::Done&) { return told; })},
        answer_);
  }

  void fail(const CustomerStep& step, const HttpResponse& got, const ordered_json& error) {
    const std::string message = error.value("message", "");
    if (got.status == 400) {  // the key does not have the form of this limit's keys
      warnings_.push_back(message);
      rejection_ = got;
      return;
    }
    if (!failure_) {
      failure_ = StepFailure{.status = got.status,
                             .code = error.value("code", ""),
                             .message = step.limit + ": " + message};
    }
  }

  [[nodiscard]] HttpResponse with_changes(const StepFailure& failure) const {
    std::string message = failure.message;
    if (call_.route != Route::kExplainKey && call_.route != Route::kForget && !limits_.empty()) {
      message += ". Changed before that: ";
      for (const ordered_json& limit : limits_) {
        message += limit.get<std::string>() + (&limit == &limits_.back() ? "" : ", ");
      }
      message += ". Repeat the command for the others";
    }
    return error_response(failure.status, failure.code, message);
  }

  [[nodiscard]] HttpResponse result() const {
    if (limits_.empty() && rejection_) {
      return *rejection_;
    }
    if (limits_.empty() && (call_.route == Route::kPutPlan || call_.route == Route::kBlock)) {
      return error_response(404, "not_found",
                            call_.route == Route::kBlock
                                ? "no limit has `per: key`"
                                : "no limit has a plan named " + call_.plan);
    }
    ordered_json out{{"key", call_.key}};
    if (call_.route == Route::kPutPlan || call_.route == Route::kDeletePlan) {
      out["plan"] = call_.plan.empty() ? ordered_json() : ordered_json(call_.plan);
    }
    out["limits"] = limits_;
    if (call_.at_period_end) {
      out["at_ms"] = std::get<std::int64_t>(period_);
    }
    if (call_.ends_ms != 0) {
      out["ends_ms"] = call_.ends_ms;
    }
    if (!kept_.empty()) {
      out["kept"] = kept_;
    }
    if (call_.route == Route::kForget) {
      out["not_reached"] = ordered_json::array(
          {"backups, the nodes' logs, and notices that were delivered",
           "old bytes in the data directories, until later writes replace them",
           "the lists of refused keys and of largest users, for up to an hour",
           "bans of CL.THROTTLE, until they end",
           "calls that are still running, and later requests: they store the key again"});
    }
    if (!warnings_.empty()) {
      out["warnings"] = warnings_;
    }
    return {.body = dump(out)};
  }

  using Period = std::tuple<bool, base::Duration, std::int64_t>;  // a step's rank, and the end

  CustomerCall call_;
  CustomerPlan plan_;
  AskAsUser ask_;
  AnswerHttp answer_;
  bool is_looping_ = false;
  bool is_dated_ = false;
  Period period_{false, base::Duration::zero(), 0};
  ordered_json limits_ = ordered_json::array();  // their names, or their explanations
  ordered_json warnings_ = ordered_json::array();
  std::vector<std::string> kept_;  // plans
  std::string objections_;         // to forgetting the key
  std::optional<StepFailure> failure_;
  std::optional<HttpResponse> rejection_;
};

base::Status read_customer_body(std::string_view text, std::int64_t wall_ms, CustomerCall& call) {
  const auto object = parse_json_object(text.empty() && call.route == Route::kForget ? "{}" : text);
  if (!object) {
    return object.error();
  }
  if (call.route == Route::kForget) {
    JsonFields fields(*object, "forget");
    fields.flag("force", call.force);
    fields.text("reason", call.reason, kPlanReasonMax);
    return fields.done();
  }
  JsonFields fields(*object, call.route == Route::kBlock ? "block" : "plan");
  if (call.route == Route::kBlock) {
    fields.name("reason", call.reason, kPlanReasonMax);
  } else {
    fields.name("plan", call.plan, bucket::kPlanNameMax);
    fields.text("reason", call.reason, kPlanReasonMax);
    fields.word("starts_on", call.starts_on, kNameMax);
    fields.text("time_zone", call.time_zone, kNameMax);
    fields.flag("at_period_end", call.at_period_end);
  }
  fields.text("author", call.author, kNameMax);
  std::int64_t for_ms = 0;
  fields.milliseconds("for_ms", for_ms, 1, kLastsMaxMs);
  call.ends_ms = for_ms != 0 ? wall_ms + for_ms : 0;
  if (call.at_period_end && (for_ms != 0 || !call.starts_on.empty() || !call.time_zone.empty())) {
    fields.fail("at_period_end: expected no for_ms, starts_on or time_zone beside it");
  }
  return fields.done();
}

}  // namespace

std::variant<CustomerCall, HttpResponse> customer_call(Route route, const HttpRequest& request,
                                                       std::int64_t wall_ms) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  CustomerCall call{.route = route, .key = query_value(request.query, "key").value_or("")};
  call.wall_ms = wall_ms;
  if (call.key.empty() || call.key.size() > bucket::kKeyMax) {
    return bad_request("key: expected 1 to 1024 bytes");
  }
  if (query_value(request.query, "at_period_end")) {
    const auto later = query_flag(request.query, "at_period_end");
    if (!later || route != Route::kDeletePlan) {
      return bad_request(
          "at_period_end: expected true or false, in the body of a PUT or in the "
          "query of a DELETE of /v1/plan");
    }
    call.at_period_end = *later;
  }
  if (route == Route::kPutPlan || route == Route::kBlock || route == Route::kForget) {
    if (const auto status = read_customer_body(request.body, wall_ms, call); !status) {
      return bad_request(status.error().message);
    }
  }
  return call;
}

void serve_customer(CustomerCall call, const std::vector<const bucket::LimitSpec*>& limits,
                    AskAsUser ask, AnswerHttp answer) {
  KeyedLimits sorted = limits;
  std::ranges::sort(sorted, {}, &bucket::LimitSpec::name);
  std::vector<PlannedTerms> planned;
  if (call.route == Route::kPutPlan) {
    if (const auto status = check_plan_name(call.plan, sorted); !status) {
      return answer(error_response(404, "not_found", status.error().message));
    }
    auto terms = terms_by_limit(
        {.plan = call.plan, .starts_on = call.starts_on, .time_zone = call.time_zone}, sorted);
    if (!terms) {
      return answer(bad_request("plan: " + terms.error().message));
    }
    planned = std::move(*terms);
  }
  CustomerPlan plan = steps_of(call, sorted, planned);
  std::make_shared<CustomerSteps>(std::move(call), std::move(plan), std::move(ask),
                                  std::move(answer))
      ->go_on();
}

}  // namespace brigade::api
