// Bytes as text of letters, digits and two signs (RFC 4648).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace brigade::base {

// With - and _, which need no escape anywhere, and without = at the end.
std::string base64url(std::string_view bytes);
// With + and /, and with = at the end.
std::string base64(std::string_view bytes);
// Either alphabet, with or without = at the end; nullopt for anything else.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace brigade::base
