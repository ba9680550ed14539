#include "app/options.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include "app/config_flags.h"
#include "app/own_names.h"
#include "app/watch_flag.h"
#include "base/duration_text.h"
#include "base/value_text.h"
#include "gossip/messages.h"
#include "net/address.h"

namespace brigade::app {
namespace {

using base::Error;
using base::parse_duration;

constexpr std::size_t kMaxName = 64;
constexpr std::chrono::nanoseconds kNever{0};
constexpr std::chrono::nanoseconds kTermMin = std::chrono::seconds(1);
constexpr std::chrono::nanoseconds kTermMax = std::chrono::hours(24);
constexpr std::chrono::nanoseconds kGraceMin = std::chrono::seconds(1);
constexpr std::chrono::nanoseconds kGraceMax = std::chrono::hours(720);
constexpr std::chrono::nanoseconds kStopGraceMax = std::chrono::minutes(10);
constexpr std::chrono::nanoseconds kBreakerOpenMin = std::chrono::milliseconds(1);
constexpr std::chrono::nanoseconds kBreakerOpenMax = std::chrono::hours(1);
constexpr std::uint64_t kMemoryMin = std::uint64_t{16} << 20U;

bool is_hostname(const std::string& text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.';
  });
}

bool is_name(const std::string& text) {
  return text.size() <= kMaxName && is_hostname(text);
}

CLI::Validator duration_validator() {
  return {base::duration_error, "DURATION"};
}

CLI::Validator size_validator() {
  return {[](const std::string& text) {
            const auto size = base::parse_size(text);
            return size ? std::string() : size.error().message;
          },
          "SIZE"};
}

// For `transform`: reads a number in the common grammar, and passes it on in plain digits.
CLI::Validator count_reader(const char* flag, std::int64_t least, std::int64_t most,
                            SettingsReport& report) {
  return {[=, &report](std::string& text) {
            if (const auto octal = base::octal_reading(text)) {
              return base::ambiguous_error(text, text.substr(text.find_first_not_of("+0")),
                                           std::to_string(*octal) + " if it is octal")
                  .message;
            }
            const auto value = base::parse_whole(text, least, most);
            if (!value) {
              return value.error().message;
            }
            if (const std::string doubt = base::point_warning(text); !doubt.empty()) {
              report.warnings.push_back(std::string(flag) + ": " + doubt);
            }
            text = std::to_string(*value);
            return std::string();
          },
          ""};
}

// For `transform`: one of these words, in any case.
CLI::Validator word_reader(const std::vector<std::string>& words) {
  return CLI::IsMember(words, CLI::ignore_case);
}

// For `transform`: a flag that may have a value, as in `insecure=yes`.
CLI::Validator boolean_reader() {
  return {[](std::string& text) {
            if (const auto value = base::parse_boolean(text)) {
              text = *value ? "true" : "false";
            }
            return std::string();
          },
          ""};
}

base::Status check_seed_dns(const NodeOptions& options, const net::HostPort& advertised) {
  const auto name = net::parse_host_port(options.seed_dns);
  if (!name || name->port == 0 || net::is_numeric(name->host)) {
    return Error{"--seed-dns " + options.seed_dns +
                 ": expected NAME:PORT, a DNS name with the addresses of all nodes and their "
                 "--peer port"};
  }
  if (!options.seeds.empty()) {
    return Error{"--seed and --seed-dns both name the seeds: leave one out"};
  }
  if (options.guest) {
    return base::ok();  // it is not among those addresses
  }
  if (options.expect.value_or(0) == 0) {
    return Error{
        "--seed-dns needs --expect N, with N more than half of the nodes: so many must be there to "
        "found a cluster"};
  }
  if (!net::is_numeric(advertised.host) || advertised.port != name->port) {
    return Error{"--seed-dns lists nodes by IP address, all at port " + std::to_string(name->port) +
                 ", but this node advertises " + advertised.text() +
                 ": give --advertise or --peer its IP address and that port"};
  }
  return base::ok();
}

