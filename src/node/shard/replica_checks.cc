// A replica's part in upgrades and in comparing what replicas keep (protocol 8.5, 8.6).
#include <algorithm>
#include <string>
#include <utility>

#include "base/beat.h"
#include "base/coverage.h"
#include "node/shard/converted_entry.h"
#include "node/shard/replica.h"

namespace brigade::node {

void Replica::halt(std::string why) {
  halted_ = tells_problem_ = true;
  problem_ = std::move(why);
  stop_leading();
}

// ---- versions ----

bool Replica::too_new(const Requester& requester, const Command& command) {
  const ClusterVersion needed = needed_version(command);
  const ClusterVersion version = store_.meta().version;
  if (needed <= version) {
    return false;
  }
  // Where all members know it, the cluster's version rises in a moment.
  if (known_by_all_ != 0 && known_by_all_ < needed) {
    COVERED("a command waits until all members run a newer program");
    send(requester.node,
         ProposeReply{
             .ticket = requester.ticket,
             .outcome = {.applied = Applied::kRefused,
                         .reason = "this needs version " + std::to_string(needed) +
                                   " of the cluster, which is at " + std::to_string(version) +
                                   " until every member runs a newer program: see "
                                   "`brigade members`"}});
  }
  return true;
}

// Every peer that is accepted knows kOldestVersion, so no member is asked: one that is dead would
// stop the shard for good. Nothing else is proposed meanwhile, so an unapplied entry is this one.
void Replica::raise_before_serving(Instant now) {
  if (core_.log().applied() == core_.log().last()) {
    const RaiseVersion raise{.version = std::max(kOldestVersion, known_by_all_)};
    core_.step(raft::Propose{.data = base::Bytes(codec_.encode(Command(raise))),
                             .ticket = totals_.next_ticket++},
               now.slow);
  }
}

void Replica::raise_version(const PlacementOrder& order, Instant now) {
  known_by_all_ = std::min(placement_.known_by_all(order), config_.version);
  if (known_by_all_ > store_.meta().version && !leader_->rotating()) {
    leader_->propose(RaiseVersion{.version = known_by_all_}, now);
  }
}

// ---- checks ----

// While programs differ, one may write the same record in another way: only those of the cluster's
// own version compare.
void Replica::check_state(Instant now) {
  if (now.slow < next_check_ || leader_->rotating()) {
    return;
  }
  const bool off = config_.check_every <= base::Duration::zero();
  next_check_ = off ? base::kNever : base::beat_within(now.slow, config_.check_every);
  const bool due = changed_ || check_.next() != RecordPosition() || check_.undecided();
  if (!off && due && store_.meta().version == config_.version) {
    changed_ = false;
    leader_->propose(CheckState{.from = check_.next()}, now);
  }
}

void Replica::look_at_state(const raft::EntryId& entry, const CheckState& check, Instant now) {
  if (store_.meta().version != config_.version) {
    return;
  }
  const StateChecked found = check_.look(entry, check, core_.self(), store_, codec_);
  if (leader_) {
    leader_->propose(found, now);
  } else if (core_.leader()) {
    send(leader(), ProposeRequest{.shard = config_.shard, .ticket = 0, .command = found});
  }
}

void Replica::compare_state(const StateChecked& found) {
  check_.heard(found, core_.membership().voters);
  const std::string since = " since entry " + std::to_string(found.at.value()) + " or before";
  if (check_.wrong().contains(core_.self())) {
    COVERED("a replica that keeps something else than the others stands still");
    halt("it keeps something else than most copies of the shard" + since +
         ": one of theirs takes its place");
  } else if (!check_.undecided()) {
    problem_.clear();
  } else if (problem_.empty()) {
    tells_problem_ = true;
    problem_ = "the copies of the shard are not the same" + since +
               ", and no majority says which one is right: have one of their nodes leave";
  }
}

TokenStore Replica::with_whole_log() const {
  TokenStore store = store_;
  const raft::Log& log = core_.log();
  for (raft::Index i = std::max(log.applied().next(), log.first()); i <= log.last(); i = i.next()) {
    Command command;
    if (is_converted_entry(log.at(i).data.view())) {
      std::vector<RecordWrite> unused;
      apply_converted_entry(log.at(i).data.view(), codec_, store, unused);
    } else if (log.at(i).kind == raft::EntryKind::kCommand &&
               codec_.decode(log.at(i).data.view(), command)) {
      store.apply(i.value(), command);
    }
  }
  return store;
}

}  // namespace brigade::node
