// Processes with batches, which send four calls each and hold the rest (protocol 15.10).
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "adapt/round.h"
#include "sim/adaptive/dice.h"
#include "sim/cluster/world.h"
#include "sim/queues/plan.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::held_calls_test {

using node::Bug;
using node::Ticket;

constexpr double kWait = 12;  // seconds, of every call
constexpr std::size_t kSent = 4;

enum class Fault : std::uint8_t { kNone, kLoss, kPause, kCrash, kRestarts };

struct Scene {
  std::uint64_t seed = 1;
  bucket::LimitSpec limit;
  std::size_t nodes = 3;             // that have processes
  std::vector<std::size_t> batches;  // the calls of each process
  Fault fault = Fault::kNone;
  double last_begins = 0;  // the last process, after the others
  bool repeats = false;    // an admitted call is followed by another
  double seconds = kWait + 3;
  std::vector<double> asks_at = {};  // a request without a wait, at each node in turn
};

struct Seen {
  std::size_t admitted = 0;
  std::size_t refused = 0;
  std::size_t refused_late = 0;    // after two seconds
  std::size_t refused_at_end = 0;  // in the last two seconds of their wait
  std::size_t full = 0;
  double last_admitted = 0;
  std::vector<double> retries_at;  // as the requests without a wait were told
  std::string broken;
};

class Batches {
 public:
  Batches(const Scene& scene, Bug bug)
      : scene_(scene),
        world_({.machines = 3,
                .founders = 3,
                .shards = 2,
                .seed = scene.seed,
                .bms_term = base::seconds(scene.seed % 2 == 0 ? 3 : 0),
                .looks_every = 4096,
                .faults = {},
                .bug = bug},
               codec_),
        processes_(scene.batches.size()),
        start_(world_.now() + base::seconds(12)) {}

  Seen run() {
    world_.listen([this](const node::Actions& actions) {
      for (const Ticket ticket : actions.queued) {
        world_.at(world_.now(), [this, ticket] { queued(ticket); });
      }
      for (const node::Answer& answer : actions.answers) {
        world_.at(world_.now(), [this, answer] { answered(answer.ticket, answer.decision); });
      }
    });
    world_.at(start_ - base::seconds(7),
              [this] { world_.ask(0, node::PutLimits{.limits = {scene_.limit}}); });
    for (std::size_t i = 0; i < processes_.size(); ++i) {
      processes_[i].node = i % scene_.nodes;
      at(i + 1 == processes_.size() ? scene_.last_begins : 0, [this, i] {
        for (std::size_t call = 0; call < scene_.batches[i]; ++call) {
          begin(i);
        }
      });
    }
    for (std::size_t i = 0; i < scene_.asks_at.size(); ++i) {
      at(scene_.asks_at[i], [this, i] { ask_without_wait(i % 3); });
    }
    show_wall_clocks();
    plan_fault();
    world_.run(start_ + adapt::to_duration(scene_.seconds));
    seen_.broken = world_.broken();
    return seen_;
  }

 private:
  struct Process {
    std::deque<Ticket> held;
    std::size_t sent = 0;
    std::size_t node = 0;
    std::optional<std::size_t> told = {};  // the node that knows its held calls
  };
  struct Call {
    std::size_t process = 0;
    TimePoint since;
    std::optional<TimePoint> first_sent = {};
    std::size_t node = 0;
    bool is_queued = false;
  };

  void at(double seconds, std::function<void()> act) {
    world_.at(start_ + adapt::to_duration(seconds), std::move(act));
  }

  // Without them, the nodes do not agree on the order of arrivals.
  void show_wall_clocks() {
    constexpr std::int64_t kStartMs = 1'772'020'800'000;
    world_.set_wall_clocks(
        std::vector(3, kStartMs + ((world_.now() - start_) / base::milliseconds(1))));
    world_.at(world_.now() + base::seconds(1), [this] { show_wall_clocks(); });
  }

  void plan_fault() {
    const double when = adaptive::Dice(~scene_.seed).uniform(0.2, 3);
    if (scene_.fault == Fault::kLoss) {
      at(0, [this] { world_.set_weather({.loss_permille = 20}); });
    } else if (scene_.fault == Fault::kPause) {
      at(when / 10, [this] { pause_a_follower(); });
    } else if (scene_.fault == Fault::kCrash) {
      at(when, [this] { crash(scene_.seed % 3); });
    }
    for (std::size_t i = 0; i < 3 && scene_.fault == Fault::kRestarts; ++i) {
      const double stops = when + (6 * static_cast<double>(i));
      at(stops, [this, i] { world_.stop(i, base::milliseconds(500)); });
      at(stops + 3, [this, i] { world_.start_again(i); });
    }
  }

