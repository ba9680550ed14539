// Which requests a web page may have sent that somebody has open in a browser. Such a page reaches
// every node that this person's machine reaches, without asking him: by a form's POST to the node,
// or under a name of the page's own site that leads to the node (DNS rebinding).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "api/http/http_message.h"

namespace brigade::api {

// The host of "host:port", "[v6]:port" or a host alone: lower case, without brackets and final dot.
std::string host_name(std::string_view authority);

struct BrowserRefusal {
  std::string code;  // of the error, with status 403
  std::string message;
};
// Nullopt when the request is allowed: it has no Host, or one that no foreign site can have (an
// address, a name without a dot or of a private domain, one of `own_names`), and nothing says that
// another site's page sent it. Requires: `own_names` are as host_name() makes them.
std::optional<BrowserRefusal> refuse_foreign_page(const HttpRequest& request,
                                                  std::span<const std::string> own_names);

}  // namespace brigade::api
