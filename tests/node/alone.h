// A whole node that is a cluster of its own, for tests: they are its disk, its clock and its
// clients.
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "node/node.h"
#include "node/shard/replica.h"
#include "wire/store_codec.h"

namespace brigade::node {

inline constexpr NodeId kSelf(1);

inline bucket::LimitSpec owned_limit(const char* name, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.rate = Rate::per_second(1);
  spec.burst = Tokens::whole(burst);
  return spec;
}
// Spread, of however few tokens.
inline bucket::LimitSpec limit(const char* name, std::int64_t burst) {
  bucket::LimitSpec spec = owned_limit(name, burst);
  spec.spread = bucket::Spread::kYes;
  return spec;
}

inline bucket::LimitSpec keyed_limit(const char* name, std::int64_t burst) {
  bucket::LimitSpec spec = owned_limit(name, burst);
  spec.per_key = true;
  return spec;
}
inline bucket::LimitSpec strict_limit(const char* name, std::int64_t burst) {
  bucket::LimitSpec spec = owned_limit(name, burst);
  spec.mode = bucket::Mode::kStrict;
  return spec;
}

class Alone {
 public:
  explicit Alone(Bug bug = Bug::kNone, std::uint32_t shards = 1, std::uint64_t key_seed = 0,
                 std::size_t memory_max = 0, ClusterVersion version = kNewestVersion)
      : node_(config(bug, shards, key_seed, memory_max, version), codec_, base::Prng(1), now()) {
    for (std::uint32_t i = 0; i < shards; ++i) {
      ReplicaState state;
      state.raft.hard = {.term = raft::Term(1), .vote = {}, .commit = raft::Index(1)};
      state.raft.snapshot.last = {.term = raft::Term(1), .index = raft::Index(1)};
      state.raft.snapshot.conf.voters = {replica_id(kSelf, 0)};
      node_.add_replica(node_.replica_config(ShardId(i), replica_id(kSelf, 0)), std::move(state),
                        now());
    }
    run(3000);
    REQUIRE(node_.ready(now()));
  }
  // It has just started with this stored shard, and is not ready yet.
  explicit Alone(const ReplicaState& state)
      : node_(config(Bug::kNone, 1, 0, 0, kNewestVersion), codec_, base::Prng(1), now()) {
    node_.add_replica(node_.replica_config(ShardId(0), replica_id(kSelf, 0)), state, now());
  }

