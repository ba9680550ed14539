// What deciding and declaring commands make of a node's JSON answer.
#pragma once

#include <string>
#include <vector>

#include "cli/api_call.h"

namespace brigade::cli {

// The `reason` of a refusal, for people.
std::string reason_text(const std::string& reason, const std::string& priority = {});
// A time in milliseconds since 1970, in UTC. `format` is that of strftime().
std::string utc_text(double ms, const char* format);
// "admitted", or "refused" and exit code 1; of POST /v1/acquire.
Outcome acquire_outcome(const json& answer);
// Why a request that asked for a wait was refused before: of GET /v1/limits/NAME. Nothing when the
// limit allows the whole wait.
Outcome wait_note(const json& limit, long long wait_ms);
Outcome settle_outcome(const json& answer);
// `what` was committed ("applied 3 limits"). Exit code 1 when live members do not serve it yet.
Outcome done_outcome(const std::string& what, const json& answer);
// The same after an override was set or cleared. It also tells of the key's other layers.
Outcome override_outcome(const std::string& what, const json& answer);
// What an override or a layer says: "pin 100, no-lend", "quota 500/month".
std::string settings_text(const json& override_);
// Lines for the standard error.
std::string warnings_text(const std::vector<std::string>& warnings);
Outcome transfer_outcome(const json& answer);
// A table of GET /v1/events.
std::string events_text(const json& answer);
// A table of GET /v1/overrides; `now_ms` (milliseconds since 1970) tells how long each still lasts.
Outcome overrides_outcome(const json& answer, double now_ms);
// "starts_on 17, time_zone Asia/Tokyo"; empty if the terms have neither.
std::string start_text(const json& terms);

}  // namespace brigade::cli
