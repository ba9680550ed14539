// The token that client commands show to nodes. Never a flag with the token itself: every user of
// the machine sees the arguments of commands.
#pragma once

#include <string>

#include "base/result.h"

namespace brigade::cli {

// Of `file` (--token-file), else of BRIGADE_TOKEN, else of ~/.config/brigade/token if that is
// there; empty when nobody says one. Errors: a file that cannot be read, a text that is no whole
// token.
base::Result<std::string> own_token(const std::string& file);

}  // namespace brigade::cli
