// The client protocols that this node's flags ask for. Single-threaded (the io_context's).
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>

#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/http/http_server.h"
#include "api/redis/redis_server.h"
#include "app/envoy/envoy_port.h"
#include "app/options.h"
#include "base/result.h"

namespace brigade::app {

// How many connections each port may accept.
struct ConnectionShares {
  std::size_t peers = 0;
  std::size_t each_client_port = 0;
};
// Divides the files that the process may have open. A part stays for the store and for connections
// that the node opens: without those it would have to stop.
ConnectionShares share_files(std::size_t files, const NodeOptions& options);

class ClientListeners {
 public:
  struct Place {
    std::string host;  // stands for this machine where a listener has all addresses
    std::size_t connections_max = 10'000;  // of each port
    api::ClientTls* tls = nullptr;         // null: clients speak in the clear
    api::HttpSession::WallClock wall_clock;
  };
  // Opens them all, or says which address is in the way. Requires: `io`, both services and what
  // `place` names outlive this.
  base::Status open(asio::io_context& io, const NodeOptions& options, const Place& place,
                    api::DecisionService& gateway, api::AdminService& admin);

  [[nodiscard]] std::size_t redis_connections() const { return redis_ ? redis_->connections() : 0; }
  [[nodiscard]] std::size_t http_connections() const { return http_ ? http_->connections() : 0; }

  [[nodiscard]] std::size_t envoy_connections() const { return envoy_ ? envoy_->connections() : 0; }
  // Of the Envoy port alone.
  [[nodiscard]] std::vector<api::SampledFamily> envoy_metrics() const;

  // Where they are, "off" when they are not open.
  [[nodiscard]] const std::string& redis_address() const { return redis_address_; }
  [[nodiscard]] const std::string& http_address() const { return http_address_; }
  [[nodiscard]] const std::string& envoy_address() const { return envoy_address_; }

  // Requires: open().
  [[nodiscard]] api::Intake& intake() const { return *intake_; }
  // Writes out what was decided in this turn.
  void flush();
  // The users were replaced.
  void renew_callers();
  void stop_accepting();
  // Closes every connection; what waits there is given up.
  void close();

 private:
  base::Status open_envoy(asio::io_context& io, const NodeOptions& options, const Place& place,
                          api::DecisionService& gateway, api::AdminService& admin);

  std::unique_ptr<api::Intake> intake_;
  std::optional<api::RedisServer> redis_;
  std::optional<api::HttpServer> http_;
  std::optional<EnvoyPort> envoy_;
  std::string redis_address_ = "off";
  std::string http_address_ = "off";
  std::string envoy_address_ = "off";  // the first one
};

}  // namespace brigade::app
