// The queues of a server whose middleware names routes and waits.
#include "adapt/server_queues.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::adapt::server_queues_test {

struct Flow {
  double rate = 0;
  std::uint32_t route = 1;
  std::uint32_t routes = 1;  // from `route` on
  double part = 1;
  double work = 0.1;
  double spread = 1;
  bool needs_worker = true;
  bool is_paced = false;  // its requests come at equal distances
  bool tells_wait = true;
  VisitEnd::Kind ends = VisitEnd::Kind::kServed;
  std::size_t processes = 1;  // each has its part of the workers
  double to_first = 0;        // the part that goes to the first process, beyond its own
  std::function<double(double)> clock = [](double) { return 0; };  // how far its stamps are behind
};

// Eight workers. `blocking`: a request is judged only when one of them takes it.
class Site {
 public:
  explicit Site(bool blocking, std::uint64_t seed = 1) : blocking_(blocking), rng_(seed) {}

  // Returns the part of each flow that was answered after a wait of under 2 s.
  std::vector<double> run(double seconds, const std::vector<Flow>& flows) {
    std::vector<double> offered(flows.size());
    std::vector<double> answered(flows.size());
    for (int left = static_cast<int>(seconds * 1000); left > 0; --left) {
      sent_ += 0.001;
      for (std::size_t i = 0; i < flows.size(); ++i) {
        const double step = flows[i].rate / 1000;
        if ((flows[i].is_paced ? std::fmod((left + 0.5) * step, 1) : chance()) < step) {
          ++offered[i];
          answered[i] += serve(flows[i]) ? 1 : 0;
        }
      }
    }
    std::ranges::transform(answered, offered, answered.begin(), std::divides());
    return answered;
  }
  void restart_node(double backlog) {
    queues_ = {};
    reports_.clear();
    stall(backlog);
  }
  void stall(double seconds) { std::ranges::fill(free_at_, sent_ + seconds); }

 private:
  double chance() { return static_cast<double>(rng_.below(1U << 30U)) / (1U << 30U); }

  bool serve(const Flow& flow) {
    const std::size_t workers = free_at_.size() / flow.processes;
    const std::size_t process =
        flow.to_first > 0 && chance() < flow.to_first ? 0 : rng_.below(flow.processes);
    double& free_at =
        *std::ranges::min_element(std::span(free_at_).subspan(workers * process, workers));
    const double begins = flow.needs_worker ? std::max(sent_, free_at) : sent_;
    const double now = blocking_ ? begins : sent_;
    report_until(now);
    const Visit visit{
        .part = flow.part,
        .route = flow.route + static_cast<std::uint32_t>(rng_.below(flow.routes) +
                                                         ((process + 1) << kRouteBits)),
        .queued = flow.tells_wait ? std::optional(0.0) : std::nullopt,
        .stamped =
            flow.tells_wait ? std::optional(now - sent_ + flow.clock(chance())) : std::nullopt};
    if (!queues_.has_room(visit, now)) {
      queues_.refuse(visit, now);
      return false;
    }
    queues_.enter(visit.route, now);
    const double ends = begins + flow.work * (1 + flow.spread * (chance() - 0.5));
    free_at = flow.needs_worker ? ends : free_at;
    const double batch = std::ceil(10 * ends) / 10;
    reports_[batch].push_back(
        {.kind = flow.ends, .latency = ends - now, .route = visit.route, .age = batch - now});
    return begins - sent_ < 2;
  }

  void report_until(double now) {
    for (; !reports_.empty() && reports_.begin()->first <= now; reports_.erase(reports_.begin())) {
      const auto& [at, batch] = *reports_.begin();
      for (const VisitEnd& end : batch) {
        queues_.report(end, at);
      }
      queues_.advance(at);
    }
  }

  bool blocking_;
  base::Prng rng_;
  ServerQueues queues_;
  double sent_ = 0;
  std::vector<double> free_at_ = std::vector<double>(8);
  std::map<double, std::vector<VisitEnd>> reports_;
};

