#include "api/http/http_routes.h"

#include <array>
#include <string>
#include <utility>

namespace brigade::api {
namespace {

using access::Permission;

constexpr std::array<RouteEntry, 55> kEntries{{
    {"POST", "/v1/acquire", Route::kAcquire, Permission::kDecide},
    {"*", "/v1/check/", Route::kCheck, Permission::kDecide},
    {"*", "/v1/done/", Route::kDone, Permission::kDecide},
    {"POST", "/v1/settle", Route::kSettle, Permission::kDecide},
    {"POST", "/v1/renew", Route::kRenew, Permission::kDecide},
    {"POST", "/v1/used", Route::kUsed, Permission::kDecide},
    {"POST", "/v1/report", Route::kReport, Permission::kDecide},
    {"GET", "/v1/limits", Route::kLimits, Permission::kRead},
    {"PUT", "/v1/limits", Route::kPutLimits, Permission::kOperate},
    {"GET", "/v1/limits/", Route::kLimit, Permission::kRead},
    {"PUT", "/v1/limits/", Route::kPutLimit, Permission::kOperate},
    {"DELETE", "/v1/limits/", Route::kDeleteLimit, Permission::kOperate},
    {"GET", "/v1/buckets/", Route::kBuckets, Permission::kRead},
    {"GET", "/v1/refused/", Route::kRefused, Permission::kRead},
    {"GET", "/v1/explain", Route::kExplainKey, Permission::kRead},
    {"GET", "/v1/explain/", Route::kExplain, Permission::kRead},
    {"GET", "/v1/usage/", Route::kUsage, Permission::kRead},
    {"GET", "/v1/bans", Route::kBans, Permission::kRead},
    {"GET", "/v1/notices", Route::kNotices, Permission::kRead},
    {"GET", "/v1/overrides", Route::kOverrides, Permission::kRead},
    {"GET", "/v1/overrides/", Route::kOverride, Permission::kRead},
    {"PUT", "/v1/overrides/", Route::kPutOverride, Permission::kOperate},
    {"DELETE", "/v1/overrides/", Route::kDeleteOverride, Permission::kOperate},
    {"PUT", "/v1/plan", Route::kPutPlan, Permission::kOperate},
    {"DELETE", "/v1/plan", Route::kDeletePlan, Permission::kOperate},
    {"GET", "/v1/plans", Route::kPlans, Permission::kRead},
    {"POST", "/v1/plans", Route::kSetPlans, Permission::kOperate},
    {"PUT", "/v1/block", Route::kBlock, Permission::kOperate},
    {"DELETE", "/v1/block", Route::kUnblock, Permission::kOperate},
    {"POST", "/v1/forget", Route::kForget, Permission::kOperate},
    {"POST", "/v1/reset", Route::kReset, Permission::kOperate},
    {"POST", "/v1/unban", Route::kUnban, Permission::kOperate},
    {"POST", "/v1/credit", Route::kCredit, Permission::kOperate},
    {"POST", "/v1/transfer", Route::kTransfer, Permission::kOperate},
    {"POST", "/v1/drain", Route::kDrain, Permission::kOperate},
    {"POST", "/v1/leave", Route::kLeave, Permission::kOperate},
    {"POST", "/v1/remove", Route::kRemove, Permission::kOperate},
    {"POST", "/v1/recover", Route::kRecover, Permission::kOperate},
    {"GET", "/v1/backup", Route::kBackup, Permission::kOperate},
    {"POST", "/v1/restore", Route::kRestore, Permission::kOperate},
    {"GET", "/v1/status", Route::kStatus, Permission::kRead},
    {"GET", "/v1/members", Route::kMembers, Permission::kRead},
    {"GET", "/v1/shards", Route::kShards, Permission::kRead},
    {"GET", "/v1/events", Route::kEvents, Permission::kRead},
    {"GET", "/v1/history", Route::kHistory, Permission::kRead},
    {"GET", "/v1/history/", Route::kLimitHistory, Permission::kRead},
    {"GET", "/v1/keys", Route::kKeys, Permission::kRead},
    {"GET", "/v1/user", Route::kUser, Permission::kAny},
    {"GET", "/metrics", Route::kMetrics, Permission::kMetrics},
    {"GET", "/healthz", Route::kHealthz, Permission::kNone},
    {"GET", "/readyz", Route::kReadyz, Permission::kNone},
    {"GET", "/", Route::kDashboard, Permission::kNone},
    {"GET", "/dashboard.css", Route::kDashboard, Permission::kNone},
    {"GET", "/dashboard.js", Route::kDashboard, Permission::kNone},
    {"GET", "/dashboard/", Route::kDashboard, Permission::kNone},
}};

bool leads_to(const RouteEntry& entry, std::string_view path) {
  const bool named = entry.path.back() == '/' && entry.path.size() > 1;
  return named ? path.size() > entry.path.size() && path.starts_with(entry.path)
               : path == entry.path;
}

// Each path once. The routes of one path follow each other in the table.
std::string listed_paths() {
  std::string paths;
  std::string_view last;
  for (const RouteEntry& entry : kEntries) {
    if (entry.route != Route::kDashboard && std::exchange(last, entry.path) != entry.path) {
      paths += std::string(entry.path) + (entry.path.back() == '/' ? "LIMIT, " : ", ");
    }
  }
  return paths + "or / (the dashboard)";
}

}  // namespace

std::span<const RouteEntry> all_routes() {
  return kEntries;
}

std::variant<Routed, HttpResponse> find_route(std::string_view method, std::string_view path) {
  // Whatever can be got has a head (RFC 9110, 9.3.2); the server leaves the body away.
  const std::string_view wanted = method == "HEAD" ? "GET" : method;
  std::string allowed;
  for (const RouteEntry& entry : kEntries) {
    if (!leads_to(entry, path)) {
      continue;
    }
    if (entry.method == wanted || entry.method == "*") {
      return Routed{
          .route = entry.route, .needs = entry.needs, .rest = path.substr(entry.path.size())};
    }
    allowed += allowed.empty() ? "" : ", ";
    allowed += entry.method == "GET" ? "GET, HEAD" : entry.method;
  }
  if (allowed.empty()) {
    return error_response(404, "not_found", "no such route; expected " + listed_paths());
  }
  HttpResponse response = error_response(405, "method_not_allowed", "expected " + allowed);
  response.headers.emplace_back("Allow", allowed);
  return response;
}

}  // namespace brigade::api
