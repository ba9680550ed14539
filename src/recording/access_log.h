// Reads the lines of access logs that are plain text.
#pragma once

#include <string_view>
#include <vector>

#include "recording/field_choice.h"

namespace brigade::recording {

// Appends the fields `time` and `client` of a request's line in one of these formats:
// * the common log format and its extensions (nginx, Apache, Traefik), also behind a virtual host
// * the default formats of Envoy and Istio
// * HAProxy's HTTP, HTTPS and TCP logs
// * Amazon S3's server access log
// A prefix from syslog or a container runtime may stand before it. With `details`, it also appends
// those of `user`, `method`, `path`, `status` and `bytes` that the format has. False for any other
// line.
bool add_access_fields(std::string_view line, bool details, std::vector<Field>& fields);

// Appends each word of the line under its position, "1", "2" and so on, and a word `name=value`
// also under its name. Text in quotes or brackets is one word, and so is a date with its time.
void add_word_fields(std::string_view line, std::vector<Field>& fields);

// The first address of a list such as X-Forwarded-For, without its port. Other texts stay.
std::string_view client_address(std::string_view text);

}  // namespace brigade::recording