TEST_CASE("a queue before or behind the middleware sheds the lowest class, whatever the clocks") {
  for (const bool blocking : {false, true}) {
    for (const double behind : {0.0, 0.2, 3600.0, -3600.0}) {
      CAPTURE(blocking);
      CAPTURE(behind);
      const auto flows = [clock = [behind](double) { return behind; }](double batch) {
        return std::vector<Flow>{{.rate = 40, .clock = clock},
                                 {.rate = batch, .part = 0.5, .clock = clock}};
      };
      Site site(blocking);
      CHECK(site.run(10, flows(10)) == std::vector{1.0, 1.0});
      const std::vector<double> flooded = site.run(30, flows(100));
      CHECK(flooded[0] > 0.97);
      CHECK(flooded[1] > 0.35);
      site.run(5, flows(10));
      CHECK(site.run(10, flows(10)) == std::vector{1.0, 1.0});
    }
  }
}

TEST_CASE("a queue refuses only the routes that stand in it, however many those are") {
  for (const std::uint32_t routes : {1U, 3U, 40U, 1000U}) {
    CAPTURE(routes);
    std::vector<Flow> flows{{.rate = 200, .route = 1, .work = 0.003, .needs_worker = false},
                            {.rate = 5, .route = 2, .work = 1.5, .needs_worker = false},
                            {.rate = 40, .route = 3, .routes = routes}};
    Site site(false);
    site.run(15, flows);
    flows[2].rate = 160;
    const std::vector<double> flooded = site.run(60, flows);
    CHECK(flooded[0] == 1);
    CHECK(flooded[1] == 1);
    CHECK(flooded[2] > 0.45);
  }
}

TEST_CASE(
    "a slow route without a queue neither hides the queue of others, nor prolongs its bound") {
  const auto flows = [](double pages) {
    return std::vector<Flow>{{.rate = 8, .route = 1, .work = 2, .needs_worker = false},
                             {.rate = pages, .route = 2, .routes = 5, .work = 0.04}};
  };
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Site site(false, seed);
    site.run(15, flows(30));
    CHECK(site.run(15, flows(500))[1] > 0.37);  // the workers can serve 40 %
    site.run(5, flows(30));
    CHECK(site.run(10, flows(30)) == std::vector{1.0, 1.0});
  }
}

TEST_CASE("quick answers on the same route do not hide its queue") {
  const auto flows = [](double batch) {
    return std::vector<Flow>{{.rate = 40},
                             {.rate = batch, .part = 0.5},
                             {.rate = 70, .work = 0.003, .needs_worker = false}};
  };
  Site site(false);
  site.run(15, flows(10));
  CHECK(site.run(30, flows(100))[0] > 0.95);
}

TEST_CASE("a visitor whose requests take longer and longer refuses no other on its route") {
  for (const double rise : {0.2, 0.5, 1.0}) {
    CAPTURE(rise);
    const Flow others{.rate = 100, .work = 0.02};
    const Flow batch{.rate = 100, .part = 0.5, .work = 0.02};
    Site site(false);
    site.run(15, {others, batch});
    for (int step = 1; step < 300; ++step) {
      const Flow slow{.rate = 200, .work = rise * step / 10, .spread = 0, .needs_worker = false};
      CHECK(site.run(0.1, {others, batch, slow}) == std::vector{1.0, 1.0, 1.0});
    }
  }
}

TEST_CASE("a flood of such requests refuses no other, also where those are few") {
  const Flow others{.rate = 5};
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Site site(false, seed);
    site.run(15, {others});
    int refused = 0;
    for (int ms = 0; ms < 15'000; ++ms) {
      const double work = 0.1 + 2.5 * ms / 1000;
      const Flow slow{.rate = 150, .work = work, .spread = 0.1 / work, .needs_worker = false};
      refused += site.run(0.001, {others, slow})[0] == 0 ? 1 : 0;
    }
    CHECK(refused == 0);
  }
}

