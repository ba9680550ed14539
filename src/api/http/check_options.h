// The address of a check, /v1/check/LIMIT[,LIMIT...][&OPTION...][/PATH][?QUERY], and its options
// (docs/proxies.md, The address).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/tokens.h"

namespace brigade::api {

constexpr std::string_view kCheckPath = "/v1/check/";

[[nodiscard]] inline bool is_check(std::string_view path) {
  return path.starts_with(kCheckPath);
}

// Views into the request.
struct CheckAddress {
  std::string_view limits;   // percent-encoded, with commas
  std::string_view options;  // "a=b&c=d"
  bool in_query = false;     // the options are the query, which some proxies take from the visitor
};
// `rest`: the path after kCheckPath.
CheckAddress split_check(std::string_view rest, std::string_view query);

struct CheckStatuses {
  int refused = 429;
  int undecided = 200;
};

struct CheckOptions {
  std::string by;   // headers that name the visitor, in lower case, with commas
  std::string key;  // the same for all visitors
  base::Tokens cost = base::Tokens::whole(1);
  CheckStatuses statuses;

  // Replaces all options, keeping the memory. Returns what is wrong with `text`, if anything. The
  // valid options are read even then, so that a wrong one does not hide `undecided`.
  std::optional<std::string> read(std::string_view text);
};

// Decodes a limit's name, in which "~" stands for "/". False when it is not percent-encoded.
bool decode_limit_name(std::string_view text, std::string& name);
// Takes the first item from "a,b,c".
std::string_view take_item(std::string_view& list, char separator = ',');

}  // namespace brigade::api
