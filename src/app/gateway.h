// The gateway between the client protocols and the node: whose parked request a ticket is, and what
// every decision cost. Before there is a node it says why.
//
// Threads: single-threaded (the loop's). Order: whoever owns it settles the node soon after a call
// of GatewayCalls, and hands the answers to deliver().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/http/repeated_ids.h"
#include "api/metrics/decision_metrics.h"
#include "api/metrics/metrics_page.h"
#include "app/relay.h"
#include "host/clock.h"
#include "node/node.h"

namespace brigade::app {

// What the gateway asks of the loop around it.
struct GatewayCalls {
  std::function<void()> touch;  // the node has something to settle now
  std::function<void(base::Instant now)>
      schedule_turn;  // levels moved: a turn before long is enough
  std::function<std::vector<api::SampledFamily>()> sampled;  // what only others can count
  std::function<std::string()> not_caught_up_because;
  Relay::Send send;
};

class Gateway final : public api::DecisionService {
 public:
  Gateway(host::Clock& clock, GatewayCalls calls);

  // Clients may do what these users may. Requires: `control` outlives this; no client is there yet.
  void protect(const access::AccessControl& control) { access_control_ = &control; }
  // Clients of Redis Cluster are told of this node at that address. Requires: no client is there
  // yet, and the address lives as long as any is.
  void offer_hash_slots(const std::string& redis_address) { redis_cluster_at_ = &redis_address; }
  // From now on requests go to this node. Requires: it outlives this gateway.
  // Clients' resets go to `admin`.
  void serve(node::Node& node, api::AdminService* admin = nullptr);
  // Why this node is not ready yet; empty once it was: from then on it says so itself.
  void explain(std::string reason) {
    reason_ = std::move(reason);
    starts_until_ = reason_.empty() ? base::TimePoint::min() : starts_until_;
  }
  // Why it is not ready although it decides; empty: there is no such reason.
  void doubt(std::string reason) { doubt_ = std::move(reason); }
  void relayed(base::NodeId from, const node::RelayMessage& message);
  // When deliver() is due at the latest.
  [[nodiscard]] base::TimePoint next_deadline() const {
    return relay_ ? relay_->next_deadline() : base::kNever;
  }
  [[nodiscard]] bool owes_proxy() const;
  // What a settled turn answered.
  void deliver_queued(const std::vector<node::Ticket>& tickets);
  void deliver(std::vector<node::Answer>& answers);
  void deliver(const std::vector<node::SettleAnswer>& answers);
  // The latency of all protocols together since the last call.
  [[nodiscard]] api::DecisionMetrics::RequestTime take_p99() { return metrics_.take_p99(); }
  void report_failures(node::LoadReport& load, std::uint64_t as_leader) {
    metrics_.failures().report(load, as_leader);
  }
  // Metrics tell of the limits that are declared now, and of no other.
  void follow_limits();
  // Makes the next scrape render the metrics anew.
  void invalidate_metrics() { page_.invalidate(); }

