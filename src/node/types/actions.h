// What a node wants done after a step, in the order it must start.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/trace_event.h"
#include "node/types/admin.h"
#include "node/types/decision.h"
#include "node/types/messages.h"
#include "node/types/records.h"
#include "raft/core.h"

namespace brigade::node {

// A message to a peer. One that carries tokens is void at `expires` on the sender's fast line:
// whoever hands it to the network reads the clock then, and drops it when it is too late
// (protocol 3.5).
struct Send {
  NodeId to;
  PeerMessage message;
  base::TimePoint expires = base::kNever;
};

// Adds to a message to the same node that is void at the same time, or begins one. It overtakes no
// lease: a request or a refusal may depend on where its tokens are.
template <class One>
void send_in_batch(std::vector<Send>& sends, NodeId to, One one,
                   base::TimePoint expires = base::kNever);

// A parked request's answer.
struct Answer {
  Ticket ticket = 0;
  Decision decision;
};
// A settlement that a shard's leader has heard of, or not in time.
struct SettleAnswer {
  Ticket ticket = 0;
  SettleReply reply;
};
struct AdminAnswer {
  Ticket ticket = 0;
  AdminReply reply;
};
// A Raft message to another node's replica.
struct RaftSend {
  NodeId to;
  ShardId shard;
  raft::Message message;
};

// How far a shard's log is compacted: the last entry that is gone, and the configuration then.
struct Compaction {
  raft::EntryId last;
  raft::ConfState conf;
};
// Which replica of a shard a node has, or had last: a removed one's id is never used again.
struct ReplicaSlot {
  raft::ReplicaId id;
  bool removed = false;
  friend bool operator==(const ReplicaSlot&, const ReplicaSlot&) = default;
};
// Everything of one shard that storage must write: all of a turn's in one batch and one sync, in
// this order. When it is durable, it goes back to Node::persisted.
struct GroupWrite {
  ShardId shard;
  raft::ReplicaId replica;  // whose
  // This replica begins here, or ended: everything of the shard is forgotten first.
  std::optional<ReplicaSlot> slot;
  std::vector<raft::Persist> persists;
  // A snapshot came with these records, packed: all earlier ones of the shard are void.
  std::vector<base::Bytes> state;
  std::vector<RecordWrite> records;
  std::uint64_t applied = 0;  // the records' index; 0: unchanged
  std::optional<Compaction> compacted;
};

// The pages that storage has of one replica (shard/record_pages.h).
struct StoredPages {
  std::uint64_t oldest = 0;  // their numbers are from here to before `next`
  std::uint64_t next = 0;
  std::size_t pairs = 0;  // that were read, or written since the last checkpoint began
};
// What storage kept of one replica.
struct ReplicaState {
  raft::Restored raft;
  std::vector<StateRecord> records;
  StoredPages pages = {};
};

// What is wrong with this node's copy of a shard.
struct CopyProblem {
  ShardId shard;
  std::string what;
};

struct Actions {
  std::vector<Send> sends;
  std::vector<RaftSend> raft;
  std::vector<GroupWrite> writes;
  std::vector<Ticket> queued;  // tagged requests and held calls that a queue has let in
  std::vector<Answer> answers;
  std::vector<SettleAnswer> settled;
  std::vector<AdminAnswer> admin;
  std::vector<NodeId> removed;  // members that the cluster has removed: gossip may give them up
  std::vector<CopyProblem> problems;  // since the last turn
  std::vector<base::TraceEvent> notes;

  void clear();
};

}  // namespace brigade::node
