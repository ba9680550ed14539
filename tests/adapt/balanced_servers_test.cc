// Servers with few requests and uneven work, behind least connections. Their visitors leave.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <numbers>
#include <queue>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "adapt/server_queues.h"
#include "base/prng.h"
#include "tests/adapt/rates.h"

namespace brigade::adapt::balanced_servers_test {

using rates::over_seeds;
using rates::Run;

constexpr std::array kPages{0.08, 0.13, 0.27, 0.12};  // the work of each route
constexpr std::uint32_t kReport = 5;                  // a route that needs no connection

struct Request {
  std::uint32_t route = 1;
  double work = 0;
  double part = 1;
  bool needs_connection = true;
  bool is_counted = true;
  double patience = 0;       // 0: two or three seconds
  bool is_finished = false;  // also if its visitor leaves, and reported only then
  std::uint32_t visitor = 0;
  bool needs_lock = false;  // of one row, which all servers share
};

struct Tally {
  double sent = 0;
  double refused = 0;
  double answered = 0;  // before the visitor left

  [[nodiscard]] double part_answered() const { return answered / std::max(sent, 1.0); }
  [[nodiscard]] double part_refused() const { return refused / std::max(sent, 1.0); }
};

// A request whose visitor has left still takes its connection. A refused one tries a second server.
class Farm {
 public:
  struct Shape {
    std::size_t servers = 3;
    std::size_t connections = 2;
    std::uint32_t processes = 1;
    double cores = 1e9;  // more open requests than these slow each other down
  };
  Farm(const Shape& shape, const Run& run)
      : shape_(shape), rng_(run.seed()), servers_(shape.servers) {
    for (Server& server : servers_) {
      server.free_at.resize(shape.connections);
    }
  }

  // Calls `traffic` for each step, with the seconds since this run began.
  Tally run(double seconds, const std::function<void(double)>& traffic) {
    tally_ = {};
    for (int step = 0; step * kStep < seconds; ++step) {
      now_ = static_cast<double>(++steps_) * kStep;
      if (steps_ % kStepsInBatch == 0) {
        report();
      }
      traffic(step * kStep);
    }
    return tally_;
  }

  double chance() { return static_cast<double>(rng_.next() >> 34U) / (1U << 30U); }
  std::uint32_t anybody() { return static_cast<std::uint32_t>(2 + rng_.below(1000)); }
  // True with the chance `rate * kStep`. It draws a number only for each arrival.
  bool arrives(double rate) {
    unarrived_ *= 1 - rate * kStep;
    if (unarrived_ > next_arrival_) {
      return false;
    }
    unarrived_ = 1;
    next_arrival_ = chance();
    return true;
  }
  double lognormal(double mean, double sigma) {
    const double radius = std::sqrt(-2 * std::log(1 - chance()));
    const double normal = radius * std::cos(2 * std::numbers::pi * chance());
    return mean * std::exp(sigma * normal - sigma * sigma / 2);
  }
  // Only those of the highest class are counted.
  Request page(double batch, double slowdown = 1) {
    const auto route = static_cast<std::uint32_t>(rng_.below(kPages.size()));
    const bool is_batch = chance() < batch;
    return {.route = 1 + route,
            .work = slowdown * lognormal(kPages[route], 0.5),
            .part = is_batch ? 0.5 : 1,
            .is_counted = !is_batch};
  }

  void send(const Request& request) {
    tally_.sent += request.is_counted ? 1 : 0;
    std::vector<Server*> order;
    order.reserve(servers_.size());
    const std::size_t first = rng_.below(servers_.size());
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      Server& server = servers_[(first + i) % servers_.size()];
      while (!server.closes.empty() && server.closes.top() <= now_) {
        server.closes.pop();
      }
      order.push_back(&server);
    }
    for (int tries = 0; tries < 2 && !order.empty(); ++tries) {
      const auto least = std::ranges::min_element(order, {}, &Server::open);
      if (serve(**least, request)) {
        return;
      }
      order.erase(least);
    }
    tally_.refused += request.is_counted ? 1 : 0;
  }

