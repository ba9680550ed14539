// The sessions of one shard, on its leader: opens and renews them, reclaims what lapsed, and tells
// nodes of limits (protocol 3). Shares are its ShareAllocator's. Exists only
// while this replica leads and has applied its own first entry; a new leader starts with a new
// one.
//
// Threads: single-threaded (owner: node). All state here is memory; nothing of it is a promise
// except what the token store holds.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/time.h"
#include "node/allocator/session_expiry.h"
#include "node/allocator/share_allocator.h"
#include "node/store/token_store.h"
#include "node/types/actions.h"
#include "node/types/rules.h"

namespace brigade::node {

// What the allocator wants its replica to do.
struct SessionWork {
  std::vector<Command> proposals;
  std::vector<Send> sends;
};

class SessionServer {
 public:
  // Starts leading: this term's first entry is applied. Every session counts as renewed just now,
  // except where the old leader's handover says how long it still has.
  SessionServer(NodeId self, const Rules& rules, const TokenStore& store, const Handover* handover,
                base::TimePoint now);

  void on(NodeId from, const OpenSessionRequest& request, base::TimePoint now, SessionWork& work);
  void on(NodeId from, const RenewRequest& renew, base::TimePoint now, SessionWork& work);
  void on(NodeId from, const ShrunkNotice& notice, base::TimePoint now, SessionWork& work);
  void on(NodeId from, const LoadNotice& notice, base::TimePoint now, SessionWork& work);
  // Renewals wait for a read round that begins after they were received.
  [[nodiscard]] bool wants_round() const { return !waiting_.empty(); }
  // Requires: tickets ascend.
  void begin_round(std::uint64_t ticket) { asked_[ticket] = std::exchange(waiting_, {}); }
  // The round found us still leading, which also answers for the earlier ones.
  void end_round(std::uint64_t ticket, base::TimePoint now, SessionWork& work);
  // A command was applied at this index, whoever proposed it.
  void applied(std::uint64_t index, const Command& command, const Outcome& outcome,
               base::TimePoint now, SessionWork& work);
  // Reclaims, sizes, flushes what gathered in this turn as one log entry.
  void tick(base::TimePoint now, SessionWork& work);
  [[nodiscard]] base::TimePoint next_deadline() const;

  // Shard time now: what the log held at election win plus derated elapsed time (protocol 3.10).
  [[nodiscard]] ShardTime stamp(base::TimePoint now) const;
  // This leader's last word before a planned transfer: nothing else is called but applied(), until
  // the handover was cancelled.
  Handover hand_over(base::TimePoint now);
  [[nodiscard]] ShareAllocator& shares() { return shares_; }
  [[nodiscard]] const ShareAllocator& shares() const { return shares_; }

 private:
  struct Asked {
    NodeId from;
    RenewRequest renew;
  };

  // It counts as renewed now.
  void renewed(Account account, base::TimePoint now);
  void answer(const Asked& asked, base::TimePoint now, SessionWork& work);
  void reclaim_expired(base::TimePoint now, SessionWork& work);
  // Has the allocator look at the limits whose shares this command may concern.
  void follow(const Command& command, base::TimePoint now);
  void tell_limits(Version known, RenewReply& reply) const;

  Rules rules_;
  const TokenStore& store_;
  base::TimePoint won_;
  ShardTime stamp_at_win_;
  SessionExpiry watch_;

  std::vector<Asked> waiting_;                         // renewals for the next read round
  std::map<std::uint64_t, std::vector<Asked>> asked_;  // by the round that answers them

  ShareAllocator shares_;
};

}  // namespace brigade::node
