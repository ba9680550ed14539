// Guests come and go beside nodes that last (protocol 8.11).
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/sim/caught.h"
#include "tests/sim/fleet.h"
#include "wire/peer_codec.h"

namespace brigade::sim::guests_test {

using node::Bug;

constexpr std::size_t kHosts = 3;

WorldConfig with_guests(std::size_t guests, Bug bug = Bug::kNone) {
  return {.machines = kHosts + guests, .founders = kHosts, .bug = bug, .guests = guests};
}

TEST_CASE("the bound holds while guests stop, crash, pause and are cut off") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const Verdict verdict = try_cluster({.seed = seed,
                                         .faults = true,
                                         .reserve = seed > 2,
                                         .stops = true,
                                         .guests = true,
                                         .lasts = base::seconds(15)});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
  }
}

TEST_CASE("a replica at a guest is caught") {
  CHECK(caught({.guests = true, .bug = Bug::kGuestPlaced, .lasts = base::seconds(10)},
               "is given a replica"));
}

TEST_CASE("to free the shares of a guest that is only missed is caught") {
  CHECK(caught({.faults = true, .guests = true, .bug = Bug::kMissedGuestReclaimed}));
}

TEST_CASE("the slots of a forgotten guest stay taken for their hold, also under a new leader") {
  Fleet fleet(with_guests(1));
  bucket::LimitSpec one = Fleet::limit("one", true);
  one.in_flight = 1;
  one.hold = base::seconds(30);
  fleet.world.ask(0, node::PutLimits{.limits = {one}});
  fleet.pass(2);
  fleet.ask(kHosts, {"one"});
  fleet.pass(1);
  fleet.world.crash(kHosts);
  for (std::uint32_t shard = 0; shard < 3; ++shard) {
    fleet.pass(6);
    REQUIRE(fleet.world.machine(0).node->peers().size() == kHosts - 1);
    fleet.ask(0, {"one"});
    fleet.pass(1);
    fleet.world.crash_leader(node::ShardId(shard));
  }
  CHECK(fleet.verdicts[node::Verdict::kRefused] == 3);
  fleet.pass(35);
  fleet.ask(0, {"one"});
  fleet.pass(1);
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] == 2);
}

// The answers of a guest that gets so many requests a second as the hosts fail. The limit is
// 1000/s.
std::map<node::Verdict, std::int64_t> answers_without_hosts(int rate, bool crash,
                                                            Bug bug = Bug::kNone) {
  Fleet fleet(with_guests(1, bug));
  fleet.serve(8, rate, {1}, {"site"});
  for (std::size_t host = 0; host < kHosts; ++host) {
    crash ? fleet.world.crash(host) : fleet.world.pause(host, base::seconds(20));
  }
  fleet.verdicts.clear();
  fleet.serve(5, rate, {kHosts}, {"site"});
  return fleet.verdicts;
}

TEST_CASE("a guest that cannot ask for tokens refuses only a demand above the limit") {
  using node::Verdict;
  for (const bool crash : {false, true}) {
    CAPTURE(crash);
    for (const int rate : {330, 800}) {
      CAPTURE(rate);
      auto answers = answers_without_hosts(rate, crash);
      CHECK(answers[Verdict::kRefused] == 0);
      CHECK(answers[Verdict::kNoRights] > 0);
    }
    CHECK(answers_without_hosts(1500, crash)[Verdict::kRefused] > 1500);
    CHECK(answers_without_hosts(330, crash, Bug::kUnansweredRefuses)[Verdict::kRefused] > 100);
  }
}

TEST_CASE("a silent lender does not open a limit that several nodes use up together") {
  Fleet fleet(with_guests(1));
  fleet.serve(8, 1500, {0, 1, 2}, {"site"});
  fleet.world.crash(kHosts);
  fleet.verdicts.clear();
  fleet.serve(5, 1500, {0, 1, 2}, {"site"});
  CHECK(fleet.verdicts[node::Verdict::kNoRights] == 0);
  CHECK(fleet.verdicts[node::Verdict::kRefused] > 2000);
}

// Ten slots that last for minutes, and clients that keep what they are told.
struct Jobs {
  static constexpr int kSlots = 10;

