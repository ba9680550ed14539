// The stage of limits whose rate adapts (protocol 10.1). Such a part is taken like any other, but
// at its price, and its decision is converted back to the client's costs.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "node/decide/reservation_client.h"
#include "node/decide/stage.h"
#include "node/features/adaptive/decide/limit_reporter.h"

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
  void leave(const OpenRequest& open, Decision& decision);
  // Counts the answer for the controllers and the metrics.
  void count(const OpenRequest& open, const Decision& answer, Instant now);
  // What this request would take now.
  [[nodiscard]] Price price(const AcquireRequest& request) const;

 private:
  [[nodiscard]] Price price(const ServedLimit& served, const AcquireRequest& request,
                            double factor) const;
  // Returns zero if the part may go on now, and otherwise its wait.
  static Duration pace(RequestPart& part, const ServedLimit& served, Pacer& pacer, Instant now);

  NodeContext node_;
  Parts parts_;
};

}  // namespace brigade::node
