// Workers that wait, in some worlds of `brigade-sim queues`, and in one for each rule of
// protocol 15.
#include <algorithm>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/queues/plan.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::queues::queues_test {

using node::Bug;

std::string broken(const Plan& plan, Bug bug = Bug::kNone) {
  return judge(plan, play(plan, bug)).broken;
}

void check_caught(const Plan& plan, Bug bug, const std::string& finding) {
  CHECK(broken(plan) == "");
  CHECK(broken(plan, bug).substr(0, finding.size()) == finding);
}

// So many more workers like this one, at the nodes in turn.
Plan with(Plan plan, std::size_t count, Worker worker) {
  for (std::size_t i = 0; i < count; ++i) {
    worker.node = plan.workers.size() % plan.nodes;
    plan.workers.push_back(worker);
  }
  return plan;
}

// One large request at a time, among small ones that wait or do not.
Plan mixed_costs(const bucket::LimitSpec& limit) {
  const std::int64_t large = limit.burst.floor() / 2;
  Plan plan = with({.limits = {limit}}, 3, {.parts = {{.cost = large}}, .wait = 20});
  return with(with(plan, 3, {.parts = {{}}, .wait = 20}), 6, {.parts = {{}}});
}

TEST_CASE("a refusal is right if an admission that is answered with it took the last tokens") {
  CHECK(broken(draw_plan(276)) == "");
}

TEST_CASE("requests that come during a handover need room beside those that waited before") {
  CHECK(broken(draw_plan(26)) == "");
}

TEST_CASE("waiting keeps its rules in random worlds") {
  for (const std::uint64_t seed : seeds(1, 20)) {
    CAPTURE(seed);
    CHECK(broken(draw_plan(seed)) == "");
  }
}

TEST_CASE("W1: no newcomer passes a request that waits") {
  for (const std::int64_t rate : {20, 200}) {  // the second limit is spread
    check_caught(mixed_costs(limit_of("tokens", rate, rate)), Bug::kNewcomerPasses, "passed");
  }
}

TEST_CASE("W2: a request is refused at once if those before it take all its time") {
  Plan plan =
      with({.limits = {limit_of("calls", 100, 100)}}, 20, {.parts = {{.cost = 20}}, .wait = 1.5});
  CHECK(some_seed(
      [&](std::uint64_t seed) {
        plan.seed = seed;
        CHECK(broken(plan) == "");
        return broken(plan, Bug::kHopelessWaits).starts_with("waits without hope");
      },
      30));
}

TEST_CASE("W3: a raised rate wakes the queue") {
  const Plan plan =
      with({.limits = {limit_of("tokens", 10, 80)}, .phases = {{.kind = Phase::kRaise, .at = 1}}},
           1, {.parts = {{.cost = 80}}, .wait = 30});
  check_caught(plan, Bug::kWaitersSleep, "waits longer");
}

TEST_CASE("W4: a request for two busy limits does not starve") {
  Plan plan{.limits = {limit_of("calls", 10, 4), limit_of("tokens", 10, 4)}};
  plan = with(plan, 3, {.parts = {{.limit = 0}}, .wait = 9});
  plan = with(plan, 3, {.parts = {{.limit = 1}}, .wait = 9});
  plan = with(plan, 1, {.parts = {{.limit = 0, .cost = 3}, {.limit = 1, .cost = 3}}, .wait = 9});
  check_caught(plan, Bug::kTurnNotKept, "starves");
}

TEST_CASE("W5: what was taken during another limit's outage is not answered at its end") {
  // The leader of the second limit must crash, and not that of the first.
  CHECK(some_seed(
      [](std::uint64_t seed) {
        Plan plan{.seed = seed,
                  .shards = 3,
                  .limits = {limit_of("calls", 100, 10), limit_of("tokens", 1000, 1000)},
                  .phases = {{.kind = Phase::kCrash, .at = 2, .lasts = 2, .target = seed % 3}},
                  .seconds = 5};
        plan.limits[1].mode = bucket::Mode::kStrict;
        plan = with(plan, 200, {.parts = {{.cost = 2}, {.limit = 1}}, .wait = 9, .rest = 5});
        CHECK(broken(plan) == "");
        return broken(plan, Bug::kStaleTakeAnswered).starts_with("beyond the bound");
      },
      30));
}

