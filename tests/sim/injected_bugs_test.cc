// Injected bugs that seeds reach only by accident: worlds made for each, in which its rule is all
// that stands between a quiet cluster and a broken one. Without the bug the world holds, with it it
// does not.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include <doctest/doctest.h>

#include "node/shard/replica.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::injected_bugs_test {

constexpr node::ShardId kShard(0);
constexpr Tokens kBurst = Tokens::whole(100);

bucket::LimitSpec limit(bool per_key, std::int64_t rate) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.per_key = per_key;
  spec.rate = base::Rate::per_second(rate);
  spec.burst = kBurst;
  return spec;
}

// One shard and one limit, served; three voters, and one machine that votes for nobody.
struct Quiet {
  wire::StoreCodec codec;
  World world;
  std::string key;
  TimePoint now = world.now();

  struct Setup {
    bool per_key = false;
    std::int64_t rate = 20;  // below 10 a second the limit is slow: its keys are logged ahead
    Duration bms_term{0};
    Faults faults = {};
    std::optional<node::ClusterVersion> stored_version = {};
  };
  Quiet(node::Bug bug, const Setup& setup)
      : world({.machines = 4,
               .founders = 3,
               .shards = 1,
               .bms_term = setup.bms_term,
               .faults = setup.faults,
               .bug = bug,
               .stored_version = setup.stored_version},
              codec),
        key(setup.per_key ? "alice" : "") {
    world.declare(limit(setup.per_key, setup.rate));
  }

  void load(std::size_t machine, double per_second, Duration lasts, std::int64_t cost = 1) {
    world.load({.machine = machine,
                .limit = "api",
                .key = key,
                .cost = Tokens::whole(cost),
                .per_second = per_second,
                .from = now,
                .until = now + lasts});
  }
  bool run(Duration span) { return world.run(now += span); }
  // Until that is so, looked at every tenth of a millisecond.
  bool run_until(const std::function<bool()>& so) {
    for (int i = 0; i < 100'000 && run(std::chrono::microseconds(100)); ++i) {
      if (so()) {
        return true;
      }
    }
    return false;
  }
};

// Answers take their time to a machine that is then cut off: what it was told last, it hears long
// after it was said.
bool holds_when_the_last_answer_was_late(node::Bug bug) {
  Quiet quiet(bug, {});
  quiet.load(3, 20, base::seconds(20));
  REQUIRE(quiet.run(base::seconds(5)));
  REQUIRE(quiet.world.totals().admitted > Tokens{});
  quiet.world.delay(3, base::milliseconds(500));
  REQUIRE(quiet.run(base::seconds(3)));
  quiet.world.isolate(3, true);
  return quiet.run(base::seconds(5));
}

TEST_CASE("a session that is dated from the receipt of an answer outlives its account") {
  CHECK(holds_when_the_last_answer_was_late(node::Bug::kNone));
  CHECK_FALSE(holds_when_the_last_answer_was_late(node::Bug::kValidFromReceipt));
}

// Demand moves away from a machine that hears of it more than a second later.
bool holds_when_a_shrink_takes_long(node::Bug bug, Duration phase) {
  Quiet quiet(bug, {.rate = 100});
  quiet.load(3, 95, base::seconds(8) + phase);
  if (!quiet.run(base::seconds(8) + phase)) {
    return false;
  }
  quiet.world.delay(3, base::milliseconds(1400));
  if (!quiet.run(base::milliseconds(500))) {
    return false;
  }
  quiet.load(0, 100, base::seconds(1));
  return quiet.run(base::seconds(5));
}

TEST_CASE("what a shrink frees is given to others only when it was acknowledged") {
  bool caught = false;
  for (int phase = 0; phase < 2000; phase += 250) {
    CAPTURE(phase);
    const Duration when = base::milliseconds(phase);
    CHECK(holds_when_a_shrink_takes_long(node::Bug::kNone, when));
    caught = caught || !holds_when_a_shrink_takes_long(node::Bug::kGrowBeforeAck, when);
  }
  CHECK(caught);
}

// A machine that spends all that it has is cut off until its rights are taken back.
bool holds_when_a_spender_is_lost(node::Bug bug) {
  Quiet quiet(bug, {});
  quiet.load(3, 200, base::seconds(20));
  REQUIRE(quiet.run(base::seconds(8)));
  quiet.world.isolate(3, true);
  return quiet.run(base::seconds(6));
}

TEST_CASE("a reclaim brings back rights and no tokens") {
  CHECK(holds_when_a_spender_is_lost(node::Bug::kNone));
  CHECK_FALSE(holds_when_a_spender_is_lost(node::Bug::kReclaimGivesTokens));
}

