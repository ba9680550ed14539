// The requests of this node that may wait (protocol 15). Each is tried like any other request, and
// takes all its tokens or none. If it is refused for now, it takes a place in the queue of the
// limit that it lacks longest, and is tried again at its turn. So it holds no tokens while it
// waits.
//
// Threads: single-threaded (owner: node). Limits: those of WaitingCounts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/schedule.h"
#include "node/cluster/agreed_clock.h"
#include "node/decide/multi_acquires.h"
#include "node/decide/queue_client.h"

namespace brigade::node {

struct Waiter;
struct WaiterPlace;

class Waiters {
 public:
  using Requests = std::span<const AcquireRequest>;
  // All must outlive this.
  struct Parts {
    LocalLimits& limits;
    MultiAcquires& multi_acquires;
    const AgreedClock& clock;
    // Decides one limit into the last argument. False: the answer comes later.
    std::function<bool(ServedLimit&, const AcquireRequest&, Ticket, Instant, Decision&)> take;
    std::function<bool()> has_queues;  // the cluster has kQueuesVersion
  };

  Waiters(const NodeContext& node, Parts parts);
  Waiters(const Waiters&) = delete;
  Waiters& operator=(const Waiters&) = delete;
  ~Waiters();

  // Decides into `out`, which is new. False: the answer comes later.
  bool acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
               Decision& out);
  // Nothing: the answer comes later.
  std::optional<Decision> acquire_all(Requests requests, Ticket ticket, Instant now);
  void abandon(Ticket ticket, Instant now);
  // The request waits no longer. Returns false unless that has answered it.
  bool end_wait(Ticket ticket, Instant now);

  void on(NodeId from, const QueueNews& news, Instant now);
  void new_leader(ShardId shard) { queues_.new_leader(shard); }
  // Tries the requests that are due.
  void run(Instant now);
  // Tells the leaders of changed places.
  void send(Instant now) { queues_.run(parts_.limits.peers().farthest(), now.slow); }
  // Takes out the refusals of requests that go on waiting.
  void finish(std::vector<Answer>& answers, Instant now);
  [[nodiscard]] TimePoint next_deadline() const {
    return std::min(due_.next(), queues_.next_deadline());
  }

 private:
  [[nodiscard]] QueueArrival next_arrival(Instant now);
  [[nodiscard]] bool has_queues();
  // Whether the limit's turns come from its shard's leader.
  [[nodiscard]] bool is_queued(const ServedLimit& served);
  Waiter& add(Requests requests, QueueArrival arrival, Ticket ticket, Instant now);
  [[nodiscard]] std::optional<Decision> try_all(Waiter& waiter, Instant now);
  void try_again(Waiter& waiter, Instant now);
  // What follows a try. Returns true if `decision` is the answer: the waiter is then gone.
  bool conclude(Waiter& waiter, Decision& decision, Instant now);
  // False: the refusal is final, and may have got another reason.
  bool goes_on(Waiter& waiter, Decision& decision, Instant now);
  bool count_in(Waiter& waiter, const WaiterPlace& place);
  void wait_for(Waiter& waiter, std::size_t lacking, const Decision& refusal, Instant now);
  void keep_or_yield(Waiter& waiter, WaiterPlace& place, Duration wait, Instant now);
  void tell(const Waiter& waiter, WaiterPlace& place, QueuePlace::State state, Instant now);
  void locate(Waiter& waiter, Instant now);
  void plan(const Waiter& waiter);
  void remove(Waiter& waiter, Instant now);
  void answer(Waiter& waiter, Decision decision, Instant now);
  void end(Waiter& waiter, Decision& decision, Instant now);

  NodeContext node_;
  Parts parts_;
  QueueClient queues_;
  std::unordered_map<Ticket, std::unique_ptr<Waiter>> waiters_;
  std::map<QueueArrival, Waiter*> by_arrival_;
  base::Schedule<Ticket> due_;
  std::int64_t last_arrival_ = 0;
  bool has_queues_ = false;
  bool draining_ = false;
};

}  // namespace brigade::node