  // A new leader knows no held calls at first, so more may get in during an election.
  void pause_a_follower() {
    std::size_t machine = 0;
    while (machine == world_.leader(node::ShardId{0}) ||
           machine == world_.leader(node::ShardId{1})) {
      ++machine;
    }
    world_.pause(machine, base::milliseconds(1500));
  }

  void crash(std::size_t machine) {
    world_.crash(machine);
    for (const auto& [ticket, call] : std::map(calls_)) {
      if (call.first_sent && call.node == machine) {
        answered(ticket, {.verdict = node::Verdict::kUncertain});
      }
    }
  }

  [[nodiscard]] node::AcquireRequest request(const Call& call) const {
    const base::Duration age = world_.now() - call.since;
    return {.limit = scene_.limit.name,
            .key = scene_.limit.per_key ? "ann" : "",
            .wait = std::max(base::Duration::zero(), adapt::to_duration(kWait) - age),
            .waited = world_.now() - call.first_sent.value_or(world_.now()),
            .holding = {.line = call.process + 1, .age = age, .was_held = call.is_queued}};
  }

  void ask_without_wait(std::size_t machine) {
    world_.at_node(machine, [&](node::Node& node, Instant now) {
      impatient_ = world_.new_ticket();
      const node::AcquireRequest asked{.limit = scene_.limit.name,
                                       .key = scene_.limit.per_key ? "ann" : ""};
      if (const auto decision = node.acquire(asked, impatient_, now)) {
        answered(impatient_, *decision);
      }
    });
  }

  void begin(std::size_t number) {
    const Ticket ticket = world_.new_ticket();
    calls_[ticket] = {.process = number, .since = world_.now()};
    processes_[number].held.push_back(ticket);
    tell(ticket);
    advance(processes_[number]);
  }

  // If its process has a node for that.
  void tell(Ticket ticket) {
    const Call& call = calls_.at(ticket);
    if (const auto told = processes_[call.process].told) {
      world_.at_node(*told, [&](node::Node& node, Instant now) {
        const node::AcquireRequest asked = request(call);
        node.hold({&asked, 1}, ticket, now);
      });
    }
  }

  void withdraw(const Process& process, Ticket ticket) {
    if (process.told) {
      world_.at_node(*process.told,
                     [&](node::Node& node, Instant now) { node.abandon(ticket, now); });
    }
  }

  void advance(Process& process) {
    for (; process.sent < kSent && !process.held.empty(); process.held.pop_front()) {
      withdraw(process, process.held.front());
      ++process.sent;
      send(calls_.extract(process.held.front()).mapped());
    }
  }

  void send(Call call) {
    const Ticket ticket = world_.new_ticket();
    call.first_sent = call.first_sent.value_or(world_.now());
    call.node = processes_[call.process].node;
    calls_[ticket] = call;
    std::optional<node::Decision> decision = {{.verdict = node::Verdict::kUncertain}};
    world_.at_node(call.node, [&](node::Node& node, Instant now) {
      decision = node.acquire(request(call), ticket, now);
    });
    if (decision) {
      world_.at(world_.now() + base::milliseconds(1),
                [this, ticket, decision] { answered(ticket, *decision); });
    }
  }

  void queued(Ticket ticket) {
    const auto found = calls_.find(ticket);
    if (found == calls_.end()) {
      return;
    }
    Call& call = found->second;
    Process& process = processes_[call.process];
    call.is_queued = call.is_queued || !call.first_sent;
    if (call.first_sent && process.told != call.node) {
      for (const Ticket held : process.held) {
        withdraw(process, held);
      }
      process.told = call.node;
      for (const Ticket held : process.held) {
        tell(held);
      }
    }
  }

