#include "app/envoy/ratelimit_environment.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "app/envoy/ignored_variables.h"
#include "base/duration_text.h"
#include "base/number.h"
#include "base/value_text.h"

namespace brigade::app {
namespace {

// In Go, no host and 0.0.0.0 listen on IPv6 as well.
std::string listen_address(const std::string& host, const std::string& port) {
  if (host.empty() || host == "0.0.0.0") {
    return "[::]:" + port;
  }
  const bool v6 = host.find(':') != std::string::npos && host.front() != '[';
  return (v6 ? "[" + host + "]" : host) + ":" + port;
}

// HOST:PORT of a gRPC target such as "dns:///host:port"
// (https://github.com/grpc/grpc/blob/master/doc/naming.md).
std::string server_of_target(std::string target, std::vector<std::string>& warnings) {
  if (target.starts_with("dns://") || target.starts_with("passthrough://")) {
    const std::size_t authority = target.find("//") + 2;
    const std::size_t end = std::min(target.find('/', authority), target.size() - 1);
    if (end > authority) {
      warnings.emplace_back(
          "CONFIG_GRPC_XDS_SERVER_URL: the DNS server in it is IGNORED: this machine's is asked");
    }
    target.erase(0, end + 1);
  } else if (target.starts_with("dns:") && !base::read_number(target.substr(4))) {
    target.erase(0, 4);
  }
  const bool has_port = target.find(':') != std::string::npos && !target.ends_with(']');
  return has_port || target.empty() ? target : target + ":443";
}

// Reads variables as the reference does: those that are not set have its defaults.
class Variables {
 public:
  Variables(const Environment& environment, std::vector<std::string>& warnings)
      : environment_(environment), warnings_(warnings) {}

  [[nodiscard]] std::vector<std::string>& warnings() const { return warnings_; }
  // Fails once a flag was neither true nor false: its default might turn TLS off.
  [[nodiscard]] base::Status status() const { return status_; }

  [[nodiscard]] std::string text(const char* name, std::string_view otherwise = {}) const {
    const std::string value = environment_(name);
    return value.empty() ? std::string(otherwise) : value;
  }
  [[nodiscard]] bool flag(const char* name, bool otherwise = false) const {
    const std::string text = environment_(name);
    const auto value = base::parse_boolean(text);
    if (!value && !text.empty()) {
      status_ = base::Error{std::string(name) + ": " + value.error().message};
    }
    return value ? *value : otherwise;
  }
  [[nodiscard]] std::string address(const char* host, const char* port,
                                    std::string_view usual_port) const {
    return listen_address(text(host), text(port, usual_port));
  }

