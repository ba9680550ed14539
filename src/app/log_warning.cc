#include "app/log_warning.h"

#include <string>

#include <spdlog/spdlog.h>

namespace brigade::app {

void log_warning(std::initializer_list<std::string_view> parts) {
  std::string line;
  for (const std::string_view part : parts) {
    line += part;
  }
  spdlog::warn("{}", line);
}

}  // namespace brigade::app
