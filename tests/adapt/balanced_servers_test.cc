// Servers with few requests and uneven work, behind least connections. Their visitors leave.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <numbers>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "adapt/server_queues.h"
#include "base/prng.h"

namespace brigade::adapt::balanced_servers_test {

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
  Farm(const Shape& shape, std::uint64_t seed)
      : shape_(shape), rng_(seed), servers_(shape.servers) {
    for (Server& server : servers_) {
      server.free_at.resize(shape.connections);
    }
  }

  // Calls `traffic` for each step, with the seconds since this run began.
  Tally run(double seconds, const std::function<void(double)>& traffic) {
    tally_ = {};
    for (int step = 0; step * kStep < seconds; ++step) {
      now_ += kStep;
      for (; !events_.empty() && events_.begin()->first <= now_; events_.erase(events_.begin())) {
        events_.begin()->second();
      }
      traffic(step * kStep);
    }
    return tally_;
  }

  double chance() { return static_cast<double>(rng_.below(1U << 30U)) / (1U << 30U); }
  std::uint32_t anybody() { return static_cast<std::uint32_t>(2 + rng_.below(1000)); }
  bool arrives(double rate) { return chance() < rate * kStep; }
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
      order.push_back(&servers_[(first + i) % servers_.size()]);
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
  struct Server {
    ServerQueues queues;
    std::vector<double> free_at;
    int open = 0;
    double mean_open = 0;
  };

  bool serve(Server& server, const Request& request) {
    const auto process = static_cast<std::uint32_t>(1 + rng_.below(shape_.processes));
    const Visit visit{.part = request.part,
                      .route = request.route + (process << kRouteBits),
                      .visitor = request.visitor,
                      .queued = 0};
    if (!server.queues.has_room(visit, now_)) {
      server.queues.refuse(visit, now_);
      return false;
    }
    server.queues.enter(visit.route, now_);
    ++server.open;
    server.mean_open += (server.open - server.mean_open) / 40;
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
    const double batch = std::ceil(10 * (now_ + latency)) / 10;
    const VisitEnd end{
        .kind = waited == takes ? VisitEnd::Kind::kServed : VisitEnd::Kind::kCutShort,
        .latency = latency,
        .route = visit.route,
        .visitor = visit.visitor,
        .age = batch - now_};
    events_.emplace(now_ + waited, [&server] { --server.open; });
    events_.emplace(batch, [&server, end, batch] { server.queues.report(end, batch); });
    events_.emplace(batch + kStep / 2, [&server, batch] { server.queues.advance(batch); });
    return true;
  }

  Shape shape_;
  base::Prng rng_;
  std::vector<Server> servers_;
  std::multimap<double, std::function<void()>> events_;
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
double answered_in(const Farm::Shape& shape, double first_seconds,
                   const std::function<void(Farm&)>& trouble) {
  constexpr std::uint64_t kSeeds = 60;
  const auto calm = static_cast<double>(shape.connections) / 2;
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Farm farm(shape, seed);
    farm.run(30, [&](double) { usual_traffic(farm, calm); });
    farm.run(first_seconds, [&](double) { trouble(farm); });
    const Tally tally = farm.run(15, [&](double) { trouble(farm); });
    answered += tally.answered / tally.sent / kSeeds;
  }
  return answered;
}

TEST_CASE("a flood at small pools stays bounded, although its rounds differ by chance") {
  CHECK(answered_in({}, 6, [](Farm& farm) {
          usual_traffic(farm);
          if (farm.arrives(66)) {
            farm.send(farm.page(0.7));
          }
        }) > 0.96);
}

// The part of the highest class that is answered during a flood, after its first seconds. Pools of
// two are at half their capacity, and then at 1.7 times. One route has most requests, and both have
// cache hits.
double answered_in_slow_pools(double first_seconds, double seconds) {
  constexpr std::uint64_t kSeeds = 60;
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Farm farm({}, seed);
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
    farm.run(first_seconds, [&](double) { traffic(1.7); });
    const Tally tally = farm.run(seconds, [&](double) { traffic(1.7); });
    answered += tally.answered / tally.sent / kSeeds;
  }
  return answered;
}

TEST_CASE("a flood at pools with few answers is bounded before most visitors leave") {
  CHECK(answered_in_slow_pools(0, 8) > 0.88);
}

TEST_CASE("a lower class makes room when a short queue refuses the highest") {
  CHECK(answered_in_slow_pools(8, 20) > 0.97);
}

TEST_CASE("routes that time out in one slower pool are relieved together") {
  for (const auto& [connections, least] : {std::pair{2U, 0.3}, {4U, 0.58}, {8U, 0.62}}) {
    CAPTURE(connections);
    const double times = 0.75 * connections;
    CHECK(answered_in({.connections = connections}, 12,
                      [times](Farm& farm) { usual_traffic(farm, times, 3); }) > least);
  }
}

