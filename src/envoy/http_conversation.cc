#include "envoy/http_conversation.h"

#include <algorithm>
#include <utility>

#include "api/socket/memory_budget.h"
#include "envoy/json_messages.h"

namespace brigade::envoy {
namespace {

using api::HttpResponse;

constexpr api::HttpReadLimits kReadLimits{.body = RateLimitRequest::kBytesMax,
                                          .head = std::size_t{64} << 10U};
constexpr std::string_view kJsonRequest = "POST /json";
constexpr std::size_t kAheadMax = std::size_t{64} << 10U;  // received while a request is decided
constexpr const char* kText = "text/plain; charset=utf-8";

HttpResponse failure_response(const RateLimitFailure& failure) {
  const int status = failure.status == GrpcStatus::kInvalidArgument    ? 400
                     : failure.status == GrpcStatus::kUnauthenticated  ? 401
                     : failure.status == GrpcStatus::kPermissionDenied ? 403
                                                                       : 503;
  return {.status = status, .content_type = kText, .body = failure.message + "\n"};
}

HttpResponse json_response(const RateLimitReply& reply) {
  if (const auto* failure = std::get_if<RateLimitFailure>(&reply)) {
    return failure_response(*failure);
  }
  const auto& response = std::get<RateLimitResponse>(reply);
  return {.status = response.code == Code::kOverLimit ? 429 : 200, .body = to_json(response)};
}

}  // namespace

HttpConversation::HttpConversation(RateLimitService& service, Answered answered)
    : service_(service),
      answered_(std::move(answered)),
      reader_(std::make_unique<api::HttpRequestReader>(kReadLimits)) {}

HttpConversation::~HttpConversation() {
  service_.forget(ticket_);
}

bool HttpConversation::receive(std::string_view bytes, base::TimePoint) {
  pending_ += bytes;
  process();
  return !last_ && pending_.size() <= kAheadMax;
}

void HttpConversation::take_output(std::string& out) {
  out += out_;
  out_.clear();
}

void HttpConversation::process() {
  using State = api::HttpRequestReader::State;
  processing_ = true;
  while (!busy() && !last_ && !pending_.empty()) {
    const auto fed = reader_->feed(pending_);
    beginning_.append(pending_, 0, std::min(fed.used, kJsonRequest.size() - beginning_.size()));
    pending_.erase(0, fed.used);
    if (reader_->take_expectation()) {
      out_ += "HTTP/1.1 100 Continue\r\n\r\n";
    }
    const int refusal = fed.state == State::kRefused ? reader_->refusal().status : 0;
    const bool no_room = fed.state == State::kMore && short_of_memory_ &&
                         reader_->held() > api::MemoryBudget::kSmall / 2;
    if (beginning_ == kJsonRequest && (refusal == 413 || refusal == 431 || no_room)) {
      refuse_unread();
    } else if (fed.state == State::kRefused) {
      last_ = true;
      answer(reader_->refusal());
    } else if (fed.state == State::kRequest) {
      ++requests_;
      beginning_.clear();
      last_ = !reader_->keep_alive();
      handle(reader_->request());
    }
  }
  if (!busy() && !last_) {
    reader_->feed({});  // lets go of the body of a request that is answered
  }
  processing_ = false;
}

void HttpConversation::refuse_unread() {
  last_ = true;
  reader_ = std::make_unique<api::HttpRequestReader>(kReadLimits);
  ask({.too_large = true}, access::Caller(service_.decisions().access_control()));
}

void HttpConversation::handle(const api::HttpRequest& request) {
  const bool reads = request.method == "GET" || request.method == "HEAD";
  const std::string& own_path = service_.options().metrics_path;
  const std::string_view metrics_path = own_path.empty() ? "/metrics" : std::string_view(own_path);
  if (request.path == "/json") {
    limit(request);
  } else if (!reads) {
    answer({.status = 405, .content_type = kText, .body = "expected GET\n"});
  } else if (request.path == "/healthcheck") {
    const bool healthy =
        service_.healthy() && !stopping_ &&
        (!api::asks_caught_up(request) || service_.decisions().not_caught_up_because().empty());
    answer({.status = healthy ? 200 : 500,
            .content_type = kText,
            .body = healthy ? "OK" : "not ready, or without rules"});
  } else if (request.path == "/rlconfig") {
    if (const auto refusal = service_.refusal(request.authorization, access::Permission::kRead)) {
      answer(failure_response(*refusal));
      return;
    }
    answer({.content_type = kText,
            .body = service_.rules() == nullptr ? std::string() : service_.rules()->text()});
  } else if (request.path == "/metrics" || request.path == "/stats" ||
             request.path == metrics_path) {
    if (const auto refusal =
            service_.refusal(request.authorization, access::Permission::kMetrics)) {
      answer(failure_response(*refusal));
      return;
    }
    answer({.content_type = "text/plain; version=0.0.4; charset=utf-8",
            .body = service_.metrics_page()});
  } else {
    answer({.status = request.path == "/" ? 200 : 404,
            .content_type = kText,
            .body = "POST /json, GET /healthcheck, /rlconfig, /metrics; gRPC on the same port\n"});
  }
}

void HttpConversation::limit(const api::HttpRequest& request) {
  if (request.method != "POST") {
    answer({.status = 405, .content_type = kText, .body = "expected POST\n"});
    return;
  }
  // Browsers say so when a page asks, and no page has a reason to.
  if (!request.origin.empty() || !request.fetch_site.empty()) {
    answer({.status = 403, .content_type = kText, .body = "not for web pages\n"});
    return;
  }
  access::Caller caller(service_.decisions().access_control());
  if (const auto failure = service_.authenticate(caller, request.authorization)) {
    answer(failure_response(*failure));
    return;
  }
  const auto bytes = rate_limit_request_of_json(request.body);
  if (!bytes && is_too_large(bytes.error())) {
    ask({.too_large = true}, caller);
    return;
  }
  const auto message = bytes ? read_rate_limit_request(*bytes) : std::nullopt;
  if (!message) {
    const std::string why = bytes ? "expected a RateLimitRequest" : bytes.error().message;
    answer({.status = 400, .content_type = kText, .body = why + "\n"});
    return;
  }
  ask(*message, caller);
}

void HttpConversation::ask(const RateLimitRequest& request, const access::Caller& caller) {
  ticket_ = service_.ask(request, caller, [this](const RateLimitReply& reply) {
    ticket_ = 0;
    answer(json_response(reply));
  });
}

void HttpConversation::answer(const HttpResponse& response) {
  const bool without_body = reader_->request().method == "HEAD";
  out_ += "HTTP/1.1 " + std::to_string(response.status) + ' ' +
          api::reason_phrase(response.status) + "\r\nContent-Type: " + response.content_type +
          "\r\nContent-Length: " + std::to_string(response.body.size());
  out_ += last_                 ? "\r\nConnection: close\r\n\r\n"
          : reader_->http_1_0() ? "\r\nConnection: keep-alive\r\n\r\n"
                                : "\r\n\r\n";
  out_ += without_body ? std::string() : response.body;
  if (!processing_) {
    process();
    answered_();
  }
}

}  // namespace brigade::envoy
