// The calls that clients hold behind their waiting requests (protocol 15.10).
//
// A client with 10,000 calls for one bucket sends the first few, so that its batch does not stand
// before other processes, and only tells the node of the rest. Those take nothing, and have no
// place at a leader. They count for `max_waiting` and in the views, and the node refuses the ones
// that cannot get their turn in time.
//
// Calls that name the same buckets are a *group*, and those of one connection are a *line*. The
// lines of a group take turns, at whichever node they are. A group is judged only while one of its
// requests waits here: that request's refusal tells what the group lacks.
//
// Threads: single-threaded (owner: Waiters). Limits: kMost calls, and an eighth of `--memory-max`.
// Further calls are neither counted nor judged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/schedule.h"
#include "node/decide/local_limits.h"
#include "node/decide/open_requests.h"
#include "node/features/waiting/decide/queue_client.h"

namespace brigade::node {

class HeldCalls {
 public:
  static constexpr std::size_t kMost = 262'144;

  // Is told of each refusal, with a request of the same group.
  using Refused = std::function<void(const OpenRequest& like, const Decision& refusal)>;

  // All must outlive this.
  HeldCalls(const NodeContext& node, LocalLimits& limits, QueueClient& queues)
      : node_(node), limits_(limits), queues_(queues) {}

  // False: there is no room for it. Otherwise it gets an Answer only if it is refused.
  bool add(std::span<const AcquireRequest> parts, Ticket ticket, TimePoint now);
  void erase(Ticket ticket);

  // A tagged request waits for this part. `is_queued`: it competes with those of other nodes.
  void note_waiting(OpenRequest& open, std::uint32_t part, bool is_queued);
  void note_end(const OpenRequest& open);

  // Takes the lines of other nodes, as a leader has told them.
  void on(std::span<const HeldLine> others, TimePoint now);
  void judge(Instant now, const Refused& refused);
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }

 private:
  struct Call {
    std::vector<Tokens> costs;
    TimePoint since;
    TimePoint until;
    TimePoint fresh_until;  // at least until then it may lose its room; zero: it is settled
    TimePoint weighs_from;  // until then, the lines of its former node may still have it
    std::uint32_t bytes = 0;
    bool ends_sooner = false;  // than its client thinks, because of `max_wait`
    bool was_held = false;     // at another node
    bool is_counted = false;
  };
  using Line = std::map<Ticket, Call>;
  struct Waiting {
    OpenRequest* open = nullptr;
    std::uint32_t part = 0;
    bool is_queued = false;
  };
  struct Group {
    std::map<Ticket, Waiting> waiting;
    std::map<std::uint64_t, Line> lines;  // by connection
    std::size_t calls = 0;
    std::size_t counted = 0;
    std::optional<WaitingCounts::Stay> stay;  // of those that are counted
    std::vector<HeldLine> others;
    TimePoint others_at = {};  // when the oldest of them was true
    std::optional<ShardId> told_to;
    TimePoint tells_at = {};
    TimePoint due = base::kNever;
  };
  struct Where {
    std::uint64_t group = 0;
    std::uint64_t line = 0;
  };
  struct Outlook;

  [[nodiscard]] static Outlook outlook_of(Group& group, const ServedLimit& served, TimePoint now);
  void judge(std::uint64_t id, Group& group, Instant now, const Refused& refused);
  // Nothing: it may wait on.
  std::optional<Decision> refusal_of(Group& group, Ticket ticket, Call& call,
                                     const Outlook& outlook, double ahead, TimePoint now);
  void recount(Group& group);
  // Refuses the fresh calls for which the lines of other nodes leave no room, and settles others.
  void share_room(std::uint64_t id, Group& group, const Outlook& outlook, Instant now,
                  const Refused& refused);
  [[nodiscard]] static std::vector<HeldLine> lines_of(std::uint64_t id, const Group& group,
                                                      const Outlook& outlook, TimePoint now);
  void refuse(Ticket ticket, const Call& call, const Decision& own, const Outlook& outlook,
              Instant now, const Refused& refused);
  void plan(std::uint64_t id, Group& group, TimePoint due);
  void drop_if_unused(std::uint64_t id, Group& group);

  NodeContext node_;
  LocalLimits& limits_;
  QueueClient& queues_;
  std::unordered_map<std::uint64_t, Group> groups_;
  std::unordered_map<Ticket, Where> calls_;
  std::size_t bytes_ = 0;
  base::Schedule<std::uint64_t> due_;
};

}  // namespace brigade::node
