// Users as text: the YAML that operators write (docs/security.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "access/users.h"
#include "base/result.h"

namespace brigade::api {

constexpr std::size_t kUsersFileMaxMib = 16;

// Reads `users: [...]` and `anonymous: [...]` in all documents of the text. The error has a line
// for each mistake, which names `source`, the line, and what was expected.
base::Result<access::Users> read_users(std::string_view text, const std::string& source);

}  // namespace brigade::api
