// A replica's part in snapshots: what it receives and sends, and when its log is compacted.
#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// Entries of this size together are compacted before snapshot_every is reached: where a follower
// still needs them of the larger size.
constexpr std::uint64_t kUncompactedMost = std::uint64_t{512} << 10U;
constexpr std::uint64_t kAwaitedMost = std::uint64_t{16} << 20U;
// The receiver of a snapshot needs the entries behind it next. If there are more of them than this,
// it will need another snapshot.
constexpr std::uint64_t kSendingMost = std::uint64_t{64} << 20U;

}  // namespace

// ---- what arrives ----

void Replica::received(const raft::Message& message, Instant now) {
  // Snapshots come in parts.
  if (!halted_ && !std::holds_alternative<raft::InstallSnapshot>(message.body)) {
    core_.step(message, now.slow);
  }
  if (!std::holds_alternative<raft::HeartbeatReply>(message.body) || core_.pending()) {
    stir();
  }
}

void Replica::on(const SnapshotPart& part, Instant now) {
  stir();
  // No further one while the last is not stored: a disk that hangs would have them pile up.
  if (halted_ || part.to != core_.self() || part.term < core_.term() ||
      core_.log().has_incoming_snapshot()) {
    return;
  }
  if (part.last.index <= core_.log().committed()) {
    COVERED("a snapshot of what is here already needs no further parts");
    auto empty = std::make_shared<const raft::Snapshot>(raft::Snapshot{.last = part.last});
    core_.step(raft::Message{.from = part.from,
                             .to = part.to,
                             .term = part.term,
                             .body = raft::InstallSnapshot{.snapshot = std::move(empty)}},
               now.slow);
    return;
  }
  if (const auto install = snapshot_receiver_.on(part, work_.sends)) {
    COVERED("a snapshot arrives in parts");
    core_.step(*install, now.slow);
    if (!core_.log().has_unoffered_snapshot()) {
      (void)snapshot_receiver_.take();  // Raft has no use for it
    }
  }
}

void Replica::on(const SnapshotHave& have, Instant now) {
  stir();
  if (have.to == core_.self()) {
    snapshot_sender_.on(have, now.slow, work_.sends);
  }
}

// ---- snapshots ----

void Replica::mark_snapshot(Instant now) {
  core_.step(raft::SnapshotTaken{.index = core_.log().applied()}, now.slow);
}

void Replica::send_snapshot(const raft::Message& install, Instant now) {
  const raft::Log& log = core_.log();
  const raft::EntryId applied{.term = log.term(log.applied()).value_or(raft::Term()),
                              .index = log.applied()};
  snapshot_sender_.begin(install, applied, core_.membership().conf(), store_, now.slow,
                         work_.sends);
}

void Replica::compact(Instant now, Actions& out) {
  const raft::Log& log = core_.log();
  const raft::Index applied = log.applied();
  const bool sending = uncompacted_bytes_ <= kSendingMost && !snapshot_sender_.idle();
  const bool awaited = uncompacted_bytes_ <= kAwaitedMost && lags_behind(applied);
  const bool due = applied.value() >= log.snapshot()->last.index.value() + config_.snapshot_every ||
                   (uncompacted_bytes_ > kUncompactedMost && !awaited);
  if (!due || sending || log.has_incoming_snapshot() || applied > log.durable()) {
    return;
  }
  uncompacted_bytes_ = 0;
  // Entries since the snapshot before this one stay, for followers that are a little behind.
  const Compaction previous{.last = log.snapshot()->last, .conf = log.snapshot()->conf};
  mark_snapshot(now);
  if (previous.last.index >= log.first()) {
    core_.step(raft::CompactTo{.index = previous.last.index}, now.slow);
    write_state(out);
    write(out).compacted = previous;
  }
}

bool Replica::lags_behind(raft::Index index) const {
  const auto& progress = core_.membership().progress;
  return core_.role() == raft::Role::kLeader &&
         std::any_of(progress.begin(), progress.end(), [&](const auto& one) {
           return one.first != core_.self() && one.second.active_lately() &&
                  one.second.match() < index;
         });
}

void Replica::run_snapshots(Instant now) {
  snapshot_receiver_.caught_up(core_.log().committed());
  if (core_.role() != raft::Role::kLeader) {
    snapshot_sender_.clear();
    return;
  }
  snapshot_sender_.forget([&](raft::ReplicaId to) {
    const auto progress = core_.membership().progress.find(to);
    return progress == core_.membership().progress.end() ||
           progress->second.state() != raft::ProgressState::kSnapshot;
  });
  for (const raft::SnapshotSent& ended : snapshot_sender_.tick(now.slow, work_.sends)) {
    core_.step(ended, now.slow);
  }
}

}  // namespace brigade::node
