// The time zones that this program knows. They are embedded, so no function here reads a file.
//
// Threads: any.
#pragma once

#include <string_view>

#include "base/result.h"
#include "bucket/window.h"

namespace brigade::zones {

// The release of the tz database, such as "2025b".
std::string_view version();

// The rules of the zone with exactly this name, or null. They live as long as the process.
const bucket::ZoneRules* find(std::string_view name);

// Reads a zone's name in any case. The result has the database's spelling, and no name for UTC.
// The error suggests a zone.
base::Result<bucket::WindowStart> parse(std::string_view text);

}  // namespace brigade::zones
