// One gRPC connection of the Envoy port: `ShouldRateLimit`, streams of quotas, and gRPC's health
// check.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "envoy/conversation.h"
#include "envoy/grpc_session.h"
#include "envoy/quota_stream.h"
#include "envoy/rate_limit_service.h"

namespace brigade::envoy {

class GrpcConversation final : public Conversation, private GrpcSession::Calls {
 public:
  // Requires: `service` outlives this.
  GrpcConversation(RateLimitService& service, Answered answered, const GrpcLimits& limits = {});
  ~GrpcConversation() override;
  GrpcConversation(const GrpcConversation&) = delete;
  GrpcConversation& operator=(const GrpcConversation&) = delete;

  bool receive(std::string_view bytes, base::TimePoint now) override;
  void take_output(std::string& out) override { session_.take_output(out); }
  [[nodiscard]] bool over() const override { return session_.over(); }
  void shut_down() override;
  [[nodiscard]] base::TimePoint next_deadline() const override {
    const base::TimePoint news = quotas_.empty() ? base::kNever : next_news_;
    return deadlines_.empty() ? news : std::min(news, deadlines_.begin()->first);
  }
  void wake(base::TimePoint now) override;
  [[nodiscard]] bool busy() const override { return !waiting_.empty() || !quotas_.empty(); }
  [[nodiscard]] std::size_t requests() const override { return requests_; }
  [[nodiscard]] std::size_t held() const override;
  void set_short_of_memory(bool is_short) override { session_.set_short_of_memory(is_short); }

  void set_waited(base::Duration waited) override { waited_ = waited; }

 private:
  using StreamId = GrpcSession::StreamId;
  using Deadlines = std::multimap<base::TimePoint, StreamId>;
  struct Waiting {
    RateLimitService::Ticket ticket = 0;
    Deadlines::iterator deadline;
    std::size_t bytes = 0;  // of its message, of which keys are kept
  };

  // A slot that an answer has granted.
  struct Granted {
    node::ReservationId slot;
    base::TimePoint asked;
  };

  // An Envoy's buckets, and since when it has not taken what it was told.
  struct Quotas {
    std::unique_ptr<QuotaStream> stream;
    std::optional<base::TimePoint> stuck_since;
  };

  void called(const GrpcSession::Call& call) override;
  [[nodiscard]] bool knows(std::string_view method) const override;
  [[nodiscard]] bool streams(std::string_view method) const override;
  void ended(StreamId stream) override;
  void cancelled(StreamId stream) override;
  void should_rate_limit(const GrpcSession::Call& call);
  void take_report(const GrpcSession::Call& call);
  // False: there was nothing to tell.
  bool tell_news(base::TimePoint now);
  void check_health(const GrpcSession::Call& call, bool watch);
  void answer(StreamId stream, const RateLimitReply& reply);
  // Its ticket; 0 when the call did not wait.
  RateLimitService::Ticket end_wait(StreamId stream);
  [[nodiscard]] Health health() const;

  RateLimitService& service_;
  Answered answered_;
  GrpcSession session_;
  base::TimePoint now_{};  // of what is received
  base::Duration waited_{0};
  bool receiving_ = false;
  bool stopping_ = false;
  std::size_t requests_ = 0;
  std::unordered_map<StreamId, Waiting> waiting_;  // for a decision
  std::size_t waiting_bytes_ = 0;
  Deadlines deadlines_;
  std::multimap<StreamId, Granted> granted_;  // lately: a reset may be on its way
  std::map<StreamId, Quotas> quotas_;
  base::TimePoint next_news_{};
  std::map<StreamId, Health> watching_;  // what each was told last
};

}  // namespace brigade::envoy
