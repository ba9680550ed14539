// One address of the Envoy port: a listener and its connections on the loop's thread. What a client
// says first tells gRPC (HTTP/2) from HTTP/1.1.
//
// Limits: EnvoyLimits; connections beyond them take the place of idle ones (connection_limiter.h),
// or are closed. A client that does not read its answers is not read from either.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <set>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "api/decision_service.h"
#include "api/socket/client_tls.h"
#include "api/socket/connection_limiter.h"
#include "api/socket/intake.h"
#include "api/socket/listener.h"
#include "api/socket/memory_budget.h"
#include "envoy/rate_limit_service.h"

namespace brigade::app {

struct EnvoyLimits {
  api::ConnectionLimits connections;
  // By all connections together (memory_budget.h). Above half of it, large requests are refused,
  // and so are those of a connection that holds a quarter. One with three quarters is closed.
  std::size_t held = std::size_t{64} << 20U;
  // A client that does not take its answers for so long is let go.
  std::chrono::steady_clock::duration patience = std::chrono::seconds(30);
  api::ClientTls* tls = nullptr;  // null: in the clear only; outlives the server
  api::Intake* intake = nullptr;  // null: no request waits; outlives the server
};

class EnvoyServer {
 public:
  // Requires: the acceptor's io_context and both services outlive this.
  EnvoyServer(asio::ip::tcp::acceptor acceptor, api::DecisionService& decisions,
              envoy::RateLimitService& service, const EnvoyLimits& limits = {});
  ~EnvoyServer();
  EnvoyServer(const EnvoyServer&) = delete;
  EnvoyServer& operator=(const EnvoyServer&) = delete;

  [[nodiscard]] std::size_t connections() const { return connections_.size(); }
  // No further connections, and clients are asked to go elsewhere.
  void stop_accepting();

 private:
  class Connection;
  void accepted(api::Listener::Socket socket);
  void watch();

  api::DecisionService& decisions_;
  envoy::RateLimitService& service_;
  EnvoyLimits limits_;
  std::shared_ptr<api::MemoryBudget> budget_;
  api::ConnectionLimiter limiter_;
  std::set<std::shared_ptr<Connection>> connections_;
  asio::steady_timer watch_;
  // Handlers that run when the server is gone find this expired.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
  api::Listener listener_;
};

}  // namespace brigade::app
