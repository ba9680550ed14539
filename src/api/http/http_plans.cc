#include "api/http/http_plans.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/json_fields.h"
#include "api/http/json_text.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

constexpr std::size_t kImportReasonMax = 1024;
constexpr std::size_t kPlanChangesMax = 10'000;  // of one request: its rows in all their limits

void append_plan_entry(std::string& out, const node::PlanEntry& one) {
  const auto text = [&](std::string_view field, std::string_view value) {
    if (!value.empty()) {
      out.append(",\"").append(field).append("\":");
      append_json_string(out, value);
    }
  };
  const auto number = [&](std::string_view field, std::int64_t value) {
    if (value != 0) {
      out.append(",\"").append(field).append("\":").append(std::to_string(value));
    }
  };
  out += '{';
  append_key_member(out, one.key);
  text("limit", one.limit);
  text("plan", one.plan);
  out += one.declared ? R"(,"declared":true)" : "";
  number("ends_ms", one.ends_ms);
  if (one.start.day_of == bucket::Window::kWeek) {
    text("starts_on", starts_on_text(one.start));
  } else {
    number("starts_on", one.start.day);
  }
  text("time_zone", one.start.zone);
  text("next_plan", one.next_plan);
  number("next_ms", one.next_ms);
  text("trial_plan", one.trial_plan);
  number("trial_ends_ms", one.trial_ends_ms);
  out += one.blocked ? R"(,"blocked":true})" : "}";
}

HttpResponse plans_response(const node::PlanList& list) {
  std::vector<const node::PlanEntry*> sorted;
  sorted.reserve(list.entries.size());
  for (const node::PlanEntry& one : list.entries) {
    sorted.push_back(&one);
  }
  const auto name_of = [](const node::PlanEntry* one) { return std::tie(one->key, one->limit); };
  std::ranges::sort(sorted, {}, name_of);
  sorted.erase(std::ranges::unique(sorted, {}, name_of).begin(), sorted.end());
  std::string out = R"({"plans":[)";
  for (const node::PlanEntry* one : sorted) {
    out += one == sorted.front() ? "" : ",";
    append_plan_entry(out, *one);
  }
  return {.body = out + "]}"};
}

std::string row_name(std::size_t index) {
  return "plans[" + std::to_string(index) + "]";
}

base::Result<PlanImport::Row> read_plan_row(const nlohmann::json& object, std::size_t index) {
  if (!object.is_object()) {
    return base::Error{row_name(index) + ": expected an object"};
  }
  PlanImport::Row row;
  std::string encoded;
  JsonFields fields(object, row_name(index));
  fields.text("key", row.key, bucket::kKeyMax);
  fields.text("encoded_key", encoded, 3 * bucket::kKeyMax);
  fields.text("plan", row.wanted.plan, bucket::kPlanNameMax);
  fields.word("starts_on", row.wanted.starts_on, kNameMax);
  fields.text("time_zone", row.wanted.time_zone, kNameMax);
  fields.text("only_in", row.wanted.only_in, kNameMax);
  const bool has_one = row.key.empty() != encoded.empty();
  row.key += percent_decoded(encoded).value_or("");
  if (!has_one || row.key.empty() || row.key.size() > bucket::kKeyMax) {
    fields.fail("expected key or a percent-encoded encoded_key, of 1 to 1024 bytes");
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  return row;
}

}  // namespace

std::string encoded_key(std::string_view key) {
  std::string text;
  for (const char byte : key) {
    text += '%' + base::hex(static_cast<unsigned char>(byte), 2);
  }
  return text;
}

void append_key_member(std::string& out, std::string_view key) {
  if (base::is_utf8(key)) {
    out += R"("key":)";
    append_json_string(out, key);
  } else {
    out += R"("encoded_key":")" + encoded_key(key) + '"';
  }
}

std::variant<AdminCall, HttpResponse> list_plans_call(const HttpRequest& request) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  node::ListPlans wanted{.limit = query_value(request.query, "limit").value_or(""),
                         .key = query_value(request.query, "key").value_or("")};
  if (wanted.limit.empty() && !wanted.key.empty()) {
    return bad_request("key: expected it only with `limit`");
  }
  const auto odd_numbers = query_flag(request.query, "odd_numbers");
  if (!odd_numbers) {
    return bad_request("odd_numbers: expected true or false");
  }
  wanted.filter = *odd_numbers ? node::KeyFilter::kOddNumbers : node::KeyFilter::kAll;
  return AdminCall{.request = std::move(wanted),
                   .render = rendered<node::PlanList>(&plans_response)};
}

base::Result<PlanImport> read_plan_import(std::string_view body) {
  const auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  PlanImport wanted;
  JsonFields fields(*object, "import");
  fields.text("reason", wanted.reason, kImportReasonMax);
  fields.text("author", wanted.author, kNameMax);
  fields.flag("check", wanted.only_check);
  if (!fields.has("plans") || !object->at("plans").is_array() ||
      object->at("plans").size() > kPlanRowsMax) {
    fields.fail("plans: expected a list of at most " + std::to_string(kPlanRowsMax));
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  for (const nlohmann::json& one : object->at("plans")) {
    auto row = read_plan_row(one, wanted.rows.size());
    if (!row) {
      return row.error();
    }
    wanted.rows.push_back(std::move(*row));
  }
  wanted.reason = wanted.reason.empty() ? "plan import" : wanted.reason;
  return wanted;
}

std::variant<AdminCall, HttpResponse> set_plans_call(
    const PlanImport& wanted, std::span<const bucket::LimitSpec* const> limits) {
  node::SetPlans request{.keys = {}, .only_check = wanted.only_check};
  std::map<std::pair<std::string_view, const bucket::LimitSpec*>, std::size_t> rows;
  for (std::size_t i = 0; i < wanted.rows.size(); ++i) {
    const PlanImport::Row& row = wanted.rows[i];
    const auto all = terms_by_limit(row.wanted, limits);
    if (!all) {
      return bad_request(row_name(i) + ": " + all.error().message);
    }
    for (const auto& [limit, terms] : *all) {
      if (const auto [first, is_new] = rows.try_emplace({row.key, limit}, i); !is_new) {
        return bad_request(row_name(i) + ": " + row_name(first->second) +
                           " is about the same key of " + limit->name);
      }
      const auto layer = terms.plan.empty() ? node::KeyLayer::kCalendar : node::KeyLayer::kPlan;
      request.keys.push_back({.limit = limit->name,
                              .node = {},
                              .rule = {.terms = terms,
                                       .author = wanted.author,
                                       .reason = wanted.reason,
                                       .layer = layer},
                              .key = row.key});
    }
    if (request.keys.size() > kPlanChangesMax) {
      return bad_request("plans: expected fewer: in all their limits, they may make at most " +
                         std::to_string(kPlanChangesMax) + " changes");
    }
  }
  const std::string told = R"({"changes":)" + std::to_string(request.keys.size()) + "}";
  return AdminCall{.request = std::move(request),
                   .render = rendered<node::Done>(
                       [told](const node::Done&) { return HttpResponse{.body = told}; })};
}

}  // namespace brigade::api
