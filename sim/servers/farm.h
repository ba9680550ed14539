// Unequal servers behind a balancer, and the troubles that befall them. Times are in seconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/adaptive/scenario.h"

namespace brigade::sim::servers {

enum class Trouble : std::uint8_t {
  kNone,
  // Of one server.
  kSlow,
  kNeighbour,  // another process takes most of the CPU
  kMemory,
  kNetwork,
  kStalls,
  kHang,  // it begins no request, and reports nothing
  kHot,   // it is sent `factor` times what it can do
  // Of all.
  kAllOverloaded,
  kAllSlow,
};
const char* name_of(Trouble trouble);

// What may look like trouble at all servers, though nothing queues.
enum class Scare : std::uint8_t {
  kNone,
  kSlowDatabase,  // requests take `factor` times as long, and need no worker for that
  kFailingPartner,
  kHangUps,
  kEventStreams,
  kExports,    // a slow route gets most of the requests
  kResources,  // a heap fills the memory, and a job the idle CPU
};
const char* name_of(Scare scare);

// Requests that need no worker, beside those that do.
struct SideRoute {
  const char* name = "";
  double traffic = 0;  // as a multiple of the others
  double seconds = 0;
  double sigma = 0.3;
  bool cut_short = false;         // after that time, by a timeout or a hang-up
  bool streams = false;           // its first byte comes at once
  double rise = 0;                // of its time, for each second of the phase
  const char* visitor = nullptr;  // who sends all its requests; null: many do
  bool has_lock = false;  // that visitor's requests run one at a time, so they may be refused
};

struct Phase {
  Trouble trouble = Trouble::kNone;
  std::size_t seconds = 0;
  std::size_t server = 0;
  double factor = 1;  // of the time of a request, or of the traffic
  Scare scare = Scare::kNone;
  double patience = 1;  // a factor on the deadline
  std::vector<SideRoute> side_routes = {};

  [[nodiscard]] const char* name() const {
    return scare == Scare::kNone ? name_of(trouble) : name_of(scare);
  }
  [[nodiscard]] bool is_of_one() const {
    return trouble != Trouble::kNone && trouble < Trouble::kAllOverloaded;
  }
  [[nodiscard]] Trouble trouble_of(std::size_t number) const {
    return !is_of_one() || number == server ? trouble : Trouble::kNone;
  }
  [[nodiscard]] double slowdown_of(std::size_t number) const;
};

struct Farm {
  std::uint64_t seed = 1;
  std::vector<double> workers;  // of each server
  std::vector<double> loads;    // what each is sent in a calm phase, as a part of its capacity
  double work = 0.1;            // the mean time of a request
  double sigma = 0.3;           // of the logarithm of that time
  double deadline = 7.5;        // times `work`
  double cpu = 1;               // that a server uses when all its workers are busy
  double limit = 1;             // the rate, as a multiple of the capacity
  bool reports = true;          // clients report how their requests end
  bool names_routes = false;    // and waits, and they report at the first byte
  bool names_visitors = true;   // with the routes
  bool blocking = false;        // a request meets the limiter only when a worker takes it
  bool retries = true;          // the balancer offers a refused request to two more servers
  std::size_t page_routes = 1;  // among which the requests that need a worker are spread
  std::vector<Phase> phases;    // the first one is not scored

  // In requests per second, while healthy.
  [[nodiscard]] double capacity(std::size_t server) const { return workers[server] / work; }
  [[nodiscard]] double capacity() const;
  // What the balancer sends to each server first, per second.
  [[nodiscard]] std::vector<double> demands(const Phase& phase) const;
  // For adaptive::Server, whose phases then tell its workers, and for the cluster.
  [[nodiscard]] adaptive::Scenario service() const;
  [[nodiscard]] bucket::LimitSpec declared() const;
  [[nodiscard]] std::string describe() const;
};

// Three to eight servers, and three troubles with a calm phase after each. Where clients report,
// two scares come first.
Farm draw_farm(std::uint64_t seed);
// Five servers: one gets slow, one short of memory, and one too much traffic.
Farm chart_farm();

}  // namespace brigade::sim::servers
