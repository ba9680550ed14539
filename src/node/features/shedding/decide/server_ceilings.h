// The stage of limits with `adapt: {per: node}` (protocol 10.4). A request must pass this node's
// ceilings before any of its limits is asked, so a refusal takes nothing.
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