 private:
  static constexpr double kStep = 0.002;
  static constexpr std::int64_t kStepsInBatch = 50;
  struct Server {
    ServerQueues queues;
    std::vector<double> free_at;
    std::priority_queue<double, std::vector<double>, std::greater<>> closes;  // of open requests
    std::map<std::int64_t, std::vector<VisitEnd>> reports;                    // by their step
    double mean_open = 0;

    [[nodiscard]] double open() const { return static_cast<double>(closes.size()); }
  };

  void report() {
    for (Server& server : servers_) {
      if (const auto batch = server.reports.extract(steps_)) {
        for (const VisitEnd& end : batch.mapped()) {
          server.queues.report(end, now_);
        }
        server.queues.advance(now_);
      }
    }
  }

  bool serve(Server& server, const Request& request) {
    const auto process =
        static_cast<std::uint32_t>(shape_.processes > 1 ? 1 + rng_.below(shape_.processes) : 0);
    const Visit visit{.part = request.part,
                      .route = request.route + (process << kRouteBits),
                      .visitor = request.visitor,
                      .queued = 0};
    if (!server.queues.has_room(visit, now_)) {
      server.queues.refuse(visit, now_);
      return false;
    }
    server.queues.enter(visit.route, now_);
    server.mean_open += (server.open() + 1 - server.mean_open) / 40;
    double takes = request.work * std::max(1.0, server.mean_open / shape_.cores);
    if (request.needs_connection || request.needs_lock) {
      double& free_at =
          request.needs_lock ? unlocked_at_ : *std::ranges::min_element(server.free_at);
      free_at = std::max(now_, free_at) + request.work;
      takes = free_at - now_;
    }
    const double usual_patience = chance() < 0.5 ? 2 : 3;
    const double waited = std::min(takes, request.patience > 0 ? request.patience : usual_patience);
    const double latency = request.is_finished ? takes : waited;
    tally_.answered += request.is_counted && waited == takes ? 1 : 0;
    const std::int64_t batch =
        ((steps_ + static_cast<std::int64_t>(latency / kStep)) / kStepsInBatch + 1) * kStepsInBatch;
    const VisitEnd end{
        .kind = waited == takes ? VisitEnd::Kind::kServed : VisitEnd::Kind::kCutShort,
        .latency = latency,
        .route = visit.route,
        .visitor = visit.visitor,
        .age = static_cast<double>(batch - steps_) * kStep};
    server.closes.push(now_ + waited);
    server.reports[batch].push_back(end);
    return true;
  }

  Shape shape_;
  base::Prng rng_;
  std::vector<Server> servers_;
  double unarrived_ = 1;  // the chance that no call of arrives() since the last arrival is true
  double next_arrival_ = chance();
  std::int64_t steps_ = 0;
  double now_ = 0;
  double unlocked_at_ = 0;
  Tally tally_;
};

// Pages that use a third of the connections, and reports.
void usual_traffic(Farm& farm, double times = 1, double slowdown = 1) {
  if (farm.arrives(13.5 * times)) {
    farm.send(farm.page(0.25, slowdown));
  }
  if (farm.arrives(2 * times)) {
    farm.send({.route = kReport,
               .work = farm.lognormal(0.6, 0.3),
               .needs_connection = false,
               .is_counted = false});
  }
}

// The part of the highest class that is answered during `trouble`, after its first seconds.
double answered_in(const Run& run, const Farm::Shape& shape, double first_seconds,
                   const std::function<void(Farm&)>& trouble) {
  Farm farm(shape, run);
  farm.run(20, [&](double) { usual_traffic(farm, static_cast<double>(shape.connections) / 2); });
  farm.run(first_seconds, [&](double) { trouble(farm); });
  return farm.run(15, [&](double) { trouble(farm); }).part_answered();
}

// Pools of ten, and visitors who wait 4 s. Exports are not counted.
double answered_in_shop(const Run& run, double slowdown, double exports) {
  Farm farm({.connections = 10}, run);
  const auto traffic = [&](double times_slower, double export_rate) {
    const auto send = [&](double rate, std::uint32_t route, double work, double part) {
      if (farm.arrives(rate)) {
        farm.send({.route = route,
                   .work = times_slower * farm.lognormal(work, 0.6),
                   .part = part,
                   .is_counted = part > 0.5,
                   .patience = 4,
                   .is_finished = true});
      }
    };
    send(8, 1, 0.115, 0.75);
    send(9, 2, 0.25, 0.75);
    send(5, 3, 0.5, 0.75);
    send(3, 4, 0.35, 1);
    send(export_rate, 5, 0.46, 0.5);
  };
  farm.run(30, [&](double) { traffic(1, 4); });
  return farm.run(30, [&](double) { traffic(slowdown, exports); }).part_answered();
}

