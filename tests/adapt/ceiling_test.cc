// One node's ceiling in front of a modelled server.
#include "adapt/ceiling.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "adapt/round.h"
#include "base/prng.h"

namespace brigade::adapt::ceiling_test {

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
  bool hangs = false;
  bool counts_cpu = true;  // its busy workers show as CPU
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
  explicit Trial(const Server& with, std::uint64_t seed = 1) : server(with), rng_(seed) {
    ceiling.configure(1, {});
  }

  Seen run(double seconds) {
    Seen seen;
    free_at_.resize(server.workers);
    for (int left = static_cast<int>(seconds * 1000); left > 0; --left) {
      now_ = ++ms_ / 1000.0;
      for (; next_ <= now_; next_ -= std::log(1 - chance()) / server.demand * server.burst) {
        for (int i = 0; i < server.burst; ++i) {
          request(seen);
        }
      }
      busy_ += static_cast<double>(
          std::ranges::count_if(free_at_, [&](double at) { return at > now_; }));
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
  double chance() { return static_cast<double>(rng_.below(1U << 30U)) / (1U << 30U); }

  void request(Seen& seen) {
    ++seen.offered;
    if (ceiling.wait_for(1, 1, now()) > base::Duration::zero()) {
      return ceiling.refuse(1, 1);
    }
    ceiling.enter(1, now());
    ceiling.admitted(1);
    ++seen.admitted;
    if (server.hangs) {
      return;
    }
    double& free_at = *std::ranges::min_element(free_at_);
    const double ends = std::max(free_at, now_) + server.work * server.size(chance());
    const double took = ends - now_;
    free_at = free_at - now_ > (server.visitors_leave ? server.deadline : server.backlog) ? free_at
                                                                                          : ends;
    seen.in_time += took <= server.deadline ? 1 : 0;
    if (chance() < server.reported) {
      ends_.emplace(server.sees_visitors ? now_ + std::min(took, server.deadline) : ends, took);
    }
  }

  void report() {
    for (; !ends_.empty() && ends_.begin()->first <= now_; ends_.erase(ends_.begin())) {
      const double took = ends_.begin()->second;
      if (took <= server.deadline || !server.sees_visitors) {
        ceiling.flight().served(to_duration(took));
      } else if (server.visitors_leave) {
        ceiling.flight().left(to_duration(server.deadline));
      } else {
        ceiling.flight().failed(to_duration(server.deadline));
      }
    }
    ceiling.advance(now());
  }

  base::Prng rng_;
  int ms_ = 0;
  double now_ = 0;
  double next_ = 0;
  double busy_ = 0;
  std::vector<double> free_at_;
  std::multimap<double, double> ends_;
};

TEST_CASE("a healthy server is never throttled, however its requests vary and are reported") {
  const std::vector<std::function<double(double)>> sizes{
      Server().size, [](double chance) { return -std::log(1 - chance); },
      [](double chance) { return chance < 0.5 ? 0.01 : 2; },
      [](double chance) { return chance < 0.9 ? 0.01 : 10; }};
  for (std::size_t kind = 0; kind < sizes.size(); ++kind) {
    for (const double reported : {0.0, 0.3, 0.97, 1.0}) {
      CAPTURE(kind);
      CAPTURE(reported);
      Trial trial({.workers = 100, .deadline = 10, .reported = reported, .size = sizes[kind]},
                  kind);
      CHECK(trial.refuses_nothing(30));
      trial.server.demand = 0.2;
      CHECK(trial.refuses_nothing(30));
      trial.server.demand = 500;
      CHECK(trial.refuses_nothing(10));
      CHECK_FALSE(trial.ceiling.rate());
    }
  }
}

TEST_CASE("a healthy server is not throttled for bursts, nor for reports that come seldom") {
  Trial bursty({.demand = 5, .deadline = 10, .burst = 30});
  CHECK(bursty.refuses_nothing(300));
  for (const int every_ms : {1000, 5000}) {
    Trial seldom({.report_every_ms = every_ms});
    CHECK(seldom.refuses_nothing(60));
  }
}

TEST_CASE("each resource by itself relieves a server within 5 s, which is back within 15 s") {
  for (const auto& [load, cause] :
       std::vector<std::pair<ServiceLoad, Reason>>{{{.cpu = 1}, Reason::kCpu},
                                                   {{.memory = 0.93}, Reason::kMemory},
                                                   {{.network = 1}, Reason::kNetwork},
                                                   {{.stalls = 0.3}, Reason::kPressure}}) {
    for (const double reported : {0.0, 1.0}) {
      CAPTURE(to_text(cause));
      CAPTURE(reported);
      Trial trial({.demand = 300, .workers = 100, .reported = reported});
      trial.run(10);
      trial.server.load = load;
      trial.run(5);
      CHECK(trial.run(20).admitted < 150);
      CHECK(trial.ceiling.status().cause == cause);
      CHECK(trial.ceiling.strained());
      trial.server.load = {};
      trial.run(10);
      CHECK(trial.refuses_nothing(5));
      CHECK_FALSE(trial.ceiling.strained());
    }
  }
}

TEST_CASE("an overloaded server answers nearly its capacity in time") {
  for (const double deadline : {0.35, 1.0, 30.0}) {
    for (const double demand : {130.0, 1000.0}) {
      CAPTURE(deadline);
      CAPTURE(demand);
      Trial trial({.deadline = deadline});
      trial.run(10);
      trial.server.demand = demand;
      trial.run(8);
      CHECK(trial.run(90).in_time > 93);
      CHECK(trial.ceiling.status().latency < base::milliseconds(700));
    }
  }
}

TEST_CASE("without reports, the rate finds the capacity from the CPU") {
  Trial trial({.reported = 0});
  trial.run(10);
  trial.server.demand = 200;
  trial.run(8);
  CHECK(trial.run(30).in_time > 80);
  CHECK(trial.ceiling.status().cause == Reason::kCpu);
}

TEST_CASE("requests that a full server drops are not taken for its capacity") {
  Trial trial({.workers = 2, .work = 0.02, .deadline = 0.2, .reported = 0, .backlog = 0.3});
  trial.run(10);
  trial.server.demand = 300;
  trial.run(5);
  CHECK(trial.run(30).in_time > 70);
}

TEST_CASE("visitors who leave a slow server count as timeouts") {
  for (const double deadline : {0.6, 1.5}) {
    CAPTURE(deadline);
    Trial trial(
        {.demand = 9, .workers = 3, .work = 0.2, .deadline = deadline, .visitors_leave = true});
    trial.run(10);
    deadline > 1 ? trial.server.work = 0.8 : trial.server.demand = 40;
    trial.run(6);
    const Seen seen = trial.run(60);
    CHECK(seen.in_time > 0.7 * 3 / trial.server.work);
    CHECK(seen.in_time > 0.75 * seen.admitted);
  }
}

TEST_CASE("a node that starts beside a slow server relieves it") {
  for (const bool leave : {false, true}) {
    CAPTURE(leave);
    Trial trial({.demand = 20, .workers = 5, .work = 1, .deadline = 2, .visitors_leave = leave});
    trial.run(15);
    const Seen seen = trial.run(30);
    CHECK(seen.admitted < 7);
    CHECK(seen.in_time > 3);
  }
}

TEST_CASE("a node that starts beside a slow server bounds its queue, though it sees no timeout") {
  Trial trial({.demand = 30,
               .workers = 8,
               .work = 0.6,
               .deadline = 2,
               .sees_visitors = false,
               .counts_cpu = false});
  trial.run(15);
  CHECK(trial.run(20).in_time > 11);
  trial.server.work = 0.04;
  trial.run(20);
  CHECK(trial.ceiling.status().usual_latency < base::milliseconds(100));
  trial.server.work = 0.6;
  trial.run(5);
  CHECK(trial.run(20).in_time > 10);
}

TEST_CASE("servers that all get slower without a queue soon refuse nearly nothing") {
  for (const double work : {0.1, 0.16, 0.4}) {
    CAPTURE(work);
    Trial trial({.demand = 30, .workers = 500, .work = 0.02, .deadline = 2});
    trial.ceiling.set_all_troubled(true);
    trial.run(30);
    trial.server.work = work;
    trial.run(6);
    const Seen seen = trial.run(40);
    CHECK(seen.admitted > 0.99 * seen.offered);
  }
}

TEST_CASE("a jump of the latency is not taken as usual, by a new node or at little traffic") {
  for (const auto& [demand, healthy] : {std::pair(100.0, 1.0), std::pair(2.0, 120.0)}) {
    CAPTURE(demand);
    Trial trial({.demand = demand, .workers = 500, .work = 0.02, .deadline = 10});
    trial.run(healthy);
    trial.server.work = 0.5;
    trial.run(20);
    CHECK(trial.ceiling.status().cause == Reason::kLatency);
  }
}

TEST_CASE("slow routes may become the majority") {
  for (const std::uint64_t seed : {1U, 2U, 3U, 4U}) {
    Trial trial({.demand = 30,
                 .workers = 500,
                 .work = 0.01,
                 .deadline = 2,
                 .size = [](double chance) { return chance < 0.1 ? 40 : 1; }},
                seed);
    trial.run(30);
    trial.server.size = [](double chance) { return chance < 0.7 ? 40 : 1; };
    const Seen seen = trial.run(20);
    CHECK(seen.admitted > 0.98 * seen.offered);
  }
}

TEST_CASE("a change towards slow routes is no queue") {
  Trial trial({.demand = 20, .workers = 200, .work = 0.02, .deadline = 10});
  trial.run(60);
  trial.server.size = [](double chance) { return chance < 0.3 ? 75 : 1; };
  const Seen seen = trial.run(60);
  CHECK(seen.admitted > 0.995 * seen.offered);
}

TEST_CASE("a queue that was there from the start is not taken as usual") {
  Trial trial({.demand = 300, .deadline = 30});
  trial.run(40);
  CHECK(trial.run(20).in_time > 90);
  CHECK(trial.ceiling.status().latency < base::milliseconds(800));
}

TEST_CASE("a queue that grows over minutes is not taken as usual") {
  Trial trial({.deadline = 30, .counts_cpu = false});
  for (; trial.server.demand < 120; trial.server.demand += 1) {
    trial.run(5);
  }
  trial.run(60);
  CHECK(trial.ceiling.status().latency < base::milliseconds(800));
}

TEST_CASE("a server that is slow at any load is relieved, unless all are") {
  for (const bool all : {false, true}) {
    CAPTURE(all);
    Trial trial({.demand = 100, .workers = 500, .work = 0.05, .deadline = 10});
    trial.ceiling.set_all_troubled(all);
    trial.run(10);
    trial.server.work = 0.5;
    trial.run(5);
    CHECK((all || trial.run(5).admitted < 55));
    trial.run(10);
    const double admitted = trial.run(20).admitted;
    CHECK(admitted > (all ? 90 : 35));
    CHECK((all || admitted < 55));
    trial.server.work = 0.05;
    trial.run(10);
    CHECK(trial.refuses_nothing(5));
  }
}

TEST_CASE("memory that fewer requests do not free costs only a part of them") {
  Trial trial({.reported = 0});
  trial.server.load.memory = 0.92;
  trial.run(5);
  CHECK(trial.run(60).admitted == doctest::Approx(27).epsilon(0.1));
  trial.ceiling.set_all_troubled(true);
  trial.run(1);
  CHECK(trial.refuses_nothing(20));
  trial.server.load.memory = 0.99;  // it still rises
  trial.run(2);
  CHECK(trial.run(2).admitted < 25);
}

TEST_CASE("a neighbour that fills every server's CPU causes no outage") {
  for (const double reported : {0.0, 1.0}) {
    Trial trial({.reported = reported});
    trial.ceiling.set_all_troubled(true);
    trial.run(30);
    trial.server.load.cpu = 1;
    CHECK(trial.run(30).admitted > 50);
  }
}

TEST_CASE("a server that hangs gets only the floor, and is back with its first answers") {
  Trial trial({});
  trial.ceiling.configure(3, {});
  trial.run(10);
  trial.server.hangs = true;
  trial.run(5);
  CHECK(trial.run(4).admitted == doctest::Approx(3).epsilon(0.4));
  CHECK(trial.run(120).admitted == doctest::Approx(3).epsilon(0.1));
  CHECK(trial.ceiling.status().cause == Reason::kSilence);
  trial.server.hangs = false;
  trial.run(6);
  CHECK(trial.refuses_nothing(5));
}

TEST_CASE("clients that stop reporting are not throttled for good") {
  Trial trial({});
  trial.run(10);
  trial.server.reported = 0;
  trial.ceiling.set_all_troubled(true);
  CHECK(trial.run(30).admitted > 55);
  trial.ceiling.set_all_troubled(false);
  trial.run(580);
  CHECK(trial.refuses_nothing(30));
}

TEST_CASE("a few reports do not make a long silence count as a hang") {
  Trial trial({});
  trial.run(0.1);
  trial.server.reported = 0;
  trial.run(20);
  CHECK(trial.refuses_nothing(10));
}

TEST_CASE("a hang is forgotten while nobody asks") {
  Trial trial({});
  trial.run(10);
  trial.server.hangs = true;
  trial.run(10);
  REQUIRE(trial.ceiling.status().cause == Reason::kSilence);
  trial.ceiling.advance(trial.now() + base::seconds(11));
  CHECK_FALSE(trial.ceiling.rate());
}

TEST_CASE("a latency that the limit accepts is no trouble") {
  Trial trial({.workers = 500, .deadline = 10});
  trial.ceiling.configure(1, base::seconds(3));
  trial.run(10);
  trial.server.work = 1;
  trial.run(5);
  CHECK(trial.refuses_nothing(20));
}

TEST_CASE("open requests are counted, and forgotten by age") {
  OpenRequests open;
  const auto at = [](std::int64_t ms) { return base::TimePoint(base::milliseconds(ms)); };
  for (std::int64_t ms = 0; ms < 1000; ++ms) {
    open.forget_older(base::seconds(1), at(ms));
    open.add(at(ms));
  }
  open.end_oldest();
  open.withdraw_newest();
  CHECK(open.count() == 998);
  open.forget_older(base::seconds(1), at(1500));
  CHECK(open.count() >= 499);
  CHECK(open.count() < 570);
  open.forget_older(base::seconds(1), at(3000));
  open.end_oldest();
  open.withdraw_newest();
  CHECK(open.count() == 0);
}

}  // namespace brigade::adapt::ceiling_test
