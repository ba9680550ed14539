#include "cli/command_tree.h"

#include <sstream>
#include <string_view>
#include <utility>

namespace brigade::cli {
namespace {

// The parser's types end in what a validator calls the value: "TEXT:DURATION", "TEXT:{text,json}",
// "UINT:INT in [1 - 9]".
void add_type(const std::string& type, FlagText& flag) {
  const std::string value = type.substr(type.rfind(':') + 1);
  if (value.starts_with('{')) {
    std::istringstream choices(value.substr(1, value.size() - 2));
    for (std::string choice; std::getline(choices, choice, ',');) {
      flag.choices.push_back(choice);
    }
    flag.value = "WORD";
    return;
  }
  const bool number = value.starts_with("INT") || value.starts_with("UINT") || value == "FLOAT";
  flag.value = number ? "N" : value.starts_with("TEXT") ? "TEXT" : value;
}

FlagText flag_text(const CLI::Option& option) {
  FlagText flag{.description = option.get_description(),
                .fallback = option.get_default_str(),
                .required = option.get_required()};
  if (option.get_type_size() != 0) {
    add_type(option.get_type_name(), flag);
  }
  if (option.get_positional()) {
    flag.name = option.get_name(true);
    flag.value.clear();
  } else {
    flag.name = "--" + option.get_lnames().front();
  }
  return flag;
}

// Groups of flags are nameless commands to the parser, each with a --help that means nothing.
void add_options(const CLI::App& app, CommandText& command) {
  for (const CLI::Option* option : app.get_options()) {
    if (app.get_name().empty() && app.get_parent() != nullptr && option == app.get_help_ptr()) {
      continue;
    }
    (option->get_positional() ? command.arguments : command.flags).push_back(flag_text(*option));
  }
  for (const CLI::App* group : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (group->get_name().empty()) {
      add_options(*group, command);
    }
  }
}

void add_all(const CommandText& command, std::vector<const CommandText*>& all) {
  all.push_back(&command);
  for (const CommandText& below : command.commands) {
    add_all(below, all);
  }
}

}  // namespace

CommandText command_tree(const CLI::App& app, const std::string& path) {
  CommandText command{.path = path, .description = app.get_description()};
  add_options(app, command);
  for (const CLI::App* below : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (!below->get_name().empty()) {
      command.commands.push_back(command_tree(*below, path + " " + below->get_name()));
    }
  }
  return command;
}

std::vector<const CommandText*> all_commands(const CommandText& top) {
  std::vector<const CommandText*> all;
  add_all(top, all);
  return all;
}

}  // namespace brigade::cli