// With an IPv6 address, `$POD_IP:7420` is well-formed, and the address of somebody else.
base::Status check_brackets(const std::string& advertise, const net::HostPort& advertised) {
  const std::size_t colon = advertise.rfind(':');
  const net::HostPort meant{.host = advertise.substr(0, colon), .port = advertised.port};
  if (advertise != advertised.host || advertise.substr(colon + 1) != std::to_string(meant.port) ||
      !net::is_numeric(meant.host) || std::ranges::count(own_addresses(), advertise) > 0) {
    return base::ok();
  }
  return Error{"--advertise " + advertise + " may end in a port: write " + meant.text() + " or " +
               advertised.text()};
}

base::Status check_peer(const NodeOptions& options) {
  const auto peer = net::parse_host_port(options.peer);
  if (!peer) {
    return Error{"--peer: " + peer.error().message};
  }
  const auto advertised = net::advertised_address(*peer, options.advertise);
  if (!advertised) {
    return Error{options.advertise.empty() ? advertised.error().message
                                           : "--advertise: " + advertised.error().message};
  }
  if (advertised->text().size() > gossip::kAddressMax) {
    return Error{"--advertise " + advertised->text() + ": expected at most " +
                 std::to_string(gossip::kAddressMax) + " bytes"};
  }
  if (auto status = check_brackets(options.advertise, *advertised); !status) {
    return status;
  }
  if (!options.seed_dns.empty()) {
    return check_seed_dns(options, *advertised);
  }
  for (const std::string& seed : options.seeds) {
    const auto address = net::parse_host_port(seed);
    if (!address || address->port == 0) {
      return Error{
          "--seed " + seed +
          ": expected HOST:PORT of a node's --peer address, such as 10.0.0.5:7420 or [::1]:7420"};
    }
    const bool elsewhere = net::is_numeric(address->host) && !net::is_loopback(address->host);
    if (elsewhere && net::is_loopback(advertised->host)) {
      return Error{"the seed " + seed + " is not on this machine, where " + advertised->text() +
                   " cannot be reached: listen on an address of the network with --peer"};
    }
  }
  const std::set<std::string> seeds(options.seeds.begin(), options.seeds.end());
  if (options.expect && seeds.empty()) {
    return Error{"--expect says how many of the seeds found a cluster: name them with --seed"};
  }
  if (options.expect && (*options.expect <= seeds.size() / 2 || *options.expect > seeds.size())) {
    return Error{"--expect " + std::to_string(*options.expect) +
                 ": expected more than half of the " + std::to_string(seeds.size()) +
                 " seeds and at most all of them"};
  }
  return base::ok();
}

base::Status check_guest(const NodeOptions& options) {
  if (options.guest && options.seeds.empty() && options.seed_dns.empty()) {
    return Error{
        "--guest founds no cluster: name the nodes that store shards with --seed or --seed-dns"};
  }
  if (options.guest &&
      (!options.limits.empty() || (options.apply_limits && options.names_apply_limits))) {
    return Error{
        "a guest declares no limits: give --limits and --apply-limits to the nodes without "
        "--guest"};
  }
  return base::ok();
}

base::Status check_tls(const ClientTlsOptions& tls) {
  if (tls.certificate.empty() != tls.key.empty()) {
    return Error{"--tls-cert and --tls-key need each other: a certificate and its private key"};
  }
  if (tls.mode == ClientTlsOptions::Mode::kAuto && !tls.certificate.empty()) {
    return Error{"--tls auto makes a certificate of its own: leave it or --tls-cert out"};
  }
  if (tls.mode == ClientTlsOptions::Mode::kOff && !tls.certificate.empty()) {
    return Error{"--tls off uses no certificate: leave it or --tls-cert out"};
  }
  return base::ok();
}

