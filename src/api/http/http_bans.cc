#include "api/http/http_bans.h"

#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "api/http/json_text.h"
#include "base/hex.h"
#include "base/value_text.h"

namespace brigade::api {
namespace {

constexpr std::size_t kHalfHashDigits = 16;

std::string quoted_ban_hash(const base::KeyHash& hash) {
  return '"' + base::hex(hash.high, kHalfHashDigits) + base::hex(hash.low, kHalfHashDigits) + '"';
}

std::optional<base::KeyHash> read_bans_cursor(std::string_view text) {
  const auto read = [](std::string_view digits, std::uint64_t& out) {
    return std::from_chars(digits.begin(), digits.end(), out, 16).ptr == digits.end();
  };
  base::KeyHash hash;
  const bool fine = text.size() == 2 * kHalfHashDigits &&
                    read(text.substr(0, kHalfHashDigits), hash.high) &&
                    read(text.substr(kHalfHashDigits), hash.low);
  return fine ? std::optional(hash) : std::nullopt;
}

HttpResponse bans_response(const node::BanList& list, const FindLimit& find) {
  std::string out = "{\"bans\":[";
  for (const node::BanRecord& ban : list.bans) {
    out += &ban == list.bans.data() ? "{\"limit\":" : ",{\"limit\":";
    append_json_string(out, ban.id.limit);
    out += ",\"key\":";
    if (ban.key.empty()) {
      out += "null";
    } else {
      append_json_string(out, ban.key);
    }
    out += ",\"hash\":" + quoted_ban_hash(ban.id.key);
    out += ",\"began_ms\":" + std::to_string(ban.began_ms);
    out += ",\"ends_ms\":" + std::to_string(ban.ends_ms);
    if (const bucket::LimitSpec* const spec = find ? find(ban.id.limit) : nullptr;
        spec != nullptr && spec->pauses()) {
      out += spec->per_key ? R"(,"pause":"key")" : R"(,"pause":"limit")";
    }
    out += '}';
  }
  out += "],\"next\":" + (list.next ? quoted_ban_hash(*list.next) : "null") + "}";
  return {.body = std::move(out)};
}

}  // namespace

std::variant<AdminCall, HttpResponse> bans_call(const HttpRequest& request, std::int64_t wall_ms,
                                                const FindLimit& find) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  node::BansQuery query{.most = node::BansQuery::kMost,
                        .limit = query_value(request.query, "limit").value_or(""),
                        .key = query_value(request.query, "key").value_or(""),
                        .wall_ms = wall_ms};
  if (const auto max = query_value(request.query, "max")) {
    const auto most = base::parse_whole(*max, 1, node::BansQuery::kMost);
    if (!most) {
      return bad_request("max: " + most.error().message);
    }
    query.most = static_cast<std::uint32_t>(*most);
  }
  if (const auto cursor = query_value(request.query, "after")) {
    const auto after = read_bans_cursor(*cursor);
    if (!after) {
      return bad_request("after: expected `next` of the previous page");
    }
    query.after = *after;
  }
  return AdminCall{.request = node::ListBans{.query = std::move(query)},
                   .render = rendered<node::BanList>(
                       [find](const node::BanList& list) { return bans_response(list, find); })};
}

}  // namespace brigade::api
