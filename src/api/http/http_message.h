// What an HTTP request asks and what it is told, as plain values: routes and answers are pure
// functions of them, tested without a socket.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace brigade::api {

// Views live for the call.
struct HttpRequest {
  std::string_view method;  // upper case
  std::string_view path;    // as sent: percent-encoded, without the query
  std::string_view query;   // without the '?'
  std::string_view body;
  // Headers, empty when not sent.
  std::string_view host;
  std::string_view origin;
  std::string_view fetch_site;  // Sec-Fetch-Site
  std::string_view authorization;
  std::string_view headers;  // all of them, "\nname:value" each; see header_value()
  // Of a check: X-Forwarded-Uri from its '?' on, where `headers` lack it or have it cut off.
  std::string_view forwarded_query;
  // A check had more or longer headers that name keys than the reader keeps.
  bool keys_dropped = false;

  std::string_view client;  // its address
  std::string_view user;    // whose token it showed; empty: nobody's
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "application/json";  // empty: there is no body
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
};

// {"error":{"code","message"}}; bytes of the message that are no UTF-8 are replaced.
HttpResponse error_response(int status, std::string_view code, std::string_view message);
// 400 with code bad_request.
HttpResponse bad_request(std::string_view message);
// The first header of this name, the last one, or nothing. Requires: `name` is in lower case.
std::string_view header_value(std::string_view headers, std::string_view name);
std::string_view last_header_value(std::string_view headers, std::string_view name);
// The next header of this name; `headers` is left with what follows it. Requires the same.
std::optional<std::string_view> take_header(std::string_view& headers, std::string_view name);
// Whether `text` has only characters that names, addresses and ports have.
bool is_authority(std::string_view text);
// The text that follows a status code in a response, such as "Not Found".
const char* reason_phrase(int status);
// The value of a Date header (RFC 9110, 5.6.7), from milliseconds since 1970.
std::string http_date(std::int64_t wall_ms);

constexpr char lower_case(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}
// Whether `text` is `lower` in any case. Requires: `lower` is in lower case.
bool same_letters(std::string_view text, std::string_view lower);

// What to do when no limit has this name.
std::string unknown_limit_text(const std::string& name);
// 404 with code unknown_limit, and what to do.
HttpResponse unknown_limit(const std::string& name);

// Letters, digits and -._~, which no part of a URL takes for syntax.
bool is_unreserved(char c);
// Writes every other byte as %XX.
std::string percent_encoded(std::string_view text, bool (*is_plain)(char) = is_unreserved);
// "%2F" becomes "/"; nullopt when a '%' is not followed by two hex digits.
std::optional<std::string> percent_decoded(std::string_view text);
// The decoded value of `name` in "a=b&c=d"; empty for a bare name, nullopt when it is not there.
std::optional<std::string> query_value(std::string_view query, std::string_view name);
// Whether a health check also asks that the node has caught up.
inline bool asks_caught_up(const HttpRequest& request) {
  return query_value(request.query, "caught_up").value_or("false") != "false";
}

}  // namespace brigade::api
