// Which route a method and a path mean (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include "access/user.h"
#include "api/http/http_message.h"

namespace brigade::api {

enum class Route : std::uint8_t {
  kAcquire,
  kCheck,
  kDone,
  kSettle,
  kRenew,
  kUsed,
  kReport,
  kLimits,
  kPutLimits,
  kLimit,
  kPutLimit,
  kDeleteLimit,
  kBuckets,
  kRefused,
  kBans,
  kNotices,
  kUsage,
  kExplain,
  kExplainKey,
  kOverrides,
  kOverride,
  kPutOverride,
  kDeleteOverride,
  kPutPlan,
  kDeletePlan,
  kPlans,
  kSetPlans,
  kBlock,
  kUnblock,
  kForget,
  kReset,
  kUnban,
  kCredit,
  kTransfer,
  kDrain,
  kLeave,
  kRemove,
  kRecover,
  kBackup,
  kRestore,
  kStatus,
  kMembers,
  kShards,
  kEvents,
  kHistory,
  kLimitHistory,
  kKeys,
  kUser,
  kMetrics,
  kHealthz,
  kReadyz,
  kDashboard,
};

struct RouteEntry {
  // Without a permission it does not compile.
  constexpr RouteEntry(std::string_view method_, std::string_view path_, Route route_,
                       access::Permission needs_)
      : method(method_), path(path_), route(route_), needs(needs_) {}

  std::string_view method;  // "*": any
  std::string_view path;    // one that ends with '/' is followed by names, but the root
  Route route;
  access::Permission needs;
};
std::span<const RouteEntry> all_routes();

struct Routed {
  Route route;
  access::Permission needs;
  std::string_view rest;  // what follows "/v1/limits/" and the like, still percent-encoded
};

// 404 for an unknown path, 405 with Allow for a known one with another method.
std::variant<Routed, HttpResponse> find_route(std::string_view method, std::string_view path);

}  // namespace brigade::api
