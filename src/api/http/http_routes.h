// Which route a method and a path mean (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "access/user.h"
#include "api/http/http_message.h"

namespace brigade::bucket {
struct LimitSpec;
}

namespace brigade::api {

struct AdminCall;
struct SessionCall;

// The limit of this name as the node knows it, or null. An empty function knows none.
using FindLimit = std::function<const bucket::LimitSpec*(const std::string& name)>;

struct AdminInput {
  const HttpRequest& request;
  std::string_view rest;  // as in Routed
  std::int64_t wall_ms;   // since 1970: dates expiries and what is shown
  const FindLimit& find;
};

// The routes that first need the list of limits with keys (http_customers.h, http_plans.h), and
// the three routes of single limits that they ask.
enum class Route : std::uint8_t {
  kSetPlans,
  kPutPlan,
  kDeletePlan,
  kBlock,
  kUnblock,
  kForget,
  kExplainKey,
  kExplain,
  kPutOverride,
  kDeleteOverride,
};

struct RouteEntry {
  // The session answers by itself.
  using Serve = void (*)(const SessionCall&);
  // Says what to ask of the node, or answers a malformed request at once.
  using Parse = std::variant<AdminCall, HttpResponse> (*)(const AdminInput&);
  enum class Input : std::uint8_t {
    kPlain,
    kOfProxy,  // the handler identifies the caller
    kAmounts,  // the body's numbers may get warnings
    kLimits,   // likewise, and a large body is parsed in the background
  };

  std::string_view method;  // "*": any
  std::string_view path;    // one that ends with '/' is followed by names, but the root
  access::Permission needs;
  std::variant<Serve, Parse, Route> handler;
  Input input = Input::kPlain;

  // Decisions, health, metrics, and taking the guest itself out of service.
  [[nodiscard]] bool is_for_guests() const {
    using enum access::Permission;
    return needs == kDecide || needs == kMetrics || needs == kAny || path == "/healthz" ||
           path == "/readyz" || path == "/v1/drain" || path == "/v1/leave";
  }
};
// The rows are beside their handlers, in http_session.cc and http_admin.cc.
std::span<const RouteEntry> all_routes();

struct Routed {
  const RouteEntry* entry;
  std::string_view rest;  // what follows "/v1/limits/" and the like, still percent-encoded
};

// 404 for an unknown path, 405 with Allow for a known one with another method.
std::variant<Routed, HttpResponse> find_route(std::string_view method, std::string_view path);

}  // namespace brigade::api
