// The turn of the event loop, and the messages that start one. It logs nothing, so that the HOT
// sources need not compile spdlog.
#include <algorithm>
#include <utility>

#include <asio/post.hpp>

#include "app/runtime.h"
#include "storage/replica_batch.h"

namespace brigade::app {
namespace {

// While decisions need nobody, the node looks at demand and levels this often: below the 2 ms ahead
// that it borrows for (protocol 5.4). When no further request comes, there is no hurry.
constexpr base::Duration kTurnEveryUnderLoad = base::milliseconds(1);
constexpr base::Duration kTrailing = base::milliseconds(10);
// Decisions that come closer together than this are taken to leave work. That is cheaper than to
// ask the node after each.
constexpr base::Duration kLookEvery = std::chrono::microseconds(100);

}  // namespace

void Runtime::received(base::NodeId from, const node::PeerMessage& message) {
  if (node_) {
    if (std::holds_alternative<node::ClockQuery>(message)) {
      node_->notice_jump(host::Clock::wall_ms(), clock_.now());
    }
    node_->received(from, message, clock_.now());
    touch();
  }
}

void Runtime::received(base::ShardId shard, const raft::Message& message) {
  if (node_) {
    node_->received(shard, message, clock_.now());
    touch();
  }
}

void Runtime::touch() {
  if (!turn_posted_) {
    turn_posted_ = true;
    asio::post(io_, [this] { turn(); });
  }
}

void Runtime::schedule_turn(base::Instant now) {
  if (turn_posted_) {
    return;
  }
  if (now.slow - looked_at_ >= kLookEvery) {
    looked_at_ = now.slow;
    if (const base::TimePoint due = node_->turn_due(now); due > now.slow) {
      timer_->hasten(due, now.slow);
      return;
    }
  }
  if (now.slow - turned_at_ >= kTurnEveryUnderLoad) {
    touch();
  } else if (!trailing_) {
    trailing_ = true;
    timer_->hasten(now.slow + kTrailing, now.slow);
  }
}

void Runtime::turn() {
  if (closed_) {
    return;
  }
  trailing_ = false;
  wake_parts();
  turn_posted_ = false;
  admin_.deliver_early();
  const base::Instant now = clock_.now();
  waited_ = std::max(waited_, now.slow - due_);
  turned_at_ = now.slow;
  if (node_) {
    publish(now);
    sample_server(now);
    actions_.clear();
    node_->settle(now, actions_);
    perform();
  }
  client_listeners_.flush();
  announce();
  heed_cluster();
  follow_stop(now.slow);
  if (may_stop(now.slow)) {
    stop(exit_code_);
    return;
  }
  const base::TimePoint done = clock_.now().slow;
  due_ = std::max(next_deadline(now), done);
  timer_->arm(due_, done);
}

void Runtime::wake_parts() {
  if (bootstrap_) {
    bootstrap_->wake();
  }
  if (membership_) {
    membership_->wake();
  }
}

base::TimePoint Runtime::next_deadline(base::Instant now) const {
  base::TimePoint next =
      std::min(stop_deadline_, vacate_ends_ != base::kNever ? vacate_ends_ : grace_ends_);
  if (bootstrap_) {
    next = std::min(next, bootstrap_->next_deadline());
  }
  if (membership_) {
    next = std::min({next, membership_->next_deadline(), publish_at_});
  }
  if (node_) {
    next = std::min({next, node_->next_deadline(now), gateway_.next_deadline(), sample_at_});
  }
  return announced_ ? next : std::min(next, explain_at_);
}

void Runtime::perform() {
  if (!actions_.writes.empty()) {
    storage::CommitBatch turn;
    turn.version = node_->version();
    peers_->need_version(turn.version);
    for (node::GroupWrite& write : actions_.writes) {
      storage::add(write, turn);
      write.state.clear();  // only what Raft waits for comes back
    }
    std::erase_if(actions_.writes, [](const auto& write) { return write.persists.empty(); });
    storage_->submit(std::move(turn), [this, writes = std::move(actions_.writes)]() mutable {
      const base::Instant now = clock_.now();
      for (node::GroupWrite& write : writes) {
        node_->persisted(std::move(write), now);
      }
      touch();
    });
    actions_.writes.clear();
  }
  for (const node::Send& send : actions_.sends) {
    peers_->send(send, clock_.now().fast);
  }
  for (const node::RaftSend& send : actions_.raft) {
    peers_->send(send);
  }
  gateway_.deliver_queued(actions_.queued);
  gateway_.deliver(actions_.answers);
  gateway_.deliver(actions_.settled);
  admin_.deliver(actions_.admin);
  admin_.report(actions_.problems);
  for (const base::NodeId removed : actions_.removed) {
    membership_->removed(removed);
  }
}

}  // namespace brigade::app
