#include "sim/mix/servers.h"

#include <algorithm>

#include "adapt/round.h"

namespace brigade::sim::mix {
namespace {

constexpr double kUsualLatency = 0.01;
constexpr double kSentAgainAfter = 0.1;

}  // namespace

void Servers::begin_trouble(const Fields& step) {
  const std::size_t machines = stage_.world.machines();
  for (std::size_t machine = 0; machine < machines; ++machine) {
    if (step.has("all") || machine == static_cast<std::size_t>(step.number("node")) % machines) {
      servers_[machine].trouble = step;
      servers_[machine].trouble_ends = stage_.conditions.now + step.seconds("for", 1000);
      if (is_illness(step)) {
        look_ill(machine, step.seconds("for", 1000));
      }
    }
  }
}

bool Servers::is_illness(const Fields& trouble) const {
  return !trouble.all.empty() && !trouble.has("fails") && !(has_gates_ && trouble.has("latency"));
}

Fields Servers::trouble_of(std::size_t machine) {
  const Server& server = servers_[machine];
  return stage_.conditions.now < server.trouble_ends ? server.trouble : Fields();
}

void Servers::look_ill(std::size_t machine, double seconds) {
  double& healthy_from = servers_[machine].healthy_from;
  healthy_from = std::max(healthy_from, stage_.conditions.now + seconds);
}

double Servers::healthy_for(std::size_t machine) const {
  const auto found = servers_.find(machine);
  return found == servers_.end() ? model::kEndless
                                 : stage_.conditions.now - found->second.healthy_from;
}

void Servers::sample() {
  for (std::size_t machine = 0; machine < stage_.world.machines(); ++machine) {
    const Fields trouble = trouble_of(machine);
    stage_.world.sample_server(machine, {.cpu = trouble.has("cpu") ? 1 : 0.5,
                                         .memory = trouble.has("memory") ? 0.97 : 0.5,
                                         .network = trouble.has("network") ? 1 : 0.1,
                                         .stalls = trouble.has("stalls") ? 0.4 : 0});
  }
}

node::Arrival Servers::arrival(std::size_t machine, const Fields& ask) {
  if (!ask.has("route")) {
    return {};
  }
  const Duration wait = base::milliseconds(trouble_of(machine).number("queue"));
  return {.route = node::route_of(ask.text("route")),
          .queued = wait,
          .stamped = wait + base::milliseconds(ask.number("stamp"))};
}

void Servers::serve(std::size_t machine, const std::string& limit, const Fields& ask,
                    const node::Decision& decision) {
  if (!decision.wants_report) {
    return;
  }
  if (ask.has("used") && !ask.has("route")) {  // its settlement is its report, which may be late
    return look_ill(machine, ask.seconds("after"));
  }
  if (!reports_) {
    return;
  }
  const Fields trouble = trouble_of(machine);
  const double latency = trouble.has("hangs")
                             ? servers_[machine].trouble_ends - stage_.conditions.now
                         : trouble.has("latency") ? trouble.seconds("latency")
                                                  : kUsualLatency;
  if (is_illness(trouble)) {
    look_ill(machine, latency);
  }
  const Report report{
      .machine = machine,
      .life = stage_.life_of(machine),
      .limit = limit,
      .ended = {.outcome = trouble.has("fails") ? bucket::Outcome::kOverload : bucket::Outcome::kOk,
                .latency = adapt::to_duration(latency),
                .route = node::route_of(ask.text("route"))}};
  stage_.after(latency, [this, report] { send(report); });
}

void Servers::send(const Report& report) {
  const auto take = [&](node::Node& node, Instant now) {
    if (has_gates_) {
      const double waited = adapt::to_seconds(report.ended.latency) - kUsualLatency;
      node.report_gate(report.limit,
                       {.name = "pool", .entered = 1, .waited = std::max(0.0, waited)}, {}, now);
    }
    node.report(report.limit, {&report.ended, 1}, now);
  };
  if (stage_.life_of(report.machine) == report.life &&
      !stage_.world.at_node(report.machine, take)) {
    look_ill(report.machine, kSentAgainAfter);  // its node is paused
    stage_.after(kSentAgainAfter, [this, report] { send(report); });
  }
}

}  // namespace brigade::sim::mix