  explicit Jobs(WorldConfig config) : fleet(std::move(config)) {
    bucket::LimitSpec jobs = Fleet::limit("jobs", false);
    jobs.in_flight = kSlots;
    jobs.hold = base::seconds(300);
    fleet.world.ask(0, node::PutLimits{.limits = {jobs}});
    fleet.pass(2);
    fleet.world.listen([this](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        if (answer.decision.admitted()) {
          granted.push_back(answer.decision.reservation);
        }
      }
      for (const node::SettleAnswer& answer : actions.settled) {
        told = answer.reply.verdict;
      }
    });
  }
  std::vector<node::ReservationId> take(std::size_t machine, int count) {
    for (int job = 0; job < count; ++job) {
      fleet.world.at_node(machine, [&](node::Node& node, Instant now) {
        REQUIRE(!node.acquire({.limit = "jobs", .cost = Tokens::whole(1)}, fleet.world.new_ticket(),
                              now));
      });
    }
    fleet.pass(0.2);
    return std::exchange(granted, {});
  }
  void send(std::size_t machine, const node::SettleRequest& request) {
    told.reset();
    fleet.world.at_node(machine, [&](node::Node& node, Instant now) {
      if (const auto reply = node.settle_reservation(request, fleet.world.new_ticket(), now)) {
        told = reply->verdict;
      }
    });
  }
  void crash_leader() {
    fleet.world.crash_leader(node::ShardMap::home_of("jobs", WorldConfig().shards));
  }

  Fleet fleet;
  std::vector<node::ReservationId> granted;
  std::optional<node::SettleVerdict> told;
};

TEST_CASE("a node without a next process leaves only its open slots behind") {
  for (const bool is_guest : {true, false}) {
    for (const int open : {0, 3}) {
      for (const bool crashes_first : {false, true}) {
        CAPTURE(is_guest);
        CAPTURE(open);
        CAPTURE(crashes_first);
        Jobs jobs({.machines = kHosts + 1, .founders = kHosts, .guests = is_guest ? 1U : 0U});
        const auto ids = jobs.take(kHosts, 8);
        REQUIRE(ids.size() == 8);
        for (const node::ReservationId& id :
             std::span(ids).subspan(static_cast<std::size_t>(open))) {
          jobs.send(kHosts, {.id = id});
        }
        if (crashes_first) {
          jobs.crash_leader();
        }
        is_guest ? jobs.fleet.world.stop(kHosts) : jobs.fleet.world.leave(kHosts);
        for (int looks = 0; looks < 3000 && !jobs.fleet.world.stopped(kHosts); ++looks) {
          jobs.fleet.pass(0.01);
        }
        REQUIRE(jobs.fleet.world.stopped(kHosts));
        jobs.crash_leader();
        jobs.fleet.pass(6);
        CHECK(std::ssize(jobs.take(0, Jobs::kSlots)) == Jobs::kSlots - open);
      }
    }
  }
}

TEST_CASE("a job renews its slot after its guest has gone") {
  for (const bool kills : {false, true}) {
    CAPTURE(kills);
    Jobs jobs(with_guests(1));
    const auto ids = jobs.take(kHosts, 3);
    const auto check_renewals = [&](std::size_t machine, node::SettleVerdict expected) {
      for (const node::ReservationId& id : ids) {
        jobs.send(machine, {.id = id, .renews = true});
        jobs.fleet.pass(0.2);
        CHECK(jobs.told == expected);
      }
    };
    kills ? jobs.fleet.world.crash(kHosts) : jobs.fleet.world.stop(kHosts);
    jobs.fleet.pass(2);
    check_renewals(0, node::SettleVerdict::kSettled);
    jobs.fleet.world.restart(kHosts);
    jobs.fleet.pass(15);
    check_renewals(kHosts, node::SettleVerdict::kSettled);
    jobs.crash_leader();
    jobs.fleet.pass(6);
    check_renewals(kHosts, node::SettleVerdict::kUnknown);
    CHECK(jobs.take(0, Jobs::kSlots).size() == Jobs::kSlots - ids.size());
  }
}

TEST_CASE("guests take the time of the voters, and do not move it, or are caught") {
  for (const Bug bug : {Bug::kNone, Bug::kGuestClocksCount}) {
    Fleet fleet(with_guests(4, bug));
    CHECK((fleet.show({90, 0, 0, 90, 90, 90, 90}) == Fleet::Days(7, 0)) == (bug == Bug::kNone));
  }
  CHECK(Fleet(with_guests(4)).show({7, 7, 7, 0, 0, 0, 0}) == Fleet::Days(7, 7));
  CHECK(Fleet({.machines = 3, .founders = 1, .guests = 2}).show({7, 0, 0}) == Fleet::Days(3, 7));
}

