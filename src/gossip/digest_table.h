// The newest digest of every member, and whose digest is still to be passed on.
//
// A digest is its publisher's word; the newest wins by (incarnation, version). Passing on is
// bounded per digest (Config::digest_copies) and per second (the digest budget), so that a large
// cluster passes on a random, fresh sample instead of everything.
// Threads: single-threaded (owner: the core).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "gossip/broadcast_queue.h"
#include "gossip/config.h"
#include "gossip/core.h"
#include "gossip/messages.h"

namespace brigade::gossip {

class DigestTable {
 public:
  DigestTable(const Config& config, NodeId self, TimePoint now);

  // What this node says from its next publication on.
  void set_own(Bytes content, bool urgent);
  [[nodiscard]] bool is_urgent() const { return urgent_; }
  // Publishes the own digest when a new one waits or the old one needs repeating, and returns it.
  std::optional<Digest> publish(Incarnation incarnation, TimePoint now);
  // When publish() has something to do; base::kNever before the first set_own().
  [[nodiscard]] TimePoint deadline() const;
  // Tells the present digest once more: somebody new listens.
  void announce_own();

  // Somebody passed on a digest of this node that is newer than its own: true, and the own one is
  // published again soon. The owner raises its incarnation.
  bool outbid(const Digest& digest);

  enum class Hearing : std::uint8_t { kNewer, kNothingNew, kOlder };
  // What `from` passed on about another member than this node. kOlder: the publisher itself is
  // behind what goes round, and is going to hear of that.
  Hearing hear(const Digest& digest, TimePoint now, NodeId from);
  // Digests to send now within `room` and the budget.
  std::vector<Digest> tell(BroadcastQueue::Room& room, TimePoint now);
  [[nodiscard]] bool waiting() const { return own_copies_ > 0 || !passing_.empty(); }

  [[nodiscard]] std::optional<DigestView> find(NodeId id) const;
  void forget(NodeId id);
  void check_invariants() const;

 private:
  [[nodiscard]] Digest of(NodeId id) const;

  const Config& config_;  // the core's
  NodeId self_;
  std::map<NodeId, DigestView> newest_;  // this node's own too, once published
  BroadcastQueue passing_;               // others' digests
  std::uint32_t own_copies_ = 0;         // still to be sent of the own one
  std::optional<Bytes> unpublished_;
  bool urgent_ = false;
  TimePoint published_at_;
  std::int64_t allowance_ = 0;  // bytes of digests that may be sent now
  TimePoint refilled_at_;
};

}  // namespace brigade::gossip
