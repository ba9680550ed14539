#include "api/http/http_usage.h"

#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "api/http/json_text.h"
#include "base/hex.h"
#include "base/value_text.h"

namespace brigade::api {
namespace {

void append_usage_amount(std::string& out, std::string_view field,
                         const std::optional<base::Tokens>& amount) {
  out.append(",\"").append(field).append("\":");
  if (amount) {
    append_json_tokens(out, *amount);
  } else {
    out += "null";
  }
}

void append_text_or_null(std::string& out, std::string_view text) {
  if (text.empty()) {
    out += "null";
  } else {
    append_json_string(out, text);
  }
}

std::string usage_span_json(const std::optional<bucket::WindowSpan>& span) {
  return span ? "{\"begins_ms\":" + std::to_string(span->begins_ms) +
                    ",\"ends_ms\":" + std::to_string(span->ends_ms) + "}"
              : "null";
}

void append_period_terms(std::string& out, std::string_view field, const node::PeriodTerms& terms) {
  if (terms.quota == base::Tokens{} && terms.plan.empty()) {
    return;
  }
  out.append(",\"").append(field).append(R"(":{"plan":)");
  append_text_or_null(out, terms.plan);
  append_usage_amount(out, "quota",
                      terms.quota > base::Tokens{} ? std::optional(terms.quota) : std::nullopt);
  out += '}';
}

void append_key_usage(std::string& out, const node::KeyUsage& one) {
  constexpr int kDigits = 16;
  out += "{\"key\":";
  append_text_or_null(out, one.key);
  out += ",\"hash\":";
  append_text_or_null(
      out, one.hash ? base::hex(one.hash->high, kDigits) + base::hex(one.hash->low, kDigits) : "");
  append_usage_amount(out, "used", one.used);
  append_usage_amount(out, "error", one.error);
  append_usage_amount(out, "previous", one.previous);
  append_usage_amount(out, "previous_error",
                      one.previous ? std::optional(one.previous_error) : std::nullopt);
  append_usage_amount(out, "quota", one.quota);
  append_usage_amount(out, "remaining", one.remaining);
  out += ",\"runs_out_ms\":";
  out += one.runs_out_ms ? std::to_string(*one.runs_out_ms) : "null";
  if (const bucket::Purse& purse = one.purse; purse.differs_in_tokens({})) {
    append_usage_amount(out, "credit", purse.room({}));
    append_usage_amount(out, "credit_used", purse.drawn.total() - purse.drawn.overage);
    append_usage_amount(out, "overage", purse.drawn.overage);
    append_usage_amount(out, "previous_credit_used",
                        purse.previous.total() - purse.previous.overage);
    append_usage_amount(out, "previous_overage", purse.previous.overage);
  }
  if (one.purse.advanced + one.purse.previous_advanced > base::Tokens{}) {
    append_usage_amount(out, "advanced", one.purse.advanced);
    append_usage_amount(out, "previous_advanced", one.purse.previous_advanced);
  }
  if (const bucket::OpenUse& calls = one.purse.calls;
      calls.uncharged + calls.previous_uncharged > base::Tokens{}) {
    append_usage_amount(out, "uncharged", calls.uncharged);
    append_usage_amount(out, "previous_uncharged", calls.previous_uncharged);
  }
  append_period_terms(out, "terms", one.terms);
  append_period_terms(out, "previous_terms", one.previous_terms);
  if (one.window) {
    out += ",\"window\":" + usage_span_json(one.window);
    out += ",\"previous_window\":" + usage_span_json(one.previous_window);
  }
  out += one.exempt ? ",\"exempt\":true" : "";
  out += one.cut ? ",\"cut\":true}" : "}";
}

// Written straight into the body: a page has thousands of keys, and the event loop renders it.
HttpResponse usage_response(const node::UsageView& view, const std::string& key) {
  std::string out = "{\"limit\":";
  append_json_string(out, view.limit);
  if (!key.empty()) {
    out += ",\"key\":";
    append_json_string(out, key);
  }
  out += view.source == node::UsageView::Source::kWindows ? R"(,"source":"windows")"
                                                          : R"(,"source":"sketch")";
  out += view.per_key ? R"(,"per_key":true)" : R"(,"per_key":false)";
  out += ",\"window\":" + usage_span_json(view.window);
  out += ",\"previous_window\":" + usage_span_json(view.previous_window);
  if (view.withheld > 0) {
    append_usage_amount(out, "withheld", base::Tokens::micro(std::llround(view.withheld * 1e6)));
  }
  out += view.exact ? R"(,"exact":true,"notes":[)" : R"(,"exact":false,"notes":[)";
  for (const std::string& note : view.notes) {
    out += &note == view.notes.data() ? "" : ",";
    append_json_string(out, note);
  }
  out += "],\"keys\":[";
  for (const node::KeyUsage& one : view.keys) {
    out += &one == view.keys.data() ? "" : ",";
    append_key_usage(out, one);
  }
  out += "],\"next\":";
  append_text_or_null(out, view.next);
  out += '}';
  return {.body = std::move(out)};
}

}  // namespace

std::string key_usage_json(const node::KeyUsage& one) {
  std::string out;
  append_key_usage(out, one);
  return out;
}

std::variant<AdminCall, HttpResponse> usage_call(std::string_view path, const HttpRequest& request,
                                                 std::int64_t wall_ms) {
  auto limit = percent_decoded(path);
  if (!limit) {
    return bad_request("the path is not percent-encoded");
  }
  node::ListUsage list{.limit = *std::move(limit),
                       .cursor = query_value(request.query, "cursor").value_or(""),
                       .wall_ms = wall_ms};
  if (const auto top = query_value(request.query, "top")) {
    const auto most = base::parse_whole(*top, 1, node::ListUsage::kTopMax);
    if (!most) {
      return bad_request("top: " + most.error().message);
    }
    if (!list.cursor.empty()) {
      return bad_request("cursor: the answer to `top` has only one page");
    }
    list.top = static_cast<std::size_t>(*most);
  }
  if (const auto over = query_value(request.query, "over")) {
    const auto percent = base::parse_whole(*over, 0, node::ListUsage::kOverMax);
    if (!percent) {
      return bad_request("over: " + percent.error().message);
    }
    list.over = *percent;
  }
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  if (const auto key = query_value(request.query, "key")) {
    if (key->empty() || key->size() > bucket::kKeyMax) {
      return bad_request("key: expected 1 to 1024 bytes");
    }
    if (!list.cursor.empty()) {
      return bad_request("cursor: the answer to `key` has only one page");
    }
    list.key = *key;
  }
  auto render = rendered<node::UsageView>(
      [key = list.key](const node::UsageView& view) { return usage_response(view, key); });
  return AdminCall{.request = std::move(list), .render = std::move(render)};
}

}  // namespace brigade::api