base::Status check_envoy(const EnvoyOptions& options) {
  const bool has_folder = !options.config.empty();
  const bool has_server = !options.xds.server.empty();
  if (has_folder && has_server) {
    return Error{"--envoy-config and --envoy-xds both name the limits' rules: leave one out"};
  }
  if (options.opens() && !has_folder && !has_server) {
    return Error{
        "--envoy needs --envoy-config, the folder with the limits' rules, or --envoy-xds, a server "
        "that has them"};
  }
  if (!options.opens() && (has_folder || has_server)) {
    return Error{std::string(has_folder ? "--envoy-config" : "--envoy-xds") +
                 " needs --envoy, the address that Envoy asks"};
  }
  if (const auto server = net::parse_host_port(options.xds.server); has_server && !server) {
    return Error{"--envoy-xds: " + server.error().message};
  }
  return base::ok();
}

// The listening addresses: each one well-formed, no two the same.
base::Status check_listeners(const NodeOptions& options) {
  std::map<std::string, const char*> taken{{options.peer, "--peer"}};
  std::vector<std::pair<const char*, std::string>> all{{"--redis", options.redis},
                                                       {"--http", options.http}};
  for (const std::string& address : options.envoy.listen) {
    all.emplace_back("--envoy", address);  // off must be the only one
  }
  for (const auto& [flag, text] : all) {
    if (text == "off") {
      continue;
    }
    const auto address = net::parse_host_port(text);
    if (!address) {
      return Error{std::string(flag) + ": " + address.error().message + ", or off"};
    }
    const auto [other, fresh] = taken.emplace(text, flag);
    if (!fresh && address->port != 0) {
      return Error{std::string(flag) + " and " + other->second + " are both " + text +
                   ": give each its own port"};
    }
  }
  if (options.redis_cluster && options.redis == "off") {
    return Error{"--redis-cluster needs the Redis protocol, which --redis off turns off"};
  }
  for (const std::string& name : options.http_names) {
    if (name.empty() || !is_hostname(name)) {
      return Error{"--http-name " + name +
                   ": expected a name without scheme and port, such as brigade.example.com"};
    }
  }
  return base::ok();
}

base::Status check_name(const char* flag, const std::string& text) {
  if (!is_name(text)) {
    return Error{std::string(flag) + " " + text + ": expected at most 64 letters, digits, - _ ."};
  }
  return base::ok();
}

base::Status check_breaker(const base::BreakerSettings& breaker) {
  if (breaker.open < kBreakerOpenMin || breaker.open > kBreakerOpenMax) {
    return Error{"--breaker-open: expected 1ms to 1h"};
  }
  if (breaker.open_max < breaker.open || breaker.open_max > kBreakerOpenMax) {
    return Error{"--breaker-open-max: expected at least --breaker-open, and at most 1h"};
  }
  return base::ok();
}

base::Status check_values(const NodeOptions& options) {
  for (const auto& [flag, text] : {std::pair("--name", options.name),
                                   {"--cluster", options.cluster},
                                   {"--region", options.region},
                                   {"--zone", options.zone}}) {
    if (auto status = check_name(flag, text); !status) {
      return status;
    }
  }
  if (options.cluster.empty() || options.data.empty()) {
    return Error{options.data.empty() ? "--data: expected a directory"
                                      : "--cluster: expected a name"};
  }
  if (options.bms_term != kNever && (options.bms_term < kTermMin || options.bms_term > kTermMax)) {
    return Error{"--bms-term: expected 1s to 24h, or 0s for never"};
  }
  if (options.replace_after < kGraceMin || options.replace_after > kGraceMax) {
    return Error{"--replace-after: expected 1s to 720h"};
  }
  if (options.grace > kStopGraceMax) {
    return Error{"--grace: expected at most 10m"};
  }
  if (options.memory_max.value_or(0) != 0 && options.memory_max < kMemoryMin) {
    return Error{"--memory-max: expected at least 16MiB, or 0 for no bound"};
  }
  if (auto status = check_breaker(breaker_settings(options)); !status) {
    return status;
  }
  if (auto status = check_guest(options); !status) {
    return status;
  }
  if (auto status = check_peer(options); !status) {
    return status;
  }
  if (auto status = check_envoy(options.envoy); !status) {
    return status;
  }
  if (auto status = check_tls(options.tls); !status) {
    return status;
  }
  if (const auto watched = read_watched(options.watch); !watched) {
    return watched.error();
  }
  if (const auto bits = parse_bandwidth(options.bandwidth); !bits && !options.bandwidth.empty()) {
    return base::Error{"--bandwidth: " + bits.error().message};
  }
  return check_listeners(options);
}