// Every message comes twice.
bool holds_when_loans_are_doubled(node::Bug bug) {
  Quiet quiet(bug, {.faults = {.double_permille = 1000}});
  quiet.load(0, 5, base::seconds(20));
  REQUIRE(quiet.run(base::seconds(6)));
  quiet.load(3, 200, base::seconds(4));
  const bool held = quiet.run(base::seconds(4));
  CHECK(quiet.world.totals().lent > Tokens{});
  return held;
}

TEST_CASE("an answer that comes twice is one lease") {
  CHECK(holds_when_loans_are_doubled(node::Bug::kNone));
  CHECK_FALSE(holds_when_loans_are_doubled(node::Bug::kAnsweredTwice));
}

// A rotation begins, and its heir never comes to know: cut off, it stands for election alone. The
// old leader takes its handover back and goes on spending; then the heir is elected after all.
bool holds_when_the_transfer_fails(Quiet& quiet) {
  const auto leader = quiet.world.leader(kShard);
  REQUIRE(leader);
  const std::size_t transfer_target = *quiet.world.transfer_target(kShard);
  quiet.world.isolate(transfer_target, true);
  if (!quiet.run(base::milliseconds(1500))) {
    return false;
  }
  REQUIRE(quiet.world.leader(kShard) == leader);
  const Tokens before = quiet.world.totals().admitted;
  quiet.load(*leader, 1000, base::milliseconds(300));
  REQUIRE(quiet.run(base::milliseconds(300)));
  REQUIRE(quiet.world.totals().admitted > before);
  quiet.world.isolate(*leader, true);
  quiet.world.isolate(transfer_target, false);
  quiet.load(3, 50, base::seconds(4));
  return quiet.run(base::seconds(4));
}

bool holds_when_a_handover_was_taken_back(node::Bug bug) {
  Quiet quiet(bug, {.per_key = true, .bms_term = base::seconds(5)});
  REQUIRE(quiet.run(base::seconds(2)));
  quiet.load(3, 10, base::seconds(10));
  REQUIRE(quiet.run_until([&] { return quiet.world.transfer_target(kShard).has_value(); }));
  return holds_when_the_transfer_fails(quiet);
}

TEST_CASE("a leader that goes on before its handover is taken back is found out") {
  CHECK(holds_when_a_handover_was_taken_back(node::Bug::kNone));
  CHECK_FALSE(holds_when_a_handover_was_taken_back(node::Bug::kResumeUncancelled));
}

// A leader admits forwarded requests and stops. Its replies take seconds, so the forwarding node
// asks the next leader. Returns what the key has lost beyond what was admitted.
Tokens overcharged_when_replies_are_late(node::Bug bug) {
  Quiet quiet(bug, {.per_key = true, .rate = 1});
  REQUIRE(quiet.run(base::seconds(5)));
  quiet.world.delay(3, base::seconds(5));
  quiet.load(3, 1000, base::milliseconds(30));
  REQUIRE(quiet.run(base::milliseconds(60)));
  quiet.world.delay(3, Duration::zero());
  quiet.world.stop(quiet.world.leader(kShard).value());
  REQUIRE(quiet.run(base::seconds(1)));
  const Tokens admitted = quiet.world.totals().admitted;
  REQUIRE(admitted > Tokens::whole(10));
  quiet.world.look({.limit = "api", .key = quiet.key}, 3);
  REQUIRE(quiet.run(base::milliseconds(500)));
  return kBurst - admitted - quiet.world.looked().value();
}

TEST_CASE("a retry that reaches the next leader is not charged again") {
  CHECK(overcharged_when_replies_are_late(node::Bug::kNone) <= Tokens::whole(1));
  CHECK(overcharged_when_replies_are_late(node::Bug::kChargesNotHandedOver) > Tokens::whole(5));
}

TEST_CASE("a handover that others followed in the log is not believed") {
  CHECK_FALSE(holds_when_a_handover_was_taken_back(node::Bug::kStaleHandover));
}

// What is left of the key's chunk. Nothing during a transfer, or while an entry is on its way.
std::optional<Tokens> prepaid_of(const Quiet& quiet) {
  const node::Replica* const replica = quiet.world.leading(kShard);
  if (replica == nullptr || replica->core().transferring() ||
      replica->core().log().applied() < replica->core().log().last()) {
    return std::nullopt;
  }
  const base::KeyHash key = node::KeySpace("api").hash(quiet.key);
  const auto* const table = replica->store().buckets().find("api", key);
  const bucket::Prepaid* const chunk = table != nullptr ? table->keys.prepaid(key) : nullptr;
  return chunk != nullptr ? chunk->left() : Tokens{};
}

