#include "sim/servers/contenders.h"

#include <functional>
#include <map>
#include <utility>

#include "sim/adaptive/cluster_limiter.h"
#include "sim/adaptive/yardsticks.h"

namespace brigade::sim::servers {
namespace {

using adaptive::Server;
using Rule = std::function<bool(const Server&, double now)>;

constexpr double kTunedTo = 0.9;

class ByRule final : public adaptive::Alone {
 public:
  explicit ByRule(Rule admits) : admits_(std::move(admits)) {}

  void ask(const Server& server, Answer answer) override {
    answer(admits_(server, now()) ? Report([](bool, double) {}) : Report());
  }

 private:
  Rule admits_;
};

Record by_rule(Farm farm, Rule admits) {
  // These stand before the listen queue, and know which requests need a worker.
  farm.blocking = false;
  for (Phase& phase : farm.phases) {
    phase.side_routes.clear();
  }
  ByRule limiter(std::move(admits));
  return send_traffic(farm, limiter);
}

// A longer queue absorbs more bursts, and makes more answers late. It tries several.
Record by_oracle(const Farm& farm) {
  Record best;
  for (const double patience : {0.1, 0.25, 0.45, 0.7}) {
    Record tried = by_rule(farm, [&](const Server& server, double) {
      const double ahead =
          static_cast<double>(server.requests()) + 1 - static_cast<double>(server.workers());
      const double spare = std::max(farm.deadline * farm.work - server.unloaded_latency(),
                                    server.unloaded_latency());
      return server.capacity() > 0 && ahead <= patience * spare * server.capacity();
    });
    best.phases.resize(tried.phases.size());
    for (std::size_t i = 0; i < tried.phases.size(); ++i) {
      if (goodput(tried.phases[i]) >= goodput(best.phases[i])) {
        best.phases[i] = std::move(tried.phases[i]);
      }
    }
  }
  return best;
}

// A burst is what the servers can work off in half of the deadline.
Record by_buckets(const Farm& farm, bool for_each) {
  std::map<std::size_t, adaptive::Pace> buckets;
  return by_rule(farm, [&](const Server& server, double now) {
    const double rate = kTunedTo * (for_each ? farm.capacity(server.number()) : farm.capacity());
    return buckets[for_each ? server.number() : 0].take(now, rate,
                                                        rate * farm.deadline * farm.work / 2);
  });
}

Record by_brigade(const Farm& farm) {
  const adaptive::Scenario service = farm.service();
  adaptive::ClusterLimiter cluster(service, farm.declared(), farm.seed);
  Record record = send_traffic(farm, cluster);
  record.hash = cluster.hash();
  return record;
}

}  // namespace

Contest::Contest(const Farm& farm)
    : oracle(by_oracle(farm)),
      central(by_buckets(farm, false)),
      fixed(by_buckets(farm, true)),
      brigade(by_brigade(farm)) {}

double Contest::score(const Record& record) const {
  double own = 0;
  double possible = 0;
  for (std::size_t i = 1; i < record.phases.size(); ++i) {
    own += goodput(record.phases[i]);
    possible += goodput(oracle.phases[i]);
  }
  return possible > 0 ? 100 * own / possible : 0;
}

}  // namespace brigade::sim::servers
