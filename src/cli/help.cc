#include "cli/help.h"

#include <algorithm>
#include <array>
#include <memory>
#include <sstream>

#include "cli/usage_errors.h"

namespace brigade::cli {
namespace {

struct HelpGroup {
  const char* title;
  const char* commands;  // separated by spaces
};

constexpr std::array kHelpGroups{
    HelpGroup{"Run a node", "node ratelimit"},
    HelpGroup{"See the cluster", "status top health members shards events"},
    HelpGroup{"Declare and inspect limits", "limit limits explain buckets"},
    HelpGroup{"Take tokens", "acquire settle renew"},
    HelpGroup{"Look after customers",
              "usage refused plan credit notices block unblock bans unban forget"},
    HelpGroup{"Step in by hand", "override reset transfer"},
    HelpGroup{"Maintain the cluster", "drain leave remove recover backup restore"},
    HelpGroup{"Secure it", "user keys"},
    HelpGroup{"Try limits on recorded traffic", "simulate replay forecast"},
    HelpGroup{"About this program", "help version man completion"}};

constexpr auto kFirstSteps = std::to_array<std::string_view>({
    "brigade node",
    "brigade limit apply limits.yaml",
    "brigade acquire api --key alice",
    "brigade status",
});

// An example belongs to the command that it begins with.
constexpr auto kExamples = std::to_array<std::string_view>({
    "brigade node",
    "brigade node --name n1 --peer 10.0.0.1:7420 --keys keys "
    "--seed 10.0.0.1:7420,10.0.0.2:7420,10.0.0.3:7420",
    "brigade ratelimit --envoy-config rules",
    "brigade status",
    "brigade status --all --node 10.0.0.2:7422",
    "brigade top --once",
    "brigade health --cluster",
    "brigade members --json",
    "brigade shards",
    "brigade events",
    "brigade limit apply limits.yaml",
    "brigade limit apply limits.yaml --diff --prune",
    "brigade limit list",
    "brigade limit get api",
    "brigade limit delete api",
    "brigade limits",
    "brigade explain api --key alice",
    "brigade buckets site",
    "brigade acquire api --key alice",
    "brigade acquire api --key alice --cost 20 --reserve",
    "brigade settle \"$reservation\" 12",
    "brigade renew \"$reservation\"",
    "brigade usage --key alice",
    "brigade usage calls --over 80",
    "brigade usage calls --period previous --csv",
    "brigade refused api",
    "brigade plan set alice pro",
    "brigade plan set alice pro --for 14d",
    "brigade plan clear alice --at-period-end",
    "brigade plan list --csv",
    "brigade plan import customers.csv --diff",
    "brigade block alice --reason unpaid",
    "brigade unblock alice",
    "brigade forget alice --reason 'ticket 17'",
    "brigade credit calls --key alice --add 5000 --id invoice-17",
    "brigade notices calls --follow",
    "brigade bans api",
    "brigade unban api --key alice",
    "brigade override set api --key alice --rate 50/s --burst 100 --for 1h --reason launch",
    "brigade override set site --node n2 --pin 100 --reason 'slow link'",
    "brigade override list",
    "brigade override clear api --key alice",
    "brigade reset api --key alice",
    "brigade transfer site --from n2 --to n1 --tokens 10",
    "brigade drain --node 10.0.0.2:7422",
    "brigade leave n3",
    "brigade remove n3",
    "brigade recover --all",
    "brigade backup brigade.backup",
    "brigade restore brigade.backup",
    "brigade user new shop users.yaml --may decide --limits 'shop/*'",
    "brigade user list users.yaml",
    "brigade keys new keys",
    "brigade keys status",
    "brigade keys prune keys",
    "brigade keys ca keys",
    "brigade keys guest keys guest.keys",
    "brigade simulate access.log --per key --rate 100/m",
    "brigade simulate access.log --per key --refuse-at-most 0.1%",
    "brigade replay access.log --limit site --speed 10",
    "brigade forecast load.csv --horizon 5 --season 1440",
    "brigade help limit apply",
    "brigade version",
    "brigade man",
    "brigade completion bash",
});

std::vector<const CLI::App*> commands_below(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* one) { return !one->get_name().empty(); });
}

const CLI::App* command_named(const CLI::App& app, const std::string& name) {
  const auto all = commands_below(app);
  const auto found = std::ranges::find(all, name, &CLI::App::get_name);
  return found == all.end() ? nullptr : *found;
}

// Scripts find the commands and flags of a release under the parser's headings, indented by two.
// So the examples stand above those headings, and the titles of groups are not indented.
class HelpFormat : public CLI::Formatter {
 public:
  std::string make_usage(const CLI::App* app, std::string /*name*/) const override {
    std::string text = '\n' + Formatter::make_usage(app, called(*app)) + "\nExamples:\n";
    for (const std::string_view example : examples_of(called(*app))) {
      text.append("  ").append(example).append("\n");
    }
    return text;
  }

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) {
      return Formatter::make_subcommands(app, mode);
    }
    std::string text = "\nSubcommands:\n";
    for (const auto& [title, commands] : kHelpGroups) {
      text.append("\n").append(title).append("\n");
      std::istringstream names(commands);
      for (std::string name; names >> name;) {
        if (const CLI::App* command = command_named(*app, name)) {
          text += make_subcommand(command);
        }
      }
    }
    return text + "\n`brigade help COMMAND` has the options and examples of a command.\n";
  }

  std::string make_subcommand(const CLI::App* command) const override {
    constexpr std::size_t kNameWidth = 12;
    std::string name = command->get_name() + "  ";
    name.resize(std::max(name.size(), kNameWidth), ' ');
    return "  " + name + command->get_description() + '\n';
  }
};

}  // namespace

void format_help(CLI::App& app) {
  app.formatter(std::make_shared<HelpFormat>());
}

std::vector<std::string_view> examples_of(const std::string& command) {
  if (command == "brigade") {
    return {kFirstSteps.begin(), kFirstSteps.end()};
  }
  std::vector<std::string_view> found;
  for (const std::string_view example : kExamples) {
    if (example == command || example.starts_with(command + ' ')) {
      found.push_back(example);
    }
  }
  return found;
}

Outcome help_outcome(const CLI::App& app, const std::vector<std::string>& words) {
  if (const auto mistake = mistake_in(app, words)) {
    return {.exit_code = kFailed, .out = {}, .err = "brigade: " + *mistake + '\n'};
  }
  const CLI::App* command = &app;
  for (const std::string& word : words) {
    if (const CLI::App* below = command_named(*command, word)) {
      command = below;
    }
  }
  // App::help would explain the command that runs, which is `help`.
  return {.exit_code = kOk,
          .out = command->get_formatter()->make_help(command, "", CLI::AppFormatMode::Normal),
          .err = {}};
}

}  // namespace brigade::cli