// The same for a slow key, at a Handover that gives back a part of its chunk. The key needs chunks
// because its cost is above the allowance, which is at most 5 % of the burst.
bool holds_when_a_chunk_was_given_back(node::Bug bug) {
  Quiet quiet(bug, {.per_key = true, .rate = 5, .bms_term = base::seconds(5)});
  REQUIRE(quiet.run(base::seconds(2)));
  quiet.load(3, 1.5, base::seconds(10), (kBurst.floor() / 20) + 1);
  Tokens prepaid;
  const bool held = quiet.run_until([&] {
    prepaid = prepaid_of(quiet).value_or(prepaid);
    return prepaid >= Tokens::whole(1) && quiet.world.transfer_target(kShard).has_value();
  });
  REQUIRE(prepaid >= Tokens::whole(1));
  REQUIRE((held || !quiet.world.broken().empty()));  // else no such Handover came
  return held && holds_when_the_transfer_fails(quiet);
}

TEST_CASE("what a handover gave back to the books is not spent when it is taken back") {
  CHECK(holds_when_a_chunk_was_given_back(node::Bug::kNone));
  CHECK_FALSE(holds_when_a_chunk_was_given_back(node::Bug::kCreditsKept));
}

// A key that has spent everything gets terms of its own and loses them, again and again, while
// leadership moves on.
bool holds_when_keys_change_at_a_handover(node::Bug bug, Duration phase) {
  Quiet quiet(bug, {.per_key = true, .bms_term = base::seconds(5)});
  quiet.load(3, 200, base::seconds(8));
  REQUIRE(quiet.run(base::seconds(4) + phase));
  const auto leader = quiet.world.leader(kShard);
  REQUIRE(leader);
  quiet.world.delay(*leader, base::milliseconds(30));  // so that a change is long on its way
  const bucket::KeyTerms own{.rate = {.amount = Tokens::whole(20), .period = base::seconds(1)},
                             .burst = kBurst};
  for (int i = 0; quiet.world.leader(kShard) == leader && i < 200; ++i) {
    quiet.world.change_key({.limit = "api", .key = "alice"},
                           i % 2 == 0 ? std::optional(own) : std::nullopt);
    if (!quiet.run(base::milliseconds(10))) {
      return false;
    }
  }
  CHECK(quiet.world.leader(kShard) != leader);  // changes do not put it off
  return quiet.run(base::seconds(2));
}

TEST_CASE("a handover waits for a change that is on its way") {
  bool caught = false;
  for (int phase = 0; !caught && phase < 60; ++phase) {
    const Duration later = phase * base::milliseconds(13);
    CAPTURE(phase);
    CHECK(holds_when_keys_change_at_a_handover(node::Bug::kNone, later));
    caught = !holds_when_keys_change_at_a_handover(node::Bug::kHandoverBesideChange, later);
  }
  CHECK(caught);
}

// Answers to a leader take more than a second; then nobody hears it any more, and the others elect
// one of them while its last rounds are still being confirmed.
bool holds_when_rounds_take_long(node::Bug bug, Duration phase) {
  Quiet quiet(bug, {.per_key = true});
  REQUIRE(quiet.run(base::seconds(2)));
  const auto leader = quiet.world.leader(kShard);
  REQUIRE(leader);
  for (std::size_t i = 0; i < 4; ++i) {
    quiet.load(i, 20, base::seconds(12));
  }
  for (const int ms : {400, 800, 1200}) {  // in steps: it must not miss them for too long
    quiet.world.delay(*leader, base::milliseconds(ms));
    REQUIRE(quiet.run(base::milliseconds(1200)));
  }
  REQUIRE(quiet.world.leader(kShard) == leader);
  REQUIRE(quiet.run(phase));
  quiet.world.isolate(*leader, true);
  return quiet.run(base::seconds(3));
}

TEST_CASE("authority that is dated from the end of its round lasts into the next leader's") {
  bool caught = false;
  for (int phase = 0; phase < 1200; phase += 200) {
    CAPTURE(phase);
    CHECK(holds_when_rounds_take_long(node::Bug::kNone, base::milliseconds(phase)));
    caught = caught ||
             !holds_when_rounds_take_long(node::Bug::kHomeFromReceipt, base::milliseconds(phase));
  }
  CHECK(caught);
}

TEST_CASE("a leader raises an old shard's version before it serves") {
  for (const int version : {1, node::kOldestVersion - 1}) {
    CAPTURE(version);
    const Quiet::Setup setup{.stored_version = static_cast<node::ClusterVersion>(version)};
    Quiet quiet(node::Bug::kNone, setup);
    quiet.load(3, 10, base::seconds(6));
    CHECK_MESSAGE(quiet.run(base::seconds(6)), quiet.world.broken());
    CHECK(quiet.world.version() == node::kNewestVersion);
    CHECK(quiet.world.totals().admitted > Tokens{});

    Quiet hasty(node::Bug::kServesBeforeRaise, setup);
    CHECK_FALSE(hasty.run(base::seconds(6)));
    CHECK(hasty.world.broken().contains("serves shard 0 at cluster version"));
  }
}

}  // namespace brigade::sim::injected_bugs_test
