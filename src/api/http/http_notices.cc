#include "api/http/http_notices.h"

#include <string>
#include <utility>

#include "api/http/json_text.h"
#include "base/hex.h"
#include "bucket/limit_spec.h"

namespace brigade::api {
namespace {

void append_notice(std::string& out, const node::Notice& notice) {
  constexpr int kDigits = 16;
  const std::string hash =
      base::hex(notice.id.key.high, kDigits) + base::hex(notice.id.key.low, kDigits);
  const bucket::WindowSpan window = notice.span();
  const bool of_credit = notice.percent == bucket::kCreditThreshold;
  const std::string percent = std::to_string(of_credit ? bucket::kWholeQuota : notice.percent);
  out += R"({"id":")" + hash + '-' + std::to_string(window.ends_ms / 1000) + '-';
  out += of_credit ? "credit" : percent;
  out += notice.round > 0 ? '-' + std::to_string(notice.round + 1) : "";
  out += R"(","at_ms":)" + std::to_string(notice.at_ms) + R"(,"limit":)";
  append_json_string(out, notice.id.limit);
  out += R"(,"key":)";
  if (notice.key.empty()) {
    out += "null";
  } else {
    append_json_string(out, notice.key);
  }
  out += R"(,"hash":")" + hash + R"(","percent":)" + percent;
  out += of_credit ? R"(,"credit":true,"used":)" : R"(,"used":)";
  append_json_tokens(out, notice.used);
  out += R"(,"quota":)";
  append_json_tokens(out, notice.quota);
  out += R"(,"window":{"begins_ms":)" + std::to_string(window.begins_ms) + R"(,"ends_ms":)" +
         std::to_string(window.ends_ms) + "}}";
}

HttpResponse notices_response(const node::NoticeList& list) {
  std::string out = R"({"notices":[)";
  for (const node::Notice& notice : list.notices) {
    out += &notice == list.notices.data() ? "" : ",";
    append_notice(out, notice);
  }
  out += R"(],"next":")" + list.next + '"';
  for (const auto& [name, flag] : {std::pair("more", list.more), std::pair("missed", list.missed),
                                   std::pair("restarted", list.restarted)}) {
    out.append(",\"").append(name).append(flag ? "\":true" : "\":false");
  }
  out += R"(,"silent_shards":[)";
  for (const base::ShardId& shard : list.silent) {
    out += (&shard == list.silent.data() ? "" : ",") + std::to_string(shard.value());
  }
  return {.body = out + "]}"};
}

}  // namespace

std::variant<AdminCall, HttpResponse> notices_call(const HttpRequest& request) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  return AdminCall{
      .request = node::ListNotices{.limit = query_value(request.query, "limit").value_or(""),
                                   .cursor = query_value(request.query, "after").value_or("")},
      .render = rendered<node::NoticeList>(&notices_response)};
}

}  // namespace brigade::api
