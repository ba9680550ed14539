#include "sim/servers/promises.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace brigade::sim::servers {
namespace {

constexpr std::size_t kRelievedAfter = 5;
constexpr std::size_t kBackAfter = 15;
// A server whose queue has drained takes a little more than it can do.
constexpr double kOfCapacity = 1.15;
constexpr double kFloor = 1;  // requests per second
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
  const bool hangs = phase.trouble == Trouble::kHang;
  const double capacity =
      hangs ? kFloor : farm.capacity(phase.server) / phase.slowdown_of(phase.server);
  const std::span later = seconds.subspan(kRelievedAfter);
  for (const std::span span : {later.first(2), later}) {
    const double possible = capacity * static_cast<double>(span.size());
    const double admitted = sum_of(span, phase.server).admitted;
    if (admitted > kOfCapacity * possible + 3 * std::sqrt(possible)) {
      return "admitted " + whole(admitted) + " in the " + std::to_string(span.size()) +
             " s after the first 5, and could serve " + whole(possible);
    }
  }
  return {};
}

std::string judge_loss(std::span<const Second> seconds, std::size_t server) {
  const auto [offered, admitted, refused_with_queue] = sum_of(seconds, server);
  const double lost = offered - admitted - refused_with_queue;
  return lost > kLostByChance * offered + 2
             ? "was healthy, and refused " + whole(lost) + " of " + whole(offered)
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
    if (phase.trouble_of(server) != Trouble::kNone || load > kHasRoom || is_scarce) {
      recovering = kBackAfter;
      wrong = phase.is_of_one() && phase.server == server ? judge_relief(farm, phase, seconds) : "";
    } else {
      const std::size_t skipped = std::min(recovering, phase.seconds);
      recovering -= skipped;
      wrong = judge_loss(seconds.subspan(skipped), server);
    }
    if (!wrong.empty()) {
      return "in phase " + std::to_string(i) + " (" + name_of(phase.trouble) + "), server " +
             std::to_string(server + 1) + " " + wrong;
    }
  }
  return {};
}

}  // namespace

std::string broken_promise(const Farm& farm, const Record& record) {
  std::string wrong = record.broken.empty() ? judge_bound(farm, record) : record.broken;
  for (std::size_t server = 0; server < farm.workers.size() && wrong.empty(); ++server) {
    wrong = judge_server(farm, record, server);
  }
  return wrong;
}

}  // namespace brigade::sim::servers