// ---- floods ----

TEST_CASE("a flood at small pools stays bounded, although its rounds differ by chance") {
  over_seeds([](Run& run) {
    const auto flood = [](Farm& farm) {
      usual_traffic(farm);
      if (farm.arrives(66)) {
        farm.send(farm.page(0.7));
      }
    };
    run.at_least(0.95, "important", answered_in(run, {}, 6, flood));
  });
}

// Pools of two are at half their capacity, and then at 1.7 times. One route has most requests, and
// both have cache hits.
TEST_CASE("a flood at pools with few answers is bounded soon, and a lower class makes room") {
  over_seeds([](Run& run) {
    Farm farm({}, run);
    const auto traffic = [&](double times) {
      if (farm.arrives(1.5 * times * 6 / 0.32)) {
        const bool is_hit = farm.chance() < 1.0 / 3;
        const bool is_batch = !is_hit && farm.chance() < 0.6;
        farm.send({.route = farm.chance() < 0.8 ? 1U : 2U,
                   .work = is_hit ? 0.003 : farm.lognormal(0.32, 0.3),
                   .part = is_batch ? 0.5 : 1,
                   .needs_connection = !is_hit,
                   .is_counted = !is_hit && !is_batch,
                   .patience = 2,
                   .is_finished = true});
      }
    };
    farm.run(14, [&](double) { traffic(0.5); });
    run.at_least(0.835, "important at first",
                 farm.run(8, [&](double) { traffic(1.7); }).part_answered());
    run.at_least(0.94, "important later",
                 farm.run(20, [&](double) { traffic(1.7); }).part_answered());
  });
}

TEST_CASE("a flood on all routes of two pools of three is bounded within seconds") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 2, .connections = 3}, run);
    const double batch = run.pick({0.7, 0.7, 0.0});
    const auto traffic = [&](double load) {
      const auto send = [&](double share, std::uint32_t route, double work) {
        if (farm.arrives(32 * load * share)) {
          const bool is_batch = farm.chance() < batch;
          farm.send({.route = route,
                     .work = farm.lognormal(0.185 * work, 0.4),
                     .part = is_batch ? 0.5 : 1,
                     .is_counted = !is_batch,
                     .patience = 3,
                     .is_finished = true,
                     .visitor = farm.anybody()});
        }
      };
      send(0.4, 1, 0.6);
      send(0.2, 2, 1.4);
      send(0.08, 3, 2.2);
      send(0.12, 4, 1.2);
      send(0.2, 6, 0.8);
    };
    run.seldom(0.04, "refuses before", farm.run(16, [&](double) { traffic(0.55); }).refused > 0);
    const double answered = farm.run(17, [&](double) { traffic(2.35); }).part_answered();
    // Without a lower class, the pools can serve 43 %.
    run.at_least(0.885, "important", batch > 0 ? answered : answered / 0.43);
  });
}

TEST_CASE("a route that floods a shared pool stays bounded when the queue has drained") {
  over_seeds([](Run& run) { run.at_least(0.91, "important", answered_in_shop(run, 1, 124)); });
}

TEST_CASE("a quiet route's flood of heavy requests is bounded soon once other routes wait") {
  over_seeds([](Run& run) {
    Farm farm({.connections = 4}, run);
    const auto traffic = [&](double exports) {
      const auto send = [&](double rate, std::uint32_t route, double work, bool is_batch) {
        if (farm.arrives(rate)) {
          farm.send({.route = route,
                     .work = farm.lognormal(work, 0.5),
                     .part = is_batch ? 0.5 : 1,
                     .is_counted = !is_batch,
                     .patience = is_batch ? 10 : 3 + 3 * farm.chance(),
                     .is_finished = true});
        }
      };
      send(4, 1, 0.3, false);
      send(4, 2, 0.7, false);
      send(1.5, 3, 0.4, false);
      send(exports, 4, 0.9, true);
    };
    farm.run(30, [&](double) { traffic(2); });
    run.at_least(0.815, "important", farm.run(28, [&](double) { traffic(21); }).part_answered());
  });
}