TEST_CASE("no start waits for the clocks of guests") {
  Fleet fleet(with_guests(4));
  for (std::size_t i = 0; i < 7; ++i) {
    fleet.world.crash(i);
  }
  fleet.world.restart(0);
  fleet.world.restart(1);
  CHECK(fleet.show(Fleet::Days(7, 0)) == Fleet::Days{0, 0});
}

TEST_CASE("a guest that stops delivers the reports that it has accepted, or is caught") {
  for (const Bug bug : {Bug::kNone, Bug::kGuestDropsReports}) {
    Fleet fleet(with_guests(1, bug));
    // Without a share to return, nothing else holds its stop up.
    fleet.world.ask(0, node::DeleteLimit{.name = "site"});
    fleet.world.ask(0, node::DeleteLimit{.name = "adapts"});
    fleet.pass(2);
    fleet.world.crash(kHosts);
    fleet.world.restart(kHosts);
    fleet.pass(2);
    fleet.world.cut(kHosts, {}, base::milliseconds(500));
    fleet.world.at_node(kHosts, [&](node::Node& node, Instant now) {
      const node::SettleRequest report{
          .limit = "calls",
          .key = "ann",
          .actual = Tokens::whole(7),
          .report = node::SettleRequest::Report{.call = "served", .cost = Tokens::whole(7)}};
      REQUIRE(!node.settle_reservation(report, fleet.world.new_ticket(), now));
    });
    fleet.world.stop(kHosts);
    fleet.pass(3);
    CHECK(fleet.world.stopped(kHosts));
    CHECK(fleet.billed() == (bug == Bug::kNone ? 7 : 0));
  }
}

TEST_CASE("a guest that leaves logs no removal") {
  Fleet fleet(with_guests(1));
  fleet.world.leave(kHosts);
  fleet.pass(3);
  CHECK(fleet.world.ended(kHosts));
  CHECK(fleet.world.leading(node::ShardId(0))->store().nodes().all().empty());
}

TEST_CASE("a ceiling does not starve the requests that fall back to its node") {
  for (const bool lends : {true, false}) {
    CAPTURE(lends);
    Fleet fleet(with_guests(2));
    fleet.hosts_are_fallbacks = true;
    bucket::LimitSpec site = Fleet::limit("site", false);
    site.adapt.per_node = true;
    site.lend.enabled = lends;
    fleet.world.ask(0, node::PutLimits{.limits = {site}});
    fleet.pass(1);
    fleet.world.ask(
        0, node::PutOverride{{.limit = "site",
                              .node = "n5",
                              .rule = {.no_lend = true, .author = "ann", .reason = "a test"}}});
    const auto serve_on_full_hosts = [&](int seconds, const std::vector<std::size_t>& machines) {
      for (int quarter = 0; quarter < 4 * seconds; ++quarter) {
        for (std::size_t host = 0; host < kHosts; ++host) {
          fleet.world.sample_server(host, {.cpu = 1});
        }
        fleet.serve(0.25, 40, machines, {"site"});
      }
    };
    fleet.serve(2, 40, {3, 4}, {"site"});
    serve_on_full_hosts(4, {3, 4});
    fleet.world.drain(3, false);
    serve_on_full_hosts(1, {0, 4});
    if (!lends) {
      fleet.verdicts.clear();  // without loans, a share must first follow its load
    }
    serve_on_full_hosts(4, {0, 4});
    CHECK(fleet.verdicts[node::Verdict::kRefused] == 0);
    CHECK(fleet.verdicts[node::Verdict::kAdmitted] >= 160);
  }
}

TEST_CASE("a guest that starts while a shard is lost decides what the other nodes decide") {
  constexpr std::uint32_t kNodes = 7;
  Fleet fleet({.machines = kNodes + 1, .founders = kNodes, .shards = kNodes, .guests = 1});
  const auto voters = fleet.world.voters(node::ShardMap::home_of("calls", kNodes));
  for (const std::size_t machine : {voters[0], voters[1], std::size_t{kNodes}}) {
    fleet.world.crash(machine);
  }
  fleet.pass(3);
  fleet.world.restart(kNodes);
  const auto admitted_at = [&](std::size_t machine) {
    fleet.verdicts.clear();
    for (int customer = 0; customer < 20; ++customer) {
      fleet.ask(machine, {"calls"}, std::to_string(customer));
    }
    fleet.pass(8);
    CHECK(fleet.verdicts[node::Verdict::kUnknownLimit] == 0);
    return fleet.verdicts[node::Verdict::kAdmitted];
  };
  fleet.pass(1);
  CHECK(admitted_at(kNodes) == 0);
  fleet.world.at_node(kNodes, [](node::Node& node, Instant now) { CHECK(node.ready(now)); });
  const std::int64_t at_host = admitted_at(voters[2]);
  CHECK(at_host > 5);
  CHECK(admitted_at(kNodes) == at_host);
}