TEST_CASE("W6: a planned change of leader keeps the order") {
  Plan plan = mixed_costs(limit_of("tokens", 20, 20));
  plan.rotates = true;
  CHECK(some_seed([&](std::uint64_t seed) {
    plan.seed = seed;
    CHECK(broken(plan) == "");
    return broken(plan, Bug::kQueuesNotHandedOver).starts_with("passed");
  }));
}

TEST_CASE("W7: a full queue refuses, and one key does not fill it for another") {
  Plan plan = with({.limits = {limit_of("calls", 10, 4)}}, 30, {.parts = {{}}, .wait = 9});
  plan.limits[0].queue.max_waiting = 3;
  check_caught(plan, Bug::kQueueOverfilled, "waits in a full queue");
  plan.limits[0].per_key = true;
  plan.nodes = 1;
  plan.workers.clear();
  plan = with(plan, 30, {.parts = {{}}, .wait = 9});
  plan = with(plan, 3, {.parts = {{.key = 1}}, .wait = 9});
  check_caught(plan, Bug::kKeysShareRoom, "told that a queue with room");
}

TEST_CASE("W7: max_waiting holds for all nodes together, and for each key") {
  bucket::LimitSpec keyed = limit_of("calls", 10, 4);
  keyed.per_key = true;
  bucket::LimitSpec strict = keyed;
  strict.mode = bucket::Mode::kStrict;
  for (bucket::LimitSpec limit :
       {limit_of("calls", 10, 4), keyed, strict, limit_of("spread", 200, 100)}) {
    limit.queue.max_waiting = 5;
    const Worker worker{.parts = {{.cost = limit.burst.floor() / 4}}, .wait = 9};
    check_caught(with({.limits = {limit}, .seconds = 6}, 15, worker), Bug::kRoomAtEachNode,
                 "waits in a full queue");
  }
}

TEST_CASE("W9: a node that drains changes nobody's place") {
  for (const std::int64_t cost : {1, 20}) {  // the second limit is spread
    const Plan plan{.limits = {limit_of("calls", 10 * cost, 5 * cost)},
                    .phases = {{.kind = Phase::kDrain, .at = 4, .lasts = 2, .target = 1}},
                    .seconds = 8};
    check_caught(with(plan, 30, {.parts = {{.cost = cost}}, .wait = 4}), Bug::kWaitedIgnored,
                 "refused although");
  }
}

// Each of three nodes drains for a second.
Plan with_drains(Plan plan) {
  for (const std::size_t node : {0U, 1U, 2U}) {
    plan.phases.push_back({.kind = Phase::kDrain,
                           .at = 2 + 3 * static_cast<double>(node),
                           .lasts = 1,
                           .target = node});
  }
  return plan;
}

TEST_CASE("W12: what a request has saved up stays there while it moves to another node") {
  Plan plan = with_drains(mixed_costs(limit_of("tokens", 20, 20)));
  plan.seconds = 10;
  CHECK(some_seed([&](std::uint64_t seed) {
    plan.seed = seed;
    CHECK(broken(plan) == "");
    return broken(plan, Bug::kMoversNotAwaited).starts_with("passed");
  }));
}

TEST_CASE("a rolling restart takes no room from requests that wait in full queues") {
  for (const bool has_slots : {false, true}) {
    Plan plan{.restarts = true, .limits = {limit_of("calls", 5, 4)}, .seconds = 11};
    plan.limits[0].queue.max_waiting = 4;
    plan.limits[0].in_flight = has_slots ? 1 : 0;
    plan.limits[0].hold = has_slots ? base::seconds(2) : plan.limits[0].hold;
    CHECK(broken(with(with_drains(plan), 18, {.parts = {{}}, .wait = 9, .work = 0.2})) == "");
  }
}

