// schema/raft.capnp: what replicas of a group say to each other.
#pragma once

#include "raft/messages.h"
#include "wire/fields.h"

namespace brigade::wire {

// ---- log entries ----
void fields(auto io, Is<raft::EntryId> auto& id) {
  FIELD(Term, id.term, ordinal);
  FIELD(Index, id.index, ordinal);
}

void fields(auto io, Is<raft::SingleChange> auto& change) {
  CHOICE(Kind, change.kind, raft::ChangeKind::kTouch, "membership change");
  FIELD(Replica, change.replica);
}

void fields(auto io, Is<raft::ConfChange> auto& change) {
  CHOICE(Transition, change.transition, raft::Transition::kJointExplicit, "transition");
  LIST(Changes, change.changes);
}

void fields(auto io, Is<raft::Entry> auto& entry) {
  fields(io, entry.id);
  if constexpr (io.kReads) {
    entry.kind = io.checks.choice(io.at.which(), raft::EntryKind::kChange, "kind of entry");
    if (!io.checks.ok()) {
      return;
    }
  }
  switch (entry.kind) {
    case raft::EntryKind::kCommand:
      FIELD(Command, entry.data);
      return;
    case raft::EntryKind::kChangeOne:
      STRUCT(ChangeOne, entry.change);
      return;
    case raft::EntryKind::kChange:
      STRUCT(Change, entry.change);
      return;
  }
}

// ---- snapshots ----
void fields(auto io, Is<raft::ConfState> auto& conf) {
  LIST(Voters, conf.voters);
  LIST(VotersOutgoing, conf.voters_outgoing);
  LIST(Learners, conf.learners);
  LIST(LearnersNext, conf.learners_next);
  FIELD(AutoLeave, conf.auto_leave);
}

void fields(auto io, Is<raft::Snapshot> auto& snapshot) {
  STRUCT(Last, snapshot.last);
  STRUCT(Conf, snapshot.conf);
  FIELD(State, snapshot.state);
}

// ---- bodies ----
void fields(auto io, Is<raft::VoteRequest> auto& body) {
  FIELD(Pre, body.pre);
  FIELD(Transfer, body.transfer);
  FIELD(LastTerm, body.last.term, ordinal);
  FIELD(LastIndex, body.last.index, ordinal);
}

void fields(auto io, Is<raft::VoteReply> auto& body) {
  FIELD(Pre, body.pre);
  FIELD(Reject, body.reject);
  FIELD(CommittedTerm, body.committed.term, ordinal);
  FIELD(CommittedIndex, body.committed.index, ordinal);
}

// The entries of an append follow each other and its predecessor, and terms never fall: cores rely
// on it.
inline bool in_sequence(const raft::Append& append) {
  raft::EntryId last = append.prev;
  for (const raft::Entry& entry : append.entries) {
    if (entry.id.index.value() == 0 || entry.id.index != last.index.next() ||
        entry.id.term < last.term) {
      return false;
    }
    last = entry.id;
  }
  return true;
}

void fields(auto io, Is<raft::Append> auto& body) {
  FIELD(PrevTerm, body.prev.term, ordinal);
  FIELD(PrevIndex, body.prev.index, ordinal);
  FIELD(Commit, body.commit, ordinal);
  LIST(Entries, body.entries);
  EXPECT(in_sequence(body), "entries out of sequence");
}

void fields(auto io, Is<raft::AppendReply> auto& body) {
  FIELD(Index, body.index, ordinal);
  FIELD(Reject, body.reject);
  FIELD(HintTerm, body.hint.term, ordinal);
  FIELD(HintIndex, body.hint.index, ordinal);
}

void fields(auto io, Is<raft::Heartbeat> auto& body) {
  FIELD(Commit, body.commit, ordinal);
  FIELD(Read, body.read);
}

void fields(auto io, Is<raft::HeartbeatReply> auto& body) {
  FIELD(Read, body.read);
}

// Requires: one that is written has a snapshot.
void fields(auto io, Is<raft::InstallSnapshot> auto& body) {
  content_fields(io, body.snapshot);
}

void fields(auto io, Is<raft::Message> auto& message) {
  FIELD(From, message.from);
  FIELD(To, message.to);
  FIELD(Term, message.term, ordinal);
  CASE(VoteRequest, message.body, raft::VoteRequest);
  CASE(VoteReply, message.body, raft::VoteReply);
  CASE(Append, message.body, raft::Append);
  CASE(AppendReply, message.body, raft::AppendReply);
  CASE(Heartbeat, message.body, raft::Heartbeat);
  CASE(HeartbeatReply, message.body, raft::HeartbeatReply);
  CASE(InstallSnapshot, message.body, raft::InstallSnapshot);
  if (auto* timeout = PICK(TimeoutNow, message.body, raft::TimeoutNow)) {
    FIELD(TimeoutNow, timeout->last, ordinal);
    return;
  }
  unknown_case(io, "Raft message");
}

}  // namespace brigade::wire
