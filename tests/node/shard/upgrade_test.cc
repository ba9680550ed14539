// Programs of different ages in one shard.
#include <doctest/doctest.h>

#include "node/shard/replica.h"
#include "tests/node/alone.h"

namespace brigade::node::upgrade_test {

// A program that does not know RaiseVersion, as if that were news.
class OlderCodec final : public Codec {
 public:
  [[nodiscard]] std::string encode(const Command& command) const override {
    return newer_.encode(command);
  }
  [[nodiscard]] bool decode(std::string_view bytes, Command& out) const override {
    return newer_.decode(bytes, out) && !std::holds_alternative<RaiseVersion>(out);
  }
  [[nodiscard]] std::string encode(const StateRecord& record) const override {
    return newer_.encode(record);
  }
  [[nodiscard]] bool decode(std::string_view bytes, StateRecord& out) const override {
    return newer_.decode(bytes, out);
  }
  [[nodiscard]] std::string encode_page(const BackupPage& page) const override {
    return newer_.encode_page(page);
  }
  [[nodiscard]] base::Result<BackupPage> decode_page(std::string_view bytes) const override {
    return newer_.decode_page(bytes);
  }

 private:
  wire::StoreCodec newer_;
};

constexpr Instant kNow{.slow = TimePoint(base::seconds(5)), .fast = TimePoint(base::seconds(5))};

raft::Entry entry(std::uint64_t index, const Command& command) {
  return {.id = {.term = raft::Term(1), .index = raft::Index(index)},
          .data = base::Bytes(wire::StoreCodec().encode(command)),
          .change = {}};
}

TEST_CASE("a replica stands still at an entry that it cannot read, and goes on from there") {
  ReplicaState state;
  state.raft.hard = {.term = raft::Term(1), .vote = {}, .commit = raft::Index(4)};
  state.raft.snapshot.last = {.term = raft::Term(1), .index = raft::Index(1)};
  state.raft.snapshot.conf.voters = {replica_id(kSelf, 0)};
  state.raft.entries = {entry(2, Configure{.limits = {owned_limit("before", 5)}}),
                        entry(3, RaiseVersion{.version = 9}),
                        entry(4, Configure{.limits = {owned_limit("after", 5)}})};
  ReplicaConfig config{.shard = ShardId(0)};
  config.raft.self = replica_id(kSelf, 0);
  {
    const OlderCodec older;
    Replica replica(config, older, base::Prng(1), state, kNow);
    Actions out;
    replica.settle(kNow, out);
    CHECK(replica.halted());
    CHECK(replica.store().limit("before") != nullptr);
    CHECK(replica.store().limit("after") == nullptr);
    REQUIRE(out.problems.size() == 1);
    CHECK(out.problems[0].what.find("entry 3 was written by a newer program") == 0);
    CHECK(replica.report(kNow).problem == out.problems[0].what);
    // What came before is kept, and nothing else ever leaves.
    REQUIRE(out.writes.size() == 1);
    CHECK(out.writes[0].applied == 2);
    for (const RecordWrite& write : out.writes[0].records) {
      REQUIRE(wire::StoreCodec().decode(write.value.value(), state.records.emplace_back()));
    }
    state.raft.applied = raft::Index(2);
    out.clear();
    const Instant later = kNow + base::seconds(60);
    replica.settle(later, out);
    CHECK((out.writes.empty() && out.raft.empty() && out.problems.empty()));
    CHECK(replica.next_deadline(later) == base::kNever);
  }
  const wire::StoreCodec newer;
  Replica replica(config, newer, base::Prng(1), state, kNow);
  Actions out;
  replica.settle(kNow, out);
  CHECK_FALSE(replica.halted());
  CHECK(replica.store().limit("before") != nullptr);
  CHECK(replica.store().limit("after") != nullptr);
  CHECK(replica.store().meta().version == 9);
}

// One voter, and how the others stand.
struct Shard {
  Shard() {
    raft::Restored founded;
    founded.snapshot.last = {.term = raft::Term(1), .index = raft::Index(1)};
    founded.snapshot.conf.voters = {replica_id(NodeId(1), 0), replica_id(NodeId(2), 0)};
    founded.hard = {.term = raft::Term(1), .vote = {}, .commit = raft::Index(1)};
    core.emplace(raft::Config{.self = replica_id(NodeId(1), 0)}, base::Prng(1), founded, kNow.slow);
    changes.emplace(*core, store, check);
  }
  static PlacementCandidate candidate(std::uint64_t node, ClusterVersion version,
                                      Eligibility eligibility) {
    return {.node = NodeId(node), .eligibility = eligibility, .version = version};
  }
  TokenStore store{ShardId(0), 1};
  StateCheck check;
  std::optional<raft::Core> core;
  std::optional<VoterChanges> changes;
};

TEST_CASE("the cluster is at what all know who are members or may come back") {
  Shard shard;
  const auto known = [&](std::vector<PlacementCandidate> candidates) {
    return shard.changes->known_by_all({.candidates = std::move(candidates)});
  };
  const PlacementCandidate self = Shard::candidate(1, 3, Eligibility::kEligible);
  CHECK(known({self, Shard::candidate(2, 3, Eligibility::kEligible)}) == 3);
  CHECK(known({self, Shard::candidate(2, 2, Eligibility::kEligible)}) == 2);
  // A voter counts also when it is missed for long, until it is replaced.
  CHECK(known({self, Shard::candidate(2, 2, Eligibility::kLost)}) == 2);
  const PlacementCandidate voter = Shard::candidate(2, 3, Eligibility::kEligible);
  CHECK(known({self, voter, Shard::candidate(3, 1, Eligibility::kKept)}) == 1);
  CHECK(known({self, voter, Shard::candidate(3, 1, Eligibility::kLost)}) == 3);
  shard.store.apply(2, RemoveNode{.node = NodeId(3)});
  CHECK(known({self, voter, Shard::candidate(3, 1, Eligibility::kKept)}) == 3);
}

TEST_CASE("a cluster rises to the version that all of its programs know") {
  Alone alone;
  CHECK(alone.node().version() == kNewestVersion);
}

constexpr std::int64_t kMidnight = 20'500 * bucket::kMsPerDay;

// Ann has used 250 of the quota "calls", which is a bucket. The last entry is a Handover: it gives
// back 50 of her 300, and says that she has spent 8 of "quick".
ReplicaState shard_of_version_9(bool is_applied) {
  bucket::LimitSpec calls = keyed_limit("calls", 1);
  calls.window = bucket::Window::kDay;
  calls.set_quota(Tokens::whole(1000));
  const LedgerId ann{.limit = "calls", .key = KeySpace("calls").hash("ann")};
  const bucket::KeyListing quick{
      .keys = {{.key = KeySpace("quick").hash("ann"), .spent = {.spent = Tokens::whole(8)}}}};
  const std::vector<Command> log{
      RaiseVersion{.version = 9}, Configure{.limits = {calls, keyed_limit("quick", 10)}},
      SpendAhead{.spends = {{.ledger = {.limit = "calls"}, .window = kMidnight}}},
      SpendAhead{.spends = {{.ledger = ann, .amount = Tokens::whole(300)}},
                 .texts = {{.id = ann, .text = "ann"}}},
      Handover{.limits = {{.limit = "quick", .per_key = true, .buckets = quick}},
               .credits = {{.limit = "calls", .keys = {{ann.key, Tokens::whole(50)}}}}}};
  ReplicaState state;
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 1;
  for (const Command& command : log) {
    state.raft.entries.push_back(entry(++index, command));
    store.apply(index, command);
  }
  REQUIRE(store.buckets().usage().keys() == 1);
  state.raft.hard = {.term = raft::Term(1), .vote = {}, .commit = raft::Index(index)};
  state.raft.snapshot.last = {.term = raft::Term(1), .index = raft::Index(1)};
  state.raft.snapshot.conf.voters = {replica_id(kSelf, 0)};
  if (is_applied) {
    state.records = store.records();
    state.raft.applied = raft::Index(index);
  }
  return state;
}

TEST_CASE("an old shard is raised before it serves, without its dead member, and loses nothing") {
  for (const bool is_applied : {false, true}) {
    for (const bool is_next_day : {false, true}) {
      CAPTURE(is_applied);
      CAPTURE(is_next_day);
      const std::int64_t wall_ms = kMidnight + 1000 + (is_next_day ? bucket::kMsPerDay : 0);
      Alone alone(shard_of_version_9(is_applied));
      alone.node().seen({.id = NodeId(2), .name = "n2", .state = "dead", .version = 9},
                        alone.now());
      alone.node().wall_clock(wall_ms, alone.now());
      const Replica& replica = *alone.node().replicas().at(ShardId(0));
      alone.slow_disk(base::milliseconds(10));
      for (int ms = 0; ms < 3000 && !replica.serves(); ++ms) {
        alone.run(1);
      }
      REQUIRE(replica.serves());
      CHECK(replica.store().meta().version == kOldestVersion);
      alone.slow_disk({});
      alone.run(3000);

      // Without the Handover both would have begun empty.
      CHECK(alone.acquire(of_key("quick", "bob", 10)).admitted());
      CHECK(alone.acquire(of_key("quick", "ann", 4)).admitted());
      CHECK_FALSE(alone.acquire(of_key("quick", "ann", 2)).admitted());

      CHECK(replica.store().has_counters("calls"));
      CHECK(replica.store().buckets().usage().keys() == 0);
      const std::int64_t used = is_next_day ? 0 : 250;
      const auto view =
          std::get<UsageView>(alone.admin(ListUsage{.limit = "calls", .wall_ms = wall_ms}));
      REQUIRE(view.keys.size() == 1);
      CHECK(view.keys[0].key == "ann");
      CHECK(view.keys[0].used == Tokens::whole(used));
      CHECK(view.keys[0].previous.value_or(Tokens{}) == Tokens::whole(250 - used));
      CHECK(alone.acquire(of_key("calls", "ann", 1)).remaining == Tokens::whole(999 - used));
    }
  }
}

}  // namespace brigade::node::upgrade_test
