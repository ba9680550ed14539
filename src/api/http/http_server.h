// The HTTP port: a listener and its connections on the loop's thread, one HttpSession
// each.
//
// Threads: single-threaded (the io_context's). Limits: HttpLimits; connections beyond them take the
// place of idle ones (connection_limiter.h), are asked for the node's health or one check only, or
// closed. Bytes that are no HTTP, and messages above the limits, are answered and end their
// connection and no other. One request of a connection is decided at a time; a client that does not
// read its answers is not read from either.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/http/http_request_reader.h"
#include "api/http/http_session.h"
#include "api/socket/client_tls.h"
#include "api/socket/connection_limiter.h"
#include "api/socket/intake.h"
#include "api/socket/listener.h"
#include "api/socket/memory_budget.h"
#include "base/time.h"

namespace brigade::api {

struct HttpLimits {
  ConnectionLimits connections;
  HttpReadLimits message;
  std::size_t ahead = std::size_t{64} << 10U;   // bytes read beyond the request that is decided
  std::size_t held = std::size_t{64} << 20U;    // by all connections together (memory_budget.h)
  std::size_t unread = std::size_t{32} << 10U;  // answers made before they are sent; others wait
  base::Duration reading = base::seconds(60);   // one whole request, and idle between two
  base::Duration writing = base::seconds(10);   // one write
  ClientTls* tls = nullptr;                     // null: in the clear only; outlives the server
  Intake* intake = nullptr;                     // null: no request waits; outlives the server
};

struct HttpServices {
  DecisionService& decisions;
  AdminService& admin;
};

class HttpServer {
 public:
  // Serves what `acceptor` listens for. `own_names`: what this node is called besides its
  // addresses (http_browser_rules.h). Requires: its io_context and both services outlive the
  // server.
  HttpServer(asio::ip::tcp::acceptor acceptor, HttpServices services,
             HttpSession::WallClock wall_clock, HttpLimits limits = {},
             std::vector<std::string> own_names = {});
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  [[nodiscard]] std::size_t connections() const { return connections_.size(); }
  // The users were replaced: ends connections that wait for what was asked with a token that is
  // worth nothing now.
  void renew_callers();
  // Tells connections that are accepted from now on about the keys of Envoy's rules.
  void set_open_levels(OpenLevels levels) { open_levels_ = std::move(levels); }
  // No further connections; those that exist go on until their clients leave.
  void stop_accepting() {
    listener_.stop();
    stopping_ = true;
  }

 private:
  class Connection;
  void accepted(Listener::Socket socket);
  // The value of the Date header now.
  const std::string& date();

  DecisionService& service_;
  AdminService& admin_;
  HttpSession::WallClock wall_clock_;
  std::string date_;
  std::int64_t date_s_ = -1;  // the second that date_ tells
  bool stopping_ = false;
  HttpLimits limits_;
  const std::vector<std::string> own_names_;
  OpenLevels open_levels_;
  std::shared_ptr<MemoryBudget> budget_;
  ConnectionLimiter limiter_;
  std::set<std::shared_ptr<Connection>> connections_;
  // Handlers that run when the server is gone find this expired.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
  Listener listener_;
};

}  // namespace brigade::api