  void answered(Ticket ticket, const node::Decision& decision) {
    const double now = adapt::to_seconds(world_.now() - start_);
    if (ticket == impatient_) {
      seen_.retries_at.push_back(now + adapt::to_seconds(decision.retry_after));
    }
    const auto found = calls_.extract(ticket);
    if (!found) {
      return;
    }
    const Call& call = found.mapped();
    Process& process = processes_[call.process];
    const double age = adapt::to_seconds(world_.now() - call.since);
    if (!decision.admitted() && !decision.refused() && age < kWait) {
      process.node = process.node == call.node ? (call.node + 1) % 3 : process.node;
      return send(call);
    }
    CHECK((call.first_sent || !decision.admitted()));
    ++(decision.admitted() ? seen_.admitted : seen_.refused);
    seen_.last_admitted = decision.admitted() ? now : seen_.last_admitted;
    seen_.refused_late += !decision.admitted() && age > 2 ? 1U : 0U;
    seen_.refused_at_end += !decision.admitted() && age > kWait - 2 ? 1U : 0U;
    seen_.full += decision.why() == node::Reason::kQueueFull ? 1U : 0U;
    if (call.first_sent) {
      --process.sent;
    } else {
      std::erase(process.held, ticket);
    }
    if (scene_.repeats && decision.admitted()) {
      begin(call.process);
    }
    advance(process);
  }

  const Scene& scene_;
  const wire::StoreCodec codec_{};
  World world_;
  std::vector<Process> processes_;
  std::map<Ticket, Call> calls_;
  Ticket impatient_ = 0;  // the latest request without a wait
  TimePoint start_;
  Seen seen_;
};

// Each batch alone may fit into the wait. Together they do not.
Scene draw(std::uint64_t seed) {
  adaptive::Dice dice(seed);
  const std::int64_t rate = dice.chance(0.5) ? 20 : 100;
  Scene scene{.seed = seed,
              .limit = queues::limit_of("jobs", rate, rate),
              .nodes = 1 + dice.index(3),
              .batches = {},
              .fault = dice.chance(0.3) ? Fault::kLoss : Fault::kNone};
  scene.limit.per_key = dice.chance(0.3);
  scene.limit.mode = dice.chance(0.2) ? bucket::Mode::kStrict : bucket::Mode::kShared;
  scene.limit.queue.max_waiting = 100'000;
  for (std::size_t i = 0, count = 3 + dice.index(4); i < count; ++i) {
    scene.batches.push_back(
        static_cast<std::size_t>(static_cast<double>(rate) * kWait * dice.uniform(0.5, 1.5)));
  }
  return scene;
}

// What the limit refills in the wait, less a tenth for handovers and lost messages, is used. Only
// the calls near the end of the wait, for which nobody can tell, are refused late.
std::string broken(const Scene& scene, Bug bug = Bug::kNone) {
  const Seen seen = Batches(scene, bug).run();
  const double refill = scene.limit.rate.as_double() * kWait;
  std::size_t calls = 0;
  for (const std::size_t batch : scene.batches) {
    calls += batch;
  }
  const auto unsure = static_cast<double>(2 * kSent * scene.batches.size());
  return !seen.broken.empty()                                               ? seen.broken
         : seen.admitted + seen.refused != calls                            ? "unanswered"
         : static_cast<double>(seen.admitted) < 0.9 * refill                ? "refused wrongly"
         : static_cast<double>(seen.refused_late) > unsure + (0.2 * refill) ? "refused late"
                                                                            : "";
}

TEST_CASE("W15: the held calls of several processes are refused at once if they are hopeless") {
  for (const std::uint64_t seed : seeds(1, 40)) {
    CAPTURE(seed);
    CHECK(broken(draw(seed)) == "");
  }
  CHECK(some_seed([](std::uint64_t seed) {
    return broken(draw(seed), Bug::kHeldCallsUnjudged) == "refused late";
  }));
}

// The calls that wait at a time need two thirds of the wait. A crash adds up to two seconds.
Scene fitting(std::uint64_t seed, Fault fault) {
  Scene scene = draw(seed);
  scene.nodes = 3;
  scene.fault = fault;
  scene.repeats = true;
  scene.seconds = 2 * kWait;
  const std::size_t processes = 2 + (seed % 4);
  const auto calls = static_cast<std::size_t>(scene.limit.rate.as_double() * kWait * 2 / 3);
  scene.batches.assign(processes, calls / processes);
  return scene;
}