TEST_CASE("a quiet route's lower class yields when another route floods their pool") {
  over_seeds([](Run& run) {
    Farm farm({.connections = 4}, run);
    const auto traffic = [&](double times) {
      const auto send = [&](double rate, std::uint32_t route, double work, double part) {
        if (farm.arrives(rate)) {
          farm.send({.route = route,
                     .work = farm.lognormal(work, 0.5),
                     .part = part,
                     .needs_connection = route != kReport && work > 0.01,
                     .is_counted = part < 1,
                     .patience = 5,
                     .visitor = part < 1 ? 1 + farm.anybody() % 3 : farm.anybody()});
        }
      };
      send(16 * times, 1, 0.18, 1);
      send(4 * times, 1, 0.002, 1);
      send(5 * times, 2, 0.28, 1);
      send(4, 3, 0.25, 0.5);
      send(8, kReport, 0.12, 1);
    };
    farm.run(20, [&](double) { traffic(1); });
    farm.run(8, [&](double) { traffic(5); });
    run.at_most(0.055, "batch", farm.run(12, [&](double) { traffic(5); }).part_answered());
  });
}

TEST_CASE("a full pool sheds the lowest class, also beside one visitor's very slow requests") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1, .connections = 8}, run);
    const auto traffic = [&](double rate, double slow) {
      if (farm.arrives(rate)) {
        Request page = farm.page(0.7);
        page.visitor = farm.anybody();
        farm.send(page);
      }
      if (farm.arrives(slow)) {
        farm.send({.route = kReport,
                   .work = 0.1,
                   .is_counted = false,
                   .patience = 1000,
                   .visitor = 1,
                   .needs_lock = true});
      }
    };
    farm.run(15, [&](double) { traffic(25, 1); });
    farm.run(1, [&](double) { traffic(25, 450); });
    farm.run(15, [&](double) { traffic(25, 0); });
    run.at_least(0.945, "important",
                 farm.run(20, [&](double) { traffic(110, 0); }).part_answered());
  });
}

TEST_CASE("a full pool sheds the lowest class, also if one visitor sends all of the highest") {
  over_seeds([](Run& run) {
    const auto flood = [](Farm& farm) {
      if (farm.arrives(130)) {
        Request page = farm.page(0.5);
        page.visitor = page.part == 1 ? 1 : farm.anybody();
        farm.send(page);
      }
    };
    run.at_least(0.945, "important", answered_in(run, {.connections = 4}, 6, flood));
  });
}

// ---- pools and databases that get slower ----

TEST_CASE("routes that time out in one slower pool are relieved together") {
  over_seeds([](Run& run) {
    const unsigned connections = run.pick({2U, 4U, 8U});
    const auto slower = [=](Farm& farm) { usual_traffic(farm, 0.75 * connections, 3); };
    run.at_least(0.505, "important", answered_in(run, {.connections = connections}, 12, slower));
  });
}

TEST_CASE("slow reports outside the pool do not keep quick pages from it") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1, .connections = 4}, run);
    const double patience = run.pick({0.25, 2.0});
    const auto traffic = [&](double slowdown) {
      if (farm.arrives(60)) {
        Request page = farm.page(0, 0.27 * slowdown);
        page.patience = patience;
        farm.send(page);
      }
      if (farm.arrives(10)) {
        farm.send({.route = kReport,
                   .work = farm.lognormal(2, 0.1),
                   .needs_connection = false,
                   .is_counted = false,
                   .patience = 10});
      }
    };
    farm.run(15, [&](double) { traffic(1); });
    run.at_least(0.475, "answered", farm.run(20, [&](double) { traffic(2.5); }).part_answered());
    farm.run(5, [&](double) { traffic(1); });
    run.seldom(0.11, "refuses afterwards", farm.run(15, [&](double) { traffic(1); }).refused > 0);
  });
}

