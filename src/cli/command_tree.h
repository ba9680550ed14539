// The command line as plain values, for texts that are made from it and so never differ from it:
// the man page and shell completions.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace brigade::cli {

struct FlagText {
  std::string name;                  // "--json"; of an argument "LIMIT"
  std::string value;                 // what follows it: "DURATION"; empty if nothing does
  std::vector<std::string> choices;  // the only values, if they can be counted
  std::string description;
  std::string fallback;  // what holds without it
  bool required = false;
};

struct CommandText {
  std::string path;  // "brigade limit apply"
  std::string description;
  std::vector<FlagText> arguments;
  std::vector<FlagText> flags;
  std::vector<CommandText> commands;

  // Its last word.
  [[nodiscard]] std::string name() const { return path.substr(path.rfind(' ') + 1); }
};

CommandText command_tree(const CLI::App& app, const std::string& path = "brigade");
// The command, those below it, those below these: each before its own.
std::vector<const CommandText*> all_commands(const CommandText& top);

}  // namespace brigade::cli
