// A store comes back from its pages as it was, whatever a checkpoint was doing.
#include "node/shard/record_pages.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "wire/store_codec.h"

namespace brigade::node::record_pages_test {
namespace {

bucket::LimitSpec strict_spec(const std::string& name) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.mode = bucket::Mode::kStrict;
  spec.sliding = name == "window";
  spec.burst = Tokens::whole(50);
  spec.set_rate({.amount = spec.burst, .period = base::seconds(60)});
  return spec;
}

class PagedShard {
 public:
  explicit PagedShard(ClusterVersion version, Bug bug = Bug::kNone) : bug_(bug), pages_({}, bug) {
    apply(RaiseVersion{.version = version});
    declare();
  }

  void apply(const Command& command) { store_.apply(++index_, command); }
  void pass(base::Duration time) { stamp_ += time; }
  void declare() {
    apply(Configure{.stamp = stamp_,
                    .limits = {strict_spec("a"), strict_spec("b"), strict_spec("window")}});
  }
  void remove(const std::string& limit) { apply(Configure{.stamp = stamp_, .dropped = {limit}}); }
  void take(const std::string& limit, std::uint64_t key, bool calls_off = false) {
    const LedgerId ledger{.limit = limit, .key = KeySpace(limit).hash(std::to_string(key))};
    const KeyHash id = nodes_id(base::hash_key("id", index_));
    StrictBatch batch{.stamp = stamp_,
                      .takes = {{.ledger = ledger, .id = id, .cost = Tokens::whole(1)}}};
    if (calls_off) {
      batch.settles.push_back({.ledger = ledger, .id = id, .cost = Tokens::whole(1)});
    }
    apply(batch);
  }
  // Returns the number of pairs in the pages that it has written.
  std::size_t write() {
    std::vector<RecordWrite> writes;
    pages_.take_writes(store_, codec_, writes);
    StoredPairs pairs;
    for (const RecordWrite& one : writes) {
      if (one.value) {
        disk_[one.key] = *one.value;
        REQUIRE((one.key.front() != RecordPages::kTag || RecordPages::unpack(*one.value, pairs)));
      } else {
        disk_.erase(disk_.lower_bound(one.key),
                    one.until.empty() ? disk_.upper_bound(one.key) : disk_.lower_bound(one.until));
      }
    }
    return pairs.size();
  }
  void install_snapshot() {
    write();
    disk_.clear();
    for (const StateRecord& record : store_.records()) {
      disk_[record_key(record)] = codec_.encode(record);
    }
    pages_ = RecordPages({}, bug_);
  }
  // Whether the store is the same afterwards.
  bool restart() {
    write();
    const std::vector<StateRecord> before = store_.records();
    const ReplicaState state = stored();
    pages_ = RecordPages(state.pages, bug_);
    return store_.restore(state.records) && store_.records() == before;
  }
  [[nodiscard]] ReplicaState stored() const {
    ReplicaState state;
    REQUIRE(RecordPages::read({disk_.begin(), disk_.end()}, codec_, state));
    return state;
  }
  [[nodiscard]] bool has_pages() const {
    return disk_.rbegin()->first.front() == RecordPages::kTag;
  }
  [[nodiscard]] const TokenStore& store() const { return store_; }

 private:
  Bug bug_;
  wire::StoreCodec codec_;
  TokenStore store_{ShardId(0), 1};
  RecordPages pages_;
  std::map<std::string, std::string> disk_;
  std::uint64_t index_ = 0;
  ShardTime stamp_{0};
};

bool survives_restarts(std::uint64_t seed, Bug bug) {
  base::Prng random(seed);
  PagedShard shard(kOldestVersion, bug);
  const std::vector<std::string> limits{"a", "b", "window"};
  for (int step = 0; step < 1500; ++step) {
    const std::string& limit = limits[random.below(limits.size())];
    shard.pass(base::milliseconds(random.between(0, random.below(50) == 0 ? 200'000 : 2000)));
    shard.take(limit, random.below(6), random.below(10) == 0);
    if (step == 100) {
      shard.apply(RaiseVersion{.version = kRecordPagesVersion});
    }
    const std::uint64_t luck = random.below(400);
    if (luck == 0) {
      shard.install_snapshot();
    } else if (luck < 4) {
      shard.remove(limit);
    } else if (luck < 20) {
      shard.declare();
    } else if (luck < 28 && !shard.restart()) {
      return false;
    } else if (luck < 300) {
      shard.write();
    }
  }
  return shard.restart();
}

}  // namespace

TEST_CASE("a store survives restarts, snapshots and the rise of its version") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    CHECK(survives_restarts(seed, Bug::kNone));
  }
  CHECK_FALSE(survives_restarts(1, Bug::kRecordsNotCopied));
}

TEST_CASE("nothing is stored in pages while the last release may come back") {
  PagedShard shard(kOldestVersion);
  shard.take("window", 1);
  CHECK(shard.write() == 0);
  CHECK_FALSE(shard.has_pages());
  shard.apply(RaiseVersion{.version = kRecordPagesVersion});
  shard.take("window", 1);
  shard.write();
  CHECK(shard.has_pages());
}

TEST_CASE("the pages stay in proportion to the records, and a write to its changes") {
  PagedShard shard(kRecordPagesVersion);
  std::size_t largest_write = 0;
  for (std::uint64_t i = 1; i <= 6000; ++i) {
    shard.pass(base::seconds(1));
    shard.take("window", i);
    largest_write = std::max(largest_write, shard.write());
    if (i % 500 == 0) {
      CHECK(shard.stored().pages.pairs < 5 * shard.store().busy_records() + 100);
    }
  }
  CHECK(largest_write < 100);
}

TEST_CASE("a page that is cut short, or has another key, is not believed") {
  const wire::StoreCodec codec;
  const std::string key = std::string("z\0\0\0\0\0\0\0\1c", 10);
  ReplicaState state;
  CHECK(RecordPages::read({{key, std::string_view("\1\0\0\0i\0\0\0\0", 9)}}, codec, state));
  CHECK_FALSE(RecordPages::read({{key, std::string_view("\1\0\0\0i\1\0\0\0", 9)}}, codec, state));
  CHECK_FALSE(RecordPages::read({{"z", ""}}, codec, state));
}

}  // namespace brigade::node::record_pages_test