TEST_CASE("the successor of a killed guest that had nearly all tokens refuses nobody") {
  Fleet fleet(with_guests(1));
  fleet.world.ask(0,
                  node::PutOverride{
                      {.limit = "site",
                       .node = "n4",
                       .rule = {.pin = Tokens::whole(990), .author = "ann", .reason = "a test"}}});
  fleet.serve(2, 100, {kHosts}, {"site"});
  fleet.world.crash(kHosts);
  fleet.pass(0.1);
  fleet.world.restart(kHosts);
  fleet.pass(0.5);
  fleet.verdicts.clear();
  fleet.serve(6, 20, {kHosts}, {"site"});
  CHECK(fleet.verdicts[node::Verdict::kRefused] == 0);
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] > 60);
}

TEST_CASE("a guest that does not hear the leader goes on borrowing from those that do") {
  Fleet fleet(with_guests(2));
  fleet.serve(2, 200, {kHosts, kHosts + 1}, {"site"});
  const auto leader = fleet.world.leader(node::ShardMap::home_of("site", WorldConfig().shards));
  fleet.world.cut(kHosts, leader, base::seconds(60));
  fleet.serve(10, 200, {kHosts, kHosts + 1}, {"site"});
  fleet.verdicts.clear();
  fleet.serve(5, 10, {kHosts}, {"site"});
  fleet.pass(1);
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] >= 50);
}

// The mixed world allows for the old terms until the guest is back.
TEST_CASE("a guest that misses a change admits nothing by the old terms after its session") {
  Fleet fleet(with_guests(1));
  fleet.serve(1, 500, {kHosts}, {"site"});
  fleet.world.isolate(kHosts, true);
  fleet.pass(1.5);
  bucket::LimitSpec site = Fleet::limit("site", false);
  site.set_rate({.amount = Tokens::whole(10), .period = base::seconds(1)});
  site.burst = Tokens::whole(10);
  fleet.world.ask(0, node::PutLimits{.limits = {site}});
  fleet.pass(1.5);
  REQUIRE(fleet.world.guests().misses_one());
  fleet.verdicts.clear();
  fleet.serve(1, 500, {kHosts}, {"site"});
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] == 0);
  fleet.world.isolate(kHosts, false);
  fleet.serve(3, 500, {kHosts}, {"site"});
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] > 10);
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] <= 40);
}

// The mixed world allows a guest's stop the losses of a crash, for the sake of its slots.
TEST_CASE("a guest that stops returns its tokens") {
  Fleet fleet(with_guests(1));
  fleet.serve(2, 500, {kHosts}, {"site"});
  fleet.world.stop(kHosts);
  fleet.pass(0.3);
  CHECK(fleet.world.stopped(kHosts));
  double left = 0;
  for (std::size_t host = 0; host < kHosts; ++host) {
    fleet.world.at_node(host, [&](node::Node& node, Instant now) {
      for (const node::BucketReport& share : node.buckets(now)) {
        left += share.ledger.limit == "site" ? share.level.as_double() : 0;
      }
    });
  }
  CHECK(left > 990);
}

