// What to tell the person whose disk it is: what is wrong and what to do about it.
#pragma once

#include <string>

#include "base/result.h"

namespace brigade::storage {

// An operating system's error code about a path.
base::Error error_with_hint(int code, const std::string& path);
base::Error disk_full_error(const std::string& path);
base::Error in_use_error(const std::string& path);
// The disk does not do what it should; `what` is its error.
base::Error write_failed_error(const std::string& path, const std::string& what);
// Whether this is one of those three: the same may work later, without anybody changing the node's
// settings or its directory.
bool may_pass(const base::Error& error);
// What the node kept there cannot be trusted any more; `what` says why.
base::Error damaged_error(const std::string& path, const std::string& what);

}  // namespace brigade::storage
