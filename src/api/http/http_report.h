// POST /v1/report (docs/reference/http.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/http_message.h"
#include "base/result.h"
#include "node/types/completion.h"

namespace brigade::api {

struct ReportBody {
  std::string limit;
  std::vector<node::Completion> ended;
  bool remote = false;
};
base::Result<ReportBody> read_report(std::string_view body);

// `declared`: whether the limit exists. `accepted`: whether it takes reports.
HttpResponse report_response(const ReportBody& report, bool declared, bool accepted);

}  // namespace brigade::api
