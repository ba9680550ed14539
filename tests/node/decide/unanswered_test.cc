// A node that leads nothing asks the leader of its only shard, which the tests play: what its
// clients are told when that leader is silent, and what is given back.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::unanswered_test {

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
    for (const auto& spec : {quick, slow, classes, owned_limit("few", 5),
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
  // The decision of this ticket after `time`.
  Decision after(Duration time, Ticket ticket) {
    run(time);
    const auto found = std::find_if(answers_.begin(), answers_.end(),
                                    [&](const Answer& one) { return one.ticket == ticket; });
    REQUIRE(found != answers_.end());
    return found->decision;
  }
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

constexpr Duration kPatience = std::chrono::milliseconds(1100);

AcquireRequest with_id(AcquireRequest request) {
  request.id = "order-7";
  return request;
}

TEST_CASE("what a silent leader may have charged is told as uncertain, whatever the limit") {
  for (const AcquireRequest& request :
       {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1), with_id(of("strict", 1))}) {
    CAPTURE(request.limit);
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    CHECK(requester.after(kPatience, 1).verdict == Verdict::kUncertain);
    CHECK(requester.take<SettlementRequest>().empty());
  }
  Requester requester;
  const ThrottleRequest throttle{.key = "x", .max_burst = 5, .count = 1, .period_s = 60};
  REQUIRE_FALSE(requester.node().throttle(throttle, 1, requester.now()));
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kUncertain);
}

TEST_CASE("what nobody took is told as such: another node may decide it") {
  for (const AcquireRequest& request :
       {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1), with_id(of("strict", 1))}) {
    CAPTURE(request.limit);
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    for (int ms = 0; ms < 1100; ++ms) {
      requester.run(base::milliseconds(1));
      for (const DecisionRequest& ask : requester.take_asks()) {
        requester.tell(DecisionReply{.ticket = ask.ticket, .elsewhere = true});
      }
    }
    CHECK(requester.after({}, 1).verdict == Verdict::kNoRights);
  }
}

TEST_CASE("an ask that its leader logged and lost sight of may be charged") {
  Requester requester;
  REQUIRE_FALSE(requester.node().acquire(with_id(of("strict", 1)), 1, requester.now()));
  requester.run({});
  const auto asks = requester.take_asks();
  REQUIRE(asks.size() == 1);
  requester.tell(DecisionReply{.ticket = asks[0].ticket, .unknown = true});
  for (int ms = 0; ms < 1100; ++ms) {
    requester.run(base::milliseconds(1));
    for (const DecisionRequest& ask : requester.take_asks()) {
      requester.tell(DecisionReply{.ticket = ask.ticket, .elsewhere = true});
    }
  }
  CHECK(requester.after({}, 1).verdict == Verdict::kUncertain);
}

// Its leader may know already that it is: there, asks with the same id would be charged once.
TEST_CASE("each ask has an id of its own, also of limits that are not strict") {
  Requester requester;
  std::set<KeyHash> ids{KeyHash{}};
  const auto kinds = {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1),
                      of("strict", 1)};
  Ticket ticket = 0;
  for (const AcquireRequest& request : kinds) {
    REQUIRE_FALSE(requester.node().acquire(request, ++ticket, requester.now()));
    REQUIRE_FALSE(requester.node().acquire(request, ++ticket, requester.now()));
  }
  const ThrottleRequest throttle{.key = "x", .max_burst = 5, .count = 1, .period_s = 60};
  REQUIRE_FALSE(requester.node().throttle(throttle, ++ticket, requester.now()));
  requester.run({});
  for (const DecisionRequest& ask : requester.take_asks()) {
    ids.insert(ask.id);
  }
  CHECK(ids.size() == ticket + 1);
}

TEST_CASE("looking takes nothing, whoever answers") {
  Requester requester;
  AcquireRequest peek = of("strict", 1);
  peek.peek = true;
  REQUIRE_FALSE(requester.node().acquire(peek, 1, requester.now()));
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kNoRights);
}

TEST_CASE("what may be charged for nothing is called off until a leader has answered") {
  std::vector<AcquireRequest> requests;
  SUBCASE("a strict acquire without an id") {
    requests = {of("strict", 1)};
  }
  SUBCASE("a reservation") {
    requests = {reserving(of_key("quick", "x", 1))};
  }
  SUBCASE("a strict reservation") {
    requests = {reserving(of("strict", 1))};
  }
  SUBCASE("several limits") {
    requests = {of("other", 1), of("few", 1)};
  }
  Requester requester;
  const bool several = requests.size() > 1;
  const auto decided = several ? requester.node().acquire_all(requests, 1, requester.now())
                               : requester.node().acquire(requests.front(), 1, requester.now());
  REQUIRE_FALSE(decided);
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kNoRights);
  requester.run(std::chrono::minutes(9));
  const auto asks = requester.take<SettlementRequest>();
  CHECK(asks.size() > 100);
  CHECK(asks.size() < 300);
  requester.run(base::seconds(5));
  const auto more = requester.take<SettlementRequest>();
  REQUIRE_FALSE(more.empty());
  CHECK(more.back().actual == Tokens{});
  requester.tell(SettlementReply{.ticket = more.back().ticket});
  requester.run(base::seconds(30));
  CHECK(requester.take<SettlementRequest>().empty());
}

TEST_CASE("what a class never gets of a key, others may") {
  Requester requester;
  const auto told = [&](const AcquireRequest& request, Verdict verdict) {
    static Ticket ticket = 0;
    const auto decision = requester.node().acquire(request, ++ticket, requester.now());
    if (decision) {
      return *decision;
    }
    requester.run(base::milliseconds(10));
    for (const DecisionRequest& ask : requester.take_asks()) {
      requester.tell(DecisionReply{.ticket = ask.ticket,
                                   .verdict = verdict,
                                   .remaining = Tokens::whole(100),
                                   .retry_after = Duration::max()});
    }
    return requester.after(Duration{}, ticket);
  };
  for (int i = 0; i < 50; ++i) {
    CHECK(told(of_key("classes", "x", 1), Verdict::kAdmitted).admitted());
  }
  AcquireRequest batch = of_key("classes", "x", 60);
  batch.priority = "batch";
  CHECK(told(batch, Verdict::kRefused).verdict == Verdict::kNever);
  CHECK(told(of_key("classes", "x", 60), Verdict::kAdmitted).admitted());
}

}  // namespace brigade::node::unanswered_test
