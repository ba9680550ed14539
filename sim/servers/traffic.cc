#include "sim/servers/traffic.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "adapt/round.h"
#include "sim/adaptive/server.h"

namespace brigade::sim::servers {
namespace {

using adaptive::Limiter;
using adaptive::Server;

constexpr double kSampleEvery = 0.25;
constexpr double kTakesRequest = 0.0005;
constexpr std::size_t kOffers = 3;
constexpr std::size_t kVisitors = 97;
constexpr double kLongQueue = 3;  // requests for each worker: the next takes four times as long
constexpr double kBacklog = 2;    // deadlines of work; a server drops what comes beyond that

// `busy`: the part of its workers.
adapt::ServiceLoad load_of(const Farm& farm, const Phase& phase, std::size_t server, double busy) {
  const double slowdown = phase.slowdown_of(server);
  adapt::ServiceLoad load{.cpu = farm.cpu * busy, .memory = 0.3, .network = 0.1 * busy};
  const Trouble trouble = phase.trouble_of(server);
  if (phase.scare == Scare::kResources && server > 0) {
    load = {.cpu = 1, .memory = 0.93};
  } else if (trouble == Trouble::kNeighbour) {
    load.cpu = 1;
  } else if (trouble == Trouble::kMemory) {
    load.memory = 0.97;
  } else if (trouble == Trouble::kNetwork) {
    load.network = busy;
    load.cpu /= slowdown;
  } else if (trouble == Trouble::kStalls) {
    load.stalls = busy * (1 - 1 / slowdown);
    load.cpu /= slowdown;
  }
  return load;
}

class Traffic {
 public:
  Traffic(const Farm& farm, Limiter& limiter)
      : farm_(farm),
        limiter_(limiter),
        service_(farm.service()),
        arrivals_(farm.seed + (1ULL << 32U)),
        work_(farm.seed + (2ULL << 32U)),
        sides_(farm.seed + (3ULL << 32U)),
        listening_(farm.workers.size()),
        worked_(farm.workers.size()) {
    for (std::size_t number = 0; number < farm.workers.size(); ++number) {
      servers_.emplace_back(number, service_, limiter, work_);
    }
  }

  Record run() {
    double end = 0;
    for (const Phase& phase : farm_.phases) {
      limiter_.after(end, [this, &phase, end] { enter(phase, end); });
      end += static_cast<double>(phase.seconds);
    }
    limiter_.after(kSampleEvery, [this] { sample(); });
    record_.broken = limiter_.run_until(end + deadline());
    return std::move(record_);
  }

 private:
  struct Request {
    Second* second = nullptr;
    double sent = 0;
    std::vector<std::size_t> servers;  // to which it may still be offered, the next one last
    Limiter::Report report = {};       // while a server has it
    double deadline = 0;
  };
  struct ListenQueue {
    std::deque<std::shared_ptr<Request>> requests;
    double taken = 0;  // by workers
  };

  [[nodiscard]] double deadline() const { return farm_.deadline * farm_.work; }

  void enter(const Phase& phase, double start) {
    phase_ = &phase;
    phase_ends_ = start + static_cast<double>(phase.seconds);
    std::vector<Second>& seconds = record_.phases.emplace_back(
        phase.seconds, Second{.servers = std::vector<Second::AtServer>(servers_.size())});
    const std::vector<double> demands = farm_.demands(phase);
    for (Server& server : servers_) {
      const std::size_t number = server.number();
      server.enter({.workers = farm_.workers[number],
                    .work = phase.slowdown_of(number),
                    .delay = phase.scare == Scare::kSlowDatabase ? phase.factor - 1 : 0,
                    .hung = phase.trouble_of(number) == Trouble::kHang});
      double at = 0;
      while ((at += arrivals_.exponential(1 / demands[number])) < phase_ends_ - start) {
        const auto request = std::make_shared<Request>(
            Request{.second = &seconds.at(static_cast<std::size_t>(at)),
                    .sent = start + at,
                    .servers = draw_servers(number),
                    .deadline = start + at + phase.patience * deadline()});
        ++request->second->arrived;
        limiter_.after(at, [this, request] { offer(request); });
      }
      for (const SideRoute& route : phase.side_routes) {
        send_beside(route, server, seconds);
      }
    }
  }

  void send_beside(const SideRoute& route, const Server& server, std::span<Second> seconds) {
    const std::size_t number = server.number();
    const double rate = route.traffic * farm_.loads[number] * farm_.capacity(number);
    const auto unlocked_at = std::make_shared<double>();
    double at = 0;
    while ((at += sides_.exponential(1 / rate)) < static_cast<double>(seconds.size())) {
      Second::AtServer& counts = seconds[static_cast<std::size_t>(at)].servers[number];
      const bool at_once = route.streams && farm_.names_routes;
      const double takes =
          at_once ? 0.002 : route.seconds * sides_.lognormal(route.sigma) + route.rise * at;
      const auto answered = [this, &counts, &route, unlocked_at, takes,
                             ok = at_once || !route.cut_short](const Limiter::Report& report) {
        const double latency = std::max(*unlocked_at - limiter_.now(), 0.0) + takes;
        if (!route.has_lock) {
          ++counts.side_offered;
          counts.side_refused += report ? 0 : 1;
        } else if (report) {
          *unlocked_at = limiter_.now() + latency;
        }
        if (report) {
          limiter_.after(latency, [report, ok, latency] { report(ok, latency); });
        }
      };
      limiter_.after(at, [this, &server, &route, answered] {
        // It costs no token, so that only a ceiling can refuse it.
        limiter_.ask_with(
            server,
            {.cost = {}, .arrival = arrival_at(server, route.name, limiter_.now(), route.visitor)},
            answered);
      });
    }
  }

