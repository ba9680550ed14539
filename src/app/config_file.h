// The syntax of node.conf: lines of NAME=VALUE (docs/reference/node.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace brigade::app {

struct ConfigSetting {
  int line = 1;
  std::string name;                 // as a flag has it, without the dashes in front
  std::vector<std::string> values;  // split at commas or blanks, without quotes
  std::string whole;                // the unsplit value, unless it has quotes or brackets
  bool has_value = true;            // false: the name stands alone, which means "true"
  std::string mistake;              // why the line cannot be used
  std::string doubt;                // how it is read, if its author may have meant otherwise
};

// Requires: `text` went through base::decode_text.
std::vector<ConfigSetting> parse_config(std::string_view text);

}  // namespace brigade::app
