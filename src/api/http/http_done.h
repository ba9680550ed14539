// ANY /v1/done/LIMIT: a proxy tells that a request has ended which it had asked about at
// /v1/check (docs/reference/proxies.md, Requests in flight).
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "api/decision_service.h"
#include "api/http/http_check.h"
#include "api/http/http_message.h"

namespace brigade::api {

// The error for a limit that is unknown, or that needs an option which the request lacks.
std::optional<HttpResponse> refuse_done(const std::string& limit, const CheckOptions& options,
                                        const DecisionService& service);

// The answer, which waits for the settlement of each limit with slots.
class DoneAnswer {
 public:
  explicit DoneAnswer(std::function<void(HttpResponse)> answer);

  // One limit cannot be told. The others still are.
  void fail(HttpResponse error) { failure_ = failure_.value_or(std::move(error)); }
  void count_report() { ++reported_; }
  void await_settlement() { ++awaited_; }
  // Takes what /v1/settle would answer. A slot that is not open is no error: proxies also tell the
  // end of requests that were refused.
  void take_settlement(HttpResponse settlement);
  // No more settlements will be asked for.
  void asked_all() { count_down(); }

 private:
  void count_down();

  std::function<void(HttpResponse)> answer_;
  std::size_t awaited_ = 1;  // settlements, and the call of asked_all()
  std::size_t settled_ = 0;
  std::size_t reported_ = 0;
  std::optional<HttpResponse> failure_;
};

}  // namespace brigade::api
