// The stage of limits whose rate adapts (protocol 10.1). Such a part is taken like any other, but
// at its price, and its decision is converted back to the client's costs.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "base/schedule.h"
#include "node/decide/limit_reporter.h"
#include "node/decide/open_requests.h"
#include "node/decide/reservation_client.h"

namespace brigade::node {

class PricedRequests {
 public:
  // The other parts of the node. All must outlive this.
  struct Parts {
    LocalLimits& limits;
    LimitReporter& reporter;
    ReservationClient& reservations;
    // A reservation that stands for a report has ended.
    std::function<void(std::string_view, std::span<const Completion>, Instant)> report;
  };

  PricedRequests(const NodeContext& node, Parts parts);

  // Any of the limits may adapt, or none.
  Flow enter(OpenRequest& open, Decision& out, Instant now);
  void leave(OpenRequest& open, Decision& decision, Instant now);
  // What this request would take now.
  [[nodiscard]] Price price(const AcquireRequest& request) const;

  // A request whose turn at the pacer has come, or null.
  OpenRequest* next_due(const OpenRequests& requests, Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return turns_.next(); }

 private:
  [[nodiscard]] Price price(const ServedLimit& served, const AcquireRequest& request,
                            double factor) const;
  Flow hold(OpenRequest& open, Duration wait, Decision& refusal, Instant now);
  void conclude(const RequestPart& part, Decision& decision, bool refusing, Instant now);

  NodeContext node_;
  Parts parts_;
  base::Schedule<Ticket> turns_;
};

}  // namespace brigade::node
