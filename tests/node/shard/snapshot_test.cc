// A snapshot's way from one replica to another: snapshot_sender.h and snapshot_receiver.h.
#include <algorithm>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "node/shard/snapshot_receiver.h"
#include "node/shard/snapshot_sender.h"
#include "node/types/key_space.h"
#include "node/types/replica_id.h"
#include "tests/node/alone.h"

namespace brigade::node::snapshot_test {

constexpr ShardId kShard(0);
constexpr std::size_t kPart = 100;
const raft::ReplicaId kLeader = replica_id(NodeId(1), 0);
const raft::ReplicaId kLearner = replica_id(NodeId(2), 3);

// A store with every kind of record, and so many ids, reservations and keys.
TokenStore some_store(std::uint64_t keys) {
  TokenStore store(kShard, 1);
  bucket::LimitSpec slow = keyed_limit("slow", 1000);
  slow.max_keys = 1'000'000;
  store.apply(2, Configure{.limits = {slow, strict_limit("strict", 1000), limit("shared", 100),
                                      keyed_limit("gone", 20)},
                           .dropped = {}});
  store.apply(3, Configure{.limits = {}, .dropped = {"gone"}});
  store.apply(4, OpenSession{.node = NodeId(1), .boot = {1, 2}, .attempt = 1});
  store.apply(5, SetOverride{.limit = "shared", .node = NodeId(1), .rule = {.freeze = true}});
  store.note_replica(NodeId(7), 3);
  SpendAhead spend;
  StrictBatch batch;
  for (std::uint64_t i = 1; i <= keys; ++i) {
    spend.spends.push_back({.ledger = {.limit = "slow", .key = {.high = i << 32U, .low = i}},
                            .implicit = {},
                            .amount = Tokens::whole(1)});
    batch.takes.push_back(
        {.ledger = {.limit = "strict", .key = KeySpace::whole(base::HashedName("strict"))},
         .id = clients_id({.high = i, .low = i}),
         .cost = Tokens::whole(1),
         .reserve = i % 2 == 0});
  }
  store.apply(6, spend);
  store.apply(7, batch);
  return store;
}

raft::Message install_for(raft::ReplicaId to) {
  return {.from = kLeader, .to = to, .term = raft::Term(4), .body = raft::InstallSnapshot{}};
}
raft::EntryId entry(std::uint64_t index) {
  return {.term = raft::Term(2), .index = raft::Index(index)};
}

// Two ends and what is on its way between them, lost and doubled at will.
struct Link {
  wire::StoreCodec codec;
  SnapshotSender leader{kShard, codec, kPart};
  std::optional<SnapshotReceiver> learner{std::in_place, TokenStore(kShard, 1), codec};
  std::vector<Send> travelling;
  base::TimePoint now{base::seconds(1)};
  base::Prng rng{1};
  std::uint64_t lose_percent = 0;
  std::uint64_t double_percent = 0;
  std::uint64_t delivered = 0;
  std::vector<raft::Message> arrived;
  std::vector<raft::SnapshotSent> reported;

