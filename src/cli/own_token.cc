#include "cli/own_token.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>

#include "access/token.h"

namespace brigade::cli {
namespace {

std::optional<std::string> said(const char* variable) {
  const char* const value = std::getenv(variable);
  return value != nullptr && *value != '\0' ? std::optional<std::string>(value) : std::nullopt;
}

base::Result<std::string> checked(const std::string& token, const std::string& source) {
  if (const auto fault = access::fault_of(token)) {
    return base::Error{source + ": " + *fault};
  }
  return token;
}

base::Result<std::string> token_of(const std::string& file) {
  std::ifstream stream(file);
  std::string token;
  // Without the line's end.
  if (!stream || std::filesystem::is_directory(file)) {
    return base::Error{file + ": cannot be read"};
  }
  stream >> token;
  return checked(token, file);
}

}  // namespace

base::Result<std::string> own_token(const std::string& file) {
  if (!file.empty()) {
    return token_of(file);
  }
  if (const auto token = said("BRIGADE_TOKEN")) {
    return checked(*token, "BRIGADE_TOKEN");
  }
  const auto home = said("HOME");
  const std::string usual = home ? *home + "/.config/brigade/token" : "";
  std::error_code ignored;
  return home && std::filesystem::exists(usual, ignored) ? token_of(usual) : std::string();
}

}  // namespace brigade::cli