TEST_CASE("a node that comes back lets no newcomer pass the queue of a spread limit") {
  Plan plan = with_drains(mixed_costs(limit_of("tokens", 200, 200)));
  plan.seconds = 11;
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    plan.seed = seed;
    plan.restarts = seed % 2 == 0;
    CHECK(broken(plan) == "");
  }
}

// The first limit is shared, and each tenant has the second.
Plan tenants(std::int64_t shared_rate, std::int64_t own_rate) {
  Plan plan{.limits = {limit_of("all", shared_rate, 6), limit_of("tenant", own_rate, 6)},
            .seconds = 12};
  plan.limits[1].per_key = true;
  return plan;
}

TEST_CASE("W10: a backlog that one limit holds back holds nobody up at another") {
  Plan plan = with(tenants(1, 20), 50, {.parts = {{}, {.limit = 1}}, .wait = 59, .rest = 3});
  plan = with(plan, 1, {.parts = {{.limit = 1}}, .wait = 1, .rest = 0.5});
  check_caught(plan, Bug::kStalledCounted, "refused by idle");
}

TEST_CASE("tenants keep their places in a shared queue when a crash empties their own buckets") {
  Plan plan = tenants(3, 6);
  for (std::size_t key = 0; key < kKeyCount; ++key) {
    plan = with(plan, 3, {.parts = {{}, {.limit = 1, .key = key}}, .wait = 30});
  }
  plan.phases = {{.kind = Phase::kCrashLeader, .at = 8, .lasts = 4}};
  plan.seconds = 20;
  plan.outlives_crashes = true;
  for (plan.seed = 1; plan.seed <= 5; ++plan.seed) {
    CAPTURE(plan.seed);
    const Record record = play(plan);
    CHECK(judge(plan, record).broken == "");
    const auto is_passed = [&](const Call& call) {
      return call.answered < kNever && std::ranges::any_of(
                                           record.calls,
                                           [&](const Call& later) {
                                             return later.verdict == node::Verdict::kAdmitted &&
                                                    later.asked > call.asked + 0.5 &&
                                                    later.answered < call.answered;
                                           });
    };
    CHECK(std::ranges::count_if(record.calls, is_passed) == 0);
  }
}

TEST_CASE("the jobs of a tenant keep their order in a shared queue") {
  Plan plan = tenants(10, 5);
  for (std::size_t key = 0; key < 2; ++key) {
    plan.workers.insert(plan.workers.end(), 4,
                        {.parts = {{}, {.limit = 1, .key = key}}, .wait = 30, .rest = 0.001});
  }
  for (plan.seed = 1; plan.seed <= 5; ++plan.seed) {
    CAPTURE(plan.seed);
    const std::vector<Call> calls = play(plan).calls;
    const auto is_passed = [&](const Call& call) {
      return call.answered < kNever &&
             std::ranges::any_of(
                 calls,
                 [&](const Call& later) {
                   return later.worker->parts[1].key == call.worker->parts[1].key &&
                          later.asked > call.asked + 0.02 && later.answered < call.answered - 0.05;
                 });
    };
    CHECK(std::ranges::count_if(calls, is_passed) == 0);
  }
}

TEST_CASE("W11: two tenants with backlogs do not shut out a third") {
  Plan plan =
      with(tenants(10, 6), 1, {.parts = {{}, {.limit = 1, .key = 2}}, .wait = 3, .rest = 1});
  for (const std::size_t key : {0U, 1U}) {
    plan = with(plan, 40, {.parts = {{}, {.limit = 1, .key = key}}, .wait = 50, .rest = 0.3});
  }
  CHECK(broken(plan) == "");
  CHECK(broken(plan, Bug::kBacklogAhead) != "");
}

