#include "app/client_listeners.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <asio/ip/tcp.hpp>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "app/own_names.h"
#include "net/address.h"
#include "net/mesh_context.h"
#include "net/peer_sockets.h"

namespace brigade::app {
namespace {

// What a listener needs to open: where it listens, and the address as others are told.
struct Listening {
  asio::ip::tcp::acceptor acceptor;
  std::string address;
};

base::Result<Listening> listen(asio::io_context& io, const std::string& address, const char* option,
                               const std::string& host) {
  const auto wanted = net::parse_host_port(address);
  if (!wanted) {
    return base::Error{std::string(option) + ": " + wanted.error().message};
  }
  auto acceptor = net::bind_tcp(io, *wanted, option);
  if (!acceptor) {
    return acceptor.error();
  }
  std::error_code ignored;
  // Connections inherit this. Nothing else tells that the machine of an idle or waiting client has
  // vanished.
  constexpr int kQuietForS = 30;
  acceptor->set_option(asio::socket_base::keep_alive(true), ignored);
  ::setsockopt(acceptor->native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kQuietForS,
               sizeof kQuietForS);
  const auto port = acceptor->local_endpoint(ignored).port();
  const bool everywhere = net::is_wildcard(wanted->host);
  std::string text = net::HostPort{.host = everywhere ? host : wanted->host, .port = port}.text();
  return Listening{.acceptor = std::move(acceptor).value(), .address = std::move(text)};
}

}  // namespace

ConnectionShares share_files(std::size_t files, const NodeOptions& options) {
  constexpr std::size_t kKeptMax = 5000;
  // The two usual ports count even if they are off.
  const std::size_t ports = 2 + (options.envoy.opens() ? options.envoy.listen.size() : 0);
  const std::size_t shared = files - std::min(files / 4, kKeptMax);
  const std::size_t peers = std::min(net::MeshLimits().inbounds, shared / 8);
  return {.peers = peers,
          .each_client_port = std::min(api::ConnectionLimits().all, (shared - peers) / ports)};
}

base::Status ClientListeners::open(asio::io_context& io, const NodeOptions& options,
                                   const Place& place, api::DecisionService& gateway,
                                   api::AdminService& admin) {
  intake_ = std::make_unique<api::Intake>(io, gateway);
  if (options.redis != "off") {
    auto listening = listen(io, options.redis, "--redis", place.host);
    if (!listening) {
      return listening.error();
    }
    redis_address_ = listening->address;
    redis_.emplace(io, std::move(listening->acceptor), gateway,
                   api::RedisLimits{.connections = {.all = place.connections_max},
                                    .tls = place.tls,
                                    .intake = intake_.get()});
  }
  if (options.http != "off") {
    auto listening = listen(io, options.http, "--http", place.host);
    if (!listening) {
      return listening.error();
    }
    http_address_ = listening->address;
    http_.emplace(std::move(listening->acceptor), api::HttpServices{gateway, admin},
                  place.wall_clock,
                  api::HttpLimits{.connections = {.all = place.connections_max},
                                  .tls = place.tls,
                                  .intake = intake_.get()},
                  own_names(options));
    http_->set_open_levels([this](const std::string& limit) {
      return envoy_ ? envoy_->open_levels(limit) : std::vector<std::string>();
    });
  }
  return options.envoy.opens() ? open_envoy(io, options, place, gateway, admin) : base::ok();
}

base::Status ClientListeners::open_envoy(asio::io_context& io, const NodeOptions& options,
                                         const Place& place, api::DecisionService& gateway,
                                         api::AdminService& admin) {
  EnvoyOptions envoy = options.envoy;
  XdsOptions& xds = envoy.xds;
  if (xds.certificate.empty()) {
    xds.certificate = options.tls.certificate;
    xds.key = options.tls.key;
  }
  if (xds.server.empty() &&
      !exists(RulesFolder{.path = envoy.config, .siblings = envoy.config_siblings})) {
    return base::Error{"--envoy-config " + envoy.config + ": no such folder"};
  }
  if (const auto trust = xds_trust(xds); !trust) {
    return base::Error{"--envoy-xds " + xds.server + ": " + trust.error().message};
  }
  std::vector<Listening> all;
  for (const std::string& address : envoy.listen) {
    auto listening = listen(io, address, "--envoy", place.host);
    if (!listening) {
      return listening.error();
    }
    all.push_back(std::move(listening).value());
  }
  envoy_address_ = all.front().address;
  envoy_.emplace(io, gateway, admin, std::move(envoy));
  for (Listening& one : all) {
    envoy_->listen(
        std::move(one.acceptor),
        {.connections = {.all = place.connections_max}, .tls = place.tls, .intake = intake_.get()});
  }
  return base::ok();
}

std::vector<api::SampledFamily> ClientListeners::envoy_metrics() const {
  return envoy_ ? envoy_->metrics() : std::vector<api::SampledFamily>();
}

void ClientListeners::flush() {
  if (redis_) {
    redis_->flush();
  }
  intake_->wake();
}

void ClientListeners::renew_callers() {
  if (redis_) {
    redis_->renew_callers();
  }
  if (http_) {
    http_->renew_callers();
  }
}

void ClientListeners::stop_accepting() {
  if (redis_) {
    redis_->stop_accepting();
  }
  if (http_) {
    http_->stop_accepting();
  }
  if (envoy_) {
    envoy_->stop_accepting();
  }
}

void ClientListeners::close() {
  redis_.reset();
  http_.reset();
  envoy_.reset();
  intake_.reset();
}

}  // namespace brigade::app
