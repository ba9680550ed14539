#include "api/http/http_routes.h"

#include <string>
#include <utility>
#include <vector>

#include "api/http/http_admin.h"
#include "api/http/http_session.h"

namespace brigade::api {
namespace {

bool leads_to(const RouteEntry& entry, std::string_view path) {
  const bool named = entry.path.back() == '/' && entry.path.size() > 1;
  return named ? path.size() > entry.path.size() && path.starts_with(entry.path)
               : path == entry.path;
}

// Each path once. The routes of one path follow each other in the table.
std::string listed_paths() {
  std::string paths;
  std::string_view last;
  for (const RouteEntry& entry : all_routes()) {
    const bool is_dashboard = entry.path == "/" || entry.path.starts_with("/dashboard");
    if (!is_dashboard && std::exchange(last, entry.path) != entry.path) {
      paths += std::string(entry.path) + (entry.path.back() == '/' ? "LIMIT, " : ", ");
    }
  }
  return paths + "or / (the dashboard)";
}

}  // namespace

std::span<const RouteEntry> all_routes() {
  static const std::vector<RouteEntry> kAll = [] {
    std::vector<RouteEntry> all;
    for (const auto rows :
         {HttpSession::decision_routes(), admin_routes(), HttpSession::local_routes()}) {
      all.insert(all.end(), rows.begin(), rows.end());
    }
    return all;
  }();
  return kAll;
}

std::variant<Routed, HttpResponse> find_route(std::string_view method, std::string_view path) {
  // Whatever can be got has a head (RFC 9110, 9.3.2); the server leaves the body away.
  const std::string_view wanted = method == "HEAD" ? "GET" : method;
  std::string allowed;
  for (const RouteEntry& entry : all_routes()) {
    if (!leads_to(entry, path)) {
      continue;
    }
    if (entry.method == wanted || entry.method == "*") {
      return Routed{.entry = &entry, .rest = path.substr(entry.path.size())};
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