TEST_CASE("slow and uneven queries are relieved once visitors leave") {
  over_seeds([](Run& run) { run.at_least(0.545, "important", answered_in_shop(run, 4.5, 4)); });
}

TEST_CASE("an overloaded database without a pool is relieved, although it looks like a delay") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1, .cores = 12}, run);
    const auto traffic = [&](double work) {
      if (farm.arrives(40)) {
        farm.send({.work = farm.lognormal(work, 0.2), .needs_connection = false, .patience = 3});
      }
    };
    farm.run(15, [&](double) { traffic(0.15); });
    farm.run(30, [&](double) { traffic(0.38); });
    run.at_least(0.525, "answered", farm.run(15, [&](double) { traffic(0.38); }).part_answered());
  });
}

// ---- healthy servers ----

TEST_CASE("a dependency that suddenly takes as long as visitors wait is seldom taken for a queue") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1}, run);
    const double sigma = run.pick({0.25, 0.4, 0.55});
    const auto traffic = [&](double delay) {
      if (farm.arrives(60)) {
        Request request = farm.page(0.25);
        request.work += farm.lognormal(delay, sigma);
        request.needs_connection = false;
        farm.send(request);
      }
    };
    farm.run(15, [&](double) { traffic(0); });
    run.seldom(0.11, "refuses", farm.run(15, [&](double) { traffic(2.2); }).refused > 0);
  });
}

TEST_CASE("a dependency that gets slower just when the demand jumps is not taken for a queue") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1}, run);
    const auto jump = run.pick({std::pair(2.0, 1.2), {2.0, 2.5}, {4.0, 1.2}});  // demand and delay
    const double sigma = run.pick({0.1, 0.25, 0.4});
    const auto traffic = [&](double times, double delay) {
      if (farm.arrives(25 * times)) {
        farm.send({.work = farm.lognormal(1.2 + delay, sigma),
                   .needs_connection = false,
                   .patience = 10,
                   .visitor = farm.anybody()});
      }
    };
    farm.run(16, [&](double) { traffic(1, 0); });
    const Tally tally = farm.run(14, [&](double) { traffic(jump.first, jump.second); });
    run.at_most(0.04, "refused", tally.part_refused());
  });
}

TEST_CASE("a dependency that climbs until a third of the visitors leave is not taken for a queue") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1}, run);
    const double rate = run.pick({20, 60});
    const double sigma = run.pick({0.1, 0.25, 0.4});
    const auto traffic = [&](double seconds) {
      if (farm.arrives(rate)) {
        Request request = farm.page(0.25);
        request.work += farm.lognormal(std::min(0.3 * seconds, 2.0), sigma);
        request.needs_connection = false;
        request.is_counted = true;
        farm.send(request);
      }
    };
    farm.run(15, [&](double) { traffic(0); });
    run.at_most(0.055, "refused", farm.run(24, traffic).part_refused());
  });
}

TEST_CASE("streams that browsers close refuse no pages of the same route") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1}, run);
    const auto traffic = [&](double streams) {
      if (farm.arrives(20)) {
        farm.send({.work = farm.lognormal(0.4, 0.5), .needs_connection = false});
      }
      if (farm.arrives(streams)) {
        farm.send({.work = 100,
                   .needs_connection = false,
                   .is_counted = false,
                   .patience = 0.5 + farm.chance()});
      }
    };
    farm.run(15, [&](double) { traffic(0); });
    run.seldom(0.04, "refuses", farm.run(20, [&](double) { traffic(70); }).refused > 0);
  });
}

TEST_CASE("steady slow routes beside a slowing one look like a queue in at most 17.5 % of runs") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1}, run);
    const auto traffic = [&](double seconds) {
      const auto send = [&](double rate, std::uint32_t route, double work, double delay) {
        if (farm.arrives(rate)) {
          farm.send({.route = route,
                     .work = farm.lognormal(work, 0.3) + farm.lognormal(delay, 0.1),
                     .needs_connection = false,
                     .patience = 1000});
        }
      };
      send(40, 1, 0.12, seconds);
      send(5, 2, 2, 0);
      send(10, 3, 0.2, 0);
    };
    farm.run(15, [&](double) { traffic(0); });
    run.seldom(0.175, "refuses", farm.run(15, traffic).refused > 0);
  });
}

