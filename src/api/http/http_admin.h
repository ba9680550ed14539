// The control plane's routes: requests to node::AdminRequest, replies to answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "api/http/http_message.h"
#include "api/http/http_routes.h"
#include "base/result.h"
#include "node/types/admin.h"

namespace brigade::api {

// What to ask of the node, and how to tell what it replies.
struct AdminCall {
  node::AdminRequest request;
  std::function<HttpResponse(const node::AdminReply&)> render;
  // Of a request that was parsed in the background: it may name a million keys.
  std::optional<std::vector<std::string>> key_warnings = {};
  std::vector<std::string> number_warnings = {};
};

HttpResponse refusal_response(const node::Refusal& refusal);
// For a limit of which this node cannot tell whether it exists.
HttpResponse unsure_response(const std::string& limit);

// A reply of kind T is rendered, a refusal told, anything else is the node's mistake.
template <class T>
std::function<HttpResponse(const node::AdminReply&)> rendered(
    std::function<HttpResponse(const T&)> render) {
  return [render = std::move(render)](const node::AdminReply& reply) {
    if (const auto* refusal = std::get_if<node::Refusal>(&reply)) {
      return refusal_response(*refusal);
    }
    if (const auto* expected = std::get_if<T>(&reply)) {
      return render(*expected);
    }
    return error_response(500, "internal", "the node gave an unexpected reply");
  };
}

// `?prune=true` and alike; nullopt when it is there and neither true nor false.
std::optional<bool> query_flag(std::string_view query, std::string_view name);

// Which limits an answer is to have: `?top=N`, the busiest, of those with `?search=TEXT` in their
// names, in any case.
struct LimitSelection {
  std::size_t most = SIZE_MAX;
  std::function<bool(const std::string& limit)> matches;  // none: all do
};
base::Result<LimitSelection> read_selection(std::string_view query);

// The routes that exchange_admin answers.
std::span<const RouteEntry> admin_routes();

}  // namespace brigade::api
