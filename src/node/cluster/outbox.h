// What leaves a node in a turn, and whom it asks for what a shard's leader decides.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "node/cluster/backpressure.h"
#include "node/cluster/leader_cache.h"
#include "node/cluster/members.h"
#include "node/types/actions.h"

namespace brigade::node {

class Replica;

// This node's replicas, by shard.
using Replicas = std::map<ShardId, std::unique_ptr<Replica>>;

class Outbox {
 public:
  // All must outlive this.
  Outbox(const Members& members, const Replicas& replicas, base::Prng& rng);

  // Names something that is awaited; clients' tickets are smaller.
  Ticket new_ticket() { return next_ticket_++; }
  // To anybody, this node included.
  void send(NodeId to, PeerMessage message, base::TimePoint expires = base::kNever);
  // Decisions leave in batches.
  void send(NodeId to, DecisionRequest request);
  void send(NodeId to, DecisionReply reply);
  void send(NodeId to, DeputyRequest request);
  void send(NodeId to, DeputyReply reply, base::TimePoint expires);
  // If nobody is known to lead the shard, to somebody who may know.
  template <class Message>
  void send_to_leader(ShardId shard, Message message) {
    send(leader_or_any(shard), std::move(message));
  }
  // The same, but the message stays here until another one goes to its node, or send_deferred().
  void defer_to_leader(ShardId shard, PeerMessage message);
  void send_deferred();
  // Draws the ticket if it is 0. Who asks again keeps it, so that the answer to any of them will
  // do: a log may take longer than the pause in between. The ticket is replaced after a refusal,
  // which its leader would only repeat, and in a new term (protocol 4.13).
  void propose(ShardId shard, Ticket& ticket, Command command);
  void on(const ProposeReply& reply);
  void send(RaftSend message);

  void answer(Answer answer) { answers_.push_back(std::move(answer)); }
  void answer(SettleAnswer answer) { settled_.push_back(std::move(answer)); }
  void answer(AdminAnswer answer);
  void tell_queued(Ticket ticket) { queued_.push_back(ticket); }

  [[nodiscard]] Backpressure& backpressure() { return backpressure_; }
  [[nodiscard]] LeaderCache& leaders() { return leaders_; }
  [[nodiscard]] const LeaderCache& leaders() const { return leaders_; }

  // The latest term in which the shard is known to have had a leader; at least 1.
  std::uint64_t term_of(ShardId shard);
  void note_term(ShardId shard, std::uint64_t term);

  // Nothing waits for the next turn.
  [[nodiscard]] bool empty() const {
    return sends_.empty() && queued_.empty() && answers_.empty() && settled_.empty();
  }
  // Messages since the last call.
  std::vector<Send> take_sends();
  // Everything else goes to `out`.
  void flush(Actions& out);
  void flush_queued(Actions& out);

 private:
  static constexpr std::size_t kRefusedMax = 1024;
  struct KnownTerm {
    std::uint64_t term = 1;
    Ticket first = 1;  // earlier tickets were drawn for earlier terms
  };

  [[nodiscard]] NodeId leader_or_any(ShardId shard) const;
  void send_all(NodeId to, std::vector<PeerMessage>& messages);

  const Members& members_;
  const Replicas& replicas_;
  base::Prng& rng_;
  LeaderCache leaders_;
  Backpressure backpressure_;
  Ticket next_ticket_ = Ticket{1} << 62U;
  std::vector<KnownTerm> terms_;  // by shard
  std::set<Ticket> refused_;      // the newest proposals that were refused
  std::vector<Send> sends_;
  std::map<NodeId, std::vector<PeerMessage>> deferred_;  // by receiver
  std::vector<RaftSend> raft_;
  std::vector<Ticket> queued_;
  std::vector<Answer> answers_;
  std::vector<SettleAnswer> settled_;
  std::vector<AdminAnswer> admin_;
};

// What the parts of a node have in common. All of it outlives them.
struct NodeContext {
  const NodeConfig& config;
  const Members& members;
  const Replicas& replicas;
  Outbox& outbox;
  base::Prng& rng;
  base::TimePoint started;  // slow line
};

}  // namespace brigade::node
