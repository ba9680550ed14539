#include "cli/own_token.h"

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <utility>

#include "access/token.h"
#include "api/config/input_file.h"
#include "base/value_text.h"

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

// The first word that is not in a comment.
base::Result<std::string> token_of(const std::string& file) {
  constexpr std::size_t kTokenFileMaxMib = 1;
  auto bytes = api::read_input_file(file, kTokenFileMaxMib);
  if (!bytes) {
    return bytes.error();
  }
  std::istringstream lines(std::move(bytes).value());
  std::string token;
  while (lines >> token && token.starts_with('#')) {
    std::getline(lines, token);
  }
  return checked(token, file);
}

}  // namespace

base::Result<std::string> own_token(const std::string& file) {
  if (!file.empty()) {
    return token_of(file);
  }
  if (const auto token = said("BRIGADE_TOKEN")) {
    return checked(std::string(base::trim_blanks(*token)), "BRIGADE_TOKEN");
  }
  const auto home = said("HOME");
  const std::string usual = home ? *home + "/.config/brigade/token" : "";
  std::error_code ignored;
  return home && std::filesystem::exists(usual, ignored) ? token_of(usual) : std::string();
}

}  // namespace brigade::cli
