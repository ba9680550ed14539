#include "api/http/http_customers.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/config/window_fields.h"
#include "api/http/json_fields.h"
#include "api/http/json_views.h"
#include "base/did_you_mean.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;

constexpr std::size_t kPlanReasonMax = 1024;
constexpr std::size_t kExplainedLimitsMax = 200;

// One request to the route of a limit.
struct CustomerStep {
  std::string limit;
  Route route = Route::kExplain;
  std::string body = {};
};

// Empty if the limit's window has no such day or zone.
std::string fitting(const std::string& starts_on, const std::string& time_zone,
                    bucket::Window window) {
  return read_key_start(starts_on, time_zone, window) ? starts_on + time_zone : std::string();
}

std::string plan_body(const CustomerCall& call, bucket::Window window) {
  return dump(ordered_json{{"plan", call.plan},
                           {"layer", "plan"},
                           {"reason", call.reason.empty() ? "plan set" : call.reason},
                           {"author", call.author},
                           {"starts_on", fitting(call.starts_on, "", window)},
                           {"time_zone", fitting("", call.time_zone, window)}});
}

// Says which of the two no limit with the plan would take.
base::Status check_start(const CustomerCall& call,
                         const std::vector<const bucket::LimitSpec*>& limits) {
  using Start = std::pair<std::string, std::string>;
  for (const auto& [day, zone] : {Start(call.starts_on, ""), Start("", call.time_zone)}) {
    std::optional<base::Error> error;
    bool fits = false;
    for (const bucket::LimitSpec* limit : limits) {
      if (limit->plans.find(call.plan) != nullptr) {
        const auto start = read_key_start(day, zone, limit->window);
        fits = fits || start.has_value();
        const bool tells_more = !error || limit->window == bucket::Window::kMonth;
        error = !start && tells_more ? start.error() : error;
      }
    }
    if (error && !fits) {
      return *error;
    }
  }
  return base::ok();
}

std::vector<CustomerStep> steps_of(const CustomerCall& call,
                                   const std::vector<const bucket::LimitSpec*>& limits) {
  std::vector<CustomerStep> steps;
  for (const bucket::LimitSpec* limit : limits) {
    if (call.route == Route::kExplainKey) {
      steps.push_back({.limit = limit->name, .route = Route::kExplain});
    } else if (call.route == Route::kPutPlan && limit->plans.find(call.plan) != nullptr) {
      steps.push_back({.limit = limit->name,
                       .route = Route::kPutOverride,
                       .body = plan_body(call, limit->window)});
    } else if (!limit->plans.empty()) {
      // A limit that lacks the new plan is only read, to tell of a plan that the key keeps there.
      steps.push_back(
          {.limit = limit->name,
           .route = call.route == Route::kPutPlan ? Route::kOverride : Route::kDeleteOverride});
    }
  }
  std::ranges::sort(steps, {}, &CustomerStep::limit);
  return steps;
}

class CustomerSteps : public std::enable_shared_from_this<CustomerSteps> {
 public:
  CustomerSteps(CustomerCall call, std::vector<CustomerStep> steps, AskRoute ask, AnswerHttp answer)
      : call_(std::move(call)),
        steps_(std::move(steps)),
        ask_(std::move(ask)),
        answer_(std::move(answer)) {
    if (call_.route == Route::kExplainKey && steps_.size() > kExplainedLimitsMax) {
      warnings_.push_back(std::to_string(steps_.size() - kExplainedLimitsMax) +
                          " more limits are not shown: explain each by its name");
      steps_.resize(kExplainedLimitsMax);
    }
  }

  // A route may answer at once, so this loops where it would otherwise recurse.
  void go_on() {
    for (is_looping_ = true; !is_waiting_ && !failure_ && next_ < steps_.size();) {
      is_waiting_ = true;
      send(steps_[next_]);
    }
    is_looping_ = false;
    if (!is_waiting_) {
      answer_(failure_ ? *failure_ : result());
    }
  }

 private:
  void send(const CustomerStep& step) {
    const std::string query =
        call_.query + (step.route == Route::kDeleteOverride ? "&layer=plan" : "");
    // A limit's name has no character that a path must encode.
    ask_({.route = step.route, .needs = access::Permission::kAny, .rest = step.limit},
         {.query = query, .body = step.body}, [self = shared_from_this()](const HttpResponse& got) {
           self->hear(self->steps_[self->next_++], got);
           self->is_waiting_ = false;
           if (!self->is_looping_) {
             self->go_on();
           }
         });
  }

  void hear(const CustomerStep& step, const HttpResponse& got) {
    ordered_json body = ordered_json::parse(got.body);
    // A 404 says that the limit is gone, or that the key has no such override.
    if (got.status != 200) {
      if (got.status != 404) {
        fail(step, got, body.at("error"));
      }
      return;
    }
    if (step.route == Route::kExplain) {
      limits_.push_back(std::move(body));
      return;
    }
    for (const ordered_json& layer : body.value("layers", ordered_json::array())) {
      note_layer(step, layer);
    }
    if (step.route != Route::kOverride) {
      limits_.push_back(step.limit);
      std::ranges::copy(body.value("warnings", ordered_json::array()),
                        std::back_inserter(warnings_));
    }
  }

