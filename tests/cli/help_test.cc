#include "cli/help.h"

#include <CLI/CLI.hpp>
#include <doctest/doctest.h>

#include "app/options.h"
#include "cli/command_tree.h"
#include "cli/commands.h"
#include "cli/forecast/command.h"
#include "cli/replay/command.h"
#include "cli/simulate/command.h"
#include "cli/usage_errors.h"

namespace brigade::cli::help_test {

// All commands of the program. Parsing ends with CLI::Success before a command runs.
struct CommandLine {
  CommandLine() {
    format_help(parser);
    parser.require_subcommand(1);
    app::add_node_command(parser, options);
    app::add_node_command(parser, options, "ratelimit", "another node");
    add_client_commands(parser, exit_code);
    forecast::add_forecast_command(parser, exit_code);
    replay::add_replay_command(parser, exit_code);
    simulate::add_simulate_command(parser, exit_code);
    parser.parse_complete_callback([] { throw CLI::Success(); });
  }

  app::NodeOptions options;
  int exit_code = 0;
  CLI::App parser{"a program", "brigade"};
};

// The command that a line runs, or why it does not parse.
std::string parsed(std::string_view line) {
  CommandLine program;
  try {
    program.parser.parse(std::string(line.substr(line.find(' ') + 1)));
  } catch (const CLI::ParseError& error) {
    if (error.get_name() != "Success") {
      return error.what();
    }
  }
  const CLI::App* command = &program.parser;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
  }
  return called(*command);
}

TEST_CASE("every command has an example, and every example parses as its command") {
  const CommandText tree = command_tree(CommandLine().parser);
  for (const CommandText* command : all_commands(tree)) {
    CAPTURE(command->path);
    CHECK(!examples_of(command->path).empty());
    for (const std::string_view example : examples_of(command->path)) {
      CAPTURE(std::string(example));
      CHECK((parsed(example) + ' ').starts_with(command->path + ' '));
    }
  }
  CHECK(parsed("brigade buckets") == "LIMIT is required");
}

TEST_CASE("every command is listed in one group") {
  const CommandLine program;
  const std::string text = help_outcome(program.parser, {}).out;
  const std::string listed = text.substr(text.find("\nSubcommands:\n"));
  const CommandText tree = command_tree(program.parser);
  for (const CommandText& command : tree.commands) {
    CAPTURE(command.path);
    const std::string entry = "\n  " + command.name() + ' ';
    CHECK(listed.find(entry) != std::string::npos);
    CHECK(listed.find(entry) == listed.rfind(entry));
  }
  CHECK(listed.find("\nSee the cluster\n  status ") != std::string::npos);
}

TEST_CASE("an example is not shown for a command whose name begins alike") {
  CHECK(examples_of("brigade limits") == std::vector<std::string_view>{"brigade limits"});
  for (const std::string_view example : examples_of("brigade limit")) {
    CHECK(example != "brigade limits");
  }
}

TEST_CASE("help explains the command that its words name, or says which word is wrong") {
  const CommandLine program;
  CHECK(help_outcome(program.parser, {"limit", "delete"})
            .out.find("\nUsage: brigade limit delete [OPTIONS] NAME\n\n"
                      "Examples:\n  brigade limit delete api\n") != std::string::npos);
  const Outcome wrong = help_outcome(program.parser, {"limit", "delte"});
  CHECK(wrong.exit_code == kFailed);
  CHECK(wrong.err.starts_with("brigade: unknown command `delte`; did you mean `delete`?"));
}

}  // namespace brigade::cli::help_test
