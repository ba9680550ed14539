// What HTTP requests may do: the token that they show, limits that their user may change or see.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/access_control.h"
#include "api/decision_service.h"
#include "api/http/http_message.h"
#include "base/result.h"
#include "node/types/admin.h"

namespace brigade::api {

// The token of an Authorization header: "Bearer TOKEN", or "Basic" with any name and the token as
// password; nullopt when the header is of another kind.
std::optional<std::string> token_in(std::string_view authorization);

struct Refused {
  Denial reason = Denial::kNoToken;
  std::string message;
};
// From now on the caller is whose token this Authorization header shows. Returns why it may not do
// what needs this permission; nullopt if it may.
std::optional<Refused> identify(access::Caller& caller, std::string_view authorization,
                                access::Permission needs);

// 401, and how to show a token.
HttpResponse needs_token(const std::string& message);

// GET /v1/user: who the caller is and what it may do.
HttpResponse user_response(const access::Caller& caller);

// Returns why the user may not make this request, or nullopt if it may. Narrows a status request to
// the limits that the user may see.
std::optional<std::string> authorize(const access::User& user, node::AdminRequest& request);
// The reply without the limits and keys that this user may not use: it cannot tell them from such
// as do not exist. Requires: the user has `limits` or `keys`.
node::AdminReply seen_by(const access::User& user, const node::AdminReply& reply);

}  // namespace brigade::api
