#include "api/http/check_options.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "api/http/http_message.h"
#include "api/outcome_text.h"
#include "api/redis/redis_arguments.h"
#include "api/request_end.h"
#include "base/duration_text.h"
#include "base/value_text.h"
#include "node/types/arrival.h"

namespace brigade::api {
namespace {

bool decode_into(std::string_view text, std::string& out) {
  if (!text.contains('%')) {
    out.assign(text);
    return true;
  }
  auto decoded = percent_decoded(text);
  if (decoded) {
    out = std::move(*decoded);
  }
  return decoded.has_value();
}

bool read_address_option(std::string_view name, std::string_view value, CheckOptions& options) {
  if (name == "proxies") {
    std::string text;
    auto proxies = bucket::TrustedProxies::parse(decode_limit_name(value, text) ? text : "");
    if (proxies) {
      options.proxies = *proxies;
    }
    return proxies.has_value();
  }
  const bool is_ipv4 = name == "ipv4_prefix";
  const auto bits = base::parse_whole(value, 1, is_ipv4 ? 32 : 128);
  if (!bits || (!is_ipv4 && name != "ipv6_prefix")) {
    return false;
  }
  (is_ipv4 ? options.prefixes.ipv4 : options.prefixes.ipv6) = static_cast<std::uint8_t>(*bits);
  return true;
}

bool read_check_option(std::string_view name, std::string_view value, CheckOptions& options) {
  if (name == "by") {
    const bool read = options.key.empty() && decode_into(value, options.by);
    std::transform(options.by.begin(), options.by.end(), options.by.begin(), lower_case);
    return read && !options.by.empty();
  }
  if (name == "key") {
    return options.by.empty() && decode_into(value, options.key) && !options.key.empty();
  }
  if (name == "id") {
    return decode_into(value, options.id) && !options.id.empty();
  }
  if (name == "cost") {
    if (to_tokens(value, options.cost)) {  // plain digits, without allocating
      return true;
    }
    const auto cost = base::parse_tokens(value);
    options.cost = cost ? *cost : options.cost;
    return cost.has_value();
  }
  if (name == "refuse" && (value == "403" || value == "429")) {
    options.statuses.refused = value == "403" ? 403 : 429;
    return true;
  }
  if (name == "undecided" && (value == "200" || value == "503")) {
    options.statuses.undecided = value == "503" ? 503 : 200;
    return true;
  }
  if (name == "headers" && (value == "x-ratelimit" || value == "unix")) {
    options.statuses.x_ratelimit = true;
    options.statuses.unix_reset = value == "unix";
    return true;
  }
  if (name == "remote" && (value == "true" || value == "false")) {
    options.remote = value == "true";
    return true;
  }
  return read_address_option(name, value, options);
}

// Proxies derive these from the request, so no value is a mistake: that would admit the visitor.
bool read_path_option(std::string_view name, std::string_view value, CheckOptions& options) {
  if (name == "route") {
    options.route = node::route_of(value);
    return true;
  }
  if (name == "priority" && !decode_into(value, options.priority)) {
    options.priority.assign(value);
  }
  return name == "priority";
}

bool read_done_option(std::string_view name, std::string_view value, CheckOptions& options) {
  if (name == "status") {
    options.by_status = outcome_of_status(value);
    options.has_other_status = value != "200";
    return options.by_status.has_value();
  }
  if (name == "outcome") {
    options.outcome = read_outcome(value);
    return options.outcome || value.empty();  // a proxy's variable may be empty
  }
  if (name == "seconds") {
    options.latency = base::parse_duration(std::string(value) + "s");
    return !value.empty() && options.latency;
  }
  return read_check_option(name, value, options);
}

}  // namespace

std::string_view take_item(std::string_view& list, char separator) {
  const std::size_t end = std::min(list.find(separator), list.size());
  const std::string_view item = list.substr(0, end);
  list.remove_prefix(std::min(end + 1, list.size()));
  return item;
}

CheckAddress split_check(std::string_view rest, std::string_view query) {
  const bool in_query = rest.find_first_of("/&") == std::string_view::npos;
  std::string_view segment = take_item(rest, '/');
  const std::string_view limits = take_item(segment, '&');
  return {.limits = limits, .options = in_query ? query : segment, .in_query = in_query};
}

std::optional<std::string> CheckOptions::read(const CheckAddress& address, bool done) {
  by.clear();
  key.clear();
  cost = base::Tokens::whole(1);
  statuses = {};
  id.clear();
  priority.clear();
  route = {};
  proxies = {};
  prefixes = {};
  remote = has_other_status = false;
  by_status = outcome = std::nullopt;
  latency.reset();
  std::optional<std::string> wrong;
  for (std::string_view text = address.options; !text.empty();) {
    const std::string_view option = take_item(text, '&');
    std::string_view value = option;
    const std::string_view name = take_item(value, '=');
    if (!address.in_query && read_path_option(name, value, *this)) {
      continue;
    }
    if (!(done ? read_done_option : read_check_option)(name, value, *this) && !wrong) {
      wrong = std::string("expected by=HEADER[,HEADER...] or key=KEY, ") +
              (done ? "id=ID, status=CODE, outcome=ok|overload|ignore, seconds=SECONDS"
                    : "cost=TOKENS, refuse=403, undecided=503, id=ID, headers=x-ratelimit|unix") +
              ", proxies=COUNT|RANGES, ipv4_prefix=BITS, ipv6_prefix=BITS, remote=true, and only "
              "in the path priority=CLASS, route=NAME; got '" +
              std::string(option) + "'";
    }
  }
  return wrong;
}

bool decode_limit_name(std::string_view text, std::string& name) {
  const bool decoded = decode_into(text, name);
  std::replace(name.begin(), name.end(), '~', '/');
  return decoded;
}

}  // namespace brigade::api
