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
#include "tests/adapt/rates.h"

namespace brigade::adapt::server_queues_test {

using rates::over_seeds;
using rates::Run;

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
  double rise = 0;            // of the work, in seconds a second
  double spread_of_rise = 0;
  std::function<double(double)> clock = [](double) { return 0; };  // how far its stamps are behind
};

// Eight workers. `blocking`: a request is judged only when one of them takes it.
class Site {
 public:
  explicit Site(const Run& run, bool blocking = false) : blocking_(blocking), rng_(run.seed()) {}

  // Returns the part of each flow that was answered after a wait of under 2 s.
  std::vector<double> run(double seconds, const std::vector<Flow>& flows) {
    std::vector<double> offered(flows.size());
    std::vector<double> answered(flows.size());
    const double start = sent_;
    const auto gap = [&](const Flow& flow) {
      return (flow.is_paced ? 1 : -std::log(1 - chance())) / flow.rate;
    };
    std::vector<double> next(flows.size());
    std::ranges::transform(flows, next.begin(), gap);
    for (auto due = std::ranges::min_element(next); *due < seconds;
         due = std::ranges::min_element(next)) {
      const auto i = static_cast<std::size_t>(due - next.begin());
      sent_ = start + *due;
      ++offered[i];
      answered[i] += serve(flows[i], flows[i].rise * *due) ? 1 : 0;
      *due += gap(flows[i]);
    }
    sent_ = start + seconds;
    std::ranges::transform(answered, offered, answered.begin(),
                           [](double some, double all) { return all > 0 ? some / all : 1; });
    return answered;
  }
  bool loses_any(double seconds, const std::vector<Flow>& flows) {
    return std::ranges::min(run(seconds, flows)) < 1;
  }
  void restart_node(double backlog) {
    queues_ = {};
    reports_.clear();
    stall(backlog);
  }
  void stall(double seconds) { std::ranges::fill(free_at_, sent_ + seconds); }

 private:
  double chance() { return static_cast<double>(rng_.next() >> 34U) / (1U << 30U); }

