#include "api/http/http_message.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>

#include "api/http/json_text.h"

namespace brigade::api {
namespace {

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// The value that a line "name:value" has for this header; nullopt when it is another one.
std::optional<std::string_view> value_in(std::string_view line, std::string_view name) {
  return line.size() > name.size() && line[name.size()] == ':' &&
                 same_letters(line.substr(0, name.size()), name)
             ? std::optional(without_blanks(line.substr(name.size() + 1)))
             : std::nullopt;
}

}  // namespace

bool same_letters(std::string_view text, std::string_view lower) {
  return std::equal(text.begin(), text.end(), lower.begin(), lower.end(),
                    [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; });
}

std::optional<std::string_view> take_header(std::string_view& headers, std::string_view name) {
  while (!headers.empty()) {
    headers.remove_prefix(1);
    const std::size_t end = std::min(headers.find('\n'), headers.size());
    const auto value = value_in(headers.substr(0, end), name);
    headers.remove_prefix(end);
    if (value) {
      return value;
    }
  }
  return std::nullopt;
}

std::string_view header_value(std::string_view headers, std::string_view name) {
  return take_header(headers, name).value_or(std::string_view());
}

std::string_view last_header_value(std::string_view headers, std::string_view name) {
  while (!headers.empty()) {
    const std::size_t begin = headers.rfind('\n');
    if (const auto value = value_in(headers.substr(begin + 1), name)) {
      return *value;
    }
    headers = headers.substr(0, begin);
  }
  return {};
}

bool is_authority(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_.:[]%").find(c) != std::string_view::npos;
  });
}

// The program never sets a locale, so the names of days and months are English.
const char* reason_phrase(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 409:
      return "Conflict";
    case 413:
      return "Payload Too Large";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 503:
      return "Service Unavailable";
    default:
      return "Internal Server Error";
  }
}

std::string http_date(std::int64_t wall_ms) {
  const std::time_t seconds = wall_ms / 1000;
  std::tm time{};
  gmtime_r(&seconds, &time);
  std::array<char, 40> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%a, %d %b %Y %H:%M:%S GMT", &time)};
}

HttpResponse error_response(int status, std::string_view code, std::string_view message) {
  HttpResponse response{.status = status};
  response.body = R"({"error":{"code":)";
  append_json_string(response.body, code);
  response.body += R"(,"message":)";
  append_json_string(response.body, message);
  response.body += "}}";
  return response;
}

HttpResponse bad_request(std::string_view message) {
  return error_response(400, "bad_request", message);
}

std::string unknown_limit_text(const std::string& name) {
  return "no limit is named '" + name +
         "'; `brigade limits` lists what is declared, `brigade limit apply FILE` declares more";
}

HttpResponse unknown_limit(const std::string& name) {
  return error_response(404, "unknown_limit", unknown_limit_text(name));
}

bool is_unreserved(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-._~").contains(c);
}

std::string percent_encoded(std::string_view text, bool (*is_plain)(char)) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    if (is_plain(c)) {
      out += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
    }
  }
  return out;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded += text[i];
      continue;
    }
    if (text.size() - i < 3) {
      return std::nullopt;
    }
    unsigned char byte = 0;
    const char* const end = text.data() + i + 3;
    const auto [parsed, error] = std::from_chars(text.data() + i + 1, end, byte, 16);
    if (error != std::errc{} || parsed != end) {
      return std::nullopt;
    }
    decoded += static_cast<char>(byte);
    i += 2;
  }
  return decoded;
}

std::optional<std::string> query_value(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::size_t end = query.find('&');
    const std::string_view pair = query.substr(0, end);
    const std::size_t equals = pair.find('=');
    if (pair.substr(0, equals) == name) {
      return percent_decoded(equals == std::string_view::npos ? "" : pair.substr(equals + 1));
    }
    query.remove_prefix(end == std::string_view::npos ? query.size() : end + 1);
  }
  return std::nullopt;
}

}  // namespace brigade::api