// The guests get so many calls a second together. Half of them end at once, twice, and new ones
// start. A guest gets calls from 300 ms after its start.
void check_deploy(std::size_t guests, int rate, bool kills) {
  WorldConfig config = with_guests(guests);
  config.gossip_every = base::seconds(3);
  Fleet fleet(config);
  Prng rng(1);
  std::int64_t calls = 0;
  const auto serve = [&](double seconds, std::size_t first, std::size_t count) {
    for (int call = 0; call < seconds * rate; ++call, ++calls) {
      fleet.ask(first + rng.below(count), {"site", "pace", "calls"});
      fleet.pass(1.0 / rate);
    }
  };
  serve(2, kHosts, guests);
  const std::size_t half = guests / 2;
  for (const auto& [old, others] : {std::pair(kHosts, kHosts + half), {kHosts + half, kHosts}}) {
    serve(0.4, others, half);
    for (std::size_t i = old; i < old + half; ++i) {
      kills ? fleet.world.crash(i) : fleet.world.stop(i);
    }
    serve(1, others, half);
    for (std::size_t i = old; i < old + half; ++i) {
      fleet.world.restart(i);
    }
    serve(0.3, others, half);
    serve(4, kHosts, guests);
  }
  fleet.pass(1);
  CHECK(fleet.verdicts[node::Verdict::kRefused] == 0);
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] >= calls - calls / 200);
  CHECK(fleet.billed() == fleet.verdicts[node::Verdict::kAdmitted]);
}

TEST_CASE("no call is refused while guests are replaced, and the bill is exact") {
  for (const std::size_t guests : {8U, 100U}) {
    for (const int rate : {10, 250}) {
      for (const bool kills : {false, true}) {
        CAPTURE(guests);
        CAPTURE(rate);
        CAPTURE(kills);
        check_deploy(guests, rate, kills);
      }
    }
  }
}

// The largest size of each table, log and message.
struct Peaks {
  void note(const std::string& name, std::size_t size) { all[name] = std::max(all[name], size); }
  void note(const Machine& host, TimePoint now) {
    note("members", host.node->peers().size());
    note("breakers", host.node->peer_table().breakers(now).size());
    note("clocks", host.node->members_expected());
    for (const auto& [shard, group] : host.disk.groups) {
      std::size_t records = 0;
      std::size_t bytes = 0;
      const wire::StoreCodec codec;
      node::ReplicaState stored;
      REQUIRE(node::RecordPages::read({group.records.begin(), group.records.end()}, codec, stored));
      for (const node::StateRecord& record : stored.records) {
        // The ids of requests last ten minutes, which is 200 days here.
        if (!std::holds_alternative<node::StrictIdRecord>(record)) {
          ++records;
          bytes += codec.encode(record).size();
        }
      }
      note("records", records);
      note("bytes of records", bytes);
      note("log entries", group.entries.size());
      if (const node::ShardLeader* leader = host.node->replicas().at(shard)->leading()) {
        note("senders", leader->senders());
      }
    }
  }
  std::map<std::string, std::size_t> all;
};

// A deploy takes a second here, and a third of the guests are killed. One leader stays throughout.
// BRIGADE_TEST_DAYS=365 plays a whole year.
TEST_CASE("nothing grows with the number of guests that have left") {
  constexpr std::size_t kGuests = 30;
  constexpr int kFirstDays = 10;
  const char* const days = std::getenv("BRIGADE_TEST_DAYS");
  const int deploys = 3 * (days != nullptr ? std::stoi(days) : 40);
  WorldConfig config = with_guests(kGuests);
  config.shards = 1;
  config.gossip_every = base::seconds(2);
  config.senders_kept = base::seconds(5);
  Fleet fleet(config);
  Peaks peaks;
  Peaks first;
  fleet.world.listen([&](const node::Actions& actions) {
    fleet.hear(actions);
    for (const node::Send& send : actions.sends) {
      peaks.note("bytes of a message", wire::encode(send.message, wire::Packing::kPlain).size());
    }
  });
  for (int deploy = 0; deploy < deploys; ++deploy) {
    for (std::size_t guest = kHosts; guest < kHosts + kGuests; ++guest) {
      for (const char* limit : {"site", "pace", "calls", "slots", "adapts"}) {
        fleet.ask(guest, {limit});
      }
    }
    fleet.pass(0.3);
    for (std::size_t guest = kHosts; guest < kHosts + kGuests; ++guest) {
      guest % 3 == 0 ? fleet.world.crash(guest) : fleet.world.stop(guest);
      fleet.world.start_again(guest);
    }
    fleet.pass(0.7);
    for (std::size_t host = 0; host < kHosts; ++host) {
      peaks.note(fleet.world.machine(host), fleet.world.now());
    }
    first = deploy < 3 * kFirstDays ? peaks : first;
  }
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] > 4 * std::int64_t{kGuests} * deploys);
  for (const auto& peak : peaks.all) {
    CAPTURE(peak.first);
    CHECK(peak.second <= first.all[peak.first] * 3 / 2 + kGuests);
  }
}

}  // namespace brigade::sim::guests_test
