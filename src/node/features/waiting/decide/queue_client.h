// Keeps the shards' leaders informed of this node's places in their queues (protocol 15.3). A place
// is sent until a leader has heard it, and again only if a leader lacks it.
//
// Threads: single-threaded (owner: Waiters). Times are on the slow line.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "node/cluster/outbox.h"
#include "node/types/queues.h"

namespace brigade::node {

class QueueClient {
 public:
  explicit QueueClient(const NodeContext& node) : node_(node) {}

  // Says what has become of a place. `until`: the end of its wait.
  void set(ShardId shard, QueuePlace place, base::TimePoint until);
  // Tells the leader a group's lines of held calls, once. Empty: there are none any more.
  void tell_held(ShardId shard, std::uint64_t group, std::vector<HeldLine> lines);
  void on(NodeId from, const QueueNews& news, base::TimePoint now);
  void new_leader(ShardId shard);
  void run(base::Duration farthest, base::TimePoint now);
  [[nodiscard]] base::TimePoint next_deadline() const;

 private:
  struct Held {
    QueuePlace place;
    base::TimePoint until;
    std::uint64_t sent_in = 0;  // the last update that had it
    std::uint64_t era = 0;      // in which a leader has heard that; 0: none has
  };
  struct Sent {
    base::TimePoint at;
    std::vector<PlaceId> places;
  };
  struct Link {
    std::map<PlaceId, Held> places;
    std::set<PlaceId> changed;
    std::set<PlaceId> moving;  // gone and heard, but a next leader must hear of them too
    std::map<std::uint64_t, Sent> unheard;                // by number
    std::map<std::uint64_t, std::vector<HeldLine>> held;  // by group, until the next update
    std::uint64_t era = 0;
    bool is_lost = false;  // no leader answers, so only empty updates are sent
    base::TimePoint heard_at{};
    base::TimePoint due{};

    [[nodiscard]] bool has_news() const { return !is_lost && !(changed.empty() && held.empty()); }
  };

  void send(ShardId shard, Link& link, base::Duration farthest, base::TimePoint now);
  static void heard(Link& link, std::uint64_t number);
  static void send_again(Link& link, base::TimePoint sent_before);

  NodeContext node_;
  std::map<ShardId, Link> links_;  // those with places
  std::uint64_t updates_ = 0;
};

}  // namespace brigade::node
