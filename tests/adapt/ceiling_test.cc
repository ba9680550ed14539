// One node's ceiling in front of a modelled server.
#include "adapt/ceiling.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <queue>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "adapt/round.h"
#include "base/prng.h"
#include "tests/adapt/rates.h"

namespace brigade::adapt::ceiling_test {

using rates::over_seeds;
using rates::Run;

// Ten workers that need 0.1 s for a request: a capacity of 100/s.
struct Server {
  double demand = 60;
  std::size_t workers = 10;
  double work = 0.1;
  double deadline = 1;
  double reported = 1;  // the part of the requests
  int report_every_ms = 100;
  int burst = 1;                // requests that arrive together
  double backlog = 1000;        // seconds of work; it drops what is beyond that
  bool visitors_leave = false;  // at the deadline, and their work is dropped
  bool sees_visitors = true;    // otherwise late answers are reported as served, when they end
  bool counts_cpu = true;       // its busy workers show as CPU
  ServiceLoad load = {};
  std::function<double(double)> size = [](double chance) { return 0.7 + 0.6 * chance; };
};

// Per second.
struct Seen {
  double offered = 0;
  double admitted = 0;
  double in_time = 0;
};

class Trial {
 public:
  Trial(const Run& run, const Server& with) : server(with), rng_(run.seed()) {
    ceiling.configure(1, {});
  }

  Seen run(double seconds) {
    Seen seen;
    for (int left = static_cast<int>(seconds * 1000); left > 0; left -= kStepMs) {
      ms_ += kStepMs;
      now_ = ms_ / 1000.0;
      while (!busy_until_.empty() && busy_until_.top() <= now_) {
        busy_until_.pop();
      }
      for (; next_ <= now_; next_ -= std::log(1 - chance()) / server.demand * server.burst) {
        for (int i = 0; i < server.burst; ++i) {
          request(seen);
        }
      }
      busy_ += kStepMs * static_cast<double>(busy_until_.size());
      if (ms_ % server.report_every_ms == 0) {
        report();
      }
      if (ms_ % 250 == 0) {
        ServiceLoad load = server.load;
        const double cpu = std::exchange(busy_, 0) / 250 / static_cast<double>(server.workers);
        load.cpu = std::max(load.cpu, server.counts_cpu ? cpu : 0);
        ceiling.sampled(load, now());
      }
    }
    return {seen.offered / seconds, seen.admitted / seconds, seen.in_time / seconds};
  }
  bool refuses_nothing(double seconds) {
    const Seen seen = run(seconds);
    return seen.admitted == seen.offered;
  }
  [[nodiscard]] base::TimePoint now() const { return base::TimePoint(to_duration(now_)); }

  Server server;
  Ceiling ceiling{base::TimePoint()};

 private:
  static constexpr int kStepMs = 2;

  double chance() { return static_cast<double>(rng_.next() >> 34U) / (1U << 30U); }

  void request(Seen& seen) {
    ++seen.offered;
    if (ceiling.wait_for({}, now()) > base::Duration::zero()) {
      ceiling.refuse({});
      return;
    }
    ceiling.enter(1);
    ceiling.admitted(1, 0, now());
    ++seen.admitted;
    const bool waits = busy_until_.size() == server.workers;
    const double free_at = waits ? busy_until_.top() : now_;
    const double ends = std::max(free_at, now_) + server.work * server.size(chance());
    const double took = ends - now_;
    if (free_at - now_ <= (server.visitors_leave ? server.deadline : server.backlog)) {
      if (waits) {
        busy_until_.pop();
      }
      busy_until_.push(ends);
    }
    seen.in_time += took <= server.deadline ? 1 : 0;
    if (chance() < server.reported) {
      ends_.emplace(server.sees_visitors ? now_ + std::min(took, server.deadline) : ends, took);
    }
  }

  void report() {
    for (; !ends_.empty() && ends_.begin()->first <= now_; ends_.erase(ends_.begin())) {
      const double took = ends_.begin()->second;
      const VisitEnd timeout{.kind = VisitEnd::Kind::kCutShort, .latency = server.deadline};
      const bool served = took <= server.deadline || !server.sees_visitors;
      ceiling.report(served ? VisitEnd{.latency = took} : timeout, now());
    }
    ceiling.advance(now());
  }

