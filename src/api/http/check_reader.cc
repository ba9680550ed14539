#include "api/http/check_reader.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "api/http/visitor_keys.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

constexpr std::size_t kMethodMax = 32;
constexpr std::size_t kStartMax = 512;  // the method, and a URL up to its path
constexpr std::size_t kHeaderNameMax = 64;
constexpr std::size_t kShortValueMax = 512;
constexpr std::size_t kChainKept = 1024;  // bytes; enough for TrustedProxies::kCountMax addresses
constexpr std::size_t kIdleCapacity = 1024;
constexpr std::string_view kVersionForm = "HTTP/1.x";
// Besides those that have a rule of their own (http_check.cc, http_browser_rules.cc).
constexpr std::array<std::string_view, 5> kNeededHeaders{"host", "origin", "sec-fetch-site",
                                                         "user-agent", "x-forwarded-host"};

// RFC 9110, 5.6.2.
bool is_token_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("!#$%&'*+-.^_`|~").contains(c);
}

bool is_header_blank(char c) {
  return c == ' ' || c == '\t';
}

bool is_listed(std::string_view name, std::string_view list) {
  while (!list.empty()) {
    if (take_item(list) == name) {
      return true;
    }
  }
  return false;
}

// FNV-1a, which takes one byte at a time. Values that collide share a bucket, nothing worse.
std::uint64_t hash_byte(std::uint64_t hash, char c) {
  constexpr std::uint64_t kBasis = 0xcbf29ce484222325;
  constexpr std::uint64_t kPrime = 0x100000001b3;
  return ((hash == 0 ? kBasis : hash) ^ static_cast<unsigned char>(c)) * kPrime;
}

}  // namespace

CheckReader::Fed CheckReader::feed(std::string_view bytes) {
  for (std::size_t used = 0; used < bytes.size(); ++used) {
    const State state = read(bytes[used]);
    if (state == State::kOther || state == State::kMalformed) {
      return {.state = state, .used = used};
    }
    if (state == State::kWhole) {
      headers_.append(address_).append(token_);
      const bool has_body = at_.body_size <= bytes.size() - (used + 1);
      at_.ends_connection = at_.ends_connection || !has_body;
      return {.state = state, .used = has_body ? used + 1 + at_.body_size : bytes.size()};
    }
  }
  return {.state = State::kMore, .used = bytes.size()};
}

void CheckReader::clear() {
  at_ = {};
  options_.proxies = {};
  for (std::string* text :
       {&start_, &path_, &query_, &line_end_, &options_.by, &options_.key, &options_.id,
        &options_.priority, &name_, &value_, &forwarded_query_, &headers_, &address_, &token_}) {
    text->clear();
    if (text->capacity() > kIdleCapacity) {
      text->shrink_to_fit();
    }
  }
}

CheckReader::State CheckReader::read(char c) {
  if (at_.step == Step::kMethod) {
    return read_method(c);
  }
  if (at_.step == Step::kTarget) {
    return read_target(c);
  }
  // Others may take a lone CR for the end of a line.
  const bool lone_return = std::exchange(at_.after_return, c == '\r') && c != '\n';
  at_.ends_connection = at_.ends_connection || lone_return;
  if (c == '\r') {
    return State::kMore;
  }
  if (at_.step == Step::kName) {
    if (c == '\n' && name_.empty()) {
      return State::kWhole;
    }
    read_name(c);
  } else if (at_.step != Step::kValue) {
    return read_request_line(c);
  } else if (c == '\n') {
    end_value();
  } else {
    read_value(c);
  }
  return State::kMore;
}

// ---- the request line ----

CheckReader::State CheckReader::read_method(char c) {
  if (start_.empty() && (c == '\r' || c == '\n')) {
    return State::kMore;  // RFC 9112, 2.2
  }
  if (c == ' ' && !start_.empty()) {
    at_.method_size = start_.size();
    at_.step = Step::kTarget;
    start_ += c;
  } else if (!is_token_char(c)) {
    return State::kOther;
  } else if (start_.size() < kMethodMax) {
    start_ += c;
  }
  return State::kMore;
}

