#include "api/http/http_pause.h"

#include <cstdint>

#include "api/http/json_fields.h"
#include "api/pause_answer.h"

namespace brigade::api {

base::Result<PauseBody> read_pause(std::string_view body) {
  const auto object = parse_json_object(body);
  if (!object) {
    return object.error();
  }
  PauseBody pause;
  std::int64_t for_ms = 0;
  JsonFields fields(*object, "pause");
  fields.name("limit", pause.paused.limit, kNameMax);
  fields.text("key", pause.paused.key, AcquireItem::kKeyMax);
  fields.milliseconds("for_ms", for_ms, 1, INT64_MAX);
  if (for_ms == 0) {
    fields.fail("for_ms: expected the milliseconds that the pause lasts");
  }
  if (const auto status = fields.done(); !status) {
    return status.error();
  }
  pause.lasts = pause_of(for_ms);
  return pause;
}

HttpResponse pause_response(const std::string& limit, const node::Decision& decision) {
  if (decision.verdict == node::Verdict::kBadRequest) {
    return bad_request(limit + ": " + kPauseNotAllowed);
  }
  if (const auto error = decision_error({&limit, 1}, decision)) {
    const bool is_uncertain = decision.verdict == node::Verdict::kUncertain;
    return error_response(error->status, error->code,
                          is_uncertain ? limit + ": " + kPauseUncertain : error->message);
  }
  if (has_no_room(decision)) {
    return error_response(503, "unavailable", limit + ": " + kNoRoomForPause);
  }
  return {.body = R"({"paused_ms":)" + std::to_string(paused_ms(decision)) + "}"};
}

}  // namespace brigade::api
