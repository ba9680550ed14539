// One machine of the world: what dies with its process and what its disk keeps.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/packed_pairs.h"
#include "node/node.h"
#include "node/shard/replica.h"
#include "node/types/records.h"

namespace brigade::sim {

using base::Duration;
using base::Instant;
using base::TimePoint;

// What survives a crash, per group.
struct Disk {
  struct Group {
    raft::HardState hard;
    raft::Snapshot snapshot;
    std::vector<raft::Entry> entries;
    std::uint64_t applied = 0;
    std::map<std::string, std::string> records;
  };
  std::map<node::ShardId, Group> groups;
  std::map<node::ShardId, node::ReplicaSlot> slots;

  void write(const node::GroupWrite& turn) {
    if (turn.slot) {
      groups.erase(turn.shard);
      slots[turn.shard] = *turn.slot;
      if (turn.slot->removed) {
        return;
      }
    }
    Group& group = groups[turn.shard];
    for (const raft::Persist& persist : turn.persists) {
      if (persist.hard) {
        group.hard = *persist.hard;
      }
      if (persist.snapshot) {
        group.snapshot = {.last = persist.snapshot->last, .conf = persist.snapshot->conf};
        group.entries.clear();
      }
      if (!persist.entries.empty()) {
        const raft::Index first = persist.entries.front().id.index;
        std::erase_if(group.entries, [&](const auto& entry) { return entry.id.index >= first; });
        group.entries.insert(group.entries.end(), persist.entries.begin(), persist.entries.end());
      }
    }
    if (!turn.state.empty()) {
      group.records.clear();
    }
    base::PairReader reader;
    for (const base::Bytes& part : turn.state) {
      BRIGADE_CHECK(reader.read(part.view(), [&](std::string_view key, std::string_view value) {
        group.records[std::string(key)] = value;
        return true;
      }));
    }
    for (const node::RecordWrite& record : turn.records) {
      if (record.value) {
        group.records[record.key] = *record.value;
      } else if (!record.until.empty()) {
        group.records.erase(group.records.lower_bound(record.key),
                            group.records.lower_bound(record.until));
      } else {
        group.records.erase(record.key);
      }
    }
    group.applied = std::max(group.applied, turn.applied);
    if (turn.compacted && turn.state.empty()) {
      group.snapshot = {.last = turn.compacted->last, .conf = turn.compacted->conf};
      std::erase_if(group.entries, [&](const auto& entry) {
        return entry.id.index <= turn.compacted->last.index;
      });
    }
  }
};

// The process of a machine. It changes only through the pointer that is not const: what the
// checkers know of all others is still so.
class Process {
 public:
  explicit operator bool() const { return node_ != nullptr; }
  node::Node* operator->() {
    ++revision_;
    return node_.get();
  }
  const node::Node* operator->() const { return node_.get(); }
  void begin(std::unique_ptr<node::Node> node) {
    ++revision_;
    node_ = std::move(node);
  }
  void end() { begin(nullptr); }
  // Rises whenever the process may have changed.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  std::unique_ptr<node::Node> node_;
  std::uint64_t revision_ = 1;
};

// The outcome of a spare machine, which no other knows of yet.
constexpr const char* kNotJoined = "not joined";

// Each process of a guest has the id of the last one plus this.
constexpr std::uint64_t kNextGuestId = std::uint64_t{1} << 16U;
constexpr std::size_t machine_of(node::NodeId id) {
  return id.value() % kNextGuestId - 1;
}

struct Machine {
  std::size_t number = 0;
  node::NodeId id;
  std::string name;
  std::size_t region = 0;
  bool guest = false;
  std::size_t cluster = 0;  // of its process, as World counts them
  Disk disk;
  node::ClusterVersion version = node::kNewestVersion;  // that its next process knows
  Process node;
  std::optional<node::SlotsReport> held_slots;  // what a clean stop leaves for the next process
  std::size_t members_expected = 0;             // as its last process stored it
  std::uint64_t life = 0;     // counts boots: late events of an earlier life are void
  std::int64_t slow_ppm = 0;  // of true time, within rho
  std::int64_t fast_ppm = 0;
  TimePoint paused_until{};
  Duration stood_still{0};  // its longest pause since the last sample of its load
  TimePoint disk_hangs_until{};
  Duration slow_disk{0};                         // each commit takes so much longer
  TimePoint busy_until{};                        // with messages
  TimePoint sampled_at{};                        // its load
  std::vector<adapt::ServiceLoad> server_loads;  // since then
  bool cut = false;
  Duration late{0};                               // what is sent to it takes so much longer
  std::string outcome;                            // why it never comes back; empty: it does
  bool stopping = false;                          // its process ends when it is drained
  bool starts_again = false;                      // once that stop is over
  Duration lingers{0};                            // and so much longer
  std::optional<TimePoint> drained_at;            // of a process that lingers
  std::uint32_t loss_permille = 0;                // of its messages, in and out
  std::set<std::size_t> deaf_to;                  // one-way partitions
  std::map<std::size_t, TimePoint> last_arrival;  // by sender, of those in other regions
  Duration wall_ahead{0};                         // of true time
  node::WallClock wall_clock;                     // what it showed last
  // Its node's agreed time (protocol 8.9), and when the node last took another one. Slow line.
  node::WallClock agreed;
  base::TimePoint agreed_since;

  void note_agreed(const node::WallClock& present, base::Instant now) {
    if (present.read_ms != agreed.read_ms || present.read_at != agreed.read_at) {
      agreed = present;
      agreed_since = now.slow;
    }
  }
  TimePoint wakes = base::kNever;
  bool committing = false;
  std::vector<node::GroupWrite> to_write;  // waits for the commit that is under way
  Duration takes{0};                       // the next commit

  void lose_disk() {
    disk = {};
    held_slots.reset();
    members_expected = 0;
  }
  // What its clocks show at this true time. Fits for a hundred days.
  [[nodiscard]] Instant clock(TimePoint truth) const {
    const std::int64_t true_ns = truth.time_since_epoch().count();
    const auto line = [&](std::int64_t ppm) {
      return TimePoint(Duration(true_ns + true_ns * ppm / 1'000'000));
    };
    return {.slow = line(slow_ppm), .fast = line(fast_ppm)};
  }
  // When its slow line will show `local`; a nanosecond late rather than early.
  [[nodiscard]] TimePoint truly(TimePoint local, TimePoint now) const;

  [[nodiscard]] node::Location home() const {
    return {.region = std::array{"us", "eu", "ap"}.at(region), .zone = {}};
  }
  [[nodiscard]] node::MemberInfo info() const {
    return {.id = id,
            .name = name,
            .state = outcome.empty() ? "alive" : outcome,
            .addresses = {},
            .home = home(),
            .live = outcome.empty(),
            .version = node ? node->config().version : version,
            .guest = guest};
  }
  // One way.
  [[nodiscard]] Duration distance_to(const Machine& other) const {
    const int ms =
        region == other.region ? 0 : std::array{0, 35, 70, 100}.at(region + other.region);
    return base::milliseconds(ms);
  }
};

struct WorldConfig;
// Writes what a founder has of each shard that it votes in before the first entry.
void found(Machine& machine, const WorldConfig& config, const node::Codec& codec);
// Gives its new process the replicas of its disk.
void boot_replicas(Machine& machine, const node::Codec& codec, Instant now);

}  // namespace brigade::sim