void add_identity_flags(CLI::App& node, NodeOptions& options) {
  node.add_option("--name", options.name, "label of this node (default: unique)");
  node.add_option("--data", options.data, "data directory")->capture_default_str();
  node.add_option("--cluster", options.cluster, "name of the cluster")->capture_default_str();
  node.add_option("--seed", options.seeds,
                  "HOST:PORT of a node to join, repeatable or a comma list")
      ->delimiter(',');
  node.add_option("--seed-dns", options.seed_dns,
                  "NAME:PORT in place of --seed: every address of this DNS name is a seed");
  node.add_option("--expect", options.expect, "how many founders to wait for (default: all seeds)")
      ->transform(count_reader("--expect", 0, UINT32_MAX, options.report));
  node.add_flag("--guest", options.guest,
                "join as a peer that stores no shard, beside a server that comes and goes")
      ->transform(boolean_reader());
  node.add_option("--region", options.region, "region of this node");
  node.add_option("--zone", options.zone, "zone of this node");
}

void add_listener_flags(CLI::App& node, NodeOptions& options) {
  node.add_option("--peer", options.peer, "address for peers, TCP and UDP")->capture_default_str();
  node.add_option("--advertise", options.advertise, "address at which other nodes reach this one");
  node.add_option("--redis", options.redis, "Redis protocol address, or off")
      ->capture_default_str();
  node.add_flag("--regional-throttle", options.regional_throttle,
                "decide CL.THROTTLE in this region, like a limit with `regional: true`");
  node.add_flag("--redis-cluster", options.redis_cluster,
                "answer as a Redis Cluster, so that its clients find all nodes and fail over");
  node.add_option("--http", options.http, "HTTP address, or off")->capture_default_str();
  node.add_option("--http-name", options.http_names,
                  "public name under which clients reach --http, repeatable or a comma list")
      ->delimiter(',');
  node.add_option("--envoy", options.envoy.listen,
                  "address for Envoy's rate limit calls, repeatable or a comma list, or off")
      ->delimiter(',')
      ->default_str(options.envoy.listen.front());
  node.add_option("--envoy-config", options.envoy.config,
                  "folder with envoyproxy/ratelimit's configuration files, read again on change");
  node.add_option("--envoy-charge-after", options.envoy.charge_after,
                  "limits of these rules whose hits are known after the response, as GET /rlconfig "
                  "names them, `*` for any text; repeatable or a comma list")
      ->delimiter(',');
  node.add_option("--envoy-xds", options.envoy.xds.server,
                  "HOST:PORT of a server that sends such configuration by xDS");
  node.add_option("--envoy-xds-node", options.envoy.xds.node,
                  "node id to present to the xDS server")
      ->capture_default_str();
  node.add_option_function<std::string>(
      "--envoy-xds-ca",
      [&](const std::string& file) {
        options.envoy.xds.tls = true;
        options.envoy.xds.authority = file;
      },
      "use TLS with the xDS server and trust the certificates in this file; --tls-cert is the "
      "client certificate");
}

