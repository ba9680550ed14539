// help, version, man, completion: texts made from the command line itself.
#include <memory>
#include <string>
#include <vector>

#include "cli/commands.h"
#include "cli/completions.h"
#include "cli/flags.h"
#include "cli/help.h"
#include "cli/man_page.h"

namespace brigade::cli {

void add_document_commands(CLI::App& app, int& exit_code) {
  CLI::App* help = app.add_subcommand("help", "list the commands, or explain one");
  const auto words = std::make_shared<std::vector<std::string>>();
  help->add_option("COMMAND", *words, "such as `status` or `limit apply`");
  help->callback([&app, words, &exit_code] { exit_code = tell(help_outcome(app, *words)); });
  app.add_subcommand("version", "print the version and the commit")->callback([&app, &exit_code] {
    exit_code = tell({.exit_code = kOk, .out = app.version() + '\n', .err = {}});
  });
  app.add_subcommand("man", "print the man page")->callback([&app, &exit_code] {
    exit_code =
        tell({.exit_code = kOk, .out = man_page(command_tree(app), app.version()), .err = {}});
  });
  CLI::App* completion = app.add_subcommand("completion", "print the completions of a shell");
  const auto shell = std::make_shared<std::string>();
  completion->add_option("SHELL", *shell, "bash, zsh or fish")
      ->required()
      ->transform(CLI::IsMember({"bash", "zsh", "fish"}, CLI::ignore_case));
  completion->callback([&app, shell, &exit_code] {
    exit_code = tell({.exit_code = kOk, .out = completions(command_tree(app), *shell), .err = {}});
  });
}

}  // namespace brigade::cli
