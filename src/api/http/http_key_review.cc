#include "api/http/http_key_review.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/http/json_text.h"

namespace brigade::api {
namespace {

HttpResponse with_warnings(HttpResponse response, const std::vector<std::string>& warnings) {
  const std::size_t end = response.body.rfind('}');
  if (response.status != 200 || warnings.empty() || end == std::string::npos) {
    return response;
  }
  std::string field = R"(,"warnings":[)";
  for (const std::string& warning : warnings) {
    append_json_string(field, warning);
    field += &warning == &warnings.back() ? ']' : ',';
  }
  response.body.insert(end, field);
  return response;
}

}  // namespace

std::optional<HttpResponse> review_keys(AdminCall& call, const OpenLevels& levels) {
  if (const auto error = key_error(call.request, levels)) {
    return bad_request(*error);
  }
  std::vector<std::string> warnings =
      call.key_warnings ? *call.key_warnings : key_warnings(call.request, levels);
  // The answer may be made when the rules are gone, so a list is reviewed without them.
  call.render = [render = std::move(call.render),
                 warnings = std::move(warnings)](const node::AdminReply& reply) {
    const auto* listed = std::get_if<std::vector<node::Override>>(&reply);
    return with_warnings(render(reply),
                         listed != nullptr ? key_warnings(*listed, nullptr) : warnings);
  };
  return std::nullopt;
}

}  // namespace brigade::api