  // Tells of a layer by which the key has other terms than the command may suggest.
  void note_layer(const CustomerStep& step, const ordered_json& layer) {
    const std::string name = layer.value("layer", "");
    const std::string plan = layer.value("plan", "");
    if (step.route == Route::kPutOverride && name != "plan" && name != "calendar") {
      warnings_.push_back(step.limit + ": the key keeps its layer `" + name +
                          "`, which lies above the plan");
    } else if (step.route != Route::kPutOverride && !plan.empty()) {
      warnings_.push_back(
          step.limit + ": the key keeps the plan " + plan + " in its layer `" + name + "`" +
          (call_.plan.empty() ? "" : ", since the limit has no plan " + call_.plan));
    }
  }

  void fail(const CustomerStep& step, const HttpResponse& got, const ordered_json& error) {
    std::string message = error.value("message", "");
    if (got.status == 400) {  // the key does not have the form of this limit's keys
      warnings_.push_back(message);
      rejection_ = got;
      return;
    }
    message = step.limit + ": " + message;
    if (call_.route != Route::kExplainKey && !limits_.empty()) {
      message += ". Changed before that: ";
      for (const ordered_json& limit : limits_) {
        message += limit.get<std::string>() + (&limit == &limits_.back() ? "" : ", ");
      }
      message += ". Repeat the command for the others";
    }
    failure_ = error_response(got.status, error.value("code", ""), message);
  }

  [[nodiscard]] HttpResponse result() const {
    if (limits_.empty() && rejection_) {
      return *rejection_;
    }
    if (limits_.empty() && call_.route == Route::kPutPlan) {
      return error_response(404, "not_found", "no limit has a plan named " + call_.plan);
    }
    ordered_json out{{"key", call_.key}};
    if (call_.route != Route::kExplainKey) {
      out["plan"] = call_.plan.empty() ? ordered_json() : ordered_json(call_.plan);
    }
    out["limits"] = limits_;
    if (!warnings_.empty()) {
      out["warnings"] = warnings_;
    }
    return {.body = dump(out)};
  }

  CustomerCall call_;
  std::vector<CustomerStep> steps_;
  AskRoute ask_;
  AnswerHttp answer_;
  std::size_t next_ = 0;
  bool is_waiting_ = false;
  bool is_looping_ = false;
  ordered_json limits_ = ordered_json::array();  // their names, or their explanations
  ordered_json warnings_ = ordered_json::array();
  std::optional<HttpResponse> failure_;
  std::optional<HttpResponse> rejection_;
};

// The answer if none of the limits has the plan.
std::optional<HttpResponse> unknown_plan(const std::string& plan,
                                         const std::vector<const bucket::LimitSpec*>& limits) {
  if (std::ranges::any_of(limits,
                          [&](const auto* limit) { return limit->plans.find(plan) != nullptr; })) {
    return std::nullopt;
  }
  std::vector<std::string> names;
  for (const bucket::LimitSpec* limit : limits) {
    std::ranges::transform(limit->plans.list(), std::back_inserter(names), &bucket::Plan::name);
  }
  return error_response(404, "not_found",
                        "no limit has a plan named " + plan + base::did_you_mean(plan, names));
}

base::Status read_plan(std::string_view text, CustomerCall& call) {
  const auto object = parse_json_object(text);
  if (!object) {
    return object.error();
  }
  JsonFields fields(*object, "plan");
  fields.name("plan", call.plan, bucket::kPlanNameMax);
  fields.text("reason", call.reason, kPlanReasonMax);
  fields.text("author", call.author, kNameMax);
  fields.word("starts_on", call.starts_on, kNameMax);
  fields.text("time_zone", call.time_zone, kNameMax);
  return fields.done();
}

}  // namespace

std::variant<CustomerCall, HttpResponse> customer_call(Route route, const HttpRequest& request) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  CustomerCall call{
      .route = route, .key = query_value(request.query, "key").value_or(""), .query = "key="};
  if (call.key.empty() || call.key.size() > bucket::kKeyMax) {
    return bad_request("key: expected 1 to 1024 bytes");
  }
  for (const char byte : call.key) {
    call.query += '%' + base::hex(static_cast<unsigned char>(byte), 2);
  }
  if (const auto status = route == Route::kPutPlan ? read_plan(request.body, call) : base::ok();
      !status) {
    return bad_request(status.error().message);
  }
  return call;
}

void serve_customer(CustomerCall call, const std::vector<const bucket::LimitSpec*>& limits,
                    AskRoute ask, AnswerHttp answer) {
  if (const auto status = check_start(call, limits); !status) {
    return answer(bad_request("plan: " + status.error().message));
  }
  if (const auto missing =
          call.route == Route::kPutPlan ? unknown_plan(call.plan, limits) : std::nullopt) {
    return answer(*missing);
  }
  std::vector<CustomerStep> steps = steps_of(call, limits);
  std::make_shared<CustomerSteps>(std::move(call), std::move(steps), std::move(ask),
                                  std::move(answer))
      ->go_on();
}

}  // namespace brigade::api