// The target is "/v1/check/..." or "http://host/v1/check/...", or the same with "done".
CheckReader::State CheckReader::read_target(char c) {
  const std::string_view target = std::string_view(start_).substr(at_.method_size + 1);
  if (c == ' ' && target.empty()) {
    return State::kMore;
  }
  if (c <= ' ' || c == '?' || c == '#' || start_.size() == kStartMax) {
    return State::kOther;
  }
  if (path_.empty()) {
    const bool after_host = target.contains("://");
    if (c == '/' && (target.empty() || after_host)) {
      path_ += c;
    }
  } else {
    path_ += c;
    if (!kCheckPath.starts_with(path_) && !kDonePath.starts_with(path_)) {
      return State::kOther;
    }
    at_.route_size = path_.size();
    at_.step = is_check(path_) ? Step::kPath : Step::kTarget;
  }
  start_ += c;
  return State::kMore;
}

// Some proxies forward spaces in a URL, so the version is taken from the end of the line.
CheckReader::State CheckReader::read_request_line(char c) {
  if (c == '\n') {
    const CheckAddress address =
        split_check(std::string_view(path_).substr(at_.route_size), query_);
    (void)options_.read(address);  // for `by`; read_check() tells what is wrong
    shorten_by();
    at_.step = Step::kName;
    return line_end_.size() == kVersionForm.size() && line_end_.starts_with("HTTP/")
               ? State::kMore
               : State::kMalformed;
  }
  if (c == ' ' || c == '#') {
    at_.step = Step::kVersion;
    line_end_.clear();
  } else if (at_.step == Step::kVersion) {
    if (line_end_.size() <= kVersionForm.size()) {
      line_end_ += c;
    }
  } else if (at_.step == Step::kQuery) {
    if (query_.size() < kQueryMax) {
      query_ += c;
    }
  } else if (c == '?') {
    at_.step = Step::kQuery;
  } else if (at_.step == Step::kPath) {
    path_ += c;
    at_.step = c == '/' ? Step::kVisitorsPath : Step::kPath;
  }
  return path_.size() > kPathMax ? State::kMalformed : State::kMore;
}

// ---- headers ----

void CheckReader::read_name(char c) {
  if (c == ':') {
    at_.step = Step::kValue;
    at_.keep = what_to_keep();
    if (at_.keep == Keep::kAddresses && !address_.empty()) {
      value_.assign(address_, address_.find(':') + 1).append(",");  // the lines are one list
    }
    at_.in_uri = name_ == "x-forwarded-uri" && forwarded_query_.empty();
    // With these, a body follows whose end this reader does not look for, or perhaps none.
    at_.ends_connection = at_.ends_connection || name_ == "transfer-encoding" || name_ == "expect";
    return;
  }
  // Others may read a malformed line as a header that announces a body.
  at_.ends_connection = at_.ends_connection || !is_token_char(c);
  if (c == '\n') {
    name_.clear();
  } else if (name_.size() <= kHeaderNameMax) {
    name_ += lower_case(c);
  }
}

// `by` names a header for each limit, and further ones mean nothing. Each header line is compared
// with what is left.
void CheckReader::shorten_by() {
  std::string_view by = options_.by;
  for (std::size_t i = 0; i < kCheckLimitsMax && !by.empty(); ++i) {
    const std::string_view name = take_item(by);
    if (!name.empty() && name.size() <= kHeaderNameMax && !is_listed(name, value_)) {
      value_.append(value_.empty() ? "" : ",").append(name);
    }
  }
  options_.by = value_;
  value_.clear();
}

CheckReader::Keep CheckReader::what_to_keep() {
  if (name_ == "x-forwarded-for") {
    return options_.proxies.needs_only_last() ? Keep::kLastAddress : Keep::kAddresses;
  }
  if (name_ == "content-length") {
    return Keep::kLength;
  }
  if (name_ == "connection") {
    return Keep::kConnection;
  }
  if (name_ == "brigade-token") {
    return Keep::kToken;
  }
  if (is_listed(name_, options_.by)) {
    return Keep::kKey;
  }
  const auto* const needed = std::find(kNeededHeaders.begin(), kNeededHeaders.end(), name_);
  if (needed == kNeededHeaders.end()) {
    return Keep::kNothing;
  }
  const unsigned bit = 1U << static_cast<unsigned>(needed - kNeededHeaders.begin());
  return (std::exchange(at_.seen, at_.seen | bit) & bit) == 0 ? Keep::kBeginning : Keep::kNothing;
}