TEST_CASE("one visitor's flood of ever slower requests spares the others of a quiet route") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1, .processes = run.pick({1U, 4U})}, run);
    const double rate = run.pick({6, 2, 2});
    const auto others = [&](double) {
      if (farm.arrives(rate)) {
        farm.send({.work = farm.lognormal(0.08, 0.5), .needs_connection = false});
      }
    };
    const auto flood = [&](double seconds) {
      others(seconds);
      if (farm.arrives(150)) {
        farm.send({.work = 0.1 + 2.5 * seconds + farm.chance() / 10,
                   .part = farm.chance() < 0.25 ? 0.5 : 1,
                   .needs_connection = false,
                   .is_counted = false,
                   .patience = 1000});
      }
    };
    farm.run(30, others);
    run.at_most(0.11, "refused", farm.run(15, flood).part_refused());
  });
}

TEST_CASE("a named visitor's own queue refuses others, however few, in at most 11.5 % of runs") {
  over_seeds([](Run& run) {
    Farm farm({.servers = 1, .processes = run.pick({1U, 4U})}, run);
    const double patience = run.pick({3, 1000});
    const double rate = run.pick({0.3, 2.0});
    const double work = run.pick({0.01, 0.08, 0.5});
    const std::uint32_t routes = run.pick({1U, 5U});
    const auto traffic = [&](double locked, std::uint32_t visitor) {
      if (farm.arrives(rate)) {
        farm.send({.route = 1 + farm.anybody() % routes,
                   .work = farm.lognormal(work, 0.5),
                   .part = 0.5,
                   .needs_connection = false,
                   .visitor = farm.anybody()});
      }
      if (farm.arrives(locked)) {
        farm.send({.route = 1 + farm.anybody() % routes,
                   .work = farm.lognormal(0.15, 0.2),
                   .is_counted = false,
                   .patience = patience,
                   .visitor = visitor,
                   .needs_lock = true});
      }
    };
    farm.run(30, [&](double) { traffic(0, 0); });
    const Tally first = farm.run(30, [&](double) { traffic(20, 1); });
    const Tally second = farm.run(30, [&](double) { traffic(20, 5000); });
    run.seldom(0.115, "refuses", first.refused + second.refused > 0);
  });
}

TEST_CASE("servers without a queue refuse nothing in everyday troubles") {
  over_seeds([](Run& run) {
    enum class Trouble : std::uint8_t {
      kTails,
      kJump,
      kCreep,
      kStalls,
      kBursts,
      kTimeouts,
      kExports
    };
    using enum Trouble;
    const Trouble trouble =
        run.pick({kTails, kJump, kCreep, kStalls, kBursts, kTimeouts, kExports});
    Farm farm({}, run);
    const double quick = 0.015 + 0.035 * farm.chance();
    const double slow = 0.3 + 0.5 * farm.chance();
    const auto send = [&](double rate, double work, double sigma = 0.3, double stall = 0,
                          double patience = 12) {
      if (farm.arrives(rate)) {
        farm.send({.work = std::min(farm.lognormal(work, sigma), 8.0) + stall,
                   .needs_connection = false,
                   .patience = patience});
      }
    };
    const auto traffic = [&](double seconds) {
      switch (trouble) {
        case kTails:
          return send(40, 4 * quick, 1.5);
        case kJump:
          return send(40, slow);
        case kCreep:
          return send(40, std::lerp(quick, slow, std::min(seconds / 10, 1.0)));
        case kStalls:
          return send(40, quick, 0.3, std::max(0.0, 1.5 - std::fmod(seconds, 8)));
        case kBursts:
          return send(std::fmod(seconds, 8) < 1 ? 160 : 2, 4 * quick);
        case kTimeouts:
          send(24, quick);
          return send(16, 100, 0, 0, 4 * slow);
        case kExports:
          send(20, quick);
          return send(std::fmod(seconds, 2.7) < 0.25 ? 300 : 0, 2, 0.1);
      }
    };
    farm.run(16, [&](double) { send(40, quick); });
    run.seldom(0.04, "refuses", farm.run(16, traffic).refused > 0);
  });
}

}  // namespace brigade::adapt::balanced_servers_test