void add_protection_flags(CLI::App& node, NodeOptions& options) {
  using Mode = ClientTlsOptions::Mode;
  static const std::map<std::string, Mode> kModes{{"required", Mode::kRequired},
                                                  {"optional", Mode::kOptional},
                                                  {"auto", Mode::kAuto},
                                                  {"off", Mode::kOff}};
  node.add_option(
      "--keys", options.keys,
      "keys file, the same on every node: encrypts and authenticates traffic between nodes");
  node.add_option(
      "--users", options.users,
      "users file: access tokens and permissions of clients (default: no authentication)");
  node.add_option("--tls-cert", options.tls.certificate,
                  "PEM file with the certificate chain for the client ports");
  node.add_option("--tls-key", options.tls.key, "file with its private key");
  node.add_option_function<std::string>(
          "--tls", [&](const std::string& text) { options.tls.mode = kModes.at(text); },
          "TLS for clients: required, optional (in the clear as well), auto (with a certificate "
          "made from --keys), or off")
      ->transform(word_reader({"required", "optional", "auto", "off"}));
  node.add_flag("--insecure", options.insecure,
                "allow unprotected ports that other machines can reach")
      ->transform(boolean_reader());
}

void add_cluster_flags(CLI::App& node, NodeOptions& options) {
  node.add_option("--shards", options.shards, "shards of a cluster that is created")
      ->transform(count_reader("--shards", 1, 1024, options.report))
      ->default_str("16");
  node.add_option("--replicas", options.replicas, "voters per shard")
      ->transform(count_reader("--replicas", 1, 9, options.report))
      ->default_str("3");
  node.add_option("--limits", options.limits,
                  "limits file; its changes since the last start are applied");
  node.add_flag("--apply-limits", options.apply_limits,
                "on by default; false: apply that file only if the cluster has no limits")
      ->transform(boolean_reader())
      ->each([&](const std::string&) { options.names_apply_limits = true; });
  node.add_option_function<std::string>(
          "--bms-term", [&](const std::string& text) { options.bms_term = *parse_duration(text); },
          "how long a node leads a shard before it hands over; 0s: never rotate")
      ->check(duration_validator())
      ->default_str("60s");
  node.add_option_function<std::string>(
          "--replace-after",
          [&](const std::string& text) {
            options.replace_after = *parse_duration(text);
            options.has_replace_after = true;
          },
          "how long a member may be absent before other nodes take over its replicas")
      ->check(duration_validator())
      ->default_str("10m");
  node.add_option_function<std::string>(
          "--grace", [&](const std::string& text) { options.grace = *parse_duration(text); },
          "how long to keep deciding after SIGTERM while /readyz returns 503")
      ->check(duration_validator())
      ->default_str("0s");
  node.add_option_function<std::string>(
          "--on-stop",
          [&](const std::string& text) {
            options.on_stop = text == "leave" ? OnStop::kLeave : OnStop::kKeep;
          },
          "on SIGTERM, keep the data for the next start, or leave: move it to other nodes first "
          "(for nodes without a persistent disk)")
      ->transform(word_reader({"keep", "leave"}))
      ->default_str(options.on_stop == OnStop::kLeave ? "leave" : "keep");
  node.add_option_function<std::string>(
          "--memory-max",
          [&](const std::string& text) { options.memory_max = *base::parse_size(text); },
          "refuse new keys beyond this much memory; 0: no bound (default: half of the cgroup's "
          "limit or the machine's memory)")
      ->check(size_validator());
}

void add_breaker_flags(CLI::App& node, NodeOptions& options) {
  node.add_option("--breaker-failures", options.breaker_failures,
                  "unanswered requests for tokens in a row that open a peer's circuit breaker")
      ->transform(count_reader("--breaker-failures", 1, 1'000'000, options.report))
      ->capture_default_str();
  node.add_option_function<std::string>(
          "--breaker-open",
          [&](const std::string& text) { options.breaker_open = *parse_duration(text); },
          "how long an open breaker keeps this node from borrowing from the peer")
      ->check(duration_validator())
      ->default_str("100ms");
  node.add_option_function<std::string>(
          "--breaker-open-max",
          [&](const std::string& text) { options.breaker_open_max = parse_duration(text); },
          "that time doubles after each failed probe, up to this")
      ->check(duration_validator())
      ->default_str("10s");
}

