// One HTTP/1.1 connection of the Envoy port: the reference's `POST /json` and `GET /healthcheck`,
// and pages for people. Requests are answered one after the other.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <memory>
#include <string>

#include "api/http/http_request_reader.h"
#include "envoy/conversation.h"
#include "envoy/rate_limit_service.h"

namespace brigade::envoy {

class HttpConversation final : public Conversation {
 public:
  // Requires: `service` outlives this.
  HttpConversation(RateLimitService& service, Answered answered);
  ~HttpConversation() override;
  HttpConversation(const HttpConversation&) = delete;
  HttpConversation& operator=(const HttpConversation&) = delete;

  bool receive(std::string_view bytes, base::TimePoint now) override;
  void take_output(std::string& out) override;
  [[nodiscard]] bool over() const override { return last_ && !busy(); }
  void shut_down() override { stopping_ = true; }
  [[nodiscard]] base::TimePoint next_deadline() const override { return base::kNever; }
  void wake(base::TimePoint) override {}
  [[nodiscard]] bool busy() const override { return ticket_ != 0; }
  [[nodiscard]] std::size_t requests() const override { return requests_; }
  [[nodiscard]] std::size_t held() const override {
    return pending_.size() + out_.size() + reader_->held();
  }
  void set_short_of_memory(bool is_short) override { short_of_memory_ = is_short; }

 private:
  void process();
  void handle(const api::HttpRequest& request);
  void limit(const api::HttpRequest& request);
  void ask(const RateLimitRequest& request, const access::Caller& caller);
  // Ends the connection with OVER_LIMIT, and reads no more.
  void refuse_unread();
  void answer(const api::HttpResponse& response);

  RateLimitService& service_;
  Answered answered_;
  std::unique_ptr<api::HttpRequestReader> reader_;
  std::string beginning_;  // the first bytes of the request that is read
  std::string pending_;    // received, not yet read
  std::string out_;
  RateLimitService::Ticket ticket_ = 0;  // of the request that is decided
  std::size_t requests_ = 0;
  bool processing_ = false;
  bool last_ = false;  // no request is read any more
  bool stopping_ = false;
  bool short_of_memory_ = false;
};

}  // namespace brigade::envoy
