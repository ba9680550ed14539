// ANY /v1/check/LIMIT: what a proxy asks before it lets a visitor through (docs/proxies.md).
//
// Most of such a request is the visitor's. Nothing in it may choose a bucket unless the proxy's
// configuration says so, and nothing in it may prevent a decision.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/decision_service.h"
#include "api/http/check_options.h"
#include "api/http/http_message.h"

namespace brigade::api {

// One bucket that a check asks.
struct CheckPart {
  std::string limit;
  std::string key;  // empty: the limit has one bucket for all
  base::Tokens cost;
  bool is_secret = false;  // the key must be redacted before the node sees it
  std::size_t place = 0;   // among the charged parts, before any was left out
};

// One for all requests of a connection: it keeps its memory.
struct CheckRequest {
  std::vector<CheckPart> charged;   // all of them, or none
  std::vector<std::string> limits;  // their names
  std::vector<CheckPart> peeked;    // must have enough as well, but are not charged
  bool refused = false;             // no bucket is asked: it is not known which ones count
  CheckOptions options;
  std::uint64_t user = 0;  // the proxy's (access::Caller::number)
  std::string left_out;    // why the first limit was left out; empty: none was

  // Removes a limit that cannot be decided, so that the others still hold. False: the whole check
  // gets no decision instead.
  bool leave_out(std::string limit, const std::string& why);
};

// `rest`: what follows "/v1/check/". Answers what is wrong with it; nullopt when nothing is.
std::optional<std::string> read_check(std::string_view rest, const HttpRequest& request,
                                      const DecisionService& service, CheckRequest& check);

// The same for "/v1/done/", which finds the keys in the same way.
std::optional<std::string> read_done(std::string_view rest, const HttpRequest& request,
                                     const DecisionService& service, CheckRequest& done);
// Leaves out the limits for which `fault` has a message. Returns one that ends the whole check.
template <class Fault>
std::optional<std::string> leave_out_faulty(CheckRequest& check, const Fault& fault) {
  for (std::size_t i = 0; i < check.limits.size();) {
    if (auto why = fault(check.limits[i]); !why) {
      ++i;
    } else if (!check.leave_out(check.limits[i], *why)) {
      return why;
    }
  }
  return std::nullopt;
}
// Why a check without an id cannot use this limit; nullopt if it can.
std::optional<std::string> needs_id(const std::string& limit, const DecisionService& service);
void redact_secrets(CheckRequest& check, const DecisionService& service);

// The class in which `limit` is asked; valid until the next turn. A limit without classes gets
// none. One that does not know the check's class gets its lowest, since an error would admit the
// visitor.
std::string_view class_in(const std::string& limit, const CheckOptions& options,
                          const DecisionService& service);

// Proxies repeat a check that is late. Names each request of a quota or a strict limit by the
// check's id, so that it is charged once. `names` keeps the texts. Returns whether a limit is a
// quota.
bool name_requests(const CheckRequest& check, const DecisionService& service,
                   std::span<node::AcquireRequest> requests, std::vector<std::string>& names);

// Requires: `decision` is one, admitted or refused. `wall_ms` is needed only for `unix_reset`.
HttpResponse check_response(std::span<const std::string> limits, const node::Decision& decision,
                            CheckStatuses statuses, const DecisionService* service = nullptr,
                            std::int64_t wall_ms = 0);
// Marks the response to a check that some limit was left out of.
HttpResponse partial_response(HttpResponse decided, const CheckRequest& check);
// `why` is told only where the proxy keeps it from its visitor.
HttpResponse undecided_response(int status, const std::string& why);
[[nodiscard]] bool is_undecided(const HttpResponse& response);

}  // namespace brigade::api
