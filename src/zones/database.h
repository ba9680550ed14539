// The time zones that this program knows. They are embedded, so no function here reads a file.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "bucket/window.h"

namespace brigade::zones {

// The release of the tz database, such as "2025b".
std::string_view version();
// How long before this Unix time it was released, and whether that is over a year.
std::int64_t age_ms(std::int64_t wall_ms);
bool is_old(std::int64_t wall_ms);

// The rules of the zone with exactly this name, or null. They live as long as the process.
const bucket::ZoneRules* find(std::string_view name);

// Reads a zone's name in any case. The result has the database's spelling, and no name for UTC.
// The error suggests a zone.
base::Result<bucket::WindowStart> parse(std::string_view text);

}  // namespace brigade::zones
