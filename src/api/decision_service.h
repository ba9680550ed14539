// What client protocols need of the process behind them to decide requests. Implemented by
// app::Gateway. Operators' commands go to AdminService.
//
// Threads: single-threaded; every call and every answer happens on the loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/access_control.h"
#include "adapt/gates.h"
#include "bucket/limit_spec.h"
#include "node/types/assignment.h"
#include "node/types/completion.h"
#include "node/types/decision.h"
#include "node/types/gate_refusals.h"

namespace brigade::api {

// How a request came in; request time is measured for each.
enum class Protocol : std::uint8_t { kRedis, kHttp, kEnvoy };

// Why a client may not do what it asked for: it showed no token, one of nobody, or one of a user
// that may not.
enum class Denial : std::uint8_t { kNoToken, kWrongToken, kNotAllowed };

// What a client needs to send a limit's requests to their owners. See node::KeySpace.
struct KeyRoute {
  base::NodeId node;  // the one that answers
  std::uint64_t seed = 0;
  std::uint64_t placement = 0;
  // By shard; zero where the leader is unknown. Empty: the limit is spread, or does not exist.
  // A regional limit has its deputies here.
  std::vector<base::NodeId> leaders = {};
};

// A node as the clients of Redis Cluster are told of it.
struct ClusterNode {
  base::NodeId id;
  std::string host;
  std::uint16_t port = 0;
  bool ready = false;  // only then it has slots
};

// Somebody who waits for parked decisions: one connection.
class DecisionReceiver {
 public:
  virtual ~DecisionReceiver() = default;
  // The one answer to the parked request that carried this token.
  virtual void decided(std::uint64_t token, const node::Decision& decision) = 0;
  // The same for a settlement.
  virtual void settled(std::uint64_t token, const node::SettleReply& reply) = 0;
  // A queue has let in the tagged request or held call with this token.
  virtual void queued(std::uint64_t /*token*/) {}
  // A proxy asks no other node, so one that drains has a peer decide. A request that was parked
  // before the drain may still get Verdict::kDraining, and should then be asked again.
  [[nodiscard]] virtual bool asks_for_proxy() const { return false; }
};

class DecisionService {
 public:
  virtual ~DecisionService() = default;

  // Requests between these two came in together: the clock reading that ends one decision begins
  // the next.
  virtual void begin_batch() {}
  virtual void end_batch() {}

  // From 1 on, further requests should wait at their connections (protocol O1).
  virtual double room_taken() { return 0; }
  // While it is on, acquires get Verdict::kOverloaded. Charges and settlements are carried out.
  // Returns whether it was on.
  virtual bool turn_away(bool /*on*/) { return false; }

  // Decides now, or parks the request, returns nullopt and later calls receiver.decided(token)
  // once. Tokens are the receiver's own names for its requests, unique while parked.
  virtual std::optional<node::Decision> acquire(Protocol protocol,
                                                const node::AcquireRequest& request,
                                                DecisionReceiver& receiver,
                                                std::uint64_t token) = 0;
  // All or nothing over several limits.
  virtual std::optional<node::Decision> acquire_all(Protocol protocol,
                                                    std::span<const node::AcquireRequest> requests,
                                                    DecisionReceiver& receiver,
                                                    std::uint64_t token) = 0;
  // Counts a call that its client holds, and calls receiver.decided(token) if it is refused.
  // False: it is not counted.
  virtual bool hold(std::span<const node::AcquireRequest> /*requests*/,
                    DecisionReceiver& /*receiver*/, std::uint64_t /*token*/) {
    return false;
  }
  virtual std::optional<node::Decision> throttle(Protocol protocol,
                                                 const node::ThrottleRequest& request,
                                                 DecisionReceiver& receiver,
                                                 std::uint64_t token) = 0;
  // Answers like acquire(). See Node::pause.
  virtual std::optional<node::Decision> pause(const node::PauseRequest& /*request*/,
                                              DecisionReceiver& /*receiver*/,
                                              std::uint64_t /*token*/) {
    return node::Decision{.verdict = node::Verdict::kNoRights};
  }
  // Resets a key for a client, and answers like acquire(). kAdmitted: it is reset. kNever: it is
  // blocked. kBadRequest: the limit lacks `client_reset`.
  virtual std::optional<node::Decision> reset(std::string_view /*limit*/, std::string_view /*key*/,
                                              DecisionReceiver& /*receiver*/,
                                              std::uint64_t /*token*/) {
    return node::Decision{.verdict = node::Verdict::kNoRights};
  }
  // Settles now, or has a shard's leader settle, returns nullopt and later calls
  // receiver.settled(token) once.
  virtual std::optional<node::SettleReply> settle(const node::SettleRequest& request,
                                                  DecisionReceiver& receiver,
                                                  std::uint64_t token) = 0;
  // How admitted requests ended. Returns false unless the limit exists and takes reports.
  virtual bool report(std::string_view /*limit*/, std::span<const node::Completion> /*ended*/) {
    return false;
  }
  virtual void report_gate(std::string_view /*limit*/, const adapt::GateReport& /*gate*/,
                           const node::GateRefusals& /*refusals*/) {}
  // A proxy wants a part of a limit to use by itself, or tells how it goes (protocol 5.7).
  virtual node::AssignmentReply assign(const node::AssignmentRequest& /*request*/) { return {}; }
  virtual void end_assignment(std::string_view /*limit*/, node::ProxyId /*proxy*/) {}
  // The receiver is gone: nothing will be called on it any more; decisions that it waited for are
  // given up, settlements go on.
  virtual void abandon(DecisionReceiver& receiver) = 0;
  // The same for one of its requests or held calls.
  virtual void cancel(DecisionReceiver& /*receiver*/, std::uint64_t /*token*/) {}

