#include "api/http/json_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/text_encoding.h"

namespace brigade::api {

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  while (!text.empty()) {
    const char first = text.front();
    std::size_t length = 1;
    if (first == '"' || first == '\\') {
      out += '\\';
      out += first;
    } else if (first >= ' ' && first <= '~') {
      out += first;
    } else if (length = base::first_character(text).bytes; length == 0) {
      out += "\xEF\xBF\xBD";
    } else {
      base::append_escaped(out, text.substr(0, length));
    }
    text.remove_prefix(std::max<std::size_t>(1, length));
  }
  out += '"';
}

void append_json_tokens(std::string& out, base::Tokens amount) {
  std::int64_t micro = amount.micro();
  if (micro < 0) {
    out += '-';
    micro = -micro;
  }
  out += std::to_string(micro / base::Tokens::kMicro);
  const std::int64_t fraction = micro % base::Tokens::kMicro;
  if (fraction == 0) {
    return;
  }
  std::string decimals = std::to_string(base::Tokens::kMicro + fraction).substr(1);
  decimals.erase(decimals.find_last_not_of('0') + 1);
  out += '.';
  out += decimals;
}

}  // namespace brigade::api
