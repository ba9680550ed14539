#include "node/shard/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

constexpr base::Duration kAnswerPatience = base::seconds(1);
// Storing a large snapshot takes its time; then Raft's own answer must have come.
constexpr base::Duration kStorePatience = base::seconds(30);
constexpr int kTriesMax = 8;
// Records that are read before it is looked at again how many bytes they are.
constexpr std::size_t kReadAtOnce = 512;

}  // namespace

std::shared_ptr<const TokenStore> SnapshotSender::copy_of(const TokenStore& store,
                                                          const raft::EntryId& last) const {
  for (const auto& [to, one] : outgoing_) {
    if (one.store && one.last == last) {
      return one.store;
    }
  }
  return std::make_shared<const TokenStore>(store);
}

void SnapshotSender::begin(const raft::Message& install, const raft::EntryId& last,
                           const raft::ConfState& conf, const TokenStore& store,
                           base::TimePoint now, std::vector<Send>& out) {
  auto copy = copy_of(store, last);
  Outgoing& one = outgoing_[install.to];
  one = {.number = ++last_number_,
         .from = install.from,
         .term = install.term,
         .last = last,
         .conf = conf,
         .store = std::move(copy)};
  send_part(install.to, one, now, out);
}

void SnapshotSender::send_part(raft::ReplicaId to, Outgoing& one, base::TimePoint now,
                               std::vector<Send>& out) {
  while (one.store && one.read.size() <= part_bytes_) {
    const bool more = one.store->visit_records(
        one.next, kReadAtOnce,
        [&](const StateRecord& record) { pack_record(record, codec_, one.read); });
    if (!more) {
      one.store.reset();
    }
  }
  one.due = now + kAnswerPatience;
  out.push_back({.to = node_of(to),
                 .message = SnapshotPart{.shard = shard_,
                                         .from = one.from,
                                         .to = to,
                                         .term = one.term,
                                         .last = one.last,
                                         .conf = one.conf,
                                         .number = one.number,
                                         .offset = one.offset,
                                         .bytes = base::Bytes(one.read.substr(0, part_bytes_)),
                                         .ends = one.read.size() <= part_bytes_}});
}

void SnapshotSender::on(const SnapshotHave& have, base::TimePoint now, std::vector<Send>& out) {
  const auto found = outgoing_.find(have.from);
  if (found == outgoing_.end() || found->second.arrived || found->second.number != have.number) {
    return;
  }
  Outgoing& one = found->second;
  const std::size_t part = std::min(one.read.size(), part_bytes_);
  if (have.have == one.offset + part) {
    one.arrived = one.read.size() <= part_bytes_;
    one.read.erase(0, part);
    one.offset += part;
    one.tries = 0;
    if (one.arrived) {
      one.due = now + kStorePatience;
    } else {
      send_part(have.from, one, now, out);
    }
  } else if (have.have < one.offset && one.tries > 0) {
    COVERED("a receiver has lost what it had of a snapshot: Raft begins another one");
    one.tries = kTriesMax;
    one.due = now;
  }
  // Else it is a late answer: the timer sends again. Answering those at once would double the
  // stream for good.
}

std::vector<raft::SnapshotSent> SnapshotSender::tick(base::TimePoint now, std::vector<Send>& out) {
  std::vector<raft::SnapshotSent> ended;
  for (auto it = outgoing_.begin(); it != outgoing_.end();) {
    auto& [to, one] = *it;
    if (now < one.due) {
      ++it;
    } else if (one.arrived || one.tries >= kTriesMax) {
      ended.push_back({.replica = to, .delivered = one.arrived});
      it = outgoing_.erase(it);
    } else {
      COVERED("a part of a snapshot is sent again");
      ++one.tries;
      send_part(to, one, now, out);
      ++it;
    }
  }
  return ended;
}

base::TimePoint SnapshotSender::next_deadline() const {
  base::TimePoint next = base::kNever;
  for (const auto& [to, one] : outgoing_) {
    next = std::min(next, one.due);
  }
  return next;
}

}  // namespace brigade::node