  void run(std::int64_t ms) {
    for (std::int64_t i = 0; i < ms; ++i) {
      time_ += base::milliseconds(1);
      turn();
    }
  }
  // The same without a turn every millisecond: for minutes.
  void pass(Duration time) {
    for (const TimePoint end = time_ + time; time_ < end;) {
      time_ = std::min(end, std::max(time_ + base::milliseconds(1), node_.next_deadline(now())));
      turn();
    }
  }
  void turn() {
    // A disk without delay: what it was given is durable at once.
    for (int pass = 0; pass < 20; ++pass) {
      Actions out;
      node_.settle(now(), out);
      std::move(out.answers.begin(), out.answers.end(), std::back_inserter(answers_));
      std::move(out.settled.begin(), out.settled.end(), std::back_inserter(settled_));
      std::move(out.admin.begin(), out.admin.end(), std::back_inserter(replies_));
      std::move(out.sends.begin(), out.sends.end(), std::back_inserter(sent_));
      if (disk_takes_ > Duration::zero()) {
        for (GroupWrite& write : out.writes) {
          unwritten_.emplace_back(time_, std::move(write));
        }
        write_due();
        break;
      }
      if (out.writes.empty()) {
        break;
      }
      for (GroupWrite& write : out.writes) {
        if (!write.persists.empty()) {
          node_.persisted(std::move(write), now());
        }
      }
    }
    node_.check_invariants();
  }
  AdminReply admin(AdminRequest request) {
    const Ticket ticket = ++last_ticket_;
    node_.admin(request, ticket, now());
    return answered(replies_, ticket).reply;
  }
  void declare(std::vector<bucket::LimitSpec> limits) {
    REQUIRE(
        std::holds_alternative<Done>(admin(PutLimits{.limits = std::move(limits), .erase = true})));
    run(500);  // shares follow
  }
  Decision decided(const std::optional<Decision>& decision, Ticket ticket) {
    return decision ? *decision : answered(answers_, ticket).decision;
  }
  Decision acquire(const AcquireRequest& request) {
    const Ticket ticket = ++last_ticket_;
    return decided(node_.acquire(request, ticket, now()), ticket);
  }
  Decision acquire_all(const std::vector<AcquireRequest>& requests) {
    const Ticket ticket = ++last_ticket_;
    return decided(node_.acquire_all(requests, ticket, now()), ticket);
  }
  SettleReply settle(const ReservationId& id, std::int64_t actual) {
    const Ticket ticket = ++last_ticket_;
    const auto reply = node_.settle_reservation(id, Tokens::whole(actual), ticket, now());
    return reply ? *reply : answered(settled_, ticket).reply;
  }
  SettleReply renew(const ReservationId& id, std::optional<std::int64_t> so_far = std::nullopt) {
    const Ticket ticket = ++last_ticket_;
    const auto reply = node_.settle_reservation(
        {.id = id, .actual = so_far.transform(&Tokens::whole), .renews = true}, ticket, now());
    return reply ? *reply : answered(settled_, ticket).reply;
  }
  SettleReply answer_to_settlement(Ticket ticket) { return answered(settled_, ticket).reply; }
  Tokens remaining(const char* name) {
    return acquire({.limit = name, .cost = Tokens::whole(1), .peek = true}).remaining;
  }
  // How long it takes from now on until something is durable.
  void slow_disk(Duration takes) {
    disk_takes_ = takes;
    write_due();
  }
  // From now on nothing becomes durable; once it is over, all of it does.
  void stall_disk(bool stalled) { slow_disk(stalled ? std::chrono::hours(1) : Duration::zero()); }
  // What it sent to others since the last call.
  std::vector<Send> take_sent() { return std::exchange(sent_, {}); }
  Node& node() { return node_; }
  [[nodiscard]] Instant now() const { return {.slow = time_, .fast = time_}; }

 private:
  static NodeConfig config(Bug bug, std::uint32_t shards, std::uint64_t key_seed,
                           std::size_t memory_max, ClusterVersion version) {
    return {.id = kSelf,
            .boot = {1, 1},
            .name = "n1",
            .shards = shards,
            .version = version,
            .rules = {.bug = bug},
            .key_seed = {.value = key_seed},
            .memory_max = memory_max};
  }
  void write_due() {
    while (!unwritten_.empty() && unwritten_.front().first + disk_takes_ <= time_) {
      GroupWrite write = std::move(unwritten_.front().second);
      unwritten_.pop_front();
      if (!write.persists.empty()) {
        node_.persisted(std::move(write), now());
      }
    }
  }
  // Waits for the answer to this ticket among those of its kind.
  template <class Kind>
  Kind answered(const std::vector<Kind>& answers, Ticket ticket) {
    for (int i = 0; i < 4000; ++i) {
      run(1);
      for (const Kind& one : answers) {
        if (one.ticket == ticket) {
          return one;
        }
      }
    }
    FAIL("nobody was answered");
    return {};
  }

  wire::StoreCodec codec_;
  TimePoint time_{base::seconds(1000)};
  Node node_;
  Duration disk_takes_{0};
  std::deque<std::pair<TimePoint, GroupWrite>> unwritten_;  // since when
  Ticket last_ticket_ = 0;
  std::vector<Answer> answers_;
  std::vector<SettleAnswer> settled_;
  std::vector<AdminAnswer> replies_;
  std::vector<Send> sent_;
};

inline AcquireRequest of(const char* limit, std::int64_t cost) {
  return {.limit = limit, .cost = Tokens::whole(cost)};
}
inline AcquireRequest of_key(const char* limit, const char* key, std::int64_t cost) {
  AcquireRequest request = of(limit, cost);
  request.key = key;
  return request;
}
inline AcquireRequest reserving(AcquireRequest request) {
  request.reserve = true;
  return request;
}

}  // namespace brigade::node
