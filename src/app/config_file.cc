#include "app/config_file.h"

#include <algorithm>
#include <utility>

#include "base/text_encoding.h"
#include "base/value_text.h"

namespace brigade::app {
namespace {

using base::trim_blanks;

constexpr std::string_view kConfigQuotes = "\"'`";
constexpr std::size_t kNowhere = std::string_view::npos;

bool is_comment(std::string_view line) {
  return line.starts_with('#') || line.starts_with(';');
}

bool begins_with_quote(std::string_view text) {
  return !text.empty() && kConfigQuotes.find(text.front()) != kNowhere;
}

// Where the quote at the start of `text` is closed. A backslash escapes a quote, unless no other
// follows.
std::size_t closing_quote(std::string_view text) {
  std::size_t end = text.find(text.front(), 1);
  while (end != kNowhere && text[end - 1] == '\\' && text.find(text.front(), end + 1) != kNowhere) {
    end = text.find(text.front(), end + 1);
  }
  return end;
}

// Requires: `quoted` begins and ends with the same quote.
std::string unquoted(std::string_view quoted) {
  std::string text;
  for (std::size_t i = 1; i + 1 < quoted.size(); ++i) {
    if (quoted[i] != '\\' || quoted[i + 1] != quoted.front() || i + 2 == quoted.size()) {
      text += quoted[i];
    }
  }
  return text;
}

class ConfigParser {
 public:
  explicit ConfigParser(std::string_view text) : rest_(text) {}

  std::vector<ConfigSetting> parse() {
    std::vector<ConfigSetting> settings;
    while (!rest_.empty()) {
      const std::string_view line = next_line();
      const std::string lower = base::ascii_lower(line);
      if (!line.empty() && !is_comment(line) && lower != "[default]" && lower != "[[default]]") {
        settings.push_back(setting_of(line));
      }
    }
    return settings;
  }

 private:
  std::string_view next_line() {
    const std::string_view line = rest_.substr(0, rest_.find('\n'));
    rest_.remove_prefix(std::min(line.size() + 1, rest_.size()));
    ++line_;
    return trim_blanks(line);
  }

  static std::string name_of(std::string_view text) {
    text = trim_blanks(text);
    const bool quoted = begins_with_quote(text) && closing_quote(text) == text.size() - 1;
    text.remove_prefix(text.starts_with("--") ? 2 : 0);
    std::string name = base::ascii_lower(quoted ? unquoted(text) : std::string(text));
    std::replace(name.begin(), name.end(), '_', '-');
    return name;
  }

  // A comment begins with a `#` outside quotes, or with a `;` after a blank.
  static std::string_view without_comment(std::string_view text, ConfigSetting& setting) {
    for (std::size_t at = 0; at < text.size(); ++at) {
      const char before = at == 0 ? '=' : text[at - 1];
      const bool after_blank = before == ' ' || before == '\t';
      const bool begins_value = after_blank || at == 0 || before == ',' || before == '[';
      if (begins_value && begins_with_quote(text.substr(at))) {
        const std::size_t end = closing_quote(text.substr(at));
        at += end == kNowhere ? 0 : end;
      } else if (text[at] == '#' || (text[at] == ';' && after_blank)) {
        if (!begins_value && before != ']' && kConfigQuotes.find(before) == kNowhere) {
          setting.doubt = "`#` begins a comment; put the value in quotes if it belongs to it";
        }
        return trim_blanks(text.substr(0, at));
      }
    }
    return trim_blanks(text);
  }

  static void split(std::string_view text, ConfigSetting& setting, bool in_brackets) {
    const std::string_view separators = in_brackets || text.find(',') != kNowhere ? ",\n" : " \t";
    for (text = trim_blanks(text); !text.empty(); text = trim_blanks(text)) {
      std::size_t end = begins_with_quote(text) ? closing_quote(text) : kNowhere;
      if (end != kNowhere) {
        setting.values.push_back(unquoted(text.substr(0, end + 1)));
        text = trim_blanks(text.substr(end + 1));
        text.remove_prefix(text.starts_with(',') ? 1 : 0);
        continue;
      }
      if (begins_with_quote(text)) {
        setting.doubt = "a quote is not closed";
      }
      end = std::min(text.find_first_of(separators), text.size());
      setting.values.emplace_back(trim_blanks(text.substr(0, end)));
      text.remove_prefix(std::min(end + 1, text.size()));
    }
  }

  void read_list(std::string list, ConfigSetting& setting) {
    while (!list.ends_with(']') && !rest_.empty()) {
      const std::string_view line = next_line();
      if (!line.empty() && !is_comment(line)) {
        list.append("\n").append(without_comment(line, setting));
      }
    }
    if (list.ends_with(']')) {
      split(std::string_view(list).substr(1, list.size() - 2), setting, true);
    } else {
      setting.mistake = "expected `]`: the list is not closed";
    }
  }

  ConfigSetting setting_of(std::string_view line) {
    ConfigSetting setting{.line = line_};
    const std::size_t end = std::min(line.find_first_of("=:#"), line.size());
    setting.name = name_of(line.substr(0, end));
    if (end == line.size() || line[end] == '#') {
      setting.has_value = false;
      setting.values = {"true"};
      return setting;
    }
    const std::string_view value = without_comment(line.substr(end + 1), setting);
    // An address such as [::1]:7420 is no list.
    const bool is_address = value.find("]:") != kNowhere && value.rfind('[') == 0 &&
                            value.find_first_of(kConfigQuotes) == kNowhere;
    if (value.starts_with('[') && !is_address) {
      read_list(std::string(value), setting);
    } else if (value.empty()) {
      setting.values = {""};
    } else {
      split(value, setting, false);
      setting.whole = begins_with_quote(value) ? "" : value;
    }
    if (base::utf8_prefix(value) < value.size()) {
      setting.doubt = "the line is not UTF-8: its bytes are used as they are";
    }
    return setting;
  }

  std::string_view rest_;
  int line_ = 0;
};

}  // namespace

std::vector<ConfigSetting> parse_config(std::string_view text) {
  return ConfigParser(text).parse();
}

}  // namespace brigade::app