TEST_CASE("fifty workers with backlogs leave a quiet tenant its calls while each node drains") {
  for (const bool has_slots : {false, true}) {
    Plan plan = with(tenants(20, 15), 2,
                     {.parts = {{}, {.limit = 1, .key = 2}}, .wait = 2, .rest = 0.5, .work = 0.1});
    plan.limits[1].in_flight = has_slots ? 2 : 0;
    plan.limits[1].hold = has_slots ? base::seconds(2) : plan.limits[1].hold;
    for (const std::size_t key : {0U, 1U}) {
      plan = with(plan, 25, {.parts = {{}, {.limit = 1, .key = key}}, .wait = 50, .work = 0.1});
    }
    plan = with_drains(plan);
    const Record record = play(plan);
    CHECK(std::ranges::count(record.calls, node::Verdict::kRefused, &Call::verdict) == 0);
    CHECK(static_cast<double>(record.admissions) > 0.95 * 20 * plan.seconds);
  }
}

// Each worker asks once. A tenant has three requests in the shared queue, and more behind those.
Plan backlogs(std::uint64_t seed, std::int64_t cost) {
  Plan plan = tenants(4 * cost, 3);
  plan.seed = seed;
  plan.restarts = seed % 2 == 0;
  plan.seconds = 16;
  plan.reconnecting = seed % 4 < 2 ? 0.001 : 0.015;
  plan.limits[0].burst = base::Tokens::whole(4 * cost);
  plan.limits[1].burst = base::Tokens::whole(3);
  plan = with(plan, 12, {.parts = {{.cost = cost}}, .wait = 50, .rest = 4, .work = 99});
  for (const std::size_t key : {0U, 1U, 2U}) {
    plan = with(
        plan, 13,
        {.parts = {{.cost = cost}, {.limit = 1, .key = key}}, .wait = 50, .rest = 0.5, .work = 99});
  }
  return plan;
}

// The most that any request is answered sooner if each node drains or restarts once.
double gain_by_drains(const Plan& plan, Bug bug = Bug::kNone) {
  const Record calm = play(plan);
  const Plan drained = with_drains(plan);
  const Record moved = play(drained, bug);
  CHECK((bug != Bug::kNone || judge(drained, moved).broken.empty()));
  double most = 0;
  for (std::size_t i = 0; i < calm.calls.size(); ++i) {
    most =
        std::max(most, std::min(calm.calls[i].answered, plan.seconds) - moved.calls.at(i).answered);
  }
  return most;
}

TEST_CASE("W13, W14: a restart moves no job of a backlog forward in a shared queue") {
  constexpr double kOnePlace = 0.4;  // two requests that join at about the same time may swap
  for (const std::uint64_t seed : seeds(1, 8)) {
    CAPTURE(seed);
    CHECK(gain_by_drains(backlogs(seed, 1)) < kOnePlace);
    CHECK(gain_by_drains(backlogs(seed, 50)) < kOnePlace);  // the shared limit is spread
  }
  for (const Bug bug : {Bug::kDatesNotMoved, Bug::kBacklogFollows}) {
    CAPTURE(bug);
    CHECK(some_seed([&](std::uint64_t seed) {
      return gain_by_drains(backlogs(seed, 1), bug) > 2 * kOnePlace;
    }));
  }
}

TEST_CASE("waiters get the present rate of an adaptive limit, alone or beside another") {
  for (const std::size_t parts : {1U, 2U}) {
    Plan plan{.limits = {limit_of("calls", 5, 4), limit_of("tokens", 50, 50)}, .seconds = 20};
    make_adaptive(plan.limits[0], 10);
    Worker worker{.parts = {{}, {.limit = 1}}, .wait = 9};
    worker.parts.resize(parts);
    plan = with(plan, 12, worker);
    const Record record = play(plan);
    CHECK(judge(plan, record).broken == "");
    CHECK(std::ranges::count(record.calls, node::Verdict::kRefused, &Call::verdict) == 0);
    CHECK(static_cast<double>(record.admissions) == doctest::Approx(100).epsilon(0.08));
  }
}