TEST_CASE("W16: held calls that fit into their wait are not refused when they change nodes") {
  for (const Fault fault : {Fault::kCrash, Fault::kRestarts}) {
    for (const std::uint64_t seed : seeds(1, 20)) {
      CAPTURE(seed);
      const Scene scene = fitting(seed, fault);
      const Seen seen = Batches(scene, Bug::kNone).run();
      CHECK(seen.broken == "");
      CHECK(seen.refused == 0);
      CHECK(static_cast<double>(seen.admitted) >
            0.7 * scene.limit.rate.as_double() * scene.seconds);
    }
  }
  CHECK(some_seed([](std::uint64_t seed) {
    return Batches(fitting(seed, Fault::kRestarts), Bug::kMovedCallsCountTwice).run().refused > 0;
  }));
}

TEST_CASE("W15: held calls that a later batch makes hopeless are refused before their wait ends") {
  for (const std::uint64_t seed : seeds(1, 10)) {
    CAPTURE(seed);
    Scene scene = draw(seed);
    const double refill = scene.limit.rate.as_double() * kWait;
    scene.batches.assign(2, static_cast<std::size_t>(refill));
    scene.last_begins = 2;
    scene.seconds += scene.last_begins;
    const Seen seen = Batches(scene, Bug::kNone).run();
    CHECK(static_cast<double>(seen.refused) > 0.5 * refill);
    CHECK(static_cast<double>(seen.refused_at_end) < (4 * kSent) + (0.1 * refill));
  }
}

TEST_CASE("W15: max_waiting counts the held calls of all processes") {
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    Scene scene{.seed = seed, .limit = queues::limit_of("jobs", 5, 1), .batches = {}};
    scene.nodes = 1 + (seed % 3);
    scene.limit.per_key = seed % 2 == 0;
    scene.batches.assign(4, 18);
    scene.limit.queue.max_waiting = 20;
    const Seen seen = Batches(scene, Bug::kNone).run();
    // One has the burst. A held call is not counted during its first try, so more get in: at
    // most as many as the processes send at a time.
    CHECK(seen.admitted >= 21);
    CHECK(seen.admitted <= 21 + (kSent * scene.batches.size()));
    CHECK(seen.admitted + seen.full == 72);
  }
}

TEST_CASE("W15: max_waiting holds however late the nodes hear of each other's batches") {
  for (const std::uint64_t seed : seeds(1, 40)) {
    CAPTURE(seed);
    Scene scene{.seed = seed,
                .limit = {.name = "pool", .per_key = true},
                .batches = {25, 25, 25},
                .fault = seed % 2 == 0 ? Fault::kPause : Fault::kLoss,
                .last_begins = adaptive::Dice(seed).uniform(0, 1.5),
                .seconds = 8};
    scene.limit.in_flight = 1;
    scene.limit.hold = base::seconds(60);
    scene.limit.queue = {.max_wait = base::seconds(60), .max_waiting = 30};
    const Seen seen = Batches(scene, Bug::kNone).run();
    const std::size_t waiting = 75 - seen.admitted - seen.refused;
    CHECK(seen.broken == "");
    CHECK(waiting >= 30);
    CHECK(waiting <= 30 + (kSent * scene.batches.size()));
  }
}

// The most by which a request without a wait is told a wrong end of the batches, in seconds.
double retry_error(Scene scene, Bug bug) {
  scene.asks_at = {2, 3, 4, 5, 6, 7};
  const Seen seen = Batches(scene, bug).run();
  CHECK(seen.refused == 0);
  REQUIRE(seen.retries_at.size() == scene.asks_at.size());
  double error = 0;
  for (const double retry : seen.retries_at) {
    error = std::max(error, std::abs(retry - seen.last_admitted));
  }
  return error;
}

TEST_CASE("W17: a request without a wait is told to retry when the held calls have been served") {
  bucket::LimitSpec keyed = queues::limit_of("keyed", 20, 4);
  keyed.per_key = true;
  bucket::LimitSpec strict = queues::limit_of("strict", 20, 4);
  strict.mode = bucket::Mode::kStrict;
  for (const bucket::LimitSpec& limit : {keyed, strict, queues::limit_of("spread", 100, 100)}) {
    CAPTURE(limit.name);
    const auto calls = static_cast<std::size_t>(limit.rate.as_double() * 5);
    const Scene scene{.limit = limit, .batches = {calls, calls}};
    CHECK(retry_error(scene, Bug::kNone) < 1);
    CHECK(retry_error(scene, Bug::kBacklogUntold) > 5);
  }
}

}  // namespace brigade::sim::held_calls_test
