// POST /v1/acquire, /v1/settle, /v1/renew and /v1/used: bodies to requests, decisions to answers.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/decision_summary.h"
#include "api/http/http_message.h"
#include "base/result.h"
#include "node/types/decision.h"

namespace brigade::api {

// One acquire with its own copies of the texts.
struct AcquireItem {
  static constexpr std::size_t kKeyMax = std::size_t{64} << 10U;

  std::string limit;
  std::string key;
  std::string priority;
  std::string id;
  std::string call;
  base::Tokens cost = base::Tokens::whole(1);
  base::Duration wait{0};
  bool reserve = false;
  bool charge = false;
  bool remote = false;
  node::Arrival arrival = {};
  base::Duration waited{0};

  // A view of this item; valid as long as the item is neither moved nor changed.
  [[nodiscard]] node::AcquireRequest request() const;
};

struct AcquireBody {
  std::vector<AcquireItem> items;  // never empty
  bool all = false;                // came as {"all":[...]}
};

// Errors say which field is wrong. At most 32 items with `all`, keys of at most 64 KiB.
base::Result<AcquireBody> read_acquire(std::string_view body);

// Why there is no decision; nullopt when there is one, admitted or refused. Requires: `limits` are
// those of the request.
struct DecisionError {
  int status = 503;
  std::string_view code;
  std::string message;
};
std::optional<DecisionError> decision_error(std::span<const std::string> limits,
                                            const node::Decision& decision);
// RateLimit, RateLimit-Policy and Retry-After, and perhaps the three X-RateLimit headers.
// X-RateLimit-Reset counts on from `reset_from_s`.
void add_limit_headers(HttpResponse& response, std::span<const std::string> limits,
                       const node::Decision& decision, const DecisionService* service,
                       bool x_ratelimit = false, std::int64_t reset_from_s = 0);
// Brigade-Limit and Brigade-Reason: which limit refused, and why. Nothing if none did.
void add_refusal_headers(HttpResponse& response, std::span<const std::string> limits,
                         const node::Decision& decision);

// The answer to an acquire of `limits` (names in request order). RateLimit and RateLimit-Policy are
// those of draft-ietf-httpapi-ratelimit-headers-09; seconds are rounded up.
// Reservations are those of this user (access::Caller::number).
HttpResponse acquire_response(std::span<const std::string> limits, bool all,
                              const node::Decision& decision, std::uint64_t user = 0,
                              const DecisionService* service = nullptr);

base::Result<node::SettleRequest> read_settle(std::string_view body);
HttpResponse settle_response(const node::SettleReply& reply);
base::Result<node::SettleRequest> read_renew(std::string_view body);
HttpResponse renew_response(const node::SettleReply& reply);

// The report of an undecided call.
struct UsedBody {
  AcquireItem call;
  base::Tokens used = {};
  base::Duration age{0};
  bool uncharged = false;

  // A view, as AcquireItem::request().
  [[nodiscard]] node::SettleRequest request() const;
};
base::Result<UsedBody> read_used(std::string_view body);
HttpResponse used_response(const node::SettleReply& reply);

}  // namespace brigade::api
