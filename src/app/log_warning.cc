#include "app/log_warning.h"

#include <string>

#include <spdlog/spdlog.h>

namespace brigade::app {
namespace {

void log_joined(spdlog::level::level_enum level, std::initializer_list<std::string_view> parts) {
  std::string line;
  for (const std::string_view part : parts) {
    line += part;
  }
  spdlog::log(level, "{}", line);
}

}  // namespace

void log_warning(std::initializer_list<std::string_view> parts) {
  log_joined(spdlog::level::warn, parts);
}

void log_info(std::initializer_list<std::string_view> parts) {
  log_joined(spdlog::level::info, parts);
}

void log_debug(std::initializer_list<std::string_view> parts) {
  log_joined(spdlog::level::debug, parts);
}

}  // namespace brigade::app
