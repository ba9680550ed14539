// Processes with batches, which send four calls each and hold the rest (protocol 15.10).
#include <cstdint>
#include <deque>
#include <map>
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

struct Scene {
  std::uint64_t seed = 1;
  bucket::LimitSpec limit;
  std::size_t nodes = 3;             // that have processes
  std::vector<std::size_t> batches;  // the calls of each process
  bool loses_messages = false;
};

struct Seen {
  std::size_t admitted = 0;
  std::size_t refused = 0;
  std::size_t refused_late = 0;  // after two seconds
  std::size_t full = 0;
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
    world_.at(start_, [this] {
      world_.set_weather({.loss_permille = scene_.loses_messages ? 20U : 0U});
      for (std::size_t i = 0; i < processes_.size(); ++i) {
        processes_[i].held.resize(scene_.batches[i]);
        send(i);
      }
    });
    world_.run(start_ + adapt::to_duration(kWait + 3));
    seen_.broken = world_.broken();
    return seen_;
  }

 private:
  struct Process {
    std::deque<Ticket> held;  // 0: the node was not told of it
    std::size_t sent = 0;
    bool has_told = false;
  };
  struct Call {
    std::size_t process = 0;
    bool is_held = false;
    bool is_queued = false;
  };

  [[nodiscard]] node::AcquireRequest request(std::size_t process, bool was_held) const {
    const base::Duration age = world_.now() - start_;
    return {.limit = scene_.limit.name,
            .key = scene_.limit.per_key ? "ann" : "",
            .wait = std::max(base::Duration::zero(), adapt::to_duration(kWait) - age),
            .holding = {.line = process + 1, .age = age, .was_held = was_held}};
  }

  void send(std::size_t number) {
    Process& process = processes_[number];
    for (; process.sent < kSent && !process.held.empty(); process.held.pop_front()) {
      const auto held = calls_.extract(process.held.front());
      const Ticket ticket = world_.new_ticket();
      calls_[ticket] = {.process = number};
      ++process.sent;
      world_.at_node(number % scene_.nodes, [&](node::Node& node, Instant now) {
        if (held) {
          node.abandon(held.key(), now);
        }
        if (const auto decision =
                node.acquire(request(number, held && held.mapped().is_queued), ticket, now)) {
          world_.at(world_.now(), [this, ticket, decision] { answered(ticket, *decision); });
        }
      });
    }
  }

  void queued(Ticket ticket) {
    const auto call = calls_.find(ticket);
    if (call == calls_.end()) {
      return;
    }
    call->second.is_queued = true;
    const std::size_t number = call->second.process;
    if (std::exchange(processes_[number].has_told, true)) {
      return;
    }
    world_.at_node(number % scene_.nodes, [&](node::Node& node, Instant now) {
      const node::AcquireRequest asked = request(number, false);
      for (Ticket& held : processes_[number].held) {
        calls_[held = world_.new_ticket()] = {.process = number, .is_held = true};
        CHECK(node.hold({&asked, 1}, held, now));
      }
    });
  }

  void answered(Ticket ticket, const node::Decision& decision) {
    const auto call = calls_.extract(ticket);
    if (!call) {
      return;
    }
    CHECK(!(call.mapped().is_held && decision.admitted()));
    ++(decision.admitted() ? seen_.admitted : seen_.refused);
    seen_.refused_late +=
        !decision.admitted() && world_.now() > start_ + base::seconds(2) ? 1U : 0U;
    seen_.full += decision.why() == node::Reason::kQueueFull ? 1U : 0U;
    Process& process = processes_[call.mapped().process];
    if (call.mapped().is_held) {
      std::erase(process.held, ticket);
    } else {
      --process.sent;
    }
    send(call.mapped().process);
  }

  const Scene& scene_;
  const wire::StoreCodec codec_{};
  World world_;
  std::vector<Process> processes_;
  std::map<Ticket, Call> calls_;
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
              .loses_messages = dice.chance(0.3)};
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

TEST_CASE("W15: max_waiting counts the held calls of a node's processes") {
  for (const std::uint64_t seed : seeds(1, 5)) {
    Scene scene{.seed = seed, .limit = queues::limit_of("jobs", 5, 1), .nodes = 1, .batches = {}};
    scene.batches.assign(4, 18);
    scene.limit.queue.max_waiting = 20;
    const Seen seen = Batches(scene, Bug::kNone).run();
    // One has the burst. A held call is not counted during its first try, so a few more get in.
    CHECK(seen.admitted >= 21);
    CHECK(seen.admitted <= 21 + kSent);
    CHECK(seen.admitted + seen.full == 72);
  }
}

}  // namespace brigade::sim::held_calls_test
