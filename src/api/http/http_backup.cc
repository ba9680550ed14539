#include "api/http/http_backup.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/json_views.h"

namespace brigade::api {
namespace {

using RestoreStep = node::RestoreBackup::Step;

constexpr std::array<std::pair<std::string_view, RestoreStep>, 4> kRestoreSteps{
    {{"begin", RestoreStep::kBegin},
     {"clear", RestoreStep::kClear},
     {"load", RestoreStep::kLoad},
     {"finish", RestoreStep::kFinish}}};
// Leaves room for later restores, and is exact in JSON.
constexpr std::uint64_t kRestoreNumberMax = std::uint64_t{1} << 52U;

// Returns 0 if it is missing or invalid.
std::uint64_t restore_number(const HttpRequest& request) {
  const std::string text = query_value(request.query, "number").value_or("");
  const char* const end = text.data() + text.size();
  std::uint64_t number = 0;
  const bool whole = std::from_chars(text.data(), end, number).ptr == end;
  return whole && number <= kRestoreNumberMax ? number : 0;
}

HttpResponse restored_response(const node::Restored& restored) {
  const nlohmann::ordered_json json{
      {"number", restored.number}, {"pending", restored.pending}, {"skipped", restored.skipped}};
  return {.body = dump(json)};
}

}  // namespace

AdminCall backup_call(const HttpRequest& request, std::int64_t wall_ms) {
  return {.request = node::ReadBackup{.cursor = query_value(request.query, "cursor").value_or(""),
                                      .wall_ms = wall_ms},
          .render = rendered<node::EncodedPage>([](const node::EncodedPage& page) {
            return HttpResponse{.content_type = "application/octet-stream", .body = page.bytes};
          })};
}

std::variant<AdminCall, HttpResponse> restore_call(const HttpRequest& request,
                                                   std::int64_t wall_ms) {
  const std::string name = query_value(request.query, "step").value_or("");
  const auto* const step =
      std::ranges::find_if(kRestoreSteps, [&](const auto& one) { return one.first == name; });
  if (step == kRestoreSteps.end()) {
    return bad_request("step: expected begin, clear, load or finish");
  }
  const auto replace = query_flag(request.query, "replace");
  const auto erase = query_flag(request.query, "erase");
  if (!replace || !erase) {
    return bad_request(std::string(replace ? "erase" : "replace") + ": expected true or false");
  }
  const std::uint64_t number = restore_number(request);
  if (number == 0 && step->second != RestoreStep::kBegin) {
    return bad_request("number: expected the one that the step begin returned");
  }
  return AdminCall{.request = node::RestoreBackup{.step = step->second,
                                                  .number = number,
                                                  .replace = *replace,
                                                  .erase = *erase,
                                                  .page = std::string(request.body),
                                                  .wall_ms = wall_ms},
                   .render = rendered<node::Restored>(&restored_response)};
}

}  // namespace brigade::api
