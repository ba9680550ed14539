#include "app/exposure.h"

#include <string>
#include <utility>
#include <vector>

#include <spdlog/spdlog.h>

#include "net/address.h"

namespace brigade::app {
namespace {

using Ports = std::vector<std::pair<const char*, std::string>>;

// Requires: check() of the options succeeded.
bool is_reachable(const std::string& address) {
  return address != "off" && !net::is_loopback(net::parse_host_port(address)->host);
}

// "--redis A and --http B"; empty: none of them is reachable.
std::string reachable(const Ports& ports) {
  std::string all;
  for (const auto& [flag, address] : ports) {
    if (is_reachable(address)) {
      all += (all.empty() ? "" : " and ") + std::string(flag) + " " + address;
    }
  }
  return all;
}

Ports client_ports(const NodeOptions& options, bool with_envoy) {
  Ports ports{{"--redis", options.redis}, {"--http", options.http}};
  if (with_envoy) {
    for (const std::string& address : options.envoy.listen) {
      ports.emplace_back("--envoy", address);
    }
  }
  return ports;
}

void warn(const NodeOptions& options, const secure::KeyRing& keys) {
  if (is_reachable(options.peer) && keys.accepts_plain() && !keys.keys.empty()) {
    spdlog::warn(
        "--peer {}: whoever reaches it can join the cluster and change everything until the line "
        "`allow plain` is deleted from the keys file",
        options.peer);
  }
  const net::HostPort peer = net::parse_host_port(options.peer).value();
  if (peer.host == "0.0.0.0" &&
      net::advertised_address(peer, options.advertise)->text().starts_with('[')) {
    spdlog::warn("--peer {} listens only on IPv4, but --advertise {} is IPv6: pass --peer [::]:{}",
                 options.peer, options.advertise, peer.port);
  }
  for (const std::string& address : options.envoy.listen) {
    if (options.is_drop_in && is_reachable(address) && options.users.empty()) {
      spdlog::warn(
          "--envoy {}: whoever reaches it can use up the limits of its rules; pass --users to "
          "require access tokens",
          address);
    }
  }
}

// A guest is exempt, because its keys file has no CA to make a certificate from.
base::Status check_tokens_are_encrypted(const NodeOptions& options) {
  const std::string ports = reachable(client_ports(options, true));
  if (ports.empty() || options.users.empty() || options.guest || options.tls.enabled() ||
      options.tls.mode == ClientTlsOptions::Mode::kOff) {
    return base::ok();
  }
  return base::Error{ports +
                     " can be reached from other machines without TLS, so anyone on that network "
                     "can read access tokens: pass --tls auto or --tls-cert, or --tls optional "
                     "until all clients use TLS; or pass --tls off if a service mesh encrypts"};
}

}  // namespace

base::Status check_exposure(const NodeOptions& options, const secure::KeyRing& keys) {
  warn(options, keys);
  if (auto status = check_tokens_are_encrypted(options); !status) {
    return status;
  }
  const std::string peers = keys.keys.empty() ? reachable({{"--peer", options.peer}}) : "";
  const std::string clients =
      options.users.empty() ? reachable(client_ports(options, !options.is_drop_in)) : "";
  const std::string both = peers.empty() || clients.empty() ? "" : "; ";
  if (peers.empty() && clients.empty()) {
    return base::ok();
  }
  if (options.insecure) {
    spdlog::warn("{}{}{}: open to everybody who can reach this machine, as --insecure allows",
                 peers, both, clients);
    return base::ok();
  }
  const std::string for_peers =
      " can be reached from other machines and nothing protects it: make a key with `brigade keys "
      "new` and give every node --keys FILE";
  const std::string for_clients =
      " can be reached from other machines, where everybody may do everything: make users with "
      "`brigade user new` and give every node --users FILE";
  return base::Error{(peers.empty() ? "" : peers + for_peers) + both +
                     (clients.empty() ? "" : clients + for_clients) +
                     "; or pass --insecure if that network is trusted"};
}

}  // namespace brigade::app