TEST_CASE("slow reports outside the pool do not keep quick pages from it") {
  constexpr std::uint64_t kSeeds = 40;
  double least = 1;
  double refused_after = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Farm farm({.servers = 1, .connections = 4}, seed);
    const auto traffic = [&](double slowdown) {
      if (farm.arrives(60)) {
        Request page = farm.page(0, 0.27 * slowdown);
        page.patience = seed % 2 == 0 ? 0.25 : 2;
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
    const Tally slow = farm.run(20, [&](double) { traffic(2.5); });
    least = std::min(least, slow.answered / slow.sent);
    farm.run(5, [&](double) { traffic(1); });
    refused_after += farm.run(15, [&](double) { traffic(1); }).refused;
  }
  CHECK(least > 0.25);
  CHECK(refused_after == 0);
}

// Pools of ten, and visitors who wait 4 s. Exports are not counted.
struct Shop {
  Farm farm;
  explicit Shop(std::uint64_t seed) : farm({.connections = 10}, seed) {
    farm.run(30, [&](double) { step(1, 4); });
  }
  void step(double slowdown, double exports) {
    const auto send = [&](double rate, std::uint32_t route, double work, double part) {
      if (farm.arrives(rate)) {
        farm.send({.route = route,
                   .work = slowdown * farm.lognormal(work, 0.6),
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
    send(exports, 5, 0.46, 0.5);
  }
};

double answered_in_shop(double slowdown, double exports) {
  constexpr std::uint64_t kSeeds = 40;
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Shop shop(seed);
    const Tally tally = shop.farm.run(30, [&](double) { shop.step(slowdown, exports); });
    answered += tally.answered / tally.sent / kSeeds;
  }
  return answered;
}

TEST_CASE("slow and uneven queries are relieved once visitors leave") {
  CHECK(answered_in_shop(4.5, 4) > 0.56);
}

TEST_CASE("a route that floods a shared pool stays bounded when the queue has drained") {
  CHECK(answered_in_shop(1, 124) > 0.92);
}

TEST_CASE("a quiet route's flood of heavy requests is bounded soon once other routes wait") {
  constexpr std::uint64_t kSeeds = 60;
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Farm farm({.connections = 4}, seed);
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
    const Tally tally = farm.run(28, [&](double) { traffic(21); });
    answered += tally.answered / tally.sent / kSeeds;
  }
  CHECK(answered > 0.85);
}

TEST_CASE("a quiet route's lower class yields when another route floods their pool") {
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Farm farm({.connections = 4}, seed);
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
    farm.run(30, [&](double) { traffic(1); });
    farm.run(8, [&](double) { traffic(5); });
    const Tally tally = farm.run(17, [&](double) { traffic(5); });
    answered += tally.answered / tally.sent / 40;
  }
  CHECK(answered < 0.1);
}

TEST_CASE("a dependency that suddenly takes as long as visitors wait is seldom taken for a queue") {
  int harmed = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    Farm farm({.servers = 1}, seed);
    const auto traffic = [&](double delay) {
      if (farm.arrives(60)) {
        Request request = farm.page(0.25);
        request.work += farm.lognormal(delay, 0.25 + 0.15 * static_cast<double>(seed % 3));
        request.needs_connection = false;
        farm.send(request);
      }
    };
    farm.run(15, [&](double) { traffic(0); });
    harmed += farm.run(15, [&](double) { traffic(2.2); }).refused > 0 ? 1 : 0;
  }
  CHECK(harmed <= 4);
}

TEST_CASE("a dependency that gets slower just when the demand jumps is not taken for a queue") {
  constexpr std::uint64_t kSeeds = 12;
  for (const auto& [times, delay] : {std::pair(2.0, 1.2), {2.0, 2.5}, {4.0, 1.2}}) {
    double refused = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
      Farm farm({.servers = 1}, seed);
      const auto traffic = [&](double rate, double work) {
        if (farm.arrives(rate)) {
          farm.send({.work = farm.lognormal(work, 0.1 + 0.15 * static_cast<double>(seed % 3)),
                     .needs_connection = false,
                     .patience = 10,
                     .visitor = farm.anybody()});
        }
      };
      farm.run(16, [&](double) { traffic(25, 1.2); });
      const Tally tally =
          farm.run(14, [&, more = times, late = delay](double) { traffic(25 * more, 1.2 + late); });
      refused += tally.refused / tally.sent / kSeeds;
    }
    CAPTURE(times);
    CAPTURE(delay);
    CHECK(refused < 0.02);
  }
}

TEST_CASE("a dependency that climbs until a third of the visitors leave is not taken for a queue") {
  Tally sum;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Farm farm({.servers = 1}, seed);
    const auto traffic = [&](double seconds) {
      if (farm.arrives(seed % 2 == 0 ? 20 : 60)) {
        Request request = farm.page(0.25);
        request.work += farm.lognormal(std::min(0.3 * seconds, 2.0),
                                       0.1 + 0.15 * static_cast<double>(seed % 3));
        request.needs_connection = false;
        request.is_counted = true;
        farm.send(request);
      }
    };
    farm.run(15, [&](double) { traffic(0); });
    const Tally tally = farm.run(24, traffic);
    sum.sent += tally.sent;
    sum.refused += tally.refused;
  }
  CHECK(sum.refused < 0.005 * sum.sent);
}

