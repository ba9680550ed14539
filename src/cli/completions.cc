#include "cli/completions.h"

#include <string_view>
#include <vector>

namespace brigade::cli {
namespace {

// In single quotes; `quote` is how the shell writes one inside.
std::string quoted(std::string_view text, std::string_view quote) {
  std::string out = "'";
  for (const char c : text) {
    if (c == '\'') {
      out += quote;
    } else {
      out += c;
    }
  }
  return out + "'";
}

std::string in_posix(std::string_view text) {
  return quoted(text, "'\\''");
}
std::string in_fish(std::string_view text) {
  return quoted(text, "\\'");
}

std::string list_text(const std::vector<std::string>& words, std::string_view between) {
  std::string out;
  for (const std::string& word : words) {
    out += (out.empty() ? "" : std::string(between)) + word;
  }
  return out;
}

// Paths of all commands below `brigade`, quoted.
std::vector<std::string> paths(const CommandText& brigade) {
  std::vector<std::string> found;
  for (const CommandText* command : all_commands(brigade)) {
    if (command != &brigade) {
      found.push_back(in_posix(command->path));
    }
  }
  return found;
}

// How a word that may come next is written: with or without what it means.
using OwnerReport = std::string (*)(const std::string& name, const std::string& meaning);

std::string plain_word(const std::string& name, const std::string& /*meaning*/) {
  return name;
}
std::string explained_word(const std::string& name, const std::string& meaning) {
  return in_posix(name + ":" + meaning);
}

// What its argument may be; nothing if that cannot be counted.
std::vector<std::string> choices_of(const CommandText& command) {
  return command.arguments.empty() ? std::vector<std::string>() : command.arguments[0].choices;
}

std::string words_of(const CommandText& command, OwnerReport word) {
  std::vector<std::string> words;
  words.reserve(command.commands.size() + command.flags.size());
  for (const CommandText& below : command.commands) {
    words.push_back(word(below.name(), below.description));
  }
  for (const std::string& choice : choices_of(command)) {
    words.push_back(word(choice, ""));
  }
  for (const FlagText& flag : command.flags) {
    words.push_back(word(flag.name, flag.description));
  }
  return list_text(words, " ");
}

// The arms of `case "$at $before"` for flags that take a value, then those of `case "$at"`. bash
// and zsh read them alike.
std::string arms(const CommandText& brigade, OwnerReport word) {
  std::string values;
  std::vector<std::string> free;
  std::string commands;
  for (const CommandText* command : all_commands(brigade)) {
    for (const FlagText& flag : command->flags) {
      const std::string after = in_posix(command->path + " " + flag.name);
      if (!flag.choices.empty()) {
        values += "    " + after + ") found=(" + list_text(flag.choices, " ") + ") ;;\n";
      } else if (!flag.value.empty()) {
        free.push_back(after);
      }
    }
    // What is no flag here may be an argument: often a file.
    const bool open = !command->arguments.empty() && choices_of(*command).empty();
    const char* const pattern = open ? "-*" : "*";
    commands += "      " + in_posix(command->path + ": ") + pattern + ") found=(" +
                words_of(*command, word) + ") ;;\n";
  }
  return values + "    " + list_text(free, " | ") + ") ;;\n    *) case \"$at: $current\" in\n" +
         commands + "    esac ;;\n";
}

// The command that the words before the current one name.
std::string step_into(const CommandText& brigade, const std::string& word) {
  return "    case \"$at " + word + "\" in\n      " + list_text(paths(brigade), " | ") +
         ") at=\"$at " + word + "\" ;;\n    esac\n";
}

std::string bash(const CommandText& brigade) {
  return "# Made by `brigade completion bash`.\n"
         "_brigade() {\n"
         "  local at=brigade i found=()\n"
         "  local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}\n"
         "  for ((i = 1; i < COMP_CWORD; i++)); do\n" +
         step_into(brigade, "${COMP_WORDS[i]}") +
         "  done\n"
         "  case \"$at $before\" in\n" +
         arms(brigade, &plain_word) +
         "  esac\n"
         "  mapfile -t COMPREPLY < <(compgen -W \"${found[*]}\" -- \"$current\")\n"
         "}\n"
         "complete -o default -F _brigade brigade\n";
}

std::string zsh(const CommandText& brigade) {
  return "#compdef brigade\n"
         "# Made by `brigade completion zsh`.\n"
         "_brigade() {\n"
         "  local at=brigade i\n"
         "  local -a found\n"
         "  local current=${words[CURRENT]} before=${words[CURRENT - 1]}\n"
         "  for ((i = 2; i < CURRENT; i++)); do\n" +
         step_into(brigade, "${words[i]}") +
         "  done\n"
         "  case \"$at $before\" in\n" +
         arms(brigade, &explained_word) +
         "  esac\n"
         "  if ((${#found})); then _describe brigade found; else _files; fi\n"
         "}\n"
         "if [ \"${funcstack[1]}\" = _brigade ]; then _brigade; else compdef _brigade brigade; "
         "fi\n";
}

std::string fish(const CommandText& brigade) {
  std::string out =
      "# Made by `brigade completion fish`.\n"
      "function __brigade_at\n"
      "  set -l at brigade\n"
      "  for word in (commandline -opc)[2..-1]\n"
      "    switch \"$at $word\"\n"
      "      case " +
      list_text(paths(brigade), " ") +
      "\n        set at \"$at $word\"\n"
      "    end\n"
      "  end\n"
      "  test \"$at\" = \"$argv\"\n"
      "end\n";
  for (const CommandText* command : all_commands(brigade)) {
    const std::string here =
        "complete -c brigade -n " + in_fish("__brigade_at " + command->path) + " ";
    if (command->arguments.empty()) {
      out += here + "-f\n";
    }
    for (const std::string& choice : choices_of(*command)) {
      out += here;
      out += "-f -a " + choice + "\n";
    }
    for (const CommandText& below : command->commands) {
      out += here + "-a " + below.name() + " -d " + in_fish(below.description) + "\n";
    }
    for (const FlagText& flag : command->flags) {
      out += here + "-l " + flag.name.substr(2);
      if (!flag.choices.empty()) {
        out += " -x -a " + in_fish(list_text(flag.choices, " "));
      } else if (!flag.value.empty()) {
        out += " -r";
      }
      out += " -d " + in_fish(flag.description) + "\n";
    }
  }
  return out;
}

}  // namespace

std::string completions(const CommandText& brigade, const std::string& shell) {
  return shell == "bash" ? bash(brigade) : shell == "zsh" ? zsh(brigade) : fish(brigade);
}

}  // namespace brigade::cli
