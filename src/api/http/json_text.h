// JSON written straight into a buffer, for answers on the acquire path.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/tokens.h"

namespace brigade::api {

// The length of the UTF-8 sequence at the start of `text`; 0 when there is none (overlong forms,
// surrogates and values above U+10FFFF included).
std::size_t utf8_length(std::string_view text);

// Appends a quoted and escaped string. Every sequence of bytes gives valid JSON: what is no UTF-8
// becomes U+FFFD.
void append_json_string(std::string& out, std::string_view text);

// Appends an amount as a decimal number, exact to the micro-token: 12, 0.25, -3.000001.
void append_json_tokens(std::string& out, base::Tokens amount);

}  // namespace brigade::api