  // ---- api::DecisionService ----
  void begin_batch() override;
  void end_batch() override { in_batch_ = false; }
  double room_taken() override { return node_ != nullptr ? node_->room_taken(clock_.now()) : 0; }
  bool turn_away(bool on) override { return std::exchange(turns_away_, on); }
  std::optional<node::Decision> acquire(api::Protocol protocol, const node::AcquireRequest& request,
                                        api::DecisionReceiver& receiver,
                                        std::uint64_t token) override;
  std::optional<node::Decision> acquire_all(api::Protocol protocol,
                                            std::span<const node::AcquireRequest> requests,
                                            api::DecisionReceiver& receiver,
                                            std::uint64_t token) override;
  bool hold(std::span<const node::AcquireRequest> requests, api::DecisionReceiver& receiver,
            std::uint64_t token) override;
  std::optional<node::Decision> throttle(api::Protocol protocol,
                                         const node::ThrottleRequest& request,
                                         api::DecisionReceiver& receiver,
                                         std::uint64_t token) override;
  std::optional<node::Decision> pause(const node::PauseRequest& request,
                                      api::DecisionReceiver& receiver,
                                      std::uint64_t token) override;
  std::optional<node::Decision> reset(std::string_view limit, std::string_view key,
                                      api::DecisionReceiver& receiver,
                                      std::uint64_t token) override;
  std::optional<node::SettleReply> settle(const node::SettleRequest& request,
                                          api::DecisionReceiver& receiver,
                                          std::uint64_t token) override;
  bool report(std::string_view limit, std::span<const node::Completion> ended) override;
  void report_gate(std::string_view limit, const adapt::GateReport& gate,
                   const node::GateRefusals& refusals) override;
  node::AssignmentReply assign(const node::AssignmentRequest& request) override;
  void end_assignment(std::string_view limit, node::ProxyId proxy) override;
  void abandon(api::DecisionReceiver& receiver) override;
  void cancel(api::DecisionReceiver& receiver, std::uint64_t token) override;
  const access::AccessControl* access_control() const override { return access_control_; }
  void denied(api::Protocol protocol, api::Denial reason) override {
    page_.invalidate();
    metrics_.denied(protocol, reason);
  }
  // Warns at most once a minute of each reason: whoever is refused may come again at once.
  void refused_client(api::Protocol protocol, std::string_view address,
                      std::string_view why) override;
  bool is_per_key(const std::string& limit) const override;
  void redact(const std::string& limit, std::string& secret) const override;
  std::optional<node::Verdict> mistake_in(const node::AcquireRequest& request) override {
    return node_ != nullptr ? node_->mistake_in(request) : std::nullopt;
  }
  [[nodiscard]] const bucket::LimitSpec* declared_limit(const std::string& name) const override;
  [[nodiscard]] bool is_unsure_of(const std::string& limit) const override;
  [[nodiscard]] std::optional<api::KeyRoute> route(std::string_view limit) const override;
  [[nodiscard]] bool is_redis_cluster() const override { return redis_cluster_at_ != nullptr; }
  [[nodiscard]] std::vector<api::ClusterNode> cluster_nodes() const override;
  [[nodiscard]] bool cannot_decide() const override {
    return node_ != nullptr && !node_->ready(clock_.now());
  }
  [[nodiscard]] bool is_starting() const override {
    return !reason_.empty() && clock_.now().slow < starts_until_;
  }
  [[nodiscard]] std::uint64_t last_restore() const override {
    return node_ != nullptr ? node_->config().key_seed.generation : 0;
  }
  void note_replaced(const std::string& limit) override;
  [[nodiscard]] bool was_replaced(const std::string& limit) const override;
  void undecided(std::string_view address, std::string_view why) override;
  void note_repeat(std::string_view address, std::string_view id) override;
  [[nodiscard]] bool is_overused(std::string_view id) const override {
    return repeats_.is_overused(id);
  }
  bool ready() const override;
  std::string not_ready_because() const override;
  [[nodiscard]] std::string not_caught_up_because() const override {
    return calls_.not_caught_up_because();
  }
  std::string metrics() const override;

 private:
  // Of a request: which limit, what it costs if it is admitted, and whether it asks to wait.
  template <class Name>
  struct PartOf {
    Name limit = {};
    node::Tokens cost = {};
    bool would_wait = false;
    base::Duration age{0};  // in its client
  };
  using Part = PartOf<std::string_view>;
  struct Waiting {
    api::DecisionReceiver* receiver = nullptr;
    std::uint64_t token = 0;
    api::Protocol protocol = api::Protocol::kRedis;
    std::vector<PartOf<std::string>> parts;  // none: it is no decision, but a pause or a settlement
    base::TimePoint arrived;
    bool is_held = false;
  };
  static Part part_of(const node::AcquireRequest& request) {
    return {.limit = request.limit,
            .cost = request.peek ? node::Tokens() : request.cost,
            .would_wait = request.wait > base::Duration::zero() && !request.peek,
            .age = request.holding.age};
  }
  // A request on its way through: where it came from and when.
  struct RequestContext {
    api::Protocol protocol;
    api::DecisionReceiver& receiver;
    std::uint64_t token;
    node::Ticket ticket;
    base::TimePoint arrived;
    base::Instant now;
  };