// A dependency's latency climbs for 30 s, by `rise` seconds a second.
int refusals_in_climb(std::uint64_t seed, double rate, double rise, double spread) {
  Site site(false, seed);
  site.run(15, {{.rate = rate, .work = 0.03}});
  int refused = 0;
  for (int ms = 0; ms < 30'000; ++ms) {
    const double work = 0.03 + rise * ms / 1000;
    const Flow slow{
        .rate = rate, .work = work, .spread = std::max(spread, 0.03 / work), .needs_worker = false};
    refused += site.run(0.001, {slow})[0] == 0 ? 1 : 0;
  }
  return refused;
}

TEST_CASE("a dependency that keeps getting slower refuses nothing, however slow it gets") {
  for (const double rate : {10, 60}) {
    for (const double rise : {0.15, 0.25, 0.5}) {
      for (const double spread : {0.0, 0.3, 1.0}) {
        CAPTURE(rate);
        CAPTURE(rise);
        CAPTURE(spread);
        CHECK(refusals_in_climb(1, rate, rise, spread) == 0);
      }
    }
  }
}

TEST_CASE("a climbing latency that is judged many times is not taken for a queue by chance") {
  for (std::uint64_t seed = 2; seed < 42; ++seed) {
    CAPTURE(seed);
    CHECK(refusals_in_climb(seed, 60, 0.5, 0.3) == 0);
  }
}

TEST_CASE("a route that a climbing latency spares does not make that look like a queue") {
  int harmed = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Site site(false, seed);
    int refused = 0;
    for (int ms = -15'000; ms < 8000; ++ms) {
      const double delay = std::max(0, ms) / 2000.0;
      const auto flow = [](std::uint32_t route, double rate, double work, double more) {
        return Flow{.rate = rate,
                    .route = route,
                    .work = work + more,
                    .spread = (1.4 * work + 0.25 * more) / (work + more),
                    .needs_worker = false};
      };
      const std::vector<double> answered =
          site.run(0.001, {flow(1, 25, 0.04, delay), flow(2, 10, 0.16, delay),
                           flow(3, 2, 0.5, delay), flow(4, 3, 0.2, 0)});
      refused += static_cast<int>(std::ranges::count(answered, 0));
    }
    harmed += refused > 0 ? 1 : 0;
  }
  CHECK(harmed == 0);
}

TEST_CASE("visitors who leave at once do not turn a climbing latency into a queue") {
  const Flow leaving{.rate = 8,
                     .work = 0.3,
                     .spread = 2,
                     .needs_worker = false,
                     .ends = VisitEnd::Kind::kCutShort};
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Site site(false, seed);
    site.run(15, {{.rate = 100, .work = 0.05}});
    int refused = 0;
    for (int ms = 50; ms < 3000; ++ms) {
      const Flow slow{.rate = 100, .work = ms / 1000.0, .spread = 0.3, .needs_worker = false};
      refused += site.run(0.001, {slow, leaving})[0] == 0 ? 1 : 0;
    }
    CHECK(refused == 0);
  }
}

TEST_CASE("a pool that gets slower under its usual demand sheds the lowest class") {
  for (const double work : {0.2, 0.4}) {
    CAPTURE(work);
    const auto flows = [](double takes) {
      return std::vector<Flow>{{.rate = 12, .work = takes},
                               {.rate = 38, .part = 0.5, .work = takes}};
    };
    Site site(false);
    site.run(15, flows(0.1));
    CHECK(site.run(60, flows(work))[0] > 0.9);
  }
}

TEST_CASE("a pool that gets much slower is relieved, also if its requests are evenly paced") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto flows = [](double work) {
      return std::vector<Flow>{{.rate = 40, .work = work, .spread = 0.01, .is_paced = true}};
    };
    Site site(false, seed);
    site.run(15, flows(0.1));
    site.run(20, flows(0.6));
    CHECK(site.run(10, flows(0.6))[0] > 0.25);  // the workers can serve a third
  }
}

