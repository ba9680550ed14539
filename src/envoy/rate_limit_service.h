// Envoy's `ShouldRateLimit`: from a request's descriptors to limits, from their decisions to the
// answer. What it means is docs/envoy.md's.
//
// Threads: single-threaded (the loop's). Knows no connection: servers hand requests in.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>
#include <vector>

#include "access/access_control.h"
#include "api/decision_service.h"
#include "api/metrics/decision_metrics.h"
#include "envoy/call_part.h"
#include "envoy/grpc_session.h"
#include "envoy/messages.h"
#include "envoy/rate_limit_options.h"
#include "envoy/rule_counters.h"
#include "envoy/rules.h"

namespace brigade::envoy {

struct RateLimitFailure {
  GrpcStatus status = GrpcStatus::kUnavailable;
  std::string message;
};
using RateLimitReply = std::variant<RateLimitResponse, RateLimitFailure>;

class RateLimitService {
 public:
  using Ticket = std::uint64_t;
  using Answer = std::function<void(const RateLimitReply&)>;

  // `undeclared` is called when the cluster does not know a limit of the rules. Requires:
  // `decisions` outlives this.
  RateLimitService(api::DecisionService& decisions, RateLimitOptions options,
                   std::function<void()> undeclared);
  ~RateLimitService();
  RateLimitService(const RateLimitService&) = delete;
  RateLimitService& operator=(const RateLimitService&) = delete;

  // From now on these rules hold.
  void use(std::shared_ptr<const Rules> rules);
  [[nodiscard]] const Rules* rules() const { return rules_.get(); }
  // Grows whenever rules() are replaced.
  [[nodiscard]] std::uint64_t rules_number() const { return rules_number_; }

  // Whether it can answer: the node is ready, and there are rules.
  [[nodiscard]] bool serves() const { return rules_ != nullptr && decisions_.ready(); }
  // What health checks are told.
  [[nodiscard]] bool healthy() const;
  [[nodiscard]] const RateLimitOptions& options() const { return options_; }
  // Counts a call or a bucket that is refused for its size, and tells the log now and then.
  void note_too_large(std::string_view why);

  // Why whoever shows this Authorization header may not do what needs this permission for all
  // limits; nullopt if it may.
  std::optional<RateLimitFailure> refusal(std::string_view authorization,
                                          access::Permission needs) const;

  // ---- quotas (quota_stream.h) ----
  [[nodiscard]] api::DecisionService& decisions() { return decisions_; }
  [[nodiscard]] node::ProxyId new_proxy() { return ++last_proxy_; }
  // What a proxy has let through and refused by itself.
  void count(const RuleLimit& limit, std::uint64_t allowed, std::uint64_t denied);
  void count_report() { ++reports_; }
  void declare_again() { undeclared_(); }

  // Makes `caller` the user of this Authorization header. Returns why it may not ask: then its
  // request must not be parsed, and is counted as one that failed.
  std::optional<RateLimitFailure> authenticate(access::Caller& caller,
                                               std::string_view authorization);
  // Answers at once and returns 0, or later once. The views live for the call. Requires: `caller`
  // is authenticated, unless the request is too large.
  Ticket ask(const RateLimitRequest& request, const access::Caller& caller, Answer answer);
  // Both steps, for a request that is parsed already.
  Ticket ask(const RateLimitRequest& request, std::string_view authorization, Answer answer);
  // The client waits no longer: answers now, with a refusal where tokens were short, else with an
  // error. Nothing when it is answered.
  void hurry(Ticket ticket);
  // The client is gone: no answer.
  void forget(Ticket ticket);
  // Frees the slot of an admission that Envoy never learns of, and refunds its tokens.
  void call_off(const node::ReservationId& slot);

  // The whole node's, in Prometheus' text format.
  [[nodiscard]] std::string metrics_page() const { return decisions_.metrics(); }
  // The reference's metrics; labels are those of rules, never of requests.
  [[nodiscard]] std::vector<api::SampledFamily> metrics() const;

 private:
  struct Call;
  std::optional<RateLimitFailure> identify(access::Caller& caller, std::string_view authorization,
                                           access::Permission needs) const;
  // Why the request gets no decision.
  std::optional<RateLimitFailure> failure_before(const RateLimitRequest& request) const;
  // Answers it. `late`: its client waits no longer.
  void finish(Call& call, bool late);
  void call_off(std::span<const CallPart> parts);
  void fail(const Answer& answer, const RateLimitFailure& failure);
  void count(const CallPart& part, const DescriptorStatus& status);

  api::DecisionService& decisions_;
  RateLimitOptions options_;
  std::function<void()> undeclared_;
  std::shared_ptr<const Rules> rules_;
  std::uint64_t rules_number_ = 0;
  RuleCounters counters_;
  std::uint64_t requests_ = 0;
  std::uint64_t errors_ = 0;
  std::uint64_t too_large_ = 0;
  std::uint64_t reports_ = 0;  // of quotas
  node::ProxyId last_proxy_ = 0;
  std::unordered_map<Ticket, std::unique_ptr<Call>> calls_;  // that wait for a decision
  Ticket last_ticket_ = 0;
};

}  // namespace brigade::envoy