  [[nodiscard]] bool may_turn_away(const node::AcquireRequest& request, bool alone) const;
  node::Decision turned_away(api::Protocol protocol, std::string_view limit);
  // Nobody will be told of this admission, so nobody else would settle its slots and its calls.
  void give_back(const node::Decision& decision, node::Ticket ticket);
  void finish_decision(node::Decision& decision, node::Ticket ticket, base::TimePoint fast);
  [[nodiscard]] bool must_relay(const api::DecisionReceiver& receiver) const {
    return node_->draining() && receiver.asks_for_proxy();
  }
  // Parks the request, unless no peer can take it. That peer counts the decision.
  bool relay(api::Protocol protocol, node::RelayRequest request, api::DecisionReceiver& receiver,
             std::uint64_t token);
  // Parks what is no decision of this node.
  void await_uncounted(node::Ticket ticket, api::DecisionReceiver& receiver, std::uint64_t token);
  // The wait for this answer is over; nothing when nobody waits.
  std::optional<Waiting> end_wait(node::Ticket ticket);
  RequestContext context(api::Protocol protocol, api::DecisionReceiver& receiver,
                         std::uint64_t token);
  // Has the node decide, and parks the request unless it did. `part` yields a Part by its position.
  template <class Decide, class Parts>
  std::optional<node::Decision> decide(const RequestContext& context, std::size_t parts,
                                       const Parts& part, const Decide& by);
  template <class Parts>
  void park(const RequestContext& context, std::size_t parts, const Parts& part);
  template <class Parts>
  void count(api::Protocol protocol, const node::Decision& decision, base::Duration took,
             std::size_t parts, const Parts& part);
  void count_parked(const Waiting& waiting, const node::Decision& decision, base::TimePoint now);
  // A request that asked to wait was refused. Warns at most once a minute for each limit.
  void warn_if_no_queue(std::string_view limit);

  host::Clock& clock_;
  GatewayCalls calls_;
  const access::AccessControl* access_control_ = nullptr;
  node::Node* node_ = nullptr;
  api::AdminService* admin_ = nullptr;
  std::optional<Relay> relay_;  // with the node
  base::TimePoint starts_until_;
  const std::string* redis_cluster_at_ = nullptr;
  std::string reason_ = "starting";
  std::string doubt_;
  api::DecisionMetrics metrics_;
  mutable api::MetricsPage page_;
  api::RepeatedIds repeats_;
  base::TimePoint warn_overused_again_;
  node::Ticket next_ticket_ = 1;
  bool turns_away_ = false;
  bool in_batch_ = false;
  base::TimePoint batch_arrived_;
  base::Instant last_;  // the clock's last reading, current within a batch
  std::unordered_map<node::Ticket, Waiting> waiting_;
  // Of each receiver, with their tokens.
  std::unordered_map<api::DecisionReceiver*, std::set<std::pair<std::uint64_t, node::Ticket>>>
      tickets_;
  std::map<std::pair<api::Protocol, std::string>, base::TimePoint>
      warn_again_;  // of refused clients
  base::TimePoint warn_undecided_again_{};
  std::map<std::string, base::TimePoint, std::less<>> warn_not_offered_again_;  // by limit
  std::map<std::string, base::TimePoint, std::less<>> warn_no_queue_again_;     // by limit
  std::map<std::string, base::TimePoint> replaced_at_;                          // by limit
};

}  // namespace brigade::app
