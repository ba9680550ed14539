// The end of a session between its two sides, the real ones: a holder that is told so late that
// its account is being reclaimed meanwhile. Every message and every entry by hand.
#include <optional>
#include <variant>

#include <doctest/doctest.h>

#include "node/allocator/session_server.h"
#include "node/lease/session_client.h"

namespace brigade::node::session_end_test {

constexpr ShardId kShard(0);
constexpr NodeId kHolder(7);
constexpr NodeId kLeaderNode(99);
constexpr Boot kBoot{.high = 1, .low = 2};
const LedgerId kApi{.limit = "api", .key = {}};

Instant at(std::int64_t ms) {
  const TimePoint when{base::seconds(1000) + base::milliseconds(ms)};
  return {.slow = when, .fast = when};
}

bucket::LimitSpec api() {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.rate = Rate::per_second(100);
  spec.burst = Tokens::whole(100);
  return spec;
}

// A shard that logs what its allocator proposes, when the test says so, and one holder.
struct Shard {
  TokenStore store{kShard, 1};
  SessionServer allocator;
  ShareBucket own;
  SessionClient session;
  SessionWork work;
  std::uint64_t index = 1;

  explicit Shard(Bug bug)
      : allocator(kLeaderNode, {.bug = bug}, store, nullptr, at(0).slow),
        session(kShard, kBoot, 0, {.bug = bug}) {
    store.apply(index, RaiseVersion{.version = kNewestVersion});
    commit(Configure{.limits = {api()}}, at(0));
    session.attach(kApi, own, at(0));
  }

  void commit(const Command& command, Instant now) {
    ++index;
    allocator.applied(index, command, store.apply(index, command), now.slow, work);
  }
  // What is due of the holder; the test brings it there.
  template <class Message>
  Message due(Instant now) {
    const auto message = session.due(now, [] { return std::vector<DemandReport>{}; });
    REQUIRE(message);
    REQUIRE(std::holds_alternative<Message>(*message));
    return std::get<Message>(*message);
  }
  // What the leader says next to the holder, and proposes next.
  template <class Message>
  Message said() {
    REQUIRE_FALSE(work.sends.empty());
    const PeerMessage message = work.sends.front().message;
    work.sends.clear();
    REQUIRE(std::holds_alternative<Message>(message));
    return std::get<Message>(message);
  }
  Command proposed() {
    REQUIRE(work.proposals.size() == 1);
    const Command command = work.proposals.front();
    work.proposals.clear();
    return command;
  }
  void open(Instant now) {
    allocator.on(kHolder, due<OpenSessionRequest>(now), now.slow, work);
    commit(proposed(), now);
    session.on(said<OpenSessionReply>(), now);
    REQUIRE(session.account());
  }
  RenewReply renewed(const RenewRequest& renew, Instant now) {
    allocator.on(kHolder, renew, now.slow, work);
    REQUIRE(allocator.wants_round());
    allocator.begin_round(1);
    allocator.end_round(1, now.slow, work);
    return said<RenewReply>();
  }
  // Time is up for whoever was not heard of.
  Command reclaim(Instant now) {
    allocator.tick(now.slow, work);
    const Command command = proposed();
    REQUIRE(std::holds_alternative<ReclaimSession>(command));
    return command;
  }
  // Whoever may spend has an account to spend from.
  [[nodiscard]] bool sound(Instant now) const {
    return !session.live(now) || store.sessions().contains(session.account());
  }
};

// The first renewal of a fresh account comes when it was given up, and before that is in the log.
bool sound_when_renewed_while_reclaimed(Bug bug) {
  Shard shard(bug);
  shard.open(at(0));
  const RenewRequest late = shard.due<RenewRequest>(at(2000));
  const Command reclaim = shard.reclaim(at(3100));
  shard.session.on(shard.renewed(late, at(3101)), at(3102));
  shard.commit(reclaim, at(3103));
  return shard.sound(at(3103));
}

TEST_CASE("no renewal is answered once its account is being reclaimed") {
  CHECK(sound_when_renewed_while_reclaimed(Bug::kNone));
  CHECK_FALSE(sound_when_renewed_while_reclaimed(Bug::kRenewAfterReclaim));
}

// An answer is under way for half a second, and nothing is heard of the holder afterwards.
bool sound_when_an_answer_takes_long(Bug bug) {
  Shard shard(bug);
  shard.open(at(0));
  shard.session.on(shard.renewed(shard.due<RenewRequest>(at(100)), at(101)), at(600));
  CHECK(shard.session.live(at(3000)));
  shard.commit(shard.reclaim(at(3110)), at(3111));
  return shard.sound(at(3111));
}

TEST_CASE("a session is over for its holder before it is for its leader") {
  CHECK(sound_when_an_answer_takes_long(Bug::kNone));
  CHECK_FALSE(sound_when_an_answer_takes_long(Bug::kValidFromReceipt));
}

// An answer comes when its session is over, and its account just so.
bool sound_when_an_answer_is_late(Bug bug) {
  Shard shard(bug);
  shard.open(at(0));
  shard.session.on(shard.renewed(shard.due<RenewRequest>(at(100)), at(101)), at(102));
  const RenewReply late = shard.renewed(shard.due<RenewRequest>(at(850)), at(851));
  shard.session.expire(at(3200));
  shard.session.on(late, at(3200));
  shard.commit(shard.reclaim(at(3900)), at(3901));
  return shard.sound(at(3901));
}

TEST_CASE("an answer after the session's end revives nothing") {
  CHECK(sound_when_an_answer_is_late(Bug::kNone));
  CHECK_FALSE(sound_when_an_answer_is_late(Bug::kLateAnswerRevives));
}

TEST_CASE("a renewal is answered by a read round that began after it came") {
  Shard shard(Bug::kNone);
  shard.open(at(0));
  const RenewRequest renew = shard.due<RenewRequest>(at(100));
  shard.allocator.begin_round(1);
  shard.allocator.on(kHolder, renew, at(101).slow, shard.work);
  shard.allocator.end_round(1, at(102).slow, shard.work);
  CHECK(shard.work.sends.empty());
  shard.allocator.begin_round(1);
  shard.allocator.end_round(1, at(103).slow, shard.work);
  CHECK(shard.said<RenewReply>().live);
}

}  // namespace brigade::node::session_end_test