  base::Prng rng_;
  int ms_ = 0;
  double now_ = 0;
  double next_ = 0;
  double busy_ = 0;
  std::priority_queue<double, std::vector<double>, std::greater<>> busy_until_;
  std::multimap<double, double> ends_;
};

TEST_CASE("a healthy server is not throttled, however its requests vary and are reported") {
  over_seeds([](Run& run) {
    const auto size = run.pick<std::function<double(double)>>(
        {Server().size, [](double chance) { return -std::log(1 - chance); },
         [](double chance) { return chance < 0.5 ? 0.01 : 2; },
         [](double chance) { return chance < 0.9 ? 0.01 : 10; }});
    Trial trial(run, {.workers = 100,
                      .deadline = 10,
                      .reported = run.pick({0.0, 0.3, 0.97, 1.0}),
                      .size = size});
    bool is_open = trial.refuses_nothing(30);
    trial.server.demand = 0.2;
    is_open = is_open && trial.refuses_nothing(30);
    trial.server.demand = 500;
    run.mostly(0.96, "refuses nothing",
               is_open && trial.refuses_nothing(10) && !trial.ceiling.rate());
  });
}

TEST_CASE("a healthy server is not throttled for bursts, nor for reports that come seldom") {
  over_seeds([](Run& run) {
    Trial bursty(run, {.demand = 5, .deadline = 10, .burst = 30});
    run.mostly(0.96, "refuses no burst", bursty.refuses_nothing(100));
    Trial seldom(run, {.report_every_ms = run.pick({1000, 5000})});
    run.mostly(0.96, "refuses nothing between reports", seldom.refuses_nothing(40));
  });
}

TEST_CASE("a full resource relieves a server within 5 s, unless reports show that nothing queues") {
  over_seeds([](Run& run) {
    const auto [load, cause] =
        run.pick<std::pair<ServiceLoad, Reason>>({{{.cpu = 1}, Reason::kCpu},
                                                  {{.memory = 0.93}, Reason::kMemory},
                                                  {{.network = 1}, Reason::kNetwork},
                                                  {{.stalls = 0.3}, Reason::kPressure}});
    Trial reported(run, {.demand = 100, .workers = 100});
    reported.run(10);
    reported.server.load = load;
    run.mostly(0.96, "refuses nothing with reports", reported.refuses_nothing(15));

    Trial trial(run, {.demand = 300, .workers = 100, .reported = 0});
    trial.run(10);
    trial.server.load = load;
    trial.run(5);
    run.mostly(0.96, "relieves",
               trial.run(20).admitted < 150 && trial.ceiling.status().cause == cause &&
                   trial.ceiling.strained());
    trial.server.load = {};
    trial.run(10);
    run.mostly(0.96, "recovers", trial.refuses_nothing(5) && !trial.ceiling.strained());
  });
}

TEST_CASE("with reports, memory refuses only while it keeps rising") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 30});
    trial.run(1);
    trial.server.load.memory = 0.93;
    bool is_open = trial.refuses_nothing(5);
    for (int second = 0; second < 60; ++second) {
      trial.server.load.memory = 0.93 - 0.005 * ((60 - second) % 10);  // a collector's cycles
      is_open = trial.refuses_nothing(1) && is_open;
    }
    run.mostly(0.96, "refuses nothing before", is_open);
    for (int second = 0; second < 8; ++second) {
      trial.server.load.memory += 0.006;
      trial.run(1);
    }
    run.mostly(0.96, "relieves",
               trial.ceiling.status().cause == Reason::kMemory && trial.ceiling.rate() < 20);
    trial.run(5);
    run.mostly(0.96, "recovers", trial.refuses_nothing(20));
  });
}

TEST_CASE("an overloaded server answers nearly its capacity in time") {
  over_seeds([](Run& run) {
    Trial trial(run, {.deadline = run.pick({0.35, 1.0, 30.0})});
    trial.run(10);
    trial.server.demand = run.pick({130, 1000});
    trial.run(8);
    run.at_least(0.89, "of the capacity", trial.run(25).in_time / 100);
    run.mostly(0.715, "has a short queue",
               trial.ceiling.status().latency < base::milliseconds(700));
  });
}

TEST_CASE("without reports, the rate finds the capacity from the CPU") {
  over_seeds([](Run& run) {
    Trial trial(run, {.reported = 0});
    trial.run(10);
    trial.server.demand = 200;
    trial.run(8);
    run.at_least(0.85, "of the capacity", trial.run(30).in_time / 100);
    run.mostly(0.96, "blames the CPU", trial.ceiling.status().cause == Reason::kCpu);
  });
}

TEST_CASE("requests that a full server drops are not taken for its capacity") {
  over_seeds([](Run& run) {
    Trial trial(run, {.workers = 2, .work = 0.02, .deadline = 0.2, .reported = 0, .backlog = 0.3});
    trial.run(10);
    trial.server.demand = 300;
    trial.run(5);
    run.at_least(0.835, "of the capacity", trial.run(30).in_time / 100);
  });
}

