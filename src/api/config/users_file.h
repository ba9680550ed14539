// Users as text: the YAML that operators write (docs/security.md).
#pragma once

#include <string>
#include <string_view>

#include "access/users.h"
#include "base/result.h"

namespace brigade::api {

// Reads `users: [...]` and `anonymous: [...]`. The whole text is checked; errors name `source`, the
// line, and what was expected.
base::Result<access::Users> read_users(std::string_view text, const std::string& source);

}  // namespace brigade::api
