// A blocking HTTP/1.1 client for one request: connects, sends, reads the reply, closes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/http_message.h"
#include "base/result.h"
#include "base/time.h"
#include "cli/http_reply.h"
#include "net/address.h"
#include "secure/server_trust.h"

namespace brigade::cli {

struct HttpProxy {
  net::HostPort address;
  std::string authorization;  // the value of Proxy-Authorization; empty: none
};

struct ClientRequest {
  std::string method = "GET";
  std::string target = "/";  // percent-encoded, with the query
  std::string body;          // GET has none
  std::string token = {};    // to show; empty: none
  // With it the connection is under TLS, and the server's certificate must be one of these.
  std::optional<secure::ServerTrust> trust = std::nullopt;
  std::string content_type = "application/json";
  bool to_node = true;  // false: errors do not speak of a node and its flags
  // Each replaces a usual header of the same name.
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::optional<HttpProxy> proxy = std::nullopt;  // TLS goes through a tunnel
};

struct HttpPatience {
  base::Duration connecting = base::seconds(5);
  base::Duration answering = base::seconds(30);  // from connected to the whole reply
};

// Any reply is a success, whatever its status. Errors say which address was asked, what happened
// and how to ask another one.
base::Result<HttpReply> http_request(const net::HostPort& address, const ClientRequest& ask,
                                     const HttpPatience& patience = {});

using api::percent_encoded;

}  // namespace brigade::cli