  // The servers' clocks are seconds apart. Up to four processes share a server's workers.
  [[nodiscard]] node::Arrival arrival_at(const Server& server, const char* route, double sent,
                                         const char* visitor = nullptr) {
    const std::string process = "#" + std::to_string(++named_ % (1 + farm_.seed % 4));
    const std::string sender = visitor != nullptr ? visitor : std::to_string(named_ % kVisitors);
    const base::Duration skew = base::seconds(3 * static_cast<std::int64_t>(server.number()) - 3);
    return farm_.names_routes
               ? node::Arrival{.route = node::route_of(route + process,
                                                       farm_.names_visitors ? sender : ""),
                               .queued = base::Duration(0),
                               .stamped = adapt::to_duration(limiter_.now() - sent) + skew}
               : node::Arrival();
  }

  std::vector<std::size_t> draw_servers(std::size_t first) {
    std::vector<std::size_t> order{first};
    while (farm_.retries && order.size() < std::min(kOffers, servers_.size())) {
      if (const std::size_t next = arrivals_.index(servers_.size());
          std::ranges::count(order, next) == 0) {
        order.insert(order.begin(), next);
      }
    }
    return order;
  }

  void offer(const std::shared_ptr<Request>& request) {
    Server& server = servers_[request->servers.back()];
    request->servers.pop_back();
    ++request->second->servers[server.number()].offered;
    if (!farm_.blocking) {
      return ask(request, server);
    }
    listening_[server.number()].requests.push_back(request);
    take_next(server, 0);
  }

  void take_next(Server& server, double freed) {
    ListenQueue& queue = listening_[server.number()];
    queue.taken -= freed;
    if (!queue.requests.empty() && queue.taken < farm_.workers[server.number()]) {
      ++queue.taken;
      limiter_.after(kTakesRequest,
                     [this, request = queue.requests.front(), &server] { ask(request, server); });
      queue.requests.pop_front();
    }
  }

  void ask(const std::shared_ptr<Request>& request, Server& server) {
    const std::string route = "page" + std::string(++paged_ % farm_.page_routes, '+');
    const node::AcquireRequest page{.arrival = arrival_at(server, route.c_str(), request->sent)};
    limiter_.ask_with(server, page, [this, request, &server](Limiter::Report report) {
      if (report) {
        request->report = std::move(report);
        call(request, server);
        return;
      }
      const std::size_t number = server.number();
      const auto present =
          static_cast<double>(server.requests() + listening_[number].requests.size());
      if (present >= kLongQueue * farm_.workers[number]) {
        ++request->second->servers[number].refused_with_queue;
      }
      if (farm_.blocking) {
        take_next(server, 1);
      }
      if (!request->servers.empty()) {
        limiter_.after(0, [this, request] { offer(request); });
      }
    });
  }

  void call(const std::shared_ptr<Request>& request, Server& server) {
    ++request->second->servers[server.number()].admitted;
    record_.admissions.push_back(limiter_.now());
    if (farm_.blocking) {
      return server.serve([this, request, &server, began = limiter_.now()](bool ok) {
        request->second->in_time += limiter_.now() <= request->deadline ? 1 : 0;
        request->report(ok, limiter_.now() - began);
        take_next(server, 1);
      });
    }
    const auto end = [this, request, number = server.number()](bool ok) {
      finish(*request, number, ok);
    };
    limiter_.after(std::max(0.0, request->deadline - limiter_.now()), [end] { end(false); });
    if (static_cast<double>(server.requests()) < kBacklog * phase_->patience * deadline() *
                                                     farm_.capacity(server.number()) /
                                                     phase_->slowdown_of(server.number())) {
      server.serve(end);
    }
  }

  void finish(Request& request, std::size_t server, bool ok) {
    const Limiter::Report report = std::exchange(request.report, nullptr);
    if (!report) {
      return;
    }
    request.second->in_time += ok ? 1 : 0;
    if (farm_.reports) {
      const bool hangs = phase_->trouble_of(server) == Trouble::kHang;
      const double delay = hangs ? std::max(0.0, phase_ends_ - limiter_.now()) : 0;
      limiter_.after(delay, [report, ok, latency = limiter_.now() + delay - request.sent] {
        report(ok, latency);
      });
    }
  }

  void sample() {
    for (const Server& server : servers_) {
      const std::size_t number = server.number();
      const double worked = server.worked() - std::exchange(worked_[number], server.worked());
      const double busy = worked / kSampleEvery / farm_.workers[number];
      limiter_.sampled(server, load_of(farm_, *phase_, number, busy));
    }
    limiter_.after(kSampleEvery, [this] { sample(); });
  }

  const Farm& farm_;
  Limiter& limiter_;
  const adaptive::Scenario service_;
  adaptive::Dice arrivals_;
  adaptive::Dice work_;
  adaptive::Dice sides_;
  std::deque<Server> servers_;
  std::vector<ListenQueue> listening_;
  std::vector<double> worked_;  // by each, at the last sample
  const Phase* phase_ = nullptr;
  double phase_ends_ = 0;
  std::size_t named_ = 0;
  std::size_t paged_ = 0;
  Record record_;
};

}  // namespace

Record send_traffic(const Farm& farm, Limiter& limiter) {
  return Traffic(farm, limiter).run();
}

double goodput(std::span<const Second> seconds) {
  double arrived = 0;
  double in_time = 0;
  for (const Second& second : seconds) {
    arrived += second.arrived;
    in_time += second.in_time;
  }
  return in_time / std::max(arrived, 1.0);
}

}  // namespace brigade::sim::servers
