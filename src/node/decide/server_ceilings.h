// Requests of limits with `adapt: {per: node}` (protocol 10.4). Each must pass this node's ceiling
// before any of its limits is asked, so a refusal takes nothing. Other limits never get here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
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
#include "node/types/completion.h"

namespace brigade::node {

class ServerCeilings {
 public:
  using Requests = std::span<const AcquireRequest>;
  // The other parts of the node. All must outlive this.
  struct Parts {
    LocalLimits& limits;
    QuotaLimits& quotas;
    ReservationClient& reservations;
    // Decides one limit, or several. Nullopt: the answer comes later.
    std::function<std::optional<Decision>(Requests, bool several, Ticket, Instant)> decide;
    // The request waits for tokens no longer, and gets its answer soon.
    std::function<void(Ticket, Instant)> end_wait;
  };

  ServerCeilings(const NodeContext& node, Parts parts) : node_(node), parts_(std::move(parts)) {}

  // Call when the node has learned of these limits, or has deleted some.
  void follow(std::span<const ConfigRecord> changed, Instant now);
  [[nodiscard]] bool empty() const { return names_.empty(); }

  // Any of the limits may have a ceiling, or none. Nullopt: the answer comes later.
  std::optional<Decision> acquire(Requests requests, bool several, Ticket ticket, Instant now);
  void abandon(Ticket ticket);
  // Completes the late answers. Call at the end of each turn.
  void finish(std::vector<Answer>& answers, Instant now);

  // Returns false unless the limit has ceilings.
  bool report(std::string_view limit, std::span<const Completion> ended, Instant now);
  // A sample of this watched service, or of the node's own machine if the name is empty.
  void sampled(std::string_view service, const WatchSample& sample, Instant now);
  // Call about once a second: notes which peers are in trouble. Returns whether this server is.
  bool follow_peers();

 private:
  // One limit of a request, which has passed that limit's ceiling.
  struct Passed {
    std::size_t index = 0;  // among the request's limits
    Tokens cost;
    bool shadowed = false;  // only because the limit is in shadow
    bool peek = false;
    std::uint32_t route = 0;
  };
  struct Pending {
    std::vector<std::pair<std::string, Passed>> parts;
    bool sent_away = false;  // its wait was ended, because a ceiling refuses others
  };

  // Null if no ceiling applies to the request.
  [[nodiscard]] ServedLimit* under_ceiling(const AcquireRequest& request) const;
  [[nodiscard]] Decision busy(const bucket::LimitSpec& spec, Duration wait) const;
  // Counts a request for which the ceiling has no room.
  void count_refusal(ServedLimit& served, const AcquireRequest& request, Instant now);
  void await(Ticket ticket, Requests requests, std::span<const Passed> passed);
  void conclude(std::string_view limit, const Passed& part, Decision& decision, bool sent_away,
                Instant now);
  void forget_waiter(Ticket ticket, const Pending& pending);

  NodeContext node_;
  Parts parts_;
  std::set<std::string, std::less<>> names_;  // of the limits with ceilings
  std::map<Ticket, Pending> pending_;
  // The pending that have `wait`, by limit and route.
  std::set<std::tuple<std::string, std::uint32_t, Ticket>> waiters_;
  TimePoint machine_sampled_at_ = node_.started;
};

}  // namespace brigade::node