TEST_CASE("a slower pool sheds the lowest class, also if its requests differ much in their work") {
  const auto flows = [](double slowdown) {
    std::vector<Flow> all;
    for (const double part : {1.0, 0.5}) {
      all.push_back({.rate = 22, .route = 1, .part = part, .work = 0.04 * slowdown, .spread = 2});
      all.push_back({.rate = 7, .route = 1, .part = part, .work = 0.12 * slowdown, .spread = 2});
      all.push_back({.rate = 8, .route = 2, .part = part, .work = 0.01 * slowdown, .spread = 2});
    }
    return all;
  };
  double answered = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Site site(false, seed);
    site.run(15, flows(1));
    answered += site.run(40, flows(3.5))[0] / 10;
  }
  CHECK(answered > 0.9);
}

TEST_CASE("a slower pool is relieved, also if its routes differ much in their work") {
  const auto flows = [](double slowdown) {
    return std::vector<Flow>{{.rate = 9, .route = 1, .work = 0.15 * slowdown, .spread = 2},
                             {.rate = 3, .route = 2, .work = 0.6 * slowdown, .spread = 2},
                             {.rate = 4, .route = 3, .work = 0.04 * slowdown, .spread = 2}};
  };
  double early = 0;
  double later = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Site site(false, seed);
    site.run(20, flows(1));
    site.run(20, flows(4));
    early += site.run(20, flows(4))[0] / 20;
    later += site.run(40, flows(4))[0] / 20;
  }
  // The workers can serve 60 %.
  CHECK(early > 0.15);
  CHECK(later > 0.35);
}

TEST_CASE("processes with a pool each shed the lowest class") {
  for (const std::size_t processes : {2U, 4U, 8U}) {
    CAPTURE(processes);
    const Flow important{.rate = 30, .routes = 4, .spread = 2, .processes = processes};
    Site site(false);
    site.run(15, {important});
    const std::vector<double> flooded = site.run(
        60,
        {important, {.rate = 100, .route = 9, .part = 0.5, .spread = 2, .processes = processes}});
    CHECK(flooded[0] > 0.9);
    CHECK(flooded[1] > 0.3);
  }
}

TEST_CASE("a process that gets most requests sheds the lowest class") {
  Flow important{.rate = 20, .routes = 4, .processes = 2};
  Site site(false);
  site.run(15, {important});
  important.to_first = 0.6;
  const Flow batch{.rate = 70, .route = 9, .part = 0.5, .processes = 2, .to_first = 0.6};
  const std::vector<double> flooded = site.run(40, {important, batch});
  CHECK(flooded[0] > 0.97);
  CHECK(flooded[1] > 0.45);
}

TEST_CASE("a node that restarts during an overload shortens the queue again") {
  for (const bool blocking : {false, true}) {
    for (const double backlog : {1, 3, 6}) {
      for (const double behind : {0.0, 0.5, 5.0}) {
        CAPTURE(blocking);
        CAPTURE(backlog);
        CAPTURE(behind);
        const auto clock = [behind](double) { return behind; };
        std::vector<Flow> flows{{.rate = 40, .clock = clock},
                                {.rate = 90, .part = 0.5, .clock = clock}};
        Site site(blocking);
        site.run(15, flows);
        site.restart_node(backlog);
        site.run(7 + 3 * backlog, flows);
        CHECK(site.run(20, flows)[0] > 0.95);
        flows[1].rate = 10;
        site.run(5, flows);
        CHECK(site.run(10, flows) == std::vector{1.0, 1.0});
      }
    }
  }
}

TEST_CASE("a node that starts beside slow work refuses nothing") {
  for (const double rate : {3, 20, 200}) {
    for (const double spread : {0.0, 0.3, 1.0, 2.0}) {
      Site site(false);
      for (const double work : {0.5, 1.0, 2.0, 5.0}) {
        site.restart_node(0);
        CHECK(site.run(
                  20, {{.rate = rate, .work = work, .spread = spread, .needs_worker = false}})[0] ==
              1);
      }
    }
  }
}