 private:
  const Environment& environment_;
  std::vector<std::string>& warnings_;
  mutable base::Status status_ = base::ok();
};

// What would silently not be so.
base::Status check_supported(const Variables& variables) {
  for (const char* name : {"GRPC_CLIENT_TLS_CACERT", "GRPC_CLIENT_TLS_SAN"}) {
    if (!variables.text(name).empty()) {
      return base::Error{std::string(name) +
                         ": expected nothing: clients show tokens, not certificates: --users"};
    }
  }
  for (const char* name :
       {"CONFIG_GRPC_XDS_NODE_METADATA", "CONFIG_GRPC_XDS_CLIENT_ADDITIONAL_HEADERS"}) {
    if (!variables.text(name).empty()) {
      return base::Error{std::string(name) +
                         ": expected nothing: the xDS server is told no more "
                         "than CONFIG_GRPC_XDS_NODE_ID"};
    }
  }
  if (!variables.text("GRPC_UDS").empty()) {
    return base::Error{"GRPC_UDS: expected nothing: use GRPC_HOST and GRPC_PORT"};
  }
  return base::ok();
}

std::string log_level(const std::string& wanted) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kOthers{
      {{"warning", "warn"}, {"fatal", "error"}, {"panic", "error"}}};
  for (const auto& [theirs, ours] : kOthers) {
    if (wanted == theirs) {
      return std::string(ours);
    }
  }
  return wanted;
}

void read_files(const Variables& variables, EnvoyOptions& envoy) {
  envoy.config = variables.text("RUNTIME_ROOT", "/srv/runtime_data/current");
  for (const std::string& part :
       {variables.text("RUNTIME_SUBDIRECTORY"), variables.text("RUNTIME_APPDIRECTORY", "config")}) {
    envoy.config += part.empty() ? "" : "/" + part;
  }
  envoy.config_siblings = variables.flag("RUNTIME_WATCH_ROOT", true);
}

base::Status read_xds(const Variables& variables, XdsOptions& xds) {
  xds.server = server_of_target(variables.text("CONFIG_GRPC_XDS_SERVER_URL", "localhost:18000"),
                                variables.warnings());
  if (xds.server.empty() || xds.server.starts_with("unix:")) {
    return base::Error{"CONFIG_GRPC_XDS_SERVER_URL: expected HOST:PORT or dns:///HOST:PORT"};
  }
  xds.node = variables.text("CONFIG_GRPC_XDS_NODE_ID", xds.node);
  xds.tls = variables.flag("CONFIG_GRPC_XDS_SERVER_USE_TLS");
  xds.authority = variables.text("CONFIG_GRPC_XDS_SERVER_TLS_CACERT");
  xds.certificate = variables.text("CONFIG_GRPC_XDS_CLIENT_TLS_CERT");
  xds.key = variables.text("CONFIG_GRPC_XDS_CLIENT_TLS_KEY");
  xds.name = variables.text("CONFIG_GRPC_XDS_SERVER_TLS_SAN");
  for (const auto& [name, value] :
       {std::pair("XDS_CLIENT_BACKOFF_INITIAL_INTERVAL", &xds.retry_min),
        {"XDS_CLIENT_BACKOFF_MAX_INTERVAL", &xds.retry_max}}) {
    if (const std::string text = variables.text(name); !text.empty()) {
      const auto duration = base::read_duration(text);
      if (!duration) {
        return base::Error{std::string(name) + ": " + duration.error().message};
      }
      *value = duration->count() == 0 ? *value : *duration;  // 0 asks for the default
    }
  }
  return base::ok();
}

base::Status read_rules_source(const Variables& variables, EnvoyOptions& envoy) {
  const std::string type = base::ascii_lower(variables.text("CONFIG_TYPE", "FILE"));
  if (type == "grpc_xds_sotw") {
    return read_xds(variables, envoy.xds);
  }
  if (type != "file") {
    return base::Error{"CONFIG_TYPE: expected FILE or GRPC_XDS_SOTW"};
  }
  read_files(variables, envoy);
  return base::ok();
}

void read_metrics(const Variables& variables, EnvoyOptions& envoy) {
  if (variables.flag("USE_PROMETHEUS")) {
    const std::string address = variables.text("PROMETHEUS_ADDR", ":9090");
    const std::size_t colon = address.rfind(':');
    envoy.listen.push_back(colon == std::string::npos ? address
                                                      : listen_address(address.substr(0, colon),
                                                                       address.substr(colon + 1)));
  }
  envoy.metrics_path = variables.text("PROMETHEUS_PATH");
  const auto ratio = base::parse_fraction(variables.text("NEAR_LIMIT_RATIO", "0.8"));
  if (ratio) {
    envoy.near_limit_ratio = *ratio;
  } else {
    envoy.warnings.emplace_back("NEAR_LIMIT_RATIO: IGNORED: " + ratio.error().message);
  }
}

void read_answers(const Variables& variables, EnvoyOptions& envoy) {
  envoy.shadow = variables.flag("SHADOW_MODE");
  envoy.counts_refused = true;
  envoy.spares_others = variables.flag("STOP_CACHE_KEY_INCREMENT_WHEN_OVERLIMIT");
  envoy.quota = variables.flag("QUOTA_MODE");
  envoy.dynamic_metadata = variables.flag("RESPONSE_DYNAMIC_METADATA");
  envoy.healthy_without_rules = variables.flag("FORCE_START_WITHOUT_INITIAL_CONFIG");
  envoy.healthy_needs_domain = variables.flag("HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED");
  if (variables.flag("LIMIT_RESPONSE_HEADERS_ENABLED")) {
    envoy.headers = {variables.text("LIMIT_LIMIT_HEADER", "RateLimit-Limit"),
                     variables.text("LIMIT_REMAINING_HEADER", "RateLimit-Remaining"),
                     variables.text("LIMIT_RESET_HEADER", "RateLimit-Reset")};
  }
}

}  // namespace

std::string process_environment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

base::Status settle_replicas(const Environment& environment, NodeOptions& options) {
  if (!options.seeds.empty() || !options.seed_dns.empty()) {
    return base::ok();
  }
  if (options.expect == 1U) {
    options.expect.reset();  // a node without seeds is alone anyway
    return base::ok();
  }
  for (const char* name :
       {"REDIS_URL", "REDIS_PERSECOND_URL", "MEMCACHE_HOST_PORT", "MEMCACHE_SRV"}) {
    if (!environment(name).empty()) {
      return base::Error{std::string(name) +
                         " is set, but Brigade keeps the counts itself, so each replica would "
                         "admit the whole limit: join the replicas with --seed or --seed-dns, or "
                         "pass --expect 1 if this is the only one"};
    }
  }
  return base::ok();
}

base::Status read_ratelimit_environment(const Environment& environment, NodeOptions& options) {
  EnvoyOptions& envoy = options.envoy;
  envoy.warnings = ignored_variables(environment);
  const Variables variables(environment, envoy.warnings);
  if (auto status = check_supported(variables); !status) {
    return status;
  }
  envoy.listen = {variables.address("GRPC_HOST", "GRPC_PORT", "8081"),
                  variables.address("HOST", "PORT", "8080"),
                  variables.address("DEBUG_HOST", "DEBUG_PORT", "6070")};
  read_metrics(variables, envoy);
  if (auto status = read_rules_source(variables, envoy); !status) {
    return status;
  }
  if (variables.flag("GRPC_SERVER_USE_TLS")) {
    // The other ports stay in the clear there; here one setting is for all.
    options.tls = {.mode = ClientTlsOptions::Mode::kOptional,
                   .certificate = variables.text("GRPC_SERVER_TLS_CERT"),
                   .key = variables.text("GRPC_SERVER_TLS_KEY")};
  }
  envoy.merge_domains = variables.flag("MERGE_DOMAIN_CONFIG");
  read_answers(variables, envoy);
  options.log_level = log_level(base::ascii_lower(variables.text("LOG_LEVEL", options.log_level)));
  if (base::ascii_lower(variables.text("LOG_FORMAT")) == "json") {
    options.log_format = LogFormat::kJson;
  }
  return variables.status();
}

}  // namespace brigade::app