  void begin(const TokenStore& store, std::uint64_t index = 9) {
    leader.begin(install_for(kLearner), entry(index), {.voters = {kLeader}}, store, now,
                 travelling);
  }
  void deliver(const Send& send, std::vector<Send>& out) {
    ++delivered;
    if (const auto* part = std::get_if<SnapshotPart>(&send.message)) {
      CHECK(part->bytes.size() <= kPart);
      if (auto whole = learner->on(*part, out)) {
        arrived.push_back(*whole);
      }
    } else {
      leader.on(std::get<SnapshotHave>(send.message), now, out);
    }
  }
  void turn() {
    std::vector<Send> out;
    for (const Send& send : travelling) {
      if (rng.below(100) >= lose_percent) {
        deliver(send, out);
      }
      if (rng.below(100) < double_percent) {
        deliver(send, out);
      }
    }
    travelling = std::move(out);
    if (travelling.empty() && leader.next_deadline() != base::kNever) {
      now = std::max(now, leader.next_deadline());
    }
    for (const auto& one : leader.tick(now, travelling)) {
      reported.push_back(one);
    }
  }
  void run(int turns) {
    for (int i = 0; i < turns && (arrived.empty() || !travelling.empty()); ++i) {
      turn();
    }
  }
};

TEST_SUITE("node/snapshots") {
  TEST_CASE(
      "a follower whose disk hangs holds one snapshot, and takes the next once it is stored") {
    const wire::StoreCodec codec;
    const Instant now{.slow = TimePoint(base::seconds(1)), .fast = TimePoint(base::seconds(1))};
    ReplicaConfig config{.shard = kShard};
    config.raft.self = kLearner;
    Replica follower(config, codec, base::Prng(1), {}, now);
    SnapshotSender leader(kShard, codec, SnapshotPart::kBytes);
    std::vector<raft::Persist> unwritten;
    const auto send = [&](std::uint64_t index) {
      std::vector<Send> parts;
      leader.begin(install_for(kLearner), entry(index), {.voters = {kLeader, kLearner}},
                   some_store(3), now.slow, parts);
      follower.on(std::get<SnapshotPart>(parts.at(0).message), now);
      Actions out;
      follower.settle(now, out);
      for (const GroupWrite& write : out.writes) {
        unwritten.insert(unwritten.end(), write.persists.begin(), write.persists.end());
      }
      return std::count_if(unwritten.begin(), unwritten.end(),
                           [](const raft::Persist& one) { return one.snapshot != nullptr; });
    };
    for (std::uint64_t index = 10; index <= 50; index += 10) {
      CHECK(send(index) == 1);
    }
    follower.persisted(std::exchange(unwritten, {}), now);
    CHECK(send(60) == 1);
    CHECK(follower.core().log().committed() == raft::Index(60));
  }

  TEST_CASE("a store arrives as it was, in parts, one at a time") {
    for (const std::uint64_t keys : {0U, 1U, 300U}) {
      CAPTURE(keys);
      TokenStore store = some_store(keys);
      const auto records = store.records();
      Link link;
      link.begin(store);
      store.apply(8, Configure{.limits = {}, .dropped = {"slow", "strict"}});  // too late for it
      link.run(100'000);
      REQUIRE(link.arrived.size() == 1);
      const raft::Message& message = link.arrived.front();
      CHECK(message.from == kLeader);
      CHECK(message.to == kLearner);
      CHECK(message.term == raft::Term(4));
      CHECK(std::get<raft::InstallSnapshot>(message.body).snapshot->last == entry(9));
      SnapshotReceiver::State state = link.learner->take();
      CHECK(state.store.records() == records);
      state.store.check_invariants();
      CHECK(state.store.take_writes(wire::StoreCodec()).empty());
      // What storage is given says the same.
      std::vector<StateRecord> stored;
      base::PairReader pairs;
      for (const base::Bytes& part : state.packed) {
        CHECK(pairs.read(part.view(), [&](std::string_view, std::string_view value) {
          return link.codec.decode(value, stored.emplace_back());
        }));
      }
      CHECK(pairs.whole());
      CHECK(stored == records);
      CHECK(link.delivered == 2 * state.packed.size());
    }
  }

  TEST_CASE("lost and doubled parts and answers delay it, and never multiply the stream") {
    const TokenStore store = some_store(40);
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      CAPTURE(seed);
      Link link;
      link.rng = base::Prng(seed);
      link.lose_percent = 20;
      link.double_percent = 20;
      link.begin(store);
      link.run(20'000);
      REQUIRE(link.arrived.size() == 1);
      SnapshotReceiver::State state = link.learner->take();
      CHECK(state.store.records() == store.records());
      CHECK(link.delivered < 5 * state.packed.size());
    }
  }

  TEST_CASE("a receiver that forgot the beginning is sent another snapshot") {
    const TokenStore store = some_store(40);
    Link link;
    link.begin(store);
    for (int i = 0; i < 8; ++i) {
      link.turn();
    }
    link.learner.emplace(TokenStore(kShard, 1), link.codec);
    for (int i = 0; i < 20 && link.reported.empty(); ++i) {
      link.turn();
    }
    REQUIRE(link.reported.size() == 1);
    CHECK_FALSE(link.reported.front().delivered);
    link.begin(store);
    link.run(10'000);
    CHECK(link.arrived.size() == 1);
    CHECK(link.learner->take().store.records() == store.records());
  }

  TEST_CASE("a newer snapshot replaces one that is under way") {
    Link link;
    link.begin(some_store(40));
    for (int i = 0; i < 5; ++i) {
      link.turn();
    }
    const std::vector<Send> late = link.travelling;
    const TokenStore newer = some_store(30);
    link.begin(newer, 20);
    link.run(10'000);
    REQUIRE(link.arrived.size() == 1);
    CHECK(std::get<raft::InstallSnapshot>(link.arrived.front().body).snapshot->last == entry(20));
    std::vector<Send> out;
    for (const Send& send : late) {
      link.deliver(send, out);
    }
    CHECK(link.learner->take().store.records() == newer.records());
  }

  TEST_CASE("silence is reported as a failure, an arrival without Raft's word as a delivery") {
    Link silent;
    silent.lose_percent = 100;
    silent.begin(some_store(0));
    silent.run(50);
    REQUIRE(silent.reported.size() == 1);
    CHECK_FALSE(silent.reported.front().delivered);
    CHECK(silent.leader.next_deadline() == base::kNever);

    Link heard;
    heard.begin(some_store(0));
    heard.run(500);
    heard.now = heard.leader.next_deadline();
    heard.turn();
    REQUIRE(heard.reported.size() == 1);
    CHECK(heard.reported.front().delivered);
  }

  TEST_CASE("a receiver forgets half a snapshot when it has the entries") {
    Link link;
    link.begin(some_store(40), 9);
    const auto begun = [&] {
      std::vector<Send> out;
      link.learner->on({.shard = kShard,
                        .from = kLeader,
                        .to = kLearner,
                        .term = raft::Term(4),
                        .last = entry(9),
                        .number = 1,
                        .offset = 1},
                       out);
      return std::get<SnapshotHave>(out.front().message).have > 0;
    };
    for (int i = 0; i < 8; ++i) {
      link.turn();
    }
    link.learner->caught_up(raft::Index(8));
    CHECK(begun());
    link.learner->caught_up(raft::Index(9));
    CHECK_FALSE(begun());
  }

  TEST_CASE("parts that make no sense cost nothing and end nothing") {
    const wire::StoreCodec codec;
    SnapshotReceiver receiver(TokenStore(kShard, 1), codec);
    std::vector<Send> out;
    SnapshotPart part{.shard = kShard, .from = kLeader, .to = kLearner, .number = 1, .ends = true};
    const auto answered = [&](std::string bytes) {
      out.clear();
      part.bytes = base::Bytes(std::move(bytes));
      CHECK_FALSE(receiver.on(part, out));
      return !out.empty();
    };
    CHECK_FALSE(answered(std::string(SnapshotReceiver::kPartMax + 1, 'x')));
    CHECK_FALSE(answered(std::string(8, '\xff')));  // a key of 4 GiB
    CHECK_FALSE(answered("cut"));                   // and nothing more comes
    std::string pairs;
    base::append_pair(pairs, "m", "not a record");
    CHECK_FALSE(answered(pairs));
    const StateRecord session = SessionRecord{.account = Account(5), .node = NodeId(5)};
    pairs.clear();
    base::append_pair(pairs, "another key", codec.encode(session));
    CHECK_FALSE(answered(pairs));
    pairs.clear();
    pack_record(session, codec, pairs);
    CHECK_FALSE(answered(pairs + pairs));  // twice
    part.offset = 7;
    CHECK(answered(pairs));  // its beginning is not here
    part.offset = 0;
    part.bytes = base::Bytes(pairs);
    CHECK(receiver.on(part, out));
    CHECK_FALSE(receiver.on(part, out));  // once
  }

  TEST_CASE("receivers that begin at the same index share one copy of the store") {
    const wire::StoreCodec codec;
    SnapshotSender sender(kShard, codec, kPart);
    const TokenStore store = some_store(1000);  // more than is read at once
    std::vector<Send> out;
    const auto now = base::TimePoint(base::seconds(1));
    sender.begin(install_for(kLearner), entry(9), {}, store, now, out);
    // What is given here is not looked at.
    sender.begin(install_for(replica_id(NodeId(3), 1)), entry(9), {}, TokenStore(kShard, 1), now,
                 out);
    REQUIRE(out.size() == 2);
    CHECK(std::get<SnapshotPart>(out[0].message).bytes ==
          std::get<SnapshotPart>(out[1].message).bytes);
    CHECK_FALSE(sender.idle());
    sender.clear();
    CHECK(sender.idle());
  }
}

}  // namespace brigade::node::snapshot_test
