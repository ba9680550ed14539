// Logs for the HOT sources, so that only one unit of this folder compiles spdlog.
#pragma once

#include <initializer_list>
#include <string_view>

namespace brigade::app {

// Each joins the parts into one line.
void log_warning(std::initializer_list<std::string_view> parts);
void log_info(std::initializer_list<std::string_view> parts);
void log_debug(std::initializer_list<std::string_view> parts);

}  // namespace brigade::app