  // Who may do what; null when everybody may do everything. The same for as long as this lives.
  [[nodiscard]] virtual const access::AccessControl* access_control() const { return nullptr; }
  // A request was not carried out for want of a permission.
  virtual void denied(Protocol /*protocol*/, Denial /*reason*/) {}
  // A client at this address was turned away as what its operator should know of.
  virtual void refused_client(Protocol /*protocol*/, std::string_view /*address*/,
                              std::string_view /*why*/) {}
  // Whether this limit counts by key, for buckets or for tenants; false when there is no such
  // limit.
  virtual bool is_per_key(const std::string& /*limit*/) const { return false; }
  // Replaces a secret with a key of the same bucket that may be stored. See KeySpace::redact.
  virtual void redact(const std::string& /*limit*/, std::string& /*secret*/) const {}
  // The verdict that acquire() would give at once, if that is node::is_mistake().
  [[nodiscard]] virtual std::optional<node::Verdict> mistake_in(
      const node::AcquireRequest& /*request*/) {
    return std::nullopt;
  }
  // The limit as this node knows it, valid until the next turn; null when there is none.
  [[nodiscard]] virtual const bucket::LimitSpec* declared_limit(const std::string& /*name*/) const {
    return nullptr;
  }
  // This node does not know the limit, and cannot tell whether it exists.
  [[nodiscard]] virtual bool is_unsure_of(const std::string& /*limit*/) const { return false; }
  // Returns the route of a declared limit or of one of CL.THROTTLE; nullopt before there is a node.
  [[nodiscard]] virtual std::optional<KeyRoute> route(std::string_view /*limit*/) const {
    return std::nullopt;
  }
  // Whether the node answers as one of a Redis Cluster. The same for as long as this lives.
  [[nodiscard]] virtual bool is_redis_cluster() const { return false; }
  // This node, and then the other ready ones that have slots.
  [[nodiscard]] virtual std::vector<ClusterNode> cluster_nodes() const { return {ClusterNode()}; }
  // The node is drained or cut off. One that is about to stop is not ready, but still decides.
  [[nodiscard]] virtual bool cannot_decide() const { return false; }
  // The process has only just started, and will probably be ready in a moment.
  [[nodiscard]] virtual bool is_starting() const { return false; }
  // The number of the cluster's last restore that this node has heard of; 0: none.
  [[nodiscard]] virtual std::uint64_t last_restore() const { return 0; }
  // Envoy has sent a limit along in place of this one, and whether it did so lately.
  virtual void note_replaced(const std::string& /*limit*/) {}
  [[nodiscard]] virtual bool was_replaced(const std::string& /*limit*/) const { return false; }
  // A proxy at this address got no decision about its visitor.
  virtual void undecided(std::string_view /*address*/, std::string_view /*why*/) {}
  // A check of the proxy at this address was not charged, because its id had been.
  virtual void note_repeat(std::string_view /*address*/, std::string_view /*id*/) {}
  // Whether that has happened more often than a proxy repeats one check.
  [[nodiscard]] virtual bool is_overused(std::string_view /*id*/) const { return false; }
  virtual bool ready() const = 0;
  // What the node still waits for; empty when ready.
  virtual std::string not_ready_because() const = 0;
  // What the shards still lack of this node; empty once it has voted and caught up where it is
  // needed. Requires: ready().
  [[nodiscard]] virtual std::string not_caught_up_because() const { return {}; }
  // Prometheus text format 0.0.4.
  virtual std::string metrics() const = 0;
};

// If `on`, the service turns acquires away while this lives.
class TurningAway {
 public:
  TurningAway(DecisionService& service, bool on)
      : service_(service), ends_(on && !service.turn_away(true)) {}
  TurningAway(const TurningAway&) = delete;
  TurningAway& operator=(const TurningAway&) = delete;
  ~TurningAway() {
    if (ends_) {
      service_.turn_away(false);
    }
  }

 private:
  DecisionService& service_;
  bool ends_;
};

}  // namespace brigade::api
