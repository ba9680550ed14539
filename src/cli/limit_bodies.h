// The bodies with which `limit apply` declares limits.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::cli {

// Limits files of at most `max_bytes` each, as few as possible and at least one. Fails if one
// limit alone is larger.
base::Result<std::vector<std::string>> limit_bodies(std::span<const bucket::LimitSpec> limits,
                                                    std::size_t max_bytes);

}  // namespace brigade::cli
