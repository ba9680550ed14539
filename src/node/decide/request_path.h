// Runs each request through its stages, from its arrival to its answer. request_path.cc shows how.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "node/decide/decision_history.h"
#include "node/decide/open_requests.h"
#include "node/decide/takes.h"
#include "node/features/adaptive/decide/priced_requests.h"
#include "node/features/shedding/decide/server_ceilings.h"
#include "node/features/waiting/decide/waiters.h"

namespace brigade::node {

class RequestPath {
 public:
  struct Stages {
    ServerCeilings& ceilings;
    Waiters& waiters;
    PricedRequests& prices;
    Takes& takes;
  };

  // All must outlive this.
  RequestPath(const NodeContext& node, LocalLimits& limits, OpenRequests& requests,
              const Stages& stages, DecisionHistory& history)
      : node_(node), limits_(limits), requests_(requests), stages_(stages), history_(history) {}

  // Nothing: the Answer comes out of a later finish().
  std::optional<Decision> acquire(const AcquireRequest& request, Ticket ticket, Instant now);
  std::optional<Decision> acquire_all(std::span<const AcquireRequest> parts, Ticket ticket,
                                      Instant now);
  std::optional<Decision> throttle(const ThrottleRequest& request, Ticket ticket, Instant now);
  void abandon(Ticket ticket, Instant now);

  // These try the waiting requests whose turn or time has come.
  void on(NodeId from, const QueueNews& news, Instant now);
  void run(Instant now);
  // Completes a turn's answers, and takes out those of requests that go on waiting.
  void finish(std::vector<Answer>& answers, Instant now);

 private:
  Flow enter(OpenRequest& open, Decision& out, Instant now);
  Flow leave(OpenRequest& open, Decision& decision, Instant now);
  // Enters the stages from `first` on, until one decides. False: the decision comes later.
  bool advance(OpenRequest& open, Stage first, Decision& out, Instant now);
  // Leaves the stages in reverse, down to `last`. False: one has kept the request.
  bool conclude(OpenRequest& open, Stage last, Decision& decision, Instant now);

  // These return false if the answer comes later.
  bool start(OpenRequest& draft, Decision& out, Instant now);
  bool start(const AcquireRequest& request, Ticket ticket, Decision& out, Instant now);
  // Keeps a request that went straight to the take.
  OpenRequest& keep_plain(const AcquireRequest& request, Ticket ticket);
  // Goes on with a request that its stage had kept.
  void resume(OpenRequest& open, Instant now);
  void send_away(OpenRequest& open, Instant now);
  void count(const OpenRequest& open, const Decision& answer, Instant now);

  NodeContext node_;
  LocalLimits& limits_;
  OpenRequests& requests_;
  Stages stages_;
  DecisionHistory& history_;
};

}  // namespace brigade::node
