// GET and POST /v1/plans: the plans of many keys (docs/reference/http.md).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/http/http_admin.h"
#include "api/plan_rows.h"

namespace brigade::api {

constexpr std::size_t kPlanRowsMax = 1000;  // in one request

std::variant<AdminCall, HttpResponse> list_plans_call(const HttpRequest& request);

struct PlanImport {
  struct Row {
    std::string key;
    PlanRow wanted = {};
  };
  std::vector<Row> rows = {};
  std::string reason = {};
  std::string author = {};
  bool only_check = false;
};
base::Result<PlanImport> read_plan_import(std::string_view body);
// `limits` are those with `per: key` that the user may see.
std::variant<AdminCall, HttpResponse> set_plans_call(
    const PlanImport& wanted, std::span<const bucket::LimitSpec* const> limits);

// Every byte as %XX.
std::string encoded_key(std::string_view key);
// Appends the member `key` of a JSON object, or `encoded_key` if the key is not UTF-8.
void append_key_member(std::string& out, std::string_view key);

}  // namespace brigade::api
