#include "api/config/input_file.h"

#include <array>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/text_encoding.h"

namespace brigade::api {
namespace {

base::Error input_too_large(const std::string& name, std::size_t max_mib) {
  return {name + ": too large: expected at most " + std::to_string(max_mib) + " MiB"};
}

}  // namespace

base::Result<std::string> read_input_file(const std::string& path, std::size_t max_mib) {
  std::error_code error;
  const auto size = std::filesystem::file_size(path, error);
  if (!error && size > max_mib << 20U) {
    return input_too_large(path, max_mib);
  }
  std::ifstream file(path, std::ios::binary);
  return read_input(file, path, max_mib);
}

base::Result<std::string> read_input(std::istream& input, const std::string& name,
                                     std::size_t max_mib) {
  std::string text;
  std::array<char, 65'536> part{};
  while (input) {
    input.read(part.data(), part.size());
    const auto size = static_cast<std::size_t>(input.gcount());
    if (text.size() + size > max_mib << 20U) {
      return input_too_large(name, max_mib);
    }
    text.append(part.data(), size);
  }
  if (input.bad() || !input.eof()) {
    return base::Error{name + ": cannot be read"};
  }
  return base::decode_text(text, name);
}

}  // namespace brigade::api