TEST_CASE("an overloaded database without a pool is relieved, although it looks like a delay") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Farm farm({.servers = 1, .cores = 12}, seed);
    const auto traffic = [&](double work) {
      if (farm.arrives(40)) {
        farm.send({.work = farm.lognormal(work, 0.2), .needs_connection = false, .patience = 3});
      }
    };
    farm.run(15, [&](double) { traffic(0.15); });
    farm.run(30, [&](double) { traffic(0.38); });
    const Tally tally = farm.run(15, [&](double) { traffic(0.38); });
    CAPTURE(seed);
    CHECK(tally.answered > 0.4 * tally.sent);
  }
}

TEST_CASE("streams that browsers close refuse no pages of the same route") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Farm farm({.servers = 1}, seed);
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
    CAPTURE(seed);
    CHECK(farm.run(20, [&](double) { traffic(70); }).refused == 0);
  }
}

TEST_CASE("steady slow routes beside one that keeps getting slower do not look like a queue") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Farm farm({.servers = 1}, seed);
    const auto traffic = [&](double seconds) {
      const auto send = [&](double rate, std::uint32_t route, double work) {
        if (farm.arrives(rate)) {
          farm.send({.route = route, .work = work, .needs_connection = false, .patience = 1000});
        }
      };
      send(40, 1, farm.lognormal(0.12, 0.3) + farm.lognormal(seconds, 0.1));
      send(5, 2, farm.lognormal(2, 0.3));
      send(10, 3, farm.lognormal(0.2, 0.3));
    };
    farm.run(15, [&](double) { traffic(0); });
    CAPTURE(seed);
    CHECK(farm.run(15, traffic).refused == 0);
  }
}

TEST_CASE("one visitor's flood of ever slower requests spares the others of a quiet route") {
  Tally sum;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    Farm farm({.servers = 1, .processes = seed % 2 == 0 ? 1U : 4U}, seed);
    const auto others = [&] {
      if (farm.arrives(seed % 3 == 0 ? 6 : 2)) {
        farm.send({.work = farm.lognormal(0.08, 0.5), .needs_connection = false});
      }
    };
    farm.run(30, [&](double) { others(); });
    const Tally tally = farm.run(15, [&](double seconds) {
      others();
      if (farm.arrives(150)) {
        farm.send({.work = 0.1 + 2.5 * seconds + farm.chance() / 10,
                   .part = farm.chance() < 0.25 ? 0.5 : 1,
                   .needs_connection = false,
                   .is_counted = false,
                   .patience = 1000});
      }
    });
    sum.sent += tally.sent;
    sum.refused += tally.refused;
  }
  CHECK(sum.refused < 0.01 * sum.sent);
}

TEST_CASE("a named visitor that queues for its own lock refuses no other, however few they are") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    Farm farm({.servers = 1, .processes = seed % 2 == 0 ? 1U : 4U}, seed);
    const auto route = [&] { return seed % 5 < 2 ? 1 + farm.anybody() % 5 : 1; };
    const auto traffic = [&](double locked, std::uint32_t visitor) {
      if (farm.arrives(seed <= 30 ? 0.3 : 2)) {
        farm.send({.route = route(),
                   .work = farm.lognormal(std::array{0.01, 0.08, 0.5}[seed % 3], 0.5),
                   .part = 0.5,
                   .needs_connection = false,
                   .visitor = farm.anybody()});
      }
      if (farm.arrives(locked)) {
        farm.send({.route = route(),
                   .work = farm.lognormal(0.15, 0.2),
                   .is_counted = false,
                   .patience = seed % 4 < 2 ? 3.0 : 1000.0,
                   .visitor = visitor,
                   .needs_lock = true});
      }
    };
    farm.run(30, [&](double) { traffic(0, 0); });
    CAPTURE(seed);
    CHECK(farm.run(30, [&](double) { traffic(20, 1); }).refused == 0);
    CHECK(farm.run(30, [&](double) { traffic(20, 5000); }).refused == 0);
  }
}

TEST_CASE("a full pool sheds the lowest class, also beside one visitor's very slow requests") {
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Farm farm({.servers = 1, .connections = 8}, seed);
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
    const Tally tally = farm.run(20, [&](double) { traffic(110, 0); });
    answered += tally.answered / tally.sent / 20;
  }
  CHECK(answered > 0.9);
}

TEST_CASE("a full pool sheds the lowest class, also if one visitor sends all of the highest") {
  CHECK(answered_in({.connections = 4}, 6, [](Farm& farm) {
          if (farm.arrives(130)) {
            Request page = farm.page(0.5);
            page.visitor = page.part == 1 ? 1 : farm.anybody();
            farm.send(page);
          }
        }) > 0.96);
}

}  // namespace brigade::adapt::balanced_servers_test
