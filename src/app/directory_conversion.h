// Converts a data directory of release b7c2029 at the start (protocol 8.7).
#pragma once

#include <string>

#include "base/result.h"

namespace brigade::app {

// Call it before the directory is opened. It does nothing to a directory of a later release.
base::Status convert_if_old(const std::string& directory);

}  // namespace brigade::app
