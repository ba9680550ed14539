#include <filesystem>
#include <fstream>
#include <map>

#include <doctest/doctest.h>

#include "app/envoy/ratelimit_environment.h"
#include "app/envoy/rules_folder.h"

namespace brigade::app::envoy_options_test {

using Variables = std::map<std::string, std::string>;

std::string mistake_in(const Variables& variables, NodeOptions& options) {
  const auto status = read_ratelimit_environment(
      [&](const char* name) {
        const auto found = variables.find(name);
        return found == variables.end() ? std::string() : found->second;
      },
      options);
  return status ? "" : status.error().message;
}

TEST_CASE("the variables of Istio's sample start the same ports") {
  NodeOptions options;
  CHECK(mistake_in({{"LOG_LEVEL", "debug"},
                    {"REDIS_SOCKET_TYPE", "tcp"},
                    {"REDIS_URL", "redis:6379"},
                    {"USE_STATSD", "false"},
                    {"RUNTIME_ROOT", "/data"},
                    {"RUNTIME_SUBDIRECTORY", "ratelimit"},
                    {"RUNTIME_WATCH_ROOT", "false"},
                    {"RUNTIME_IGNOREDOTFILES", "true"},
                    {"HOST", "::"},
                    {"GRPC_HOST", "::"}},
                   options) == "");
  CHECK(options.envoy.listen == std::vector<std::string>{"[::]:8081", "[::]:8080", "[::]:6070"});
  CHECK_FALSE(options.envoy.config_siblings);
  REQUIRE(options.envoy.warnings.size() == 1);
  CHECK(options.envoy.warnings[0].starts_with("REDIS_SOCKET_TYPE, REDIS_URL: IGNORED"));
  CHECK(options.envoy.config == "/data/ratelimit/config");
  CHECK(options.log_level == "debug");
  CHECK(options.envoy.headers[0].empty());
}

TEST_CASE("the variables that Envoy Gateway sets ask for its rules, under TLS both ways") {
  NodeOptions options;
  CHECK(mistake_in({{"RUNTIME_ROOT", "/data"},
                    {"RUNTIME_SUBDIRECTORY", "ratelimit"},
                    {"CONFIG_TYPE", "GRPC_XDS_SOTW"},
                    {"CONFIG_GRPC_XDS_SERVER_URL", "envoy-gateway:18001"},
                    {"CONFIG_GRPC_XDS_NODE_ID", "envoy-ratelimit"},
                    {"GRPC_SERVER_USE_TLS", "true"},
                    {"GRPC_SERVER_TLS_CERT", "/certs/tls.crt"},
                    {"GRPC_SERVER_TLS_KEY", "/certs/tls.key"},
                    {"GRPC_SERVER_TLS_CA_CERT", "/certs/ca.crt"},
                    {"CONFIG_GRPC_XDS_SERVER_USE_TLS", "true"},
                    {"CONFIG_GRPC_XDS_CLIENT_TLS_CERT", "/certs/tls.crt"},
                    {"CONFIG_GRPC_XDS_CLIENT_TLS_KEY", "/certs/tls.key"},
                    {"CONFIG_GRPC_XDS_SERVER_TLS_CACERT", "/certs/ca.crt"},
                    {"FORCE_START_WITHOUT_INITIAL_CONFIG", "true"},
                    {"XDS_CLIENT_BACKOFF_MAX_INTERVAL", "30s"}},
                   options) == "");
  CHECK(check(options).has_value());
  CHECK(options.envoy.config.empty());
  const XdsOptions& xds = options.envoy.xds;
  CHECK(xds.server == "envoy-gateway:18001");
  CHECK(xds.node == "envoy-ratelimit");
  CHECK(xds.tls);
  CHECK(xds.authority == "/certs/ca.crt");
  CHECK(xds.certificate == "/certs/tls.crt");
  CHECK(xds.key == "/certs/tls.key");
  CHECK(xds.retry_max == std::chrono::seconds(30));
  CHECK(options.tls.mode == ClientTlsOptions::Mode::kOptional);  // probes speak in the clear
  CHECK(options.tls.certificate == "/certs/tls.crt");
}

TEST_CASE("rules are in a folder or come from a server") {
  NodeOptions options;
  options.envoy.listen = {"127.0.0.1:0"};
  CHECK_FALSE(check(options));
  options.envoy.xds.server = "here:1";
  CHECK(check(options).has_value());
  options.envoy.config = "rules";
  CHECK_FALSE(check(options));
}

TEST_CASE("a variable that asks for what there is not is told") {
  NodeOptions options;
  CHECK(mistake_in({{"CONFIG_TYPE", "ETCD"}}, options).starts_with("CONFIG_TYPE: "));
  CHECK(mistake_in({{"GRPC_CLIENT_TLS_CACERT", "a"}}, options).starts_with("GRPC_CLIENT_TLS_CAC"));
  CHECK(mistake_in({{"CONFIG_TYPE", "GRPC_XDS_SOTW"}, {"XDS_CLIENT_BACKOFF_MAX_INTERVAL", "soon"}},
                   options)
            .starts_with("XDS_CLIENT_BACKOFF_MAX_INTERVAL: expected a duration"));
  CHECK(mistake_in({{"GRPC_UDS", "/tmp/a"}}, options).starts_with("GRPC_UDS"));
  CHECK(mistake_in({{"GRPC_SERVER_USE_TLS", "ture"}}, options) ==
        "GRPC_SERVER_USE_TLS: expected true or false, got 'ture'");
}

TEST_CASE("variables follow the common grammar") {
  NodeOptions options;
  CHECK(mistake_in({{"SHADOW_MODE", "Yes"},
                    {"NEAR_LIMIT_RATIO", "75%"},
                    {"CONFIG_TYPE", "GRPC_XDS_SOTW"},
                    {"XDS_CLIENT_BACKOFF_MAX_INTERVAL", "2 minutes"}},
                   options) == "");
  CHECK(options.envoy.warnings.empty());
  CHECK(options.envoy.shadow);
  CHECK(options.envoy.near_limit_ratio == 0.75);
  CHECK(options.envoy.xds.retry_max == std::chrono::minutes(2));
}

TEST_CASE("each variable that cannot be honoured is named, without its value") {
  NodeOptions options;
  CHECK(mistake_in({{"REDIS_AUTH", "secret"},
                    {"USE_STATSD", "TRUE"},
                    {"TRACING_ENABLED", "0"},
                    {"NEAR_LIMIT_RATIO", "most"}},
                   options) == "");
  std::string names;
  for (const std::string& warning : options.envoy.warnings) {
    names += warning.substr(0, warning.find(": IGNORED")) + " ";
    CHECK(warning.find("secret") == std::string::npos);
  }
  CHECK(names == "REDIS_AUTH USE_STATSD NEAR_LIMIT_RATIO ");
}

TEST_CASE("addresses and durations are read as Go reads them") {
  const auto xds = [](const char* name, const char* value) {
    NodeOptions options;
    CHECK(mistake_in({{"CONFIG_TYPE", "GRPC_XDS_SOTW"}, {name, value}}, options) == "");
    return options.envoy.xds;
  };
  for (const char* target :
       {"a:443", "a", "dns:a:443", "dns:///a", "dns://8.8.8.8:53/a:443", "passthrough:///a:443"}) {
    CHECK(xds("CONFIG_GRPC_XDS_SERVER_URL", target).server == "a:443");
  }
  CHECK(xds("CONFIG_GRPC_XDS_SERVER_URL", "dns:18000").server == "dns:18000");
  CHECK(xds("CONFIG_GRPC_XDS_SERVER_URL", "dns:///[::1]:1").server == "[::1]:1");
  for (const char* duration : {"1m30s", "1.5m", "90000ms", "+0h90s0ns"}) {
    CHECK(xds("XDS_CLIENT_BACKOFF_MAX_INTERVAL", duration).retry_max == std::chrono::seconds(90));
  }
  CHECK(xds("XDS_CLIENT_BACKOFF_MAX_INTERVAL", "0").retry_max == XdsOptions().retry_max);
  NodeOptions options;
  CHECK(mistake_in({{"HOST", "0.0.0.0"}, {"GRPC_HOST", "127.0.0.1"}, {"USE_PROMETHEUS", "true"}},
                   options) == "");
  CHECK(options.envoy.listen ==
        std::vector<std::string>{"127.0.0.1:8081", "[::]:8080", "[::]:6070", "[::]:9090"});
}

TEST_CASE("all files below a folder have rules, but those that a ConfigMap hides") {
  namespace fs = std::filesystem;
  const fs::path folder = fs::temp_directory_path() / "brigade-rules-folder-test";
  fs::remove_all(folder);
  fs::create_directories(folder / "..2026_01" / "deep");
  fs::create_directories(folder / "more");
  std::ofstream(folder / "..2026_01" / "b.yaml") << "domain: b";
  std::ofstream(folder / "..2026_01" / "deep" / "c.yaml") << "domain: c";
  fs::create_directory_symlink("..2026_01", folder / "..data");
  fs::create_symlink("..data/b.yaml", folder / "b.yaml");
  std::ofstream(folder / "more" / "a") << "domain: a";
  const auto files = read_rules_folder({.path = folder.string()});
  fs::remove_all(folder);
  REQUIRE(files.has_value());
  REQUIRE(files->size() == 2);
  CHECK((*files)[0].text == "domain: b");
  CHECK((*files)[1].text == "domain: a");
  CHECK(!read_rules_folder({.path = folder.string()}));
}

}  // namespace brigade::app::envoy_options_test
