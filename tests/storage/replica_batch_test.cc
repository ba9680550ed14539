#include "storage/replica_batch.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "node/store/token_store.h"
#include "tests/storage/scratch.h"
#include "wire/store_codec.h"

namespace brigade::replica_batch_test {

using namespace brigade;
using namespace brigade::storage;

namespace {

constexpr base::ShardId kShard(1);

node::StateRecord session(std::uint64_t account) {
  return node::SessionRecord{.account = node::Account(account),
                             .node = base::NodeId(account),
                             .boot = {.high = 1, .low = account},
                             .attempt = 1};
}

node::RecordWrite put(const node::StateRecord& record) {
  return node::write_of(record, wire::StoreCodec());
}

raft::Persist persist(std::uint64_t term, std::uint64_t commit, std::vector<raft::Entry> entries) {
  raft::Persist out;
  out.hard = hard(term, 1, commit);
  out.entries = std::move(entries);
  return out;
}

node::ReplicaState restarted(const std::string& path, const node::Codec& codec) {
  const auto disk = opened(path);
  auto state = replica_state(loaded(*disk).groups.at(kShard), codec);
  REQUIRE(state.has_value());
  return std::move(state).value();
}

}  // namespace

TEST_SUITE("storage/replica_turn") {
  TEST_CASE("what a replica writes is what it is given after a restart") {
    const Scratch scratch;
    const wire::StoreCodec codec;
    {
      const auto disk = opened(scratch.path("data"));
      loaded(*disk);
      node::GroupWrite write;
      write.shard = kShard;
      write.persists.push_back(persist(1, 0, {command(1, 1, "one"), command(1, 2, "two")}));
      write.persists.push_back(persist(2, 2, {command(2, 2, "other"), command(2, 3, "three")}));
      write.records = {put(session(5)), put(session(6))};
      write.applied = 2;
      write.compacted = node::Compaction{.last = mark(1, 1).last, .conf = mark(1, 1).conf};
      CommitBatch turn;
      add(write, turn);
      committed(*disk, turn);
      CHECK(disk->turn() == 1);
    }
    const node::ReplicaState state = restarted(scratch.path("data"), codec);
    CHECK(state.raft.hard == hard(2, 1, 2));
    CHECK(state.raft.snapshot.last == mark(1, 1).last);
    CHECK(state.raft.entries ==
          std::vector<raft::Entry>{command(2, 2, "other"), command(2, 3, "three")});
    CHECK(state.raft.applied == raft::Index(2));
    CHECK(state.records == std::vector<node::StateRecord>{session(5), session(6)});
    node::TokenStore store(kShard, 4);
    CHECK(store.restore(state.records));
  }

  TEST_CASE("only what the log cannot redo must last") {
    const wire::StoreCodec codec;
    node::GroupWrite write{.shard = kShard, .records = {put(session(5))}, .applied = 2};
    write.persists.push_back(persist(1, 2, {}));
    SUBCASE("a commit index and records") {
      CommitBatch turn;
      add(write, turn);
      CHECK(std::none_of(turn.groups.begin(), turn.groups.end(),
                         [](const GroupBatch& group) { return group.must_last; }));
    }
    SUBCASE("entries, a term or a vote among them") {
      write.persists.front().sync = true;
      CommitBatch turn;
      add(write, turn);
      CHECK(turn.groups.front().must_last);
    }
  }

  TEST_CASE("a snapshot from the leader replaces the records of a replica") {
    const Scratch scratch;
    const wire::StoreCodec codec;
    {
      const auto disk = opened(scratch.path("data"));
      loaded(*disk);
      node::GroupWrite write;
      write.shard = kShard;
      write.persists.push_back(persist(1, 1, {command(1, 1, "one")}));
      write.records = {put(session(5))};
      write.applied = 1;
      CommitBatch turn;
      add(write, turn);
      committed(*disk, turn);

      write = {};
      write.shard = kShard;
      write.persists.push_back(persist(3, 30, {}));
      auto snapshot = std::make_shared<raft::Snapshot>();
      snapshot->last = mark(2, 30).last;
      snapshot->conf = mark(2, 30).conf;
      write.persists.back().snapshot = snapshot;
      std::string state;
      node::pack_record(session(20), codec, state);
      write.state = {base::Bytes(state.substr(0, 9)), base::Bytes(state.substr(9))};
      write.applied = 30;
      write.compacted = node::Compaction{.last = snapshot->last, .conf = snapshot->conf};
      turn = {};
      add(write, turn);
      committed(*disk, turn);
    }
    const node::ReplicaState state = restarted(scratch.path("data"), codec);
    CHECK(state.raft.entries.empty());
    CHECK(state.raft.applied == raft::Index(30));
    CHECK(state.raft.snapshot.conf == mark(2, 30).conf);
    CHECK(state.records == std::vector<node::StateRecord>{session(20)});
  }

  TEST_CASE("a record that cannot be read stops the start") {
    GroupContents contents;
    contents.records.push_back({.key = "m", .value = "not a record"});
    const auto state = replica_state(contents, wire::StoreCodec());
    REQUIRE_FALSE(state.has_value());
    CHECK(says(state.error().message, "newer version"));
  }

  TEST_CASE("a replica that begins or ends forgets what was there, and leaves its id for good") {
    const Scratch scratch;
    const wire::StoreCodec codec;
    const raft::ReplicaId first(7U << 16U | 1U);
    const raft::ReplicaId second(7U << 16U | 2U);
    {
      const auto disk = opened(scratch.path("data"));
      CHECK(replica_slots(loaded(*disk))->empty());
      node::GroupWrite write;
      write.shard = kShard;
      write.slot = {.id = first};
      write.persists.push_back(persist(3, 0, {}));
      CommitBatch turn;
      add(write, turn);
      committed(*disk, turn);
    }
    {
      const auto disk = opened(scratch.path("data"));
      const StoredState contents = loaded(*disk);
      CHECK(*replica_slots(contents) ==
            std::map<base::ShardId, node::ReplicaSlot>{{kShard, {.id = first}}});
      CHECK(contents.groups.at(kShard).raft.hard.term == raft::Term(3));
      node::GroupWrite end;
      end.shard = kShard;
      end.slot = {.id = first, .removed = true};
      CommitBatch turn;
      add(end, turn);
      committed(*disk, turn);
    }
    {
      const auto disk = opened(scratch.path("data"));
      const StoredState contents = loaded(*disk);
      CHECK(replica_slots(contents)->at(kShard).removed);
      CHECK_FALSE(contents.groups.contains(kShard));
      node::GroupWrite again;
      again.shard = kShard;
      again.slot = {.id = second};
      CommitBatch turn;
      add(again, turn);
      committed(*disk, turn);
    }
    const auto disk = opened(scratch.path("data"));
    CHECK(replica_slots(loaded(*disk))->at(kShard) == node::ReplicaSlot{.id = second});
    StoredState odd;
    odd.identity["replica.x"] = base::Bytes(std::string(9, '\0'));
    CHECK_FALSE(replica_slots(odd));
    odd.identity.clear();
    odd.identity["replica.1"] = base::Bytes(std::string(9, '\x02'));
    CHECK_FALSE(replica_slots(odd));
  }
}

}  // namespace brigade::replica_batch_test