  bool serve(const Flow& flow, double risen) {
    const std::size_t workers = free_at_.size() / flow.processes;
    const std::size_t process =
        flow.to_first > 0 && chance() < flow.to_first ? 0 : rng_.below(flow.processes);
    double& free_at =
        *std::ranges::min_element(std::span(free_at_).subspan(workers * process, workers));
    const double begins = flow.needs_worker ? std::max(sent_, free_at) : sent_;
    const double now = blocking_ ? begins : sent_;
    report_until(now);
    const std::size_t named = flow.processes > 1 ? process + 1 : 0;
    const Visit visit{.part = flow.part,
                      .route = flow.route + static_cast<std::uint32_t>(rng_.below(flow.routes) +
                                                                       (named << kRouteBits)),
                      .queued = flow.tells_wait ? std::optional(0.0) : std::nullopt,
                      .stamped = flow.tells_wait ? std::optional(now - sent_ + flow.clock(chance()))
                                                 : std::nullopt};
    if (!queues_.has_room(visit, now)) {
      queues_.refuse(visit, now);
      return false;
    }
    queues_.enter(visit.route, now);
    const double ends = begins + flow.work + risen +
                        (flow.work * flow.spread + risen * flow.spread_of_rise) * (chance() - 0.5);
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

// ---- floods ----

TEST_CASE("a queue before or behind the middleware sheds the lowest class, whatever the clocks") {
  over_seeds([](Run& run) {
    Site site(run, run.pick({false, true}));
    const auto clock = [behind = run.pick({0.0, 0.2, 3600.0, -3600.0})](double) { return behind; };
    const auto flows = [&](double batch) {
      return std::vector<Flow>{{.rate = 40, .clock = clock},
                               {.rate = batch, .part = 0.5, .clock = clock}};
    };
    run.seldom(0.04, "refuses before", site.loses_any(10, flows(10)));
    const std::vector<double> flooded = site.run(20, flows(100));
    run.at_least(0.96, "important", flooded[0]);
    run.at_least(0.39, "batch", flooded[1]);
    site.run(5, flows(10));
    run.seldom(0.04, "refuses afterwards", site.loses_any(10, flows(10)));
  });
}

TEST_CASE("a queue refuses only the routes that stand in it, however many those are") {
  over_seeds([](Run& run) {
    std::vector<Flow> flows{{.rate = 100, .route = 1, .work = 0.003, .needs_worker = false},
                            {.rate = 5, .route = 2, .work = 1.5, .needs_worker = false},
                            {.rate = 40, .route = 3, .routes = run.pick({1U, 3U, 40U, 1000U})}};
    Site site(run);
    site.run(15, flows);
    flows[2].rate = 160;
    const std::vector<double> flooded = site.run(20, flows);
    run.seldom(0.04, "refuses other routes", std::min(flooded[0], flooded[1]) < 1);
    run.at_least(0.49, "answered", flooded[2]);  // the workers can serve half
  });
}

TEST_CASE(
    "a slow route without a queue neither hides the queue of others, nor prolongs its bound") {
  over_seeds([](Run& run) {
    const auto flows = [](double pages) {
      return std::vector<Flow>{{.rate = 8, .route = 1, .work = 2, .needs_worker = false},
                               {.rate = pages, .route = 2, .routes = 5, .work = 0.04}};
    };
    Site site(run);
    site.run(15, flows(30));
    run.at_least(0.395, "answered", site.run(10, flows(500))[1]);  // the workers can serve 40 %
    site.run(5, flows(30));
    run.seldom(0.04, "refuses afterwards", site.loses_any(10, flows(30)));
  });
}

TEST_CASE("quick answers on the same route do not hide its queue") {
  over_seeds([](Run& run) {
    const auto flows = [](double batch) {
      return std::vector<Flow>{{.rate = 40},
                               {.rate = batch, .part = 0.5},
                               {.rate = 70, .work = 0.003, .needs_worker = false}};
    };
    Site site(run);
    site.run(15, flows(10));
    run.at_least(0.96, "important", site.run(20, flows(100))[0]);
  });
}

TEST_CASE("processes with a pool each shed the lowest class") {
  over_seeds([](Run& run) {
    const std::size_t processes = run.pick({2U, 4U, 8U});
    const Flow important{.rate = 30, .routes = 4, .spread = 2, .processes = processes};
    const Flow batch{.rate = 100, .route = 9, .part = 0.5, .spread = 2, .processes = processes};
    Site site(run);
    site.run(15, {important});
    const std::vector<double> flooded = site.run(30, {important, batch});
    run.at_least(0.945, "important", flooded[0]);
    run.at_least(0.48, "batch", flooded[1]);
  });
}

TEST_CASE("a process that gets most requests sheds the lowest class") {
  over_seeds([](Run& run) {
    Flow important{.rate = 20, .routes = 4, .processes = 2};
    Site site(run);
    site.run(15, {important});
    important.to_first = 0.6;
    const Flow batch{.rate = 70, .route = 9, .part = 0.5, .processes = 2, .to_first = 0.6};
    const std::vector<double> flooded = site.run(25, {important, batch});
    run.at_least(0.955, "important", flooded[0]);
    run.at_least(0.525, "batch", flooded[1]);
  });
}

TEST_CASE("a node that restarts during an overload shortens the queue again") {
  over_seeds([](Run& run) {
    Site site(run, run.pick({false, true}));
    const double backlog = run.pick({1, 3, 6});
    const auto clock = [behind = run.pick({0.0, 0.5, 5.0})](double) { return behind; };
    std::vector<Flow> flows{{.rate = 40, .clock = clock},
                            {.rate = 90, .part = 0.5, .clock = clock}};
    site.run(1, flows);
    site.restart_node(backlog);
    site.run(7 + 3 * backlog, flows);
    run.at_least(0.96, "important", site.run(15, flows)[0]);
    flows[1].rate = 10;
    site.run(5, flows);
    run.seldom(0.04, "refuses afterwards", site.loses_any(10, flows));
  });
}

TEST_CASE("an impatient visitor does not shorten the wait of the highest class") {
  over_seeds([](Run& run) {
    const Flow impatient{.rate = 8, .ends = VisitEnd::Kind::kCutShort};
    Site site(run);
    site.run(15, {{.rate = 45}, impatient});
    run.at_least(0.925, "important",
                 site.run(30, {{.rate = 45}, {.rate = 80, .part = 0.5}, impatient})[0]);
  });
}

TEST_CASE("a route of batch work yields to another route in the same queue") {
  over_seeds([](Run& run) {
    Site site(run);
    site.run(15, {{.rate = 40}});
    run.at_least(0.955, "important",
                 site.run(30, {{.rate = 40}, {.rate = 100, .route = 2, .part = 0.5}})[0]);
  });
}

// ---- pools that get slower ----

TEST_CASE("a pool that gets slower under its usual demand sheds the lowest class") {
  over_seeds([](Run& run) {
    const auto flows = [](double work) {
      return std::vector<Flow>{{.rate = 12, .work = work}, {.rate = 38, .part = 0.5, .work = work}};
    };
    Site site(run);
    site.run(15, flows(0.1));
    run.at_least(0.905, "important", site.run(60, flows(run.pick({0.2, 0.4})))[0]);
  });
}

TEST_CASE("a pool that gets much slower is relieved, also if its requests are evenly paced") {
  over_seeds([](Run& run) {
    const auto flows = [](double work) {
      return std::vector<Flow>{{.rate = 40, .work = work, .spread = 0.01, .is_paced = true}};
    };
    Site site(run);
    site.run(15, flows(0.1));
    site.run(20, flows(0.6));
    run.at_least(0.31, "answered", site.run(10, flows(0.6))[0]);  // the workers can serve a third
  });
}

TEST_CASE("a slower pool sheds the lowest class, also if its requests differ much in their work") {
  over_seeds([](Run& run) {
    const auto flows = [](double slowdown) {
      std::vector<Flow> all;
      for (const double part : {1.0, 0.5}) {
        all.push_back({.rate = 22, .route = 1, .part = part, .work = 0.04 * slowdown, .spread = 2});
        all.push_back({.rate = 7, .route = 1, .part = part, .work = 0.12 * slowdown, .spread = 2});
        all.push_back({.rate = 8, .route = 2, .part = part, .work = 0.01 * slowdown, .spread = 2});
      }
      return all;
    };
    Site site(run);
    site.run(15, flows(1));
    run.at_least(0.875, "important", site.run(40, flows(3.5))[0]);
  });
}

TEST_CASE("a slower pool is relieved, also if its routes differ much in their work") {
  over_seeds([](Run& run) {
    const auto flows = [](double slowdown) {
      return std::vector<Flow>{{.rate = 9, .route = 1, .work = 0.15 * slowdown, .spread = 2},
                               {.rate = 3, .route = 2, .work = 0.6 * slowdown, .spread = 2},
                               {.rate = 4, .route = 3, .work = 0.04 * slowdown, .spread = 2}};
    };
    Site site(run);
    site.run(20, flows(1));
    site.run(20, flows(4));
    // The workers can serve 60 %.
    run.at_least(0.135, "answered early", site.run(20, flows(4))[0]);
    run.at_least(0.34, "answered later", site.run(40, flows(4))[0]);
  });
}

// ---- healthy servers ----

TEST_CASE("a visitor's ever slower requests refuse others on its route in at most 4 % of runs") {
  over_seeds([](Run& run) {
    const Flow others{.rate = 50, .work = 0.02};
    const Flow batch{.rate = 50, .part = 0.5, .work = 0.02};
    const Flow slow{.rate = 100,
                    .work = 0.02,
                    .spread = 0,
                    .needs_worker = false,
                    .rise = run.pick({0.2, 0.5, 1.0})};
    Site site(run);
    site.run(15, {others, batch});
    run.seldom(0.04, "refuses", site.loses_any(15, {others, batch, slow}));
  });
}

TEST_CASE("a flood of such requests refuses others, however few, in at most 10.5 % of runs") {
  over_seeds([](Run& run) {
    const Flow others{.rate = 5};
    const Flow slow{.rate = 150, .needs_worker = false, .rise = 2.5};
    Site site(run);
    site.run(15, {others});
    run.seldom(0.105, "refuses", site.run(15, {others, slow})[0] < 1);
  });
}

TEST_CASE("a dependency that keeps getting slower seldom refuses, however slow it gets") {
  over_seeds([](Run& run) {
    const Flow slow{.rate = run.pick({10.0, 60.0}),
                    .work = 0.03,
                    .needs_worker = false,
                    .rise = run.pick({0.15, 0.25, 0.5}),
                    .spread_of_rise = run.pick({0.0, 0.3, 1.0})};
    Site site(run);
    site.run(15, {{.rate = slow.rate, .work = 0.03}});
    run.seldom(0.065, "refuses", site.loses_any(30, {slow}));
  });
}

TEST_CASE("a climbing latency that is judged many times is seldom taken for a queue by chance") {
  over_seeds([](Run& run) {
    const Flow slow{
        .rate = 60, .work = 0.03, .needs_worker = false, .rise = 0.5, .spread_of_rise = 0.3};
    Site site(run);
    site.run(15, {{.rate = 60, .work = 0.03}});
    run.seldom(0.13, "refuses", site.loses_any(30, {slow}));
  });
}

TEST_CASE("a climbing latency that spares a route looks like a queue in at most 16.5 % of runs") {
  over_seeds([](Run& run) {
    const auto flows = [](double rise) {
      const auto flow = [](std::uint32_t route, double rate, double work, double own_rise) {
        return Flow{.rate = rate,
                    .route = route,
                    .work = work,
                    .spread = 1.4,
                    .needs_worker = false,
                    .rise = own_rise,
                    .spread_of_rise = 0.25};
      };
      return std::vector{flow(1, 25, 0.04, rise), flow(2, 10, 0.16, rise), flow(3, 2, 0.5, rise),
                         flow(4, 3, 0.2, 0)};
    };
    Site site(run);
    site.run(15, flows(0));
    run.seldom(0.165, "refuses", site.loses_any(8, flows(0.5)));
  });
}

TEST_CASE("a climbing latency beside visitors who leave refuses in at most 13.5 % of runs") {
  over_seeds([](Run& run) {
    const Flow leaving{.rate = 8,
                       .work = 0.3,
                       .spread = 2,
                       .needs_worker = false,
                       .ends = VisitEnd::Kind::kCutShort};
    const Flow slow{.rate = 100,
                    .work = 0.05,
                    .spread = 0.3,
                    .needs_worker = false,
                    .rise = 1,
                    .spread_of_rise = 0.3};
    Site site(run);
    site.run(15, {{.rate = 100, .work = 0.05}});
    run.seldom(0.135, "refuses", site.run(3, {slow, leaving})[0] < 1);
  });
}

TEST_CASE("a node that starts beside slow work refuses nothing") {
  over_seeds([](Run& run) {
    const Flow slow{.rate = run.pick({3.0, 20.0, 200.0}),
                    .work = run.pick({0.5, 1.0, 2.0, 5.0}),
                    .spread = run.pick({0.0, 0.3, 1.0, 2.0}),
                    .needs_worker = false};
    run.seldom(0.04, "refuses", Site(run).loses_any(20, {slow}));
  });
}

TEST_CASE("the first few answers of a slow route are not taken for an older queue") {
  over_seeds([](Run& run) {
    run.seldom(0.04, "refuses",
               Site(run).loses_any(10, {{.rate = 4, .work = 2, .needs_worker = false}}));
  });
}

TEST_CASE("a flood of slow batch work that needs no worker is served") {
  over_seeds([](Run& run) {
    const Flow batch{.rate = 120,
                     .part = 0.5,
                     .work = run.pick({0.5, 1.5, 4.0}),
                     .spread = 2,
                     .needs_worker = false};
    Site site(run);
    site.run(15, {{.rate = 40}});
    run.seldom(0.04, "refuses", site.loses_any(20, {{.rate = 40}, batch}));
  });
}

TEST_CASE("slow requests that begin to fail refuse no quick one on their route") {
  over_seeds([](Run& run) {
    const Flow quick{.rate = 8, .work = 0.03};
    Flow partner{.rate = 7, .work = 0.3, .needs_worker = false};
    Site site(run);
    site.run(15, {quick, partner});
    partner.ends = VisitEnd::Kind::kCutShort;
    run.seldom(0.04, "refuses", site.run(15, {quick, partner})[0] < 1);
  });
}

TEST_CASE("the backlog of a stall is served") {
  over_seeds([](Run& run) {
    Site site(run, run.pick({false, true}));
    site.run(10, {{.rate = 40}});
    site.stall(1.5);
    run.seldom(0.04, "refuses", site.loses_any(10, {{.rate = 40}}));
  });
}

// ---- stamps, and the queue before the middleware ----

TEST_CASE("false stamps refuse no other request") {
  over_seeds([](Run& run) {
    const double behind = run.pick({0.0, 0.6, 5.0, -5.0});
    const double range = run.pick({-1e6, -3.0, -0.5, 0.5, 3.0, 1e6});
    const Flow long_polls{.rate = 1, .route = 2, .work = 20, .needs_worker = false};
    const Flow honest{
        .rate = run.pick({0.5, 30.0}), .part = 0.5, .clock = [=](double) { return behind; }};
    const Flow forged{
        .rate = 50, .work = 0.01, .clock = [=](double chance) { return behind + range * chance; }};
    Site site(run);
    site.run(20, {honest});
    run.seldom(0.04, "refuses", site.run(40, {honest, forged, long_polls})[0] < 1);
  });
}

TEST_CASE("a second balancer with another clock may join, and take over") {
  over_seeds([](Run& run) {
    const double behind = run.pick({0.5, 1.0, 30.0, -1.0});
    Flow second{.rate = 20, .part = 0.5, .clock = [=](double) { return behind; }};
    Site site(run, true);
    site.run(10, {{.rate = 20}});
    run.seldom(0.04, "refuses when it joins", site.loses_any(10, {{.rate = 20}, second}));
    const std::vector<double> flooded =
        site.run(15, {{.rate = 80}, {.rate = 80, .clock = second.clock}});
    run.at_least(0.495, "answered for both", (flooded[0] + flooded[1]) / 2);  // half is possible
    site.run(5, {second});
    run.seldom(0.04, "refuses when it takes over", site.loses_any(40, {second}));
    second.rate = 160;
    run.at_least(0.49, "answered for it alone", site.run(15, {second})[0]);
  });
}

TEST_CASE("requests that tell no wait make no clock look like a queue, and hide no queue") {
  over_seeds([](Run& run) {
    const Flow direct{.rate = 30, .tells_wait = false};
    Flow late{.rate = 20,
              .clock = [behind = run.pick({1.0, 5.0, 15.0})](double) { return behind; }};
    Site site(run, true);
    site.run(5, {{.rate = 20}});
    site.run(20, {direct});
    run.seldom(0.04, "refuses", site.run(10, {direct, late})[1] < 1);
    late.rate = 160;
    run.at_least(0.315, "answered", site.run(20, {direct, late})[1]);
  });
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
  Workers workers;
  for (const double latency : {0.01, 0.2, 0.2, 0.2, 2.0}) {
    workers.learn({.count = 1, .ahead = 1, .latency = latency});
  }
  CHECK(workers.usual_latency() == doctest::Approx(0.2).epsilon(0.02));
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
