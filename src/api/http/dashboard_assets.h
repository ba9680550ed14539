// The files of src/api/http/dashboard/, compiled in: the program is one file to copy.
#pragma once

#include <span>
#include <string_view>

namespace brigade::api {

extern const std::string_view kDashboardHtml;
extern const std::string_view kDashboardCss;
extern const std::string_view kDashboardJs;

// A JavaScript module that the page's script imports.
struct DashboardModule {
  std::string_view path;
  std::string_view text;
};
extern const std::span<const DashboardModule> kDashboardModules;

}  // namespace brigade::api