void add_watch_flag(CLI::App& node, NodeOptions& options) {
  node.add_option("--watch", options.watch,
                  "NAME=CGROUP or NAME=PID_FILE of a service on this machine, for limits with "
                  "`adapt: {watch: NAME}`; cores=N, memory=SIZE and bandwidth=100Mbit may follow; "
                  "repeatable or a comma list")
      ->delimiter(',');
  node.add_option("--bandwidth", options.bandwidth,
                  "what this server's network carries in each direction, such as 1Gbit; by default "
                  "the link's speed, where the kernel tells it");
}

void add_log_flags(CLI::App& node, NodeOptions& options) {
  node.add_option("--log-level", options.log_level, "trace, debug, info, warn, error or off")
      ->transform(word_reader({"trace", "debug", "info", "warn", "error", "off"}))
      ->transform([](const std::string& text) {
        return base::ascii_lower(text) == "warning" ? "warn" : text;
      })
      ->capture_default_str();
  node.add_option_function<std::string>(
          "--log-format",
          [&](const std::string& text) {
            options.log_format = text == "json" ? LogFormat::kJson : LogFormat::kText;
          },
          "text or json")
      ->transform(word_reader({"text", "json"}))
      ->default_str("text");
}

void add_node_flags(CLI::App& node, NodeOptions& options) {
  add_identity_flags(node, options);
  add_listener_flags(node, options);
  add_protection_flags(node, options);
  add_cluster_flags(node, options);
  add_breaker_flags(node, options);
  add_watch_flag(node, options);
  add_log_flags(node, options);
}

}  // namespace

CLI::App* add_node_command(CLI::App& app, NodeOptions& options, const std::string& name,
                           const std::string& help) {
  CLI::App* node = app.add_subcommand(name, help);
  options.is_drop_in = name == "ratelimit";
  add_node_flags(*node, options);
  // CLI11 reads configuration files of a whole program only. This one is read when its flag is met;
  // the other flags take effect after the last one was read.
  node->add_option("--config", "file with the same settings, NAME=VALUE; flags win over it")
      ->check(CLI::Validator(
          [&options](const std::string& path) {
            CLI::App flags;
            add_node_flags(flags, options);
            apply_config(path, flags, options.report);
            return std::string();
          },
          "FILE"))
      ->trigger_on_parse();
  node->add_flag("--check", options.check_only,
                 "only check the settings and the files that they name; start nothing");
  node->final_callback([node, &options] {
    std::erase_if(options.report.places,
                  [node](const auto& one) { return node->count(one.first) > 0; });
  });
  return node;
}

base::Status check(const NodeOptions& options) {
  std::string mistakes;
  for (const std::string& mistake : options.report.mistakes) {
    mistakes.append(mistakes.empty() ? "" : "\n").append(mistake);
  }
  if (!mistakes.empty()) {
    return Error{mistakes};
  }
  auto status = check_values(options);
  if (status) {
    return status;
  }
  const std::string& message = status.error().message;
  const auto place = options.report.places.find(message.substr(0, message.find_first_of(" :")));
  return place == options.report.places.end() ? status : Error{place->second + message};
}

base::BreakerSettings breaker_settings(const NodeOptions& options) {
  const base::Duration usual_max = base::BreakerSettings().open_max;
  return {.failures = options.breaker_failures,
          .open = options.breaker_open,
          .open_max = options.breaker_open_max.value_or(std::max(usual_max, options.breaker_open))};
}

std::uint64_t memory_max(const NodeOptions& options, std::uint64_t available) {
  return options.memory_max.value_or(available == 0 ? 0 : std::max(available / 2, kMemoryMin));
}

node::ClusterVersion known_version() {
  const char* const other = std::getenv("BRIGADE_TEST_VERSION");
  const int version = other == nullptr ? 0 : std::atoi(other);
  return version > 0 ? std::max(static_cast<node::ClusterVersion>(version), node::kOldestVersion)
                     : node::kNewestVersion;
}

}  // namespace brigade::app
