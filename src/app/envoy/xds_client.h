// Has the rules of the Envoy port from a server by xDS, over one gRPC stream. While the server is
// away what it said last stays, and it is tried again, less and less often.
//
// Threads: single-threaded (the io_context's).
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "app/envoy/rules_loader.h"
#include "app/options.h"
#include "base/prng.h"
#include "base/result.h"
#include "envoy/grpc_stream.h"
#include "envoy/rules_subscription.h"
#include "net/connector.h"
#include "secure/server_trust.h"
#include "secure/tls_session.h"

namespace brigade::app {

// What the files say that TLS with the server needs; nullopt in the clear.
base::Result<std::optional<secure::ServerTrust>> xds_trust(const XdsOptions& options);

class XdsClient {
 public:
  // Requires: `io` and `loader` outlive this.
  XdsClient(asio::io_context& io, XdsOptions options, RulesLoader& loader);
  ~XdsClient();
  XdsClient(const XdsClient&) = delete;
  XdsClient& operator=(const XdsClient&) = delete;

 private:
  using Progress = secure::TlsSession::Progress;
  using Result = secure::TlsSession::Result;

  void connect();
  void connected(asio::ip::tcp::socket socket);
  // Sends and receives until it has to wait.
  void talk();
  void await(Result what);
  void received(std::string_view message);
  void reply(envoy::RulesSubscription::Answer answer);
  void lost(const std::string& why);
  void close();
  void after(std::chrono::nanoseconds delay, std::function<void()> action);
  [[nodiscard]] bool shake_hands();
  Progress read(std::span<char> room);
  Progress write(std::string_view bytes);

  asio::io_context& io_;
  XdsOptions options_;
  RulesLoader& loader_;
  asio::steady_timer timer_;
  base::Prng rng_;
  std::chrono::nanoseconds delay_;  // until the next try, at most
  std::string complaint_;           // the last one

  std::shared_ptr<net::Connector> connector_;
  asio::ip::tcp::socket socket_;
  std::optional<secure::ServerTrust> trust_;
  std::unique_ptr<secure::TlsSession> tls_;  // null: in the clear
  bool shaking_hands_ = false;
  bool heard_ = false;  // anything on this connection
  std::unique_ptr<envoy::GrpcStream> stream_;
  std::string out_;            // not sent yet
  std::shared_ptr<int> turn_;  // a new one for each connection and each pause
};

}  // namespace brigade::app
