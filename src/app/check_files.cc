#include "app/check_files.h"

#include <asio/io_context.hpp>

#include "api/config/input_file.h"
#include "api/config/limits_file.h"
#include "api/config/users_file.h"
#include "app/cluster/keys_file.h"
#include "app/envoy/rules_folder.h"
#include "app/exposure.h"
#include "secure/secret_file.h"

namespace brigade::app {

std::vector<std::string> problems_in_files(const NodeOptions& options) {
  std::vector<std::string> problems = options.report.warnings;
  const auto passes = [&problems](const auto& result) {
    if (!result) {
      problems.push_back(result.error().message);
    }
    return result.has_value();
  };
  asio::io_context io;
  if (KeysFile keys(io, options.keys, options.guest); passes(keys.open())) {
    passes(check_exposure(options, keys.keys()));
  }
  if (!options.limits.empty()) {
    if (const auto text = api::read_input_file(options.limits, api::kLimitsFileMaxMib);
        passes(text)) {
      passes(api::read_limits(*text, options.limits));
    }
  }
  if (!options.users.empty()) {
    const auto file = secure::read_secret_file(options.users, "--users " + options.users,
                                               api::kUsersFileMaxMib << 20U);
    if (passes(file)) {
      passes(api::read_users(file->text, options.users));
    }
  }
  if (const EnvoyOptions& port = options.envoy; !port.config.empty()) {
    const auto files = read_rules_folder({.path = port.config, .siblings = port.config_siblings});
    if (passes(files)) {
      passes(envoy::read_rules(
          *files, {.merge_domains = port.merge_domains, .keep_metadata = port.dynamic_metadata}));
    }
  }
  return problems;
}

}  // namespace brigade::app
