#include "cli/man_page.h"

#include <string_view>

#include "cli/help.h"

namespace brigade::cli {
namespace {

constexpr std::string_view kAfterCommands = R"(.SH ENVIRONMENT
.TP
.B BRIGADE_NODE
HOST:PORT of the HTTP address that client commands ask, if there is no
.BR \-\-node .
.SH FILES
.TP
.I /etc/brigade/node.conf
settings of the node that
.B brigade.service
runs; each is a flag of
.BR "brigade node" ,
without dashes.
.TP
.I /var/lib/brigade
what that node keeps.
.SH EXIT STATUS
Of client commands: 0 done or admitted; 1 refused, no such thing, or not everywhere yet; 2 usage, an
unreachable node, or one that cannot decide.
.PP
Of
.BR "brigade node" :
0 stopped as told; 2 the next start would end alike; 3 something that may pass.
.SH SEE ALSO
.I /usr/share/doc/brigade/operations.md
)";

// Text for roff: hyphens that can be copied, and no line that is taken for a request.
std::string roff(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool begins_line = out.empty() || out.back() == '\n';
    if (begins_line && (c == '.' || c == '\'')) {
      out += "\\&";
    }
    if (c == '\\') {
      out += "\\e";
    } else if (c == '-') {
      out += "\\-";
    } else {
      out += c;
    }
  }
  return out;
}

std::string about(const FlagText& flag) {
  std::string text = flag.description;
  if (!flag.choices.empty() && text.find(flag.choices.front()) == std::string::npos) {
    text += ":";
    for (const std::string& choice : flag.choices) {
      text += " " + choice;
    }
  }
  if (!flag.fallback.empty()) {
    text += " (default: " + flag.fallback + ")";
  }
  return text + (flag.required && !flag.value.empty() ? "; required" : "");
}

std::string entry(const FlagText& flag) {
  std::string head = flag.name.starts_with('-') ? ".BI \"" : ".IR \"";
  head += roff(flag.name) + "\"";
  if (!flag.value.empty()) {
    head += " \" " + roff(flag.value) + "\"";
  }
  return ".TP\n" + head + "\n" + roff(about(flag)) + "\n";
}

std::string usage(const CommandText& command) {
  std::string line = ".B " + roff(command.path) + "\n";
  for (const FlagText& argument : command.arguments) {
    line += argument.required ? ".I " + roff(argument.name) + "\n"
                              : ".RI [ " + roff(argument.name) + " ]\n";
  }
  for (const FlagText& flag : command.flags) {
    if (flag.required) {
      line += ".BI " + roff(flag.name) + " \" " + roff(flag.value) + "\"\n";
    }
  }
  return line + ".RI [ flags ]\n";
}

}  // namespace

std::string man_page(const CommandText& brigade, const std::string& version) {
  std::string page = ".TH BRIGADE 1 \"\" \"" + roff(version) + "\" \"User commands\"\n" +
                     ".SH NAME\nbrigade \\- a distributed rate limiter\n" +
                     ".SH SYNOPSIS\n.B brigade\n.I command\n.RI [ flags ]\n" +
                     ".SH DESCRIPTION\n.B brigade node\nis one node of a cluster. The other "
                     "commands ask a node over HTTP, or need none.\n.SH COMMANDS\n";
  for (const CommandText* command : all_commands(brigade)) {
    if (!command->commands.empty()) {
      continue;  // what is below it says everything
    }
    page += ".SS " + roff(command->path) + "\n" + usage(*command) + ".PP\n" +
            roff(command->description) + "\n";
    for (const std::string_view example : examples_of(command->path)) {
      page += ".IP\n.B " + roff(example) + "\n";
    }
    for (const FlagText& argument : command->arguments) {
      page += entry(argument);
    }
    for (const FlagText& flag : command->flags) {
      page += flag.name == "--help" ? "" : entry(flag);
    }
  }
  return page + std::string(kAfterCommands);
}

}  // namespace brigade::cli
