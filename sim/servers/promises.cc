#include "sim/servers/promises.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace brigade::sim::servers {
namespace {

constexpr std::size_t kRelievedAfter = 5;
constexpr double kAnswersNeeded = 3;  // one after the other
constexpr std::size_t kBackAfter = 15;
constexpr std::size_t kBackAfterWithReports = 5;
// A server whose queue has drained takes a little more than it can do.
constexpr double kOfCapacity = 1.15;
// A server that is sent more of its capacity may have a long queue by chance.
constexpr double kHasRoom = 0.75;
constexpr double kLostByChance = 0.01;

std::string whole(double number) {
  return std::to_string(std::lround(number));
}

Second::AtServer sum_of(std::span<const Second> seconds, std::size_t server) {
  Second::AtServer sum;
  for (const Second& second : seconds) {
    sum.offered += second.servers[server].offered;
    sum.admitted += second.servers[server].admitted;
    sum.refused_with_queue += second.servers[server].refused_with_queue;
    sum.side_offered += second.servers[server].side_offered;
    sum.side_refused += second.servers[server].side_refused;
  }
  return sum;
}

std::string judge_bound(const Farm& farm, const Record& record) {
  const double burst = farm.declared().burst.as_double();  // and the rate per second
  double level = burst;
  double last = 0;
  for (const double at : record.admissions) {
    level = std::min(burst, level + burst * (at - std::exchange(last, at))) - 1;
    if (level < -1e-6) {
      return "at " + whole(at) + " s, the servers admitted more than the limit";
    }
  }
  return {};
}

std::string judge_relief(const Farm& farm, const Phase& phase, std::span<const Second> seconds) {
  const double slowdown = phase.slowdown_of(phase.server);
  const double capacity = farm.capacity(phase.server) / slowdown;
  // Only answers show a queue.
  const double answering = slowdown > 4 ? kAnswersNeeded * slowdown * farm.work : 0;
  const std::size_t first = kRelievedAfter + static_cast<std::size_t>(answering);
  const std::span later = seconds.subspan(first);
  for (const std::span span : {later.first(2), later}) {
    const double possible = capacity * static_cast<double>(span.size());
    const double admitted = sum_of(span, phase.server).admitted;
    if (admitted > kOfCapacity * possible + 3 * std::sqrt(possible)) {
      return "admitted " + whole(admitted) + " in the " + std::to_string(span.size()) +
             " s after the first " + std::to_string(first) + ", and could serve " + whole(possible);
    }
  }
  return {};
}

std::string judge_loss(double lost, double offered, const std::string& though) {
  return lost > kLostByChance * offered + 2
             ? though + ", and refused " + whole(lost) + " of " + whole(offered)
             : "";
}

std::string judge_server(const Farm& farm, const Record& record, std::size_t server) {
  std::size_t recovering = 0;  // seconds
  for (std::size_t i = 0; i < farm.phases.size(); ++i) {
    const Phase& phase = farm.phases[i];
    const std::span seconds(record.phases[i]);
    const double load = sum_of(seconds, server).offered / static_cast<double>(phase.seconds) /
                        farm.capacity(server);
    const std::vector<double> demands = farm.demands(phase);
    const bool is_scarce =
        std::reduce(demands.begin(), demands.end()) > kHasRoom * farm.limit * farm.capacity();
    std::string wrong;
    // The balancer moves the listen queue of a hung server to the others at once.
    const bool gets_backlog = phase.trouble == Trouble::kHang && farm.blocking && farm.retries;
    if (phase.trouble_of(server) != Trouble::kNone || gets_backlog || load > kHasRoom ||
        is_scarce) {
      // The backlog of a hang is still to be served.
      recovering =
          farm.reports && phase.trouble != Trouble::kHang ? kBackAfterWithReports : kBackAfter;
      const bool queues = phase.is_of_one() && phase.trouble != Trouble::kHang;
      wrong = queues && phase.server == server ? judge_relief(farm, phase, seconds) : "";
    } else {
      const std::size_t skipped = std::min(recovering, phase.seconds);
      recovering -= skipped;
      const Second::AtServer sum = sum_of(seconds.subspan(skipped), server);
      wrong = judge_loss(sum.offered - sum.admitted - sum.refused_with_queue, sum.offered,
                         "was healthy");
    }
    if (const Second::AtServer sum = sum_of(seconds, server); wrong.empty() && farm.names_routes) {
      wrong = judge_loss(sum.side_refused, sum.side_offered, "had routes without a queue");
    }
    if (!wrong.empty()) {
      return "in phase " + std::to_string(i) + " (" + phase.name() + "), server " +
             std::to_string(server + 1) + " " + wrong;
    }
  }
  return {};
}

}  // namespace

std::string broken_guarantee(const Farm& farm, const Record& record) {
  return record.broken.empty() ? judge_bound(farm, record) : record.broken;
}

std::string broken_promise(const Farm& farm, const Record& record) {
  std::string wrong = broken_guarantee(farm, record);
  for (std::size_t server = 0; server < farm.workers.size() && wrong.empty(); ++server) {
    wrong = judge_server(farm, record, server);
  }
  return wrong;
}

}  // namespace brigade::sim::servers
