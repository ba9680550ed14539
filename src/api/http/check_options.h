// The address of a check, /v1/check/LIMIT[,LIMIT...][&OPTION...][/PATH][?QUERY], and its options
// (docs/reference/proxies.md, The check URL). /v1/done/ has the same form, and three more options.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "base/tokens.h"
#include "bucket/address_key.h"
#include "bucket/outcome.h"
#include "node/types/arrival.h"

namespace brigade::api {

// Buckets that one request can be charged for.
constexpr std::size_t kCheckLimitsMax = 32;

constexpr std::string_view kCheckPath = "/v1/check/";
constexpr std::string_view kDonePath = "/v1/done/";

// Whether it is one of the two routes for proxies, whose requests are mostly the visitor's.
[[nodiscard]] inline bool is_check(std::string_view path) {
  return path.starts_with(kCheckPath) || path.starts_with(kDonePath);
}

// Views into the request.
struct CheckAddress {
  std::string_view limits;   // percent-encoded, with commas
  std::string_view options;  // "a=b&c=d"
  bool in_query = false;     // the options are the query, which some proxies take from the visitor
};
// `rest`: the path after kCheckPath or kDonePath.
CheckAddress split_check(std::string_view rest, std::string_view query);

struct CheckStatuses {
  int refused = 429;
  int undecided = 200;
  bool x_ratelimit = false;  // a decision has the X-RateLimit headers too
  bool unix_reset = false;   // and X-RateLimit-Reset is a Unix time
};

struct CheckOptions {
  std::string by;   // headers that name the visitor, in lower case, with commas
  std::string key;  // the same for all visitors
  base::Tokens cost = base::Tokens::whole(1);
  CheckStatuses statuses;
  std::string id;  // the proxy's name for the request, and so for its slots
  bucket::TrustedProxies proxies;
  bucket::VisitorPrefixes prefixes;
  bool remote = false;  // the request is for another server than this node's
  // These two are never read from a query.
  std::string priority;
  node::RequestRoute route = {};
  // Only for /v1/done.
  bool has_other_status = false;  // a `status` but 200
  std::optional<bucket::Outcome> by_status;
  std::optional<bucket::Outcome> outcome;  // wins over `by_status`
  std::optional<base::Duration> latency;

  // Replaces all options, keeping the memory. Returns what is wrong with them, if anything. The
  // valid options are read even then, so that a wrong one does not hide `undecided`.
  std::optional<std::string> read(const CheckAddress& address, bool done = false);
};

// Decodes a limit's name, in which "~" stands for "/". False when it is not percent-encoded.
bool decode_limit_name(std::string_view text, std::string& name);
// Takes the first item from "a,b,c".
std::string_view take_item(std::string_view& list, char separator = ',');

}  // namespace brigade::api
