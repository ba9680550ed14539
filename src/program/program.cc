#include "program/program.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>
#include <unistd.h>
#ifdef BRIGADE_STATIC
#include <nss.h>
#endif

#include "app/envoy/data_fallback.h"
#include "app/envoy/ratelimit_environment.h"
#include "app/options.h"
#include "app/run_node.h"
#include "base/printable.h"
#include "cli/commands.h"
#include "cli/forecast/command.h"
#include "cli/help.h"
#include "cli/replay/command.h"
#include "cli/simulate/command.h"
#include "cli/usage_errors.h"

namespace brigade::program {
namespace {

// The arguments. A link named `ratelimit` to this program stands for `brigade ratelimit`: that is
// how images of envoyproxy/ratelimit start it.
std::vector<std::string> words_of(int argc, char** argv) {
  std::vector<std::string> words(argv + std::min(1, argc), argv + argc);
  const std::string_view program = argc > 0 ? argv[0] : "";
  if (program.substr(program.rfind('/') + 1) == "ratelimit") {
    words.insert(words.begin(), "ratelimit");
  }
  return words;
}

// The kernel drops a signal to a container's first process unless that has a handler.
void obey_signals_as_first_process() {
  if (::getpid() == 1) {
    for (const int signal : {SIGTERM, SIGINT}) {
      std::signal(signal, [](int number) { std::_Exit(128 + number); });
    }
  }
}

}  // namespace

int run_program(int argc, char** argv, const std::string& version) {
#ifdef BRIGADE_STATIC
  // nsswitch.conf may name modules of the machine, which another C library than theirs cannot run.
  __nss_configure_lookup("hosts", "files dns");
#endif
  obey_signals_as_first_process();
  CLI::App app("Brigade: a distributed rate limiter", "brigade");
  cli::format_help(app);
  app.set_version_flag("--version", version);
  app.require_subcommand(1);
  app::NodeOptions options;
  CLI::App* node = app::add_node_command(app, options);
  app::NodeOptions ratelimit_options;
  ratelimit_options.on_stop = app::OnStop::kLeave;  // it stands in for pods that have no disks
  const auto environment =
      app::read_ratelimit_environment(app::process_environment, ratelimit_options);
  CLI::App* ratelimit = app::add_node_command(
      app, ratelimit_options, "ratelimit",
      "run a node in place of envoyproxy/ratelimit, by its environment variables");
  int exit_code = 2;
  cli::add_client_commands(app, exit_code);
  forecast::add_forecast_command(app, exit_code);
  replay::add_replay_command(app, exit_code);
  simulate::add_simulate_command(app, exit_code);
  const std::vector<std::string> words = words_of(argc, argv);
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const std::bad_alloc&) {  // the client commands run in there, and a node does not
    std::fputs("brigade: out of memory: give the command more, or split its input\n", stderr);
    return 2;
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) {
      return app.exit(error);  // --help, --version
    }
    const auto mistake = cli::mistake_in(app, words);
    std::fprintf(stderr, "brigade: %s\n", mistake.value_or(cli::told(app, error)).c_str());
    return 2;
  }
  if (ratelimit->parsed()) {
    const auto usable = environment
                            ? app::settle_replicas(app::process_environment, ratelimit_options)
                            : environment;
    if (!usable) {
      std::fprintf(stderr, "brigade ratelimit: %s\n",
                   base::escaped_lines(usable.error().message).c_str());
      return 2;
    }
    // The variables always name rules; a flag that names others wins.
    app::EnvoyOptions& envoy = ratelimit_options.envoy;
    if (ratelimit->count("--envoy-xds") > 0 && ratelimit->count("--envoy-config") == 0) {
      envoy.config.clear();
    } else if (ratelimit->count("--envoy-config") > 0 && ratelimit->count("--envoy-xds") == 0) {
      envoy.xds.server.clear();
    }
    envoy.config_siblings = envoy.config_siblings && ratelimit->count("--envoy-config") == 0;
    if (ratelimit->count("--data") == 0 && ratelimit_options.data == app::NodeOptions().data) {
      app::fall_back_to_writable_data(app::process_environment, ratelimit_options);
    }
    return app::run_node(ratelimit_options);
  }
  return node->parsed() ? app::run_node(options) : exit_code;
}

}  // namespace brigade::program