TEST_CASE("the first few answers of a slow route are not taken for an older queue") {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    CHECK(Site(false, seed).run(10, {{.rate = 4, .work = 2, .needs_worker = false}})[0] == 1);
  }
}

TEST_CASE("one very long wait or first answer is soon forgotten") {
  for (const double wait : {0.1, 2.0}) {
    OuterQueue queue;
    queue.served(10, 0);
    bool passes = queue.admits({.queued = 60}, {.allowed = 0.7}, 0);
    for (int i = 1; i < 200; ++i) {
      queue.served(0.02, i / 20.0);
      passes = queue.admits({.queued = wait}, {.allowed = queue.allowed_wait(0)}, i / 20.0);
      CHECK((passes || wait > 1));
    }
    CHECK(passes == (wait < 1));
  }
}

TEST_CASE("an impatient visitor does not shorten the wait of the highest class") {
  const Flow impatient{.rate = 8, .ends = VisitEnd::Kind::kCutShort};
  Site site(false);
  site.run(15, {{.rate = 45}, impatient});
  CHECK(site.run(60, {{.rate = 45}, {.rate = 80, .part = 0.5}, impatient})[0] > 0.94);
}

TEST_CASE("a flood of slow batch work that needs no worker is served") {
  for (const double work : {0.5, 1.5, 4.0}) {
    CAPTURE(work);
    Site site(false);
    site.run(15, {{.rate = 40}});
    const Flow batch{.rate = 120, .part = 0.5, .work = work, .spread = 2, .needs_worker = false};
    CHECK(site.run(20, {{.rate = 40}, batch}) == std::vector{1.0, 1.0});
  }
}

TEST_CASE("slow requests that begin to fail refuse no quick one on their route") {
  Site site(false);
  for (int round = 0; round < 20; ++round) {
    const Flow quick{.rate = 8, .work = 0.03};
    Flow partner{.rate = 7, .work = 0.3, .needs_worker = false};
    site.run(15, {quick, partner});
    partner.ends = VisitEnd::Kind::kCutShort;
    CHECK(site.run(15, {quick, partner})[0] == 1);
  }
}

TEST_CASE("a route of batch work yields to another route in the same queue") {
  Site site(false);
  site.run(15, {{.rate = 40}});
  CHECK(site.run(60, {{.rate = 40}, {.rate = 100, .route = 2, .part = 0.5}})[0] > 0.95);
}

TEST_CASE("false stamps refuse no other request") {
  const Flow long_polls{.rate = 1, .route = 2, .work = 20, .needs_worker = false};
  for (const double behind : {0.0, 0.6, 5.0, -5.0}) {
    for (const double range : {-1e6, -3.0, -0.5, 0.5, 3.0, 1e6}) {
      for (const double rate : {0.5, 30.0}) {
        CAPTURE(behind);
        CAPTURE(range);
        CAPTURE(rate);
        const Flow honest{.rate = rate, .part = 0.5, .clock = [=](double) { return behind; }};
        const Flow forged{.rate = 50, .work = 0.01, .clock = [=](double chance) {
                            return behind + range * chance;
                          }};
        Site site(false);
        site.run(20, {honest});
        CHECK(site.run(60, {honest, forged, long_polls})[0] == 1);
      }
    }
  }
}

TEST_CASE("a second balancer with another clock may join, and take over") {
  for (const double behind : {0.5, 1.0, 30.0, -1.0}) {
    CAPTURE(behind);
    Flow second{.rate = 20, .part = 0.5, .clock = [=](double) { return behind; }};
    Site site(true);
    site.run(10, {{.rate = 20}});
    CHECK(site.run(10, {{.rate = 20}, second}) == std::vector{1.0, 1.0});
    const Flow flood{.rate = 80, .clock = second.clock};
    const std::vector<double> flooded = site.run(20, {{.rate = 80}, flood});
    CHECK(flooded[0] + flooded[1] > 0.9);
    site.run(5, {second});
    CHECK(site.run(40, {second})[0] == 1);
    second.rate = 160;
    CHECK(site.run(20, {second})[0] > 0.45);
  }
}