TEST_CASE("an election does not refuse a waiting request by an ample limit that has no queue") {
  Plan plan{.limits = {limit_of("calls", 500, 500), limit_of("pace", 500, 500)},
            .phases = {{.kind = Phase::kCrashLeader, .at = 1, .lasts = 3}},
            .seconds = 4};
  plan.limits[0].mode = bucket::Mode::kStrict;
  plan.limits[1].per_key = true;
  plan.limits[1].queue.max_wait = {};
  plan = with(plan, 9, {.parts = {{}, {.limit = 1}}, .wait = 9, .rest = 0.2});
  CHECK(std::ranges::count(play(plan).calls, node::Verdict::kRefused, &Call::verdict) == 0);
}

std::ptrdiff_t refusals_in(const Plan& plan) {
  return std::ranges::count(play(plan).calls, node::Verdict::kRefused, &Call::verdict);
}

TEST_CASE("tries that only get a place do not use up a limit that has no queue") {
  for (const std::int64_t cost : {1, 50}) {  // then that limit is spread
    for (const std::int64_t queued_cost : {1, 50}) {
      CAPTURE(cost);
      CAPTURE(queued_cost);
      Plan plan{.limits = {limit_of("calls", 10 * queued_cost, 2 * queued_cost),
                           limit_of("ample", 20 * cost, 5 * cost)},
                .seconds = 11};
      plan.limits[1].queue.max_wait = {};
      plan = with(plan, 60,
                  {.parts = {{.cost = queued_cost}, {.limit = 1, .cost = cost}},
                   .wait = 20,
                   .rest = 0.001});
      CHECK(refusals_in(with_drains(plan)) == 0);
    }
  }
}

TEST_CASE("a limit that has no queue refuses a request at once if it lacks the tokens") {
  Plan plan{.limits = {limit_of("calls", 1, 2), limit_of("scarce", 1, 4)}, .seconds = 4};
  plan.limits[1].queue.max_wait = {};
  plan = with(plan, 1, {.parts = {{}}, .wait = 20});
  plan = with(plan, 9, {.parts = {{.limit = 1}}});
  plan = with(plan, 1, {.parts = {{}, {.limit = 1, .cost = 4}}, .wait = 20, .rest = 0.5});
  std::size_t refused = 0;
  for (const Call& call : play(plan).calls) {
    if (call.worker == &plan.workers.back() && call.asked > 0.5 && call.asked < 3.5) {
      CHECK(call.answered < call.asked + 0.05);
      refused += call.verdict == node::Verdict::kRefused ? 1 : 0;
    }
  }
  CHECK(refused > 0);
}

TEST_CASE("a newcomer during a Handover is refused if the places that return take its time") {
  CHECK(broken(draw_plan(993)) == "");
}

TEST_CASE("a turn that has taken its cost does not make a newcomer hopeless") {
  CHECK(broken(draw_plan(1088)) == "");
}

TEST_CASE("a try that overtakes its own refund is not hopeless") {
  CHECK(broken(draw_plan(88)) == "");
}

// The admissions of workers that `counts` with this spread limit, for each one with an owner's.
double beside_owner(Plan plan, bool (*counts)(const Worker&)) {
  const auto admissions = [&] {
    return static_cast<double>(std::ranges::count_if(play(plan).calls, [&](const Call& call) {
      return call.verdict == node::Verdict::kAdmitted && counts(*call.worker);
    }));
  };
  const double spread = admissions();
  plan.limits[0].spread = bucket::Spread::kNo;
  return spread / admissions();
}

