// Reads a text file whole, up to a bound, and decodes it by base::decode_text.
#pragma once

#include <cstddef>
#include <istream>
#include <string>

#include "base/result.h"

namespace brigade::api {

// Errors begin with the path. A regular file that is too large is refused unread.
base::Result<std::string> read_input_file(const std::string& path, std::size_t max_mib);
// Errors begin with `name`.
base::Result<std::string> read_input(std::istream& input, const std::string& name,
                                     std::size_t max_mib);

}  // namespace brigade::api