void CheckReader::read_value(char c) {
  if (at_.in_uri && (forwarded_query_.empty() ? c == '?' : forwarded_query_.size() <= kQueryMax)) {
    forwarded_query_ += c;
  }
  if (at_.keep == Keep::kNothing || (is_header_blank(c) && value_.empty())) {
    return;
  }
  if (at_.keep == Keep::kKey) {
    // secret_key() ignores spaces after the scheme: they must not push the secret out.
    if (c == ' ' && value_.back() == ' ' && value_.find(' ') + 1 == value_.size() &&
        is_secret_header(name_)) {
      return;
    }
    if (value_.size() < kKeyMax) {
      value_ += c;
    } else if (!is_header_blank(c)) {
      at_.rest_hash = hash_byte(at_.rest_hash, c);
    }
  } else if (at_.keep == Keep::kAddresses) {
    value_.erase(0, value_.size() >= 2 * kChainKept ? value_.size() - kChainKept : 0) += c;
  } else if (at_.keep == Keep::kLastAddress && c == ',') {
    value_ = ",";
  } else if (value_.size() < kShortValueMax && !(is_header_blank(c) && value_ == ",")) {
    value_ += at_.keep == Keep::kConnection ? lower_case(c) : c;
  }
}

void CheckReader::end_value() {
  value_.erase(value_.find_last_not_of(" \t") + 1);
  const auto append_to = [&](std::string& lines) {
    lines.append("\n").append(name_).append(":").append(value_);
  };
  if (at_.keep == Keep::kKey) {
    keep_key();
  } else if (at_.keep == Keep::kLength) {
    const char* const end = value_.data() + value_.size();
    const auto [parsed, error] = std::from_chars(value_.data(), end, at_.body_size);
    const bool repeated = std::exchange(at_.has_length, true);
    at_.ends_connection = at_.ends_connection || repeated || error != std::errc{} || parsed != end;
  } else if (at_.keep == Keep::kConnection) {
    at_.ends_connection = at_.ends_connection || value_.contains("close");
    at_.wants_keep_alive = at_.wants_keep_alive || value_.contains("keep-alive");
  } else if (at_.keep == Keep::kLastAddress || at_.keep == Keep::kAddresses) {
    value_.erase(0, value_.size() > kChainKept ? value_.size() - kChainKept : 0);
    address_.clear();
    append_to(address_);
  } else if (at_.keep == Keep::kToken && std::exchange(at_.has_token, true)) {
    token_.clear();
    append_to(token_);
  } else if (at_.keep != Keep::kNothing) {
    append_to(headers_);
  }
  name_.clear();
  value_.clear();
  at_.step = Step::kName;
}

void CheckReader::keep_key() {
  if (const std::uint64_t rest = std::exchange(at_.rest_hash, 0); rest != 0) {
    value_.append("#").append(base::hex(rest, 16));
  }
  std::string_view latest = std::string_view(headers_).substr(at_.last_key_at);
  if (at_.keys_dropped || (at_.key_lines > 0 && take_header(latest, name_) == value_)) {
    return;
  }
  at_.key_bytes += value_.size();
  at_.keys_dropped = ++at_.key_lines > kKeyLinesMax || at_.key_bytes > kKeyBytesMax;
  if (!at_.keys_dropped) {
    at_.last_key_at = headers_.size();
    headers_.append("\n").append(name_).append(":").append(value_);
  }
}

// ---- the result ----

HttpRequest CheckReader::request() const {
  return {.method = std::string_view(start_).substr(0, at_.method_size),
          .path = path_,
          .query = query_,
          .host = header_value(headers_, "host"),
          .origin = header_value(headers_, "origin"),
          .fetch_site = header_value(headers_, "sec-fetch-site"),
          .headers = headers_,
          .forwarded_query = forwarded_query_,
          .keys_dropped = at_.keys_dropped};
}

bool CheckReader::keep_alive() const {
  return !at_.ends_connection && (!http_1_0() || at_.wants_keep_alive);
}

std::size_t CheckReader::held() const {
  return path_.capacity() + query_.capacity() + options_.by.capacity() + options_.key.capacity() +
         options_.id.capacity() + options_.priority.capacity() + value_.capacity() +
         forwarded_query_.capacity() + headers_.capacity();
}

}  // namespace brigade::api
