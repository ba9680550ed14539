#include "app/envoy/ignored_variables.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <sstream>
#include <string_view>

namespace brigade::app {
namespace {

struct IgnoredGroup {
  // Separated by spaces. `NAME=value`: that value asks for what Brigade does.
  std::string_view names;
  std::string_view instead;
};

// All of the reference's settings.go that ratelimit_environment.cc does not read.
constexpr std::array<IgnoredGroup, 11> kIgnoredGroups{{
    {"BACKEND_TYPE CACHE_KEY_PREFIX EXPIRATION_JITTER_MAX_SECONDS LOCAL_CACHE_SIZE_IN_BYTES=0 "
     "REDIS_SOCKET_TYPE REDIS_TYPE REDIS_URL REDIS_POOL_SIZE REDIS_AUTH REDIS_TLS "
     "REDIS_TLS_CLIENT_CERT REDIS_TLS_CLIENT_KEY REDIS_TLS_CACERT "
     "REDIS_TLS_SKIP_HOSTNAME_VERIFICATION REDIS_PIPELINE_WINDOW REDIS_PIPELINE_LIMIT "
     "REDIS_CLUSTER_PIPELINE_PARALLELISM REDIS_SENTINEL_AUTH REDIS_HEALTH_CHECK_ACTIVE_CONNECTION "
     "REDIS_TIMEOUT REDIS_POOL_ON_EMPTY_BEHAVIOR REDIS_STARTUP_INITIAL_INTERVAL "
     "REDIS_STARTUP_MAX_INTERVAL REDIS_STARTUP_MAX_ELAPSED_TIME REDIS_PERSECOND "
     "REDIS_PERSECOND_SOCKET_TYPE REDIS_PERSECOND_TYPE REDIS_PERSECOND_URL "
     "REDIS_PERSECOND_POOL_SIZE REDIS_PERSECOND_AUTH REDIS_PERSECOND_TLS "
     "REDIS_PERSECOND_SENTINEL_AUTH REDIS_PERSECOND_PIPELINE_WINDOW REDIS_PERSECOND_PIPELINE_LIMIT "
     "REDIS_PERSECOND_CLUSTER_PIPELINE_PARALLELISM REDIS_PERSECOND_TIMEOUT "
     "REDIS_PERSECOND_POOL_ON_EMPTY_BEHAVIOR MEMCACHE_HOST_PORT MEMCACHE_MAX_IDLE_CONNS "
     "MEMCACHE_SRV MEMCACHE_SRV_REFRESH MEMCACHE_TLS MEMCACHE_TLS_CLIENT_CERT "
     "MEMCACHE_TLS_CLIENT_KEY MEMCACHE_TLS_CACERT MEMCACHE_TLS_SKIP_HOSTNAME_VERIFICATION",
     "Brigade keeps the counts itself"},
    {"USE_STATSD=false USE_DOG_STATSD=false USE_DOG_STATSD_MOGRIFIERS STATSD_HOST STATSD_PORT "
     "STATS_FLUSH_INTERVAL",
     "nothing is sent to statsd; scrape /metrics"},
    {"DISABLE_STATS=false EXTRA_TAGS PROMETHEUS_MAPPER_YAML",
     "/metrics always has the same names and labels"},
    {"PROMETHEUS_RESPONSE_TIME_AS_MILLISECONDS=false",
     "response times are in brigade_decision_seconds"},
    {"TRACING_ENABLED=false TRACING_SERVICE_NAME TRACING_SERVICE_NAMESPACE "
     "TRACING_SERVICE_INSTANCE_ID TRACING_EXPORTER_PROTOCOL TRACING_SAMPLING_RATE",
     "Brigade exports no traces"},
    {"GRPC_MAX_CONNECTION_AGE GRPC_MAX_CONNECTION_AGE_GRACE",
     "connections are not closed for their age; set max_connection_duration in Envoy"},
    {"RUNTIME_IGNOREDOTFILES=true", "files whose names begin with a dot are never read"},
    {"CONFIG_GRPC_XDS_SERVER_CONNECT_RETRY_INTERVAL",
     "XDS_CLIENT_BACKOFF_INITIAL_INTERVAL says when the server is tried again"},
    {"XDS_CLIENT_BACKOFF_RANDOM_FACTOR", "the wait doubles with each try"},
    {"XDS_CLIENT_BACKOFF_JITTER=true", "waits are always drawn at random"},
    {"XDS_CLIENT_MAX_MSG_SIZE_IN_BYTES=16777216", "messages of up to 16 MiB are taken"},
}};

bool asks_for(std::string value, std::string_view usual) {
  std::transform(value.begin(), value.end(), value.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return value == usual || (usual == "true" && (value == "t" || value == "1")) ||
         (usual == "false" && (value == "f" || value == "0"));
}

}  // namespace

std::vector<std::string> ignored_variables(const Environment& environment) {
  std::vector<std::string> lines;
  for (const IgnoredGroup& group : kIgnoredGroups) {
    std::string set;
    std::istringstream words{std::string(group.names)};
    for (std::string word; words >> word;) {
      const std::string name = word.substr(0, word.find('='));
      const std::string usual = word.substr(std::min(word.size(), name.size() + 1));
      const std::string value = environment(name.c_str());
      if (!value.empty() && !asks_for(value, usual)) {
        set += (set.empty() ? "" : ", ") + name;
      }
    }
    if (!set.empty()) {
      lines.push_back(set + ": IGNORED: " + std::string(group.instead));
    }
  }
  return lines;
}

}  // namespace brigade::app