TEST_CASE("a low class collects half of the burst while a higher one uses another share") {
  Plan plan = with({.limits = {limit_of("tokens", 1000, 500)}, .seconds = 20}, 1,
                   {.parts = {{.cost = 330}}, .wait = 20, .rest = 0.1, .is_low = true});
  plan.workers.insert(plan.workers.end(), 4,
                      {.node = 1, .parts = {{.cost = 8}}, .wait = 1, .rest = 0.1});
  CHECK(beside_owner(plan, [](const Worker& one) { return one.is_low; }) > 0.75);
}

TEST_CASE("a low class collects most of the burst while a higher one uses all other shares") {
  Plan plan{.nodes = 5, .limits = {limit_of("tokens", 1000, 500)}, .seconds = 10};
  plan = with(plan, 4, {.parts = {{.cost = 8}}, .wait = 1, .rest = 0.1});
  plan.workers.insert(plan.workers.begin(),
                      {.parts = {{.cost = 320}}, .wait = 20, .rest = 0.1, .is_low = true});
  double sum = 0;
  for (plan.seed = 41; plan.seed <= 50; ++plan.seed) {
    const Finding finding = judge(plan, play(plan));
    CHECK(finding.broken == "");
    sum += finding.latest;
  }
  CHECK(sum / 10 < 0.4);  // less than the refill of its cost and reserve (protocol 15.5)
}

TEST_CASE("a low class collects the rest of its cost before its first leases expire") {
  CHECK(broken(draw_plan(1619)) == "");
  CHECK(broken(draw_plan(1643)) == "");
}

TEST_CASE("a try that a refund has let through leaves no turn behind") {
  CHECK(broken(draw_plan(2523)) == "");
}

TEST_CASE("the last try of a hopeless request takes no tokens that are promised to others") {
  CHECK(broken(draw_plan(2893)) == "");
}

TEST_CASE("a request that another limit refuses again and again does not keep its turn") {
  CHECK(broken(draw_plan(2867)) == "");
}

TEST_CASE("requests that wait for another limit do not make a full spread limit hopeless") {
  CHECK(broken(draw_plan(3213)) == "");
}

TEST_CASE("the refunds of a spread limit reach its waiters") {
  Plan plan{.limits = {limit_of("tokens", 200, 1000)}, .seconds = 40};
  plan = with(plan, 6, {.parts = {{.cost = 50}}, .wait = 30, .work = 0.5});
  plan = with(plan, 12, {.parts = {{.cost = 50}}, .wait = 30, .work = 0.5, .refunds = true});
  CHECK(beside_owner(plan, [](const Worker&) { return true; }) > 0.9);
}

TEST_CASE("a timed block ends in time for those who wait, and a pause holds them") {
  Plan plan = mixed_costs(limit_of("tokens", 200, 20));
  plan.limits[0].per_key = true;
  plan.limits[0].max_pause = base::seconds(5);
  plan.phases = {{.kind = Phase::kBlock, .at = 1, .lasts = 1.1},
                 {.kind = Phase::kPause, .at = 4, .lasts = 1}};
  plan.seconds = 6;
  Record record = play(plan);
  CHECK(judge(plan, record).broken == "");
  plan.phases[1].lasts = 1.5;
  CHECK(judge(plan, record).broken.find("pause") != std::string::npos);
}

TEST_CASE("the messages for each admission do not grow with the number of waiters") {
  for (const std::int64_t burst : {50, 100}) {  // the second limit is spread
    const auto messages = [&](std::size_t workers) {
      const Record record = play(with({.limits = {limit_of("calls", 100, burst)}, .seconds = 40},
                                      workers, {.parts = {{}}, .wait = 30}));
      CHECK(record.admissions > 3800);
      return static_cast<double>(record.messages) / static_cast<double>(record.admissions);
    };
    CHECK(messages(1000) < 1.5 * messages(20));
  }
}

}  // namespace brigade::sim::queues::queues_test
