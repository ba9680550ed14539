// The stage of requests that may wait (protocol 15). Each is tried like any other request, and
// takes all its tokens or none. If it is refused for now, it stays here, takes a place in the queue
// of a limit that it lacks (wait_plan.h), and goes on at its turn. So it holds no tokens while it
// waits.
//
// Threads: single-threaded (owner: node). Limits: those of WaitingCounts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>

#include "base/schedule.h"
#include "node/cluster/agreed_clock.h"
#include "node/decide/local_limits.h"
#include "node/decide/open_requests.h"
#include "node/features/waiting/decide/held_calls.h"
#include "node/features/waiting/decide/moved_waiters.h"
#include "node/features/waiting/decide/queue_client.h"

namespace brigade::node {

struct Waiter;
struct WaiterPlace;

class Waiters {
 public:
  // All must outlive this.
  struct Parts {
    LocalLimits& limits;
    const OpenRequests& requests;
    const AgreedClock& clock;
  };

  Waiters(const NodeContext& node, Parts parts);

  // kLater: the request's first try comes a moment later.
  Flow enter(OpenRequest& open, Instant now);
  // kLater: the request goes on waiting, and `decision` is used up.
  Flow leave(OpenRequest& open, Decision& decision, Instant now);
  // Call if the request's answer comes later.
  void track(OpenRequest& open);
  // Answers a request that waits here with its last refusal.
  void end_wait(OpenRequest& open, Instant now);

  void on(const WaitersMoved& moved, Instant now) { moved_.add(moved, now.slow); }
  // Returns whether the news is for this process. Then pass each of its words to hear().
  bool on(NodeId from, const QueueNews& news, Instant now);
  // These return a request that must be tried again now, or null.
  OpenRequest* hear(ShardId shard, const QueueNews::One& told, Instant now);
  OpenRequest* next_due(Instant now);

  [[nodiscard]] HeldCalls& held() { return held_; }

  void new_leader(ShardId shard) { queues_.new_leader(shard); }
  // Tells the leaders of changed places.
  void send(Instant now) { queues_.run(parts_.limits.peers().farthest(), now.slow); }
  [[nodiscard]] TimePoint next_deadline() const {
    return std::min({due_.next(), queues_.next_deadline(), held_.next_deadline()});
  }

 private:
  [[nodiscard]] QueueArrival next_arrival(Instant now, Duration waited = {});
  [[nodiscard]] QueueArrival unused_arrival(std::int64_t micros) const;
  void prepare_try(OpenRequest& open, Instant now);
  OpenRequest* prepare_retry(OpenRequest& open, Instant now);
  void date_anew(OpenRequest& open, Instant now);
  // Gives a request the dates that it had at a draining node. False: none are known.
  bool take_dates(OpenRequest& open, Instant now);
  void tell_dates();
  // False: the refusal is final, and may have got another reason.
  bool goes_on(OpenRequest& open, Decision& decision, Instant now);
  // False: there is no room, and `decision` says so.
  bool count_in(OpenRequest& open, const RequestPart& awaited, Decision& decision);
  void wait_for(OpenRequest& open, const RequestPart& lacking, const Decision& refusal,
                Instant now);
  void keep_or_yield(Waiter& waiter, WaiterPlace& place, Duration wait, Instant now);
  void tell(const Waiter& waiter, WaiterPlace& place, QueuePlace::State state, Instant now);
  void locate(OpenRequest& open, Instant now);
  void plan(const OpenRequest& open);
  void remove(OpenRequest& open, Instant now);
  void answer(OpenRequest& open, Decision decision, Instant now);
  void end(OpenRequest& open, Decision& decision, Instant now);
  // Call for each request that is answered `draining`.
  void tell_move(OpenRequest& open, Instant now);

  NodeContext node_;
  Parts parts_;
  QueueClient queues_;
  HeldCalls held_;
  MovedWaiters moved_;
  std::map<QueueArrival, OpenRequest*> by_arrival_;
  base::Schedule<Ticket> due_;
  std::int64_t last_arrival_ = 0;
  bool draining_ = false;
  bool has_told_dates_ = false;  // in this drain
};

}  // namespace brigade::node
