// Requests of limits whose rate adapts (protocol 10.1). Each is decided like any other, but at its
// price, and its decision is converted back to the client's costs. Other limits never get here.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/schedule.h"
#include "node/decide/limit_reporter.h"
#include "node/decide/waiters.h"

namespace brigade::node {

class PricedRequests {
 public:
  // Decides a request for the tokens that it names. False: the answer comes later.
  using Take = std::function<bool(ServedLimit&, const AcquireRequest&, Ticket, Instant, Decision&)>;
  // The other parts of the node. All must outlive this.
  struct Parts {
    LocalLimits& limits;
    LimitReporter& reporter;
    Waiters& waiters;
    ReservationClient& reservations;
    Take take;
    // A reservation that stands for a report has ended.
    std::function<void(std::string_view, std::span<const Completion>, Instant)> report;
  };

  PricedRequests(const NodeContext& node, Parts parts);

  // Decides into `out`. False: the answer comes later. Requires: the limit's rate adapts.
  bool acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
               Decision& out);
  // Any of the limits may adapt, or none.
  std::optional<Decision> acquire_all(std::span<const AcquireRequest> requests, Ticket ticket,
                                      Instant now);
  // What this request would take now.
  [[nodiscard]] Price price(const AcquireRequest& request) const;
  void abandon(Ticket ticket);

  // Starts the requests whose turn at the pacer has come.
  void run(Instant now);
  // Converts the late answers of priced requests. Call at the end of each turn.
  void finish(std::vector<Answer>& answers, Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return turns_.next(); }

 private:
  // One limit of a request, as it was priced.
  struct Quote {
    std::size_t index = 0;  // among the request's limits
    Tokens cost;
    double factor = 1;
    bool paced = false;  // it has a turn at the pacer
    bool peek = false;
  };
  struct Part {
    std::string limit;
    Quote quote;
  };
  // A request that waits for its turn at the pacer.
  struct Held {
    std::string limit;
    std::string priority;
    Tokens cost;
    TimePoint wait_until;
    bool reserve = false;
  };

  [[nodiscard]] Price price(const ServedLimit& served, const AcquireRequest& request,
                            double factor) const;
  // Decides a request that has passed the pacer.
  bool start(ServedLimit& served, const AcquireRequest& request, Quote quote, Ticket ticket,
             Instant now, Decision& out);
  void start_held(Ticket ticket, Instant now);
  std::optional<Held> release(Ticket ticket);
  void conclude(std::string_view limit, const Quote& quote, Decision& decision, bool refusing,
                Instant now);
  void conclude(const std::vector<Part>& parts, Decision& decision, Instant now);

  NodeContext node_;
  Parts parts_;
  std::map<Ticket, std::vector<Part>> pending_;
  std::map<Ticket, Held> held_;
  base::Schedule<Ticket> turns_;
};

}  // namespace brigade::node
