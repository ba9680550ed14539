// `brigade node`: its flags, their defaults and their validation (docs/reference/node.md).
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/circuit_breaker.h"
#include "base/result.h"
#include "node/types/versions.h"

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}

namespace brigade::app {

enum class LogFormat : std::uint8_t { kText, kJson };

// What SIGTERM does with this node's replicas.
enum class OnStop : std::uint8_t {
  kKeep,   // they stay in the data directory for the next start
  kLeave,  // they move to other members, and the next start joins as a new node
};

// A server that has the rules of the Envoy port.
struct XdsOptions {
  std::string server;            // host:port; empty: none
  std::string node = "default";  // how the server knows who asks
  bool tls = false;
  std::string authority;    // a file with what to trust; empty: what this machine trusts
  std::string certificate;  // a file with what the server is shown, if it asks; empty: nothing
  std::string key;
  std::string name;  // that its certificate must have; empty: the host
  std::chrono::nanoseconds retry_min = std::chrono::seconds(1);
  std::chrono::nanoseconds retry_max = std::chrono::seconds(60);
};

// The Envoy port (docs/envoy.md).
struct EnvoyOptions {
  std::vector<std::string> listen{"off"};
  std::string config;                     // the folder of its rules
  XdsOptions xds;                         // or who sends them
  std::vector<std::string> charge_after;  // as envoy::RulesOptions has it
  // Only `brigade ratelimit` has these, from the reference's environment.
  bool merge_domains = false;
  bool shadow = false;
  std::array<std::string, 3> headers;  // names for limit, remaining and reset; empty: none
  bool quota = false;                  // every limit is in quota mode
  bool dynamic_metadata = false;       // answers carry it
  bool config_siblings = false;        // paths that begin with `config` and a dot have rules, too
  bool healthy_without_rules = false;  // before the first rules have come
  bool healthy_needs_domain = false;   // an empty set of rules is unhealthy
  double near_limit_ratio = 0.8;
  bool counts_refused = false;  // these two as in envoy::RateLimitOptions
  bool spares_others = false;
  std::string metrics_path;           // besides /metrics
  std::vector<std::string> warnings;  // for the log, which is not set up while these are read

  [[nodiscard]] bool opens() const { return !listen.empty() && listen.front() != "off"; }
};

// Whether clients speak TLS (docs/security.md).
struct ClientTlsOptions {
  enum class Mode : std::uint8_t {
    kUnset,     // kRequired with a certificate, else off
    kOff,       // tokens may travel in the clear, as within a service mesh
    kOptional,  // who speaks in the clear is served too
    kRequired,
    kAuto,  // kRequired, with a certificate that the node makes
  };
  Mode mode = Mode::kUnset;
  std::string certificate;  // a file; empty: the node makes one
  std::string key;

  [[nodiscard]] bool enabled() const {
    return mode == Mode::kUnset ? !certificate.empty() : mode != Mode::kOff;
  }
};

// What reading the flags and the configuration file found, before the log is set up.
struct SettingsReport {
  std::vector<std::string> mistakes;
  std::vector<std::string> warnings;          // of doubtful settings
  std::map<std::string, std::string> places;  // by flag: "FILE:LINE: " where the file set it
};

struct NodeOptions {
  std::string name;  // empty: made from the node id
  std::string data = "./brigade-data";
  std::string cluster = "brigade";
  std::vector<std::string> seeds;  // host:port, as given
  std::string seed_dns;            // name:port; each of its addresses is a seed
  std::optional<std::uint32_t> expect;
  bool guest = false;
  std::string peer = "127.0.0.1:7420";
  std::string advertise;                 // empty: the bound peer address
  std::string keys;                      // a file; empty: BRIGADE_KEYS, or none
  std::string redis = "127.0.0.1:7421";  // "off": nothing listens
  bool redis_cluster = false;
  bool regional_throttle = false;
  std::string http = "127.0.0.1:7422";
  std::vector<std::string> http_names;
  std::string users;  // a file; empty: everybody may do everything
  EnvoyOptions envoy;
  ClientTlsOptions tls;
  bool insecure = false;  // ports beyond loopback may stay open
  // `brigade ratelimit` must start wherever envoyproxy/ratelimit does.
  bool is_drop_in = false;
  std::string region;
  std::string zone;
  // Of a cluster that is founded; unset: ClusterSettings'.
  std::optional<std::uint32_t> shards;
  std::optional<std::uint32_t> replicas;
  std::chrono::nanoseconds replace_after = std::chrono::minutes(10);
  bool has_replace_after = false;     // it was given
  std::chrono::nanoseconds grace{0};  // between SIGTERM and the end of decisions
  OnStop on_stop = OnStop::kKeep;
  std::string limits;               // a file, applied if the cluster has none
  bool apply_limits = true;         // and so are its changes since the last start
  bool names_apply_limits = false;  // the flag was given
  std::chrono::nanoseconds bms_term = std::chrono::seconds(60);
  std::uint32_t breaker_failures = base::BreakerSettings().failures;
  std::chrono::nanoseconds breaker_open = base::BreakerSettings().open;
  std::optional<std::chrono::nanoseconds> breaker_open_max;
  std::optional<std::uint64_t> memory_max;  // see memory_max()
  std::vector<std::string> watch;           // see read_watched()
  std::string bandwidth;                    // see parse_bandwidth(); empty: ask the kernel
  std::string log_level = "info";
  LogFormat log_format = LogFormat::kText;
  bool check_only = false;
  SettingsReport report;
};

// Adds the subcommand `node`, or another one with the same flags; `options` is filled by parsing.
CLI::App* add_node_command(CLI::App& app, NodeOptions& options, const std::string& name = "node",
                           const std::string& help = "run a node in the foreground");

// What CLI11 cannot see: addresses without a port, an unspecified address without --advertise, odd
// names, flags that contradict each other. The message says what to write instead.
base::Status check(const NodeOptions& options);

// Without --breaker-open-max, the longest time is at least that of --breaker-open.
base::BreakerSettings breaker_settings(const NodeOptions& options);

// In bytes; 0: no bound. `available` is the cgroup's limit or the machine's memory, or 0 if
// unknown. The default leaves half of it for what --memory-max does not count.
std::uint64_t memory_max(const NodeOptions& options, std::uint64_t available);

// The newest version of a cluster that this program knows. BRIGADE_TEST_VERSION has it take itself
// for an older or a newer one: for tests of upgrades.
node::ClusterVersion known_version();

}  // namespace brigade::app
