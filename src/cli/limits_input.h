// Reads the limits file that a command was given.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::cli {

// "-" is the standard input. This prints warnings about numbers. Show an error with failed_file().
base::Result<std::vector<bucket::LimitSpec>> limits_in(const std::string& file);

}  // namespace brigade::cli
