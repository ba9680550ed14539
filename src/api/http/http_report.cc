#include "api/http/http_report.h"

#include <algorithm>
#include <cmath>

#include "api/http/json_fields.h"
#include "api/outcome_text.h"
#include "node/types/arrival.h"

namespace brigade::api {
namespace {

base::Result<node::Completion> read_completion(const nlohmann::json& object, std::size_t index) {
  constexpr double kMostMs =
      std::chrono::duration<double, std::milli>(node::Completion::kLatencyMax).count();
  const std::string what = "report: outcomes[" + std::to_string(index) + "]";
  if (!object.is_object()) {
    return base::Error{what + ": expected an object with outcome and latency_ms"};
  }
  JsonFields fields(object, what);
  std::string word;
  fields.name("outcome", word, kNameMax);
  const auto outcome = read_outcome(word);
  if (!outcome) {
    fields.fail(std::string("outcome: ") + kExpectedOutcome);
  }
  const bool is_number = fields.has("latency_ms") && object["latency_ms"].is_number();
  const double ms = is_number ? object["latency_ms"].get<double>() : -1;
  if (ms < 0 || ms > kMostMs) {
    fields.fail("latency_ms: expected a number of milliseconds from 0 to 86400000");
  }
  std::string route;
  fields.text("route", route, node::Arrival::kRouteMax);
  std::optional<base::Duration> age;
  if (fields.has("age_ms")) {
    const double age_ms = object["age_ms"].is_number() ? object["age_ms"].get<double>() : -1;
    if (age_ms < 0) {
      fields.fail("age_ms: expected a number of milliseconds from 0");
    }
    age = base::Duration(std::llround(std::clamp(age_ms, 0.0, kMostMs) * 1e6));
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  return node::Completion{.outcome = *outcome,
                          .latency = base::Duration(std::llround(ms * 1e6)),
                          .route = node::route_of(route),
                          .age = age};
}

}  // namespace

base::Result<ReportBody> read_report(std::string_view body) {
  const auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  ReportBody report;
  JsonFields fields(*object, "report");
  fields.name("limit", report.limit, kNameMax);
  fields.flag("remote", report.remote);
  const nlohmann::json* const outcomes = fields.has("outcomes") ? &(*object)["outcomes"] : nullptr;
  if (outcomes == nullptr || !outcomes->is_array() ||
      outcomes->size() > node::Completion::kBatchMax) {
    fields.fail("outcomes: expected a list of at most " +
                std::to_string(node::Completion::kBatchMax));
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  for (const nlohmann::json& one : *outcomes) {
    const auto ended = read_completion(one, report.ended.size());
    if (!ended) {
      return ended.error();
    }
    report.ended.push_back(*ended);
  }
  return report;
}

HttpResponse report_response(const ReportBody& report, bool declared, bool accepted) {
  if (accepted) {
    return {.body = R"({"reported":)" + std::to_string(report.ended.size()) + "}"};
  }
  return declared ? bad_request("report: " + report.limit + ": " + kRateDoesNotAdapt)
                  : error_response(404, "unknown_limit", "no limit is named " + report.limit);
}

}  // namespace brigade::api