TEST_CASE("requests that tell no wait make no clock look like a queue, and hide no queue") {
  const Flow direct{.rate = 30, .tells_wait = false};
  for (const double behind : {1.0, 5.0, 15.0}) {
    CAPTURE(behind);
    Site site(true);
    site.run(5, {{.rate = 20}});
    site.run(20, {direct});
    Flow late{.rate = 20, .clock = [=](double) { return behind; }};
    CHECK(site.run(10, {direct, late})[1] == 1);
    late.rate = 160;
    CHECK(site.run(20, {direct, late})[1] > 0.25);
  }
}

TEST_CASE("the backlog of a stall is served") {
  for (const bool blocking : {false, true}) {
    Site site(blocking);
    site.run(10, {{.rate = 40}});
    site.stall(1.5);
    CHECK(site.run(10, {{.rate = 40}})[0] == 1);
  }
}

TEST_CASE("an event loop that asks once in each turn keeps its turns short") {
  for (const double demand : {1.3, 2.0, 4.0}) {
    CAPTURE(demand);
    constexpr double kWork = 0.04;
    ServerQueues queues;
    double now = 0;
    double turn = 0.1;
    for (int turns = 0; turns < 20; ++turns) {
      const int arrived = static_cast<int>(std::ceil(turn * demand / kWork));
      int admitted = 0;
      for (int i = arrived; i > 0; --i) {
        const Visit visit{.route = 1, .queued = turn * i / arrived};
        const bool passes = queues.has_room(visit, now);
        passes ? queues.enter(1, now) : void(queues.refuse(visit, now));
        admitted += passes ? 1 : 0;
      }
      turn = std::max(1, admitted) * kWork;
      now += turn;
      for (int i = 1; i <= admitted; ++i) {
        queues.report({.latency = i * kWork, .route = 1, .age = turn}, now);
      }
      queues.advance(now);
    }
    CHECK(turn < 2);
  }
}

TEST_CASE("requests that overtake the queue before the middleware do not hide it") {
  OuterQueue queue;
  int refused = 0;
  for (int i = 0; i < 1000; ++i) {
    const double now = i / 200.0;
    const double wait = i % 10 == 0 ? 0 : std::max(0.0, now - 2) / 2;
    refused += queue.admits({.queued = 0, .stamped = wait}, {.allowed = 0.7}, now) ? 0 : 1;
  }
  CHECK(refused == doctest::Approx(0.9 * 200 * 1.6).epsilon(0.02));
}

TEST_CASE("a retry's wait at another server is no queue at a busy one") {
  OuterQueue queue;
  for (int i = 0; i < 400; ++i) {
    const double now = i / 40.0;
    const double wait = now < 1 ? 0 : 0.08 + (i % 3 == 0 ? std::min((now - 1) / 4, 0.8) : 0);
    CHECK(
        queue.admits({.queued = 0, .stamped = wait}, {.allowed = 0.7, .has_requests = true}, now));
  }
}

TEST_CASE("a first answer that is very quick does not set the usual latency") {
  QueueSigns signs;
  for (const double latency : {0.01, 0.2, 0.2, 0.2, 2.0}) {
    signs.learn({.count = 1, .ahead = 1, .latency = latency});
  }
  CHECK(signs.usual_latency() == doctest::Approx(0.2).epsilon(0.02));
}

TEST_CASE("open requests are found by their time, and forgotten by age") {
  OpenRequests open;
  for (int ms = 0; ms < 1000; ++ms) {
    open.add(ms / 1000.0);
  }
  CHECK(open.end(0.7) == doctest::Approx(700).epsilon(0.03));
  CHECK(open.count() == 999);
  open.forget_before(0.5);
  const std::uint32_t left = open.count();
  CHECK(left == doctest::Approx(500).epsilon(0.06));
  open.end(0.1);
  CHECK(open.count() == left);
  open.forget_before(3);
  open.end(4);
  CHECK(open.count() == 0);
}

}  // namespace brigade::adapt::server_queues_test
