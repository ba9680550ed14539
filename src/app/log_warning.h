// Logs for the HOT sources, so that only one unit of this folder compiles spdlog.
#pragma once

#include <initializer_list>
#include <string_view>

namespace brigade::app {

// Joins the parts into one line.
void log_warning(std::initializer_list<std::string_view> parts);

}  // namespace brigade::app