TEST_CASE("visitors who leave a slow server count as timeouts") {
  over_seeds([](Run& run) {
    const double deadline = run.pick({0.6, 1.5});
    Trial trial(
        run,
        {.demand = 9, .workers = 3, .work = 0.2, .deadline = deadline, .visitors_leave = true});
    trial.run(10);
    deadline > 1 ? trial.server.work = 0.8 : trial.server.demand = 40;
    trial.run(6);
    const Seen seen = trial.run(60);
    run.at_least(0.85, "of the capacity", seen.in_time * trial.server.work / 3);
    run.at_least(0.865, "of the admitted", seen.in_time / seen.admitted);
  });
}

TEST_CASE("a node that starts beside a slow server relieves it") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 20,
                      .workers = 5,
                      .work = 1,
                      .deadline = 2,
                      .visitors_leave = run.pick({false, true})});
    trial.run(15);
    const Seen seen = trial.run(30);
    run.mostly(0.89, "relieves", seen.admitted < 7);
    run.at_least(0.76, "of the capacity", seen.in_time / 5);
  });
}

TEST_CASE("a node that starts beside a slow server bounds its queue, though it sees no timeout") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 30,
                      .workers = 8,
                      .work = 0.6,
                      .deadline = 2,
                      .sees_visitors = false,
                      .counts_cpu = false});
    trial.run(15);
    run.at_least(0.925, "of the capacity", trial.run(20).in_time * 0.6 / 8);
    trial.server.work = 0.04;
    trial.run(20);
    run.mostly(0.96, "learns the usual latency",
               trial.ceiling.status().usual_latency < base::milliseconds(100));
    trial.server.work = 0.6;
    trial.run(5);
    run.at_least(0.92, "of the capacity, the next time", trial.run(20).in_time * 0.6 / 8);
  });
}

TEST_CASE("a server that gets slower without a queue refuses nothing") {
  over_seeds([](Run& run) {
    const double work = run.pick({0.1, 0.16, 0.4, 1.2});
    const int steps = run.pick({1, 20});
    Trial trial(run, {.demand = 30, .workers = 500, .work = 0.02, .deadline = 2});
    trial.run(30);
    bool is_open = true;
    for (int step = 1; step <= steps; ++step) {
      trial.server.work = std::lerp(0.02, work, 1.0 * step / steps);
      is_open = trial.refuses_nothing(0.5) && is_open;
    }
    run.mostly(0.96, "refuses nothing", is_open && trial.refuses_nothing(30));
  });
}

TEST_CASE("a server that gets 2 to 20 times slower keeps a short queue, and is back within 5 s") {
  over_seeds([](Run& run) {
    const unsigned workers = run.pick({2U, 4U, 16U});
    const double slowdown = run.pick({2, 4, 6, 10, 20});
    const double capacity = workers / 0.05;
    Trial trial(run, {.demand = 0.65 * capacity,
                      .workers = workers,
                      .work = 0.05,
                      .deadline = 1.2 + 0.1 * slowdown,
                      .sees_visitors = false});
    trial.ceiling.configure(0.1, {});  // the usual floor is half of what the slowest can do
    trial.run(15);
    trial.server.work *= slowdown;
    trial.run(10 + 5 * slowdown);  // the backlog from before the first slow answers
    run.at_least(0.905, "of the capacity", trial.run(30).in_time * slowdown / capacity);
    trial.server.work /= slowdown;
    trial.run(5);
    run.mostly(0.94, "recovers", trial.refuses_nothing(5));
  });
}

TEST_CASE("slow routes may become the majority") {
  over_seeds([](Run& run) {
    Trial trial(
        run, {.demand = 30, .workers = 500, .work = 0.01, .deadline = 2, .size = [](double chance) {
                return chance < 0.1 ? 40 : 1;
              }});
    trial.run(30);
    trial.server.size = [](double chance) { return chance < 0.7 ? 40 : 1; };
    const Seen seen = trial.run(20);
    run.at_least(0.96, "admitted", seen.admitted / seen.offered);
  });
}

TEST_CASE("a change towards slow routes is no queue") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 20, .workers = 200, .work = 0.02, .deadline = 10});
    trial.run(30);
    trial.server.size = [](double chance) { return chance < 0.3 ? 75 : 1; };
    const Seen seen = trial.run(40);
    run.at_least(0.96, "admitted", seen.admitted / seen.offered);
  });
}

TEST_CASE("a queue that was there from the start is not taken as usual") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 300, .deadline = 30});
    trial.run(40);
    run.at_least(0.955, "of the capacity", trial.run(10).in_time / 100);
    run.mostly(0.95, "has a short queue", trial.ceiling.status().latency < base::milliseconds(800));
  });
}

