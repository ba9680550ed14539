// Load shedding: with `adapt: {per: node}`, a node refuses requests while the server beside it has
// more work than it can do (protocol 10.4). This class is that stage of a request's path.
//
// The problem: a limit for the whole cluster cannot protect one server, whose capacity nobody has
// configured. So the limit keeps its rate, and each node has a *ceiling* of its own for it. A
// ceiling is local: it is not logged, and a restarted node has none. Lower classes may use only a
// part of it.
//
// For example, a server whose application reports nothing admits 500 requests a second, with its
// CPU at 100 %. After 1.5 s its ceiling begins to fall towards 450 a second, which would use 90 %.
// The rest are refused as `server_busy`, and may be served elsewhere. When the trouble is over, the
// ceiling rises, and it ends once it has refused nothing for 2 s.
//
// A ceiling is in one of these states, or in both of the last two:
//   healthy  It refuses nothing.
//   bounded  Requests queue in the server, as their waits or the application's reports show. It
//            refuses enough of them to keep that queue short.
//   rated    It admits only so many tokens a second, since the CPU, network or memory is short.
//            While the application reports, only memory that keeps rising causes this.
//
// Invariant: a request passes the ceilings of all its limits before any limit is asked. So a
// refusal here takes no tokens and counts towards no ban, and a ceiling cannot make a limit admit
// too much. When a ceiling refuses a request, it also refuses those that wait here for the limit's
// tokens, if they would meet the same trouble.
//
// Other files: local_ceiling.h is the state of one limit. The rules are in src/adapt: ceiling.h has
// the rate, server_queues.h the queues, and inner_queue.h explains how a queue is told from slow
// work.
//
// The core: in decide/request_path.cc, RequestPath::enter calls enter() as the first stage, and
// RequestPath::leave calls leave(), which counts an admitted request as in flight. In node.h,
// Node::report passes on how requests have ended, and Node::sampled and Node::watched the server's
// load.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "node/decide/local_limits.h"
#include "node/decide/quota_limits.h"
#include "node/decide/reservation_client.h"
#include "node/decide/stage.h"
#include "node/types/completion.h"

namespace brigade::node {

class ServerCeilings {
 public:
  // The other parts of the node. All must outlive this.
  struct Parts {
    LocalLimits& limits;
    QuotaLimits& quotas;
    ReservationClient& reservations;
  };

  ServerCeilings(const NodeContext& node, const Parts& parts) : node_(node), parts_(parts) {}

  // Call when the node has learned of these limits, or has deleted some.
  void follow(std::span<const ConfigRecord> changed, Instant now);
  [[nodiscard]] bool empty() const { return names_.empty(); }
  // Whether requests have lately met a ceiling here, or at this node's proxies.
  [[nodiscard]] bool are_in_use(Instant now) const { return now.slow < in_use_until_; }

  // Any of the limits may have a ceiling, or none.
  Flow enter(OpenRequest& open, Decision& out, Instant now);
  void leave(const OpenRequest& open, Decision& decision, Instant now);
  // Call if the request's answer comes later.
  void track(const OpenRequest& open);
  // The requests that must wait for tokens no longer, because their ceiling has refused another.
  std::vector<Ticket> take_displaced() { return std::exchange(displaced_, {}); }

  // Returns false unless the limit has ceilings.
  bool report(std::string_view limit, std::span<const Completion> ended, Instant now);
  // Does nothing unless the limit has ceilings.
  void report(std::string_view limit, const adapt::GateReport& gate, Instant now);
  // A sample of this watched service, or of the node's own machine if the name is empty.
  void sampled(std::string_view service, const WatchSample& sample, Instant now);
  // Call about once a second: notes which peers are in trouble. Returns whether this server is.
  bool follow_peers();
  // How long this server takes for a request, by its slowest limit. Zero while nothing is reported.
  [[nodiscard]] Duration latency(Instant now) const;

 private:
  // Null if no ceiling applies to the request.
  [[nodiscard]] ServedLimit* under_ceiling(const AcquireRequest& request) const;
  [[nodiscard]] Decision busy(const bucket::LimitSpec& spec, Duration wait) const;
  // Counts a request for which the ceiling has no room.
  void count_refusal(ServedLimit& served, const AcquireRequest& request);
  void conclude(const OpenRequest& open, const RequestPart& part, Decision& decision, Instant now);

  NodeContext node_;
  Parts parts_;
  std::set<std::string, std::less<>> names_;  // of the limits with ceilings
  // The open requests that have `wait`, by limit and route. The names point into them.
  std::set<std::tuple<std::string_view, RequestRoute, Ticket>> waiters_;
  std::vector<Ticket> displaced_;
  TimePoint machine_sampled_at_ = node_.started;
  TimePoint in_use_until_ = TimePoint::min();
};

}  // namespace brigade::node
