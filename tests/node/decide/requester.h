// A node that leads nothing. The test plays the leader of its only shard.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::requester {

constexpr NodeId kLeader(2);

class Requester {
 public:
  Requester() : node_(config(), codec_, base::Prng(7), now()) {
    node_.seen({.id = kLeader, .name = "n2", .state = "alive", .live = true}, now());
    node_.heard(kLeader, {.leads = {{.shard = ShardId(0), .term = 1}}}, now());
    RenewReply limits{.shard = ShardId(0), .boot = {1, 1}, .config_version = Version(9)};
    bucket::LimitSpec slow = keyed_limit("slow", 1000);
    bucket::LimitSpec quick = keyed_limit("quick", 20);
    quick.rate = Rate::per_second(10);
    bucket::LimitSpec classes = keyed_limit("classes", 100);
    classes.rate = Rate::per_second(1000);
    classes.priorities = {{.name = "batch", .reserved = 500}};
    bucket::LimitSpec queue = owned_limit("queue", 5);
    queue.queue = {.max_wait = base::seconds(1), .max_waiting = 1};
    bucket::LimitSpec slots = owned_limit("slots", 5);
    slots.in_flight = 1;
    slots.queue = queue.queue;
    for (const auto& spec : {quick, slow, classes, queue, slots, owned_limit("few", 5),
                             strict_limit("strict", 10), strict_limit("other", 10)}) {
      limits.limits.push_back({.spec = spec, .version = Version(9)});
    }
    node_.received(kLeader, limits, now());
  }

  // The time that passes ends a turn after each deadline.
  void run(Duration time) {
    const TimePoint end = time_ + time;
    for (turn(); time_ < end; turn()) {
      time_ = std::min(end, std::max(time_ + base::milliseconds(1), node_.next_deadline(now())));
    }
  }
  // What it asks of its leader from now on, one by one.
  template <class Message>
  std::vector<Message> take() {
    std::vector<Message> found;
    std::erase_if(sent_, [&](const Send& send) {
      const auto* one = std::get_if<Message>(&send.message);
      if (one != nullptr) {
        found.push_back(*one);
      }
      return one != nullptr;
    });
    return found;
  }
  std::vector<DecisionRequest> take_asks() {
    std::vector<DecisionRequest> asks;
    for (const DecisionRequests& batch : take<DecisionRequests>()) {
      asks.insert(asks.end(), batch.all.begin(), batch.all.end());
    }
    return asks;
  }
  void tell(const DecisionReply& told) { tell(DecisionReplies{.all = {told}}); }
  void tell(const PeerMessage& message) {
    node_.received(kLeader, message, now());
    turn();
  }
  // Each request that has taken a place in a queue gets its turn.
  void give_turns() {
    run(base::milliseconds(1));
    QueueNews news{.process = node_.config().boot.low};
    for (const QueueUpdate& update : take<QueueUpdate>()) {
      for (const QueuePlace& place : update.places) {
        news.words.push_back({.id = place.id});
      }
    }
    tell(news);
  }
  // The decision of this ticket after `time`.
  Decision after(Duration time, Ticket ticket) {
    run(time);
    const auto found = std::find_if(answers_.begin(), answers_.end(),
                                    [&](const Answer& one) { return one.ticket == ticket; });
    REQUIRE(found != answers_.end());
    return found->decision;
  }
  [[nodiscard]] std::size_t answered() const { return answers_.size(); }
  Node& node() { return node_; }
  [[nodiscard]] Instant now() const { return {.slow = time_, .fast = time_}; }

 private:
  static NodeConfig config() { return {.id = kSelf, .boot = {1, 1}, .name = "n1", .shards = 1}; }
  void turn() {
    Actions out;
    node_.settle(now(), out);
    std::move(out.answers.begin(), out.answers.end(), std::back_inserter(answers_));
    std::move(out.sends.begin(), out.sends.end(), std::back_inserter(sent_));
  }

  wire::StoreCodec codec_;
  TimePoint time_{base::seconds(1000)};
  Node node_;
  std::vector<Answer> answers_;
  std::vector<Send> sent_;
};

}  // namespace brigade::node::requester