TEST_CASE("a queue that grows over minutes is not taken as usual") {
  over_seeds([](Run& run) {
    Trial trial(run, {.demand = 80, .deadline = 30, .counts_cpu = false});
    for (int demand = 80; demand <= 120; ++demand) {
      trial.server.demand = demand;
      trial.run(3);
    }
    trial.run(20);
    run.mostly(0.865, "has a short queue",
               trial.ceiling.status().latency < base::milliseconds(800));
  });
}

TEST_CASE("timeouts and hang-ups without a queue refuse nothing") {
  over_seeds([](Run& run) {
    Trial trial(run, {.workers = 5000, .work = 0.03});
    trial.run(15);
    trial.server.size = [part = run.pick({0.2, 0.5, 0.9, 1.0})](double chance) {
      return chance < part ? 100 : 1;
    };
    run.mostly(0.96, "refuses nothing", trial.refuses_nothing(30));
  });
}

TEST_CASE("memory that fewer requests do not free costs only a part of them") {
  over_seeds([](Run& run) {
    Trial trial(run, {.reported = 0});
    trial.server.load.memory = 0.92;
    trial.run(5);
    run.mostly(0.96, "admits 45 %", std::abs(trial.run(60).admitted - 27) < 3);
    trial.ceiling.set_all_troubled(true);
    trial.run(1);
    run.mostly(0.96, "refuses nothing if all are alike", trial.refuses_nothing(20));
    trial.server.load.memory = 0.99;  // it still rises
    trial.run(2);
    run.mostly(0.96, "refuses while it rises", trial.run(2).admitted < 25);
  });
}

TEST_CASE("a neighbour that fills every server's CPU causes no outage") {
  over_seeds([](Run& run) {
    Trial trial(run, {.reported = run.pick({0.0, 1.0})});
    trial.ceiling.set_all_troubled(true);
    trial.run(30);
    trial.server.load.cpu = 1;
    const Seen seen = trial.run(30);
    run.at_least(0.935, "admitted", seen.admitted / seen.offered);
  });
}

TEST_CASE("clients that stop reporting are not throttled, and resources then count again") {
  over_seeds([](Run& run) {
    Trial trial(run, {});
    trial.run(10);
    trial.server.demand = 200;
    run.seldom(0.04, "admits a flood", trial.refuses_nothing(10));
    trial.server.demand = 50;
    trial.server.reported = 0;
    trial.run(5);
    run.mostly(0.96, "refuses nothing without reports", trial.refuses_nothing(30));
    trial.server.load.memory = 0.95;
    run.seldom(0.04, "ignores full memory", trial.refuses_nothing(5));
  });
}

TEST_CASE("a flood of a lower class leaves the floor to the highest") {
  Ceiling ceiling{base::TimePoint()};
  const auto passes = [&](double part, int tenth) {
    const Visit visit{.part = part, .route = 1, .queued = 5 + tenth};
    const bool has_room =
        ceiling.wait_for(visit, base::TimePoint(to_duration(tenth / 10.0))) == base::Duration(0);
    has_room ? ceiling.enter(1) : void(ceiling.refuse(visit));
    return has_room;
  };
  int lower = 0;
  for (int tenth = 1; tenth < 600; ++tenth) {
    lower += passes(0.5, tenth) ? 1 : 0;
    CHECK((tenth % 47 != 0 || passes(1, tenth)));
  }
  CHECK(lower > 45);
  CHECK(lower < 60);
}

TEST_CASE("a latency that the limit accepts is no trouble") {
  over_seeds([](Run& run) {
    Trial trial(run, {.deadline = 10});
    trial.ceiling.configure(1, base::seconds(3));
    trial.run(10);
    trial.server.demand = 200;
    run.mostly(0.96, "admits a short queue", trial.refuses_nothing(2));
    run.seldom(0.04, "admits a long one", trial.refuses_nothing(3));
  });
}

TEST_CASE("a middleware's first requests pass at an idle server whose CPU is full") {
  base::TimePoint now;
  Ceiling ceiling(now);
  for (int i = 0; i < 20; ++i) {
    now += base::milliseconds(250);
    ceiling.sampled({.cpu = 1}, now);
  }
  REQUIRE(ceiling.rate().has_value());
  // Until it has read an answer, it does not know that the limit has ceilings.
  for (int i = 0; i < 40; ++i) {
    const Visit visit = i < 15 ? Visit() : Visit{.route = 1, .queued = 0};
    now += base::milliseconds(100);
    ceiling.sampled({.cpu = 1}, now);
    CHECK(ceiling.wait_for(visit, now) == base::Duration::zero());
    ceiling.enter(1);
    ceiling.admitted(1, visit.route, now);
  }
}

}  // namespace brigade::adapt::ceiling_test
